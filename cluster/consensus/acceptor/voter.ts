import {
  loadRecordsOfEntries,
  type RecordCacheEntry,
  whenRecordsInCommitLog,
} from '../../../storage/records/index.js';
import { releaseBuffer, retainBuffer, SLOTS } from '../../../storage/values/index.js';
import type { NodeContext } from '../../context/index.js';
import { ABSTENTION, NO_BALLOT } from '../../paxos/index.js';
import { SLOW_RECORD_COPY_MS } from '../../replication/index.js';
import { type FrameReader, PeerMessageType } from '../../rpc/index.js';
import { type Proposal, pinKeys } from '../proposal.js';
import type { AcceptMessage, PaxosMessageCodec, PrepareMessage } from '../register-wire.js';
import type { Acceptor, AcceptorVote } from './acceptor.js';
import { AcceptorInboxesByLeader } from './leader-messages.js';

/**
 * How many times a missing base record is fetched from the leader, whose disk may not have it yet at the
 * first attempt. After that, the leader is asked for the whole proposal.
 */
const MAX_FETCHES = 2;
/** A proposal with changes that is longer than this is decoded, rebuilt and stored in separate turns. */
const PAUSING_BYTES = 1 << 20;

/** Answers the prepare requests and proposals of leaders on other nodes. */
export class AcceptorRequestHandler {
  readonly messages = [
    PeerMessageType.Prepare,
    PeerMessageType.Accept,
    PeerMessageType.Settled,
    PeerMessageType.LeaderVote,
  ];
  /** Entries whose fetch from the leader has been running for longer than `SLOW_RECORD_COPY_MS`. */
  private readonly copying = new Set<RecordCacheEntry>();
  /** The next passes over the long proposals that have paused. */
  private readonly paused = new Set<() => void>();
  private readonly inOrder: AcceptorInboxesByLeader;

  constructor(
    private readonly world: Pick<NodeContext, 'store' | 'topology' | 'clock'>,
    private readonly wire: PaxosMessageCodec,
    private readonly acceptor: Acceptor,
    /** Returns false if the proposal has a timestamp too far ahead of this node's clock. */
    private readonly admits: (proposal: Proposal) => boolean,
  ) {
    this.inOrder = new AcceptorInboxesByLeader(world.store.bodies.cache.counters, (run) =>
      world.clock.defer(run),
    );
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    if (type === PeerMessageType.Prepare) return this.onPrepare(peer, body);
    if (type === PeerMessageType.LeaderVote) return this.onLeaderVote(body);
    return type === PeerMessageType.Accept ? this.onAccept(peer, body) : this.onSettled(peer, body);
  }

  private onPrepare(peer: number, body: FrameReader): boolean {
    const asked = this.wire.readPrepare(body);
    if (asked === undefined || asked.slot >= SLOTS) return false;
    // Round 0 marks a read by a peer that is recovering a damaged key. It skips this peer's queue, where a
    // proposal may be waiting for that recovery. It may still wait for a commit of this node.
    if (asked.ballot.round === 0) this.promise(peer, asked);
    else if (!this.runInOrder(peer, asked.slot, () => this.promise(peer, asked)))
      this.wire.sendPromise(peer, asked.request, ABSTENTION, [], [], []);
    return true;
  }

  private promise(peer: number, asked: PrepareMessage): void {
    const { store } = this.world;
    const { request, epoch, slot, ballot, keys, since } = asked;
    const refuse = (vote: AcceptorVote): void => this.wire.sendPromise(peer, request, vote, [], [], []);
    if (!this.isAcceptorFor(slot, epoch)) return refuse(ABSTENTION);
    // A recovery read promises nothing, and no leader counts it as a vote.
    if (ballot.round === 0)
      return this.acceptor.whenFewChangesWait(() => this.answerRecoveryRead(peer, asked));
    // Do not report the proposals that this leader has made under its current tenure. They were chosen with
    // its own vote, so it has their records.
    const isKnown = ({ ballot: { proposer, round } }: Proposal): boolean =>
      since !== undefined && proposer === ballot.proposer && round >= since;
    this.acceptor.prepare(slot, ballot, (vote) => {
      if (vote.vote !== 'yes') return refuse(vote);
      // Build the report only after the promise, so that it includes every proposal that this node ever
      // accepts under a lower ballot.
      const entries = pinKeys(store, keys);
      const loaded = (): void => {
        // Report the open proposals, including chosen ones whose records are not merged or stored yet. A
        // chosen one that is no longer open is already in the records.
        const open = this.acceptor.held.of(slot).filter((held) => held.open && !isKnown(held.proposal));
        const proposals = open.map(({ proposal }) => proposal);
        // Copy the records before waiting for the log. Later writes are not waited for, and a proposal that
        // is merged meanwhile is still listed in `proposals`.
        const told = entries.map(({ record, hash }) => ({ record, hash }));
        // The leader relies on a majority holding the reported records, so reply only when they would survive
        // a crash.
        whenRecordsInCommitLog(store, entries, (error) => {
          if (error !== null) refuse(ABSTENTION);
          else this.wire.sendPromise(peer, request, vote, proposals, keys, told, since !== undefined);
          for (const entry of entries) store.unpin(entry);
        });
      };
      loadRecordsOfEntries(store, entries, loaded, true);
    });
  }

  /**
   * Answers a peer that is recovering a damaged key. The reply has this node's records of the keys and all
   * proposals that touch them, decided or not. It does not wait for any proposal's outcome.
   */
  private answerRecoveryRead(peer: number, { request, slot, keys }: PrepareMessage): void {
    const { store } = this.world;
    const entries = pinKeys(store, keys);
    const loaded = (): void => {
      const held = this.acceptor.held
        .of(slot)
        .filter((one) => one.entries.some((entry) => entries.includes(entry)));
      const proposals = held.map(({ proposal }) => proposal);
      const unread = entries.find(({ record }) => record === undefined);
      const vote = unread === undefined ? 'yes' : unread.corrupt ? 'damaged' : 'none';
      const sound = unread === undefined ? entries : [];
      this.wire.sendPromise(peer, request, { vote, promised: NO_BALLOT }, proposals, keys, sound);
      for (const entry of entries) store.unpin(entry);
    };
    // Load twice, since a record that looks damaged may only have been misread. The requester treats a record
    // that is reported as damaged as lost for good.
    loadRecordsOfEntries(store, entries, () => loadRecordsOfEntries(store, entries, loaded));
  }

  private onAccept(peer: number, body: FrameReader): boolean {
    const proposed = this.wire.readAccept(body);
    if (proposed === undefined) return false;
    const { slot, proposal } = proposed;
    if (proposal !== undefined && !this.inOrder.isBusy(peer, slot)) this.accept(peer, proposed, proposal);
    else {
      // Delaying the proposal is safe. To Paxos the wait looks like a slow network, and the ballot and the
      // ring are checked when the vote is cast.
      const kept = { ...proposed, bytes: retainBuffer(proposed.bytes) };
      const handle = (done: () => void): void =>
        this.complete(peer, kept, MAX_FETCHES, () => {
          releaseBuffer(kept.bytes);
          done();
        });
      if (!this.inOrder.add(peer, slot, handle, kept.bytes.length))
        this.wire.sendVote(peer, proposed.request, ABSTENTION);
    }
    return true;
  }

  /**
   * Rebuilds a proposal from its changes and votes on it. If this replica is behind, it first fetches the
   * base records from the leader.
   */
  private complete(peer: number, proposed: AcceptMessage, fetches: number, done: () => void): void {
    const { request, epoch, slot, ballot, bytes } = proposed;
    const end = (proposal: Proposal | undefined): void => {
      this.accept(peer, proposed, proposal);
      done();
    };
    if (proposed.proposal !== undefined) return end(proposed.proposal);
    const abstain = (): void => {
      this.wire.sendVote(peer, request, ABSTENTION);
      done();
    };
    // A node that may not vote abstains at once, without fetching anything.
    if (!this.isAcceptorFor(slot, epoch) || !this.acceptor.mayVote(slot)) return abstain();
    const rebuilt = (proposal: Proposal | undefined, behind: readonly RecordCacheEntry[]): void => {
      if (behind.length === 0 || fetches === 0 || this.world.topology().alive[peer] !== 1)
        return end(proposal);
      this.fetchBases(peer, behind, abstain, (areThere) =>
        this.complete(peer, proposed, areThere ? fetches - 1 : 0, done),
      );
    };
    const pause = bytes.length > PAUSING_BYTES ? this.afterClients : undefined;
    this.acceptor.bases.complete(bytes, slot, ballot, rebuilt, pause);
  }

  /** Waits two turns, because the clients' commands that the next turn reads are answered only at its end. */
  private readonly afterClients = (pass: () => void): void => {
    const { clock } = this.world;
    this.paused.add(pass);
    clock.defer(() => clock.defer(() => this.resume(pass)));
  };

  private resume(pass: () => void): void {
    if (this.paused.delete(pass)) pass();
  }

  /**
   * Fetches base records from the leader, then calls `fetched`. If that takes long, calls `takesLong`
   * instead, so that proposals for other keys do not wait behind it.
   */
  private fetchBases(
    peer: number,
    entries: readonly RecordCacheEntry[],
    takesLong: () => void,
    fetched: (areThere: boolean) => void,
  ): void {
    const { clock, store } = this.world;
    if (entries.some((entry) => this.copying.has(entry))) return takesLong();
    const missing = new Set(entries);
    let isLong = false;
    let areThere = true;
    const timer = clock.setTimer(SLOW_RECORD_COPY_MS, () => {
      isLong = true;
      for (const entry of missing) this.copying.add(entry);
      takesLong();
    });
    for (const entry of entries)
      this.acceptor.bases.fetchFrom(peer, entry, (isThere) => {
        areThere &&= isThere;
        missing.delete(entry);
        this.copying.delete(entry);
        if (isLong || missing.size > 0) return;
        clock.clearTimer(timer);
        whenRecordsInCommitLog(store, entries, () => fetched(areThere));
      });
  }

  /** Votes on a proposal and sends the vote. `proposal` is undefined if this node lacks its base records. */
  private accept(
    peer: number,
    { request, epoch, slot, bytes }: AcceptMessage,
    proposal: Proposal | undefined,
  ): void {
    const answer = (vote: AcceptorVote): void => this.wire.sendVote(peer, request, vote);
    if (!this.isAcceptorFor(slot, epoch)) answer(ABSTENTION);
    else if (proposal === undefined) answer({ vote: 'lacks', promised: NO_BALLOT });
    // The proposal's timestamp is too far ahead. Storing it would drag this node's clock along with a wrong
    // clock.
    else if (!this.admits(proposal)) answer(ABSTENTION);
    else this.acceptor.accept(proposal, bytes, answer);
  }

  /**
   * Handles the leader's own vote, which together with this node's yes makes a majority. The vote needs no
   * age limit, because it counts only if this node already holds the proposal. A leader that loses its disk
   * recovers the proposal from here. So the vote must not wait in `runInOrder`, where that recovery could
   * pass it. It cannot arrive after the recovery either: the leader's new connection closes the old one.
   * Ignoring the vote is safe: a notice or a later round decides the proposal.
   */
  private onLeaderVote(body: FrameReader): boolean {
    const epoch = body.u32();
    const voted = this.wire.readSettled(body);
    if (voted === undefined) return false;
    // The vote follows its proposal at once, and would be ignored while that pauses.
    for (const pass of this.paused) this.resume(pass);
    this.acceptor.whenVoted(voted.slot, voted.ballot, ({ vote }) => {
      // The leader's vote and this node's vote choose the proposal, but only in the ring epoch in which the
      // leader checked that two votes are a majority (`shouldLeaderVoteFirst`). The leader may have sent its
      // vote in a later epoch, but a change of replicas would have ended its round first.
      if (vote === 'yes' && epoch === this.world.topology().epoch) this.acceptor.held.chosen(voted, false);
    });
    return true;
  }

  private onSettled(peer: number, body: FrameReader): boolean {
    const settled = this.wire.readSettled(body);
    if (settled === undefined) return false;
    // A chosen proposal stays chosen, so the notice is valid even from a deposed leader. If the notice is
    // dropped, the records or a later round reveal the outcome.
    this.runInOrder(peer, settled.slot, () => this.acceptor.held.chosen(settled, false));
    return true;
  }

  /**
   * Calls `run` after the leader's earlier messages have been handled. Returns false if the queue is full and
   * `run` is dropped.
   */
  private runInOrder(peer: number, slot: number, run: () => void): boolean {
    if (!this.inOrder.isBusy(peer, slot)) {
      run();
      return true;
    }
    return this.inOrder.add(peer, slot, (done) => {
      run();
      done();
    });
  }

  /**
   * Whether this node is an acceptor for the slot, and the sender's ring epoch is at most one behind. A slot
   * with a single replica needs no Paxos, and so has no acceptor.
   */
  private isAcceptorFor(slot: number, epoch: number): boolean {
    const topology = this.world.topology();
    // Vote only as a replica, never as a fallback, and not for a leader that is two or more ring epochs
    // behind. Otherwise two majorities might not overlap.
    return topology.isReplica[slot] === 1 && topology.sizeOf(slot) > 1 && !topology.isPast(epoch);
  }
}
