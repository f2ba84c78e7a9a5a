import type { CompletionCallback } from '../../../storage/engine/index.js';
import { assert } from '../../../storage/invariants.js';
import { type RecordStore, withCrcPrefix } from '../../../storage/records/index.js';
import { LONG_BUFFER_THRESHOLD_BYTES } from '../../../storage/values/index.js';
import {
  ABSTENTION,
  type Ballot,
  compareBallots,
  NO_BALLOT,
  nextPrePromisedBallot,
  refusalOfBallot,
} from '../../paxos/index.js';
import { unlessPageUnreadable } from '../../replication/index.js';
import {
  decodeProposal,
  encodeRebasedProposal,
  keysNeedingBaseRecords,
  type Proposal,
  pinKeys,
  proposalHasChanges,
} from '../proposal.js';
import { MAX_UNWRITTEN_PROPOSALS, type PendingProposal } from './pending.js';
import type { AcceptorPendingProposals } from './pending-proposals.js';
import { type FetchRecordFromPeer, ProposalBaseRecords } from './proposal-bases.js';
import {
  encodePromiseRowValue,
  promiseRowKey,
  proposalRowKey,
  type SavedAcceptorState,
  type SavedProposal,
} from './register-rows.js';
import { replayChosenProposals } from './replay.js';

/**
 * With so many proposals in a slot, besides `MAX_UNWRITTEN_PROPOSALS` chosen ones, the node accepts no new
 * ones.
 */
const MAX_PROPOSALS = 64;
/**
 * While the chosen proposals of all registers that wait for this node's disk have more bytes than this, the
 * node abstains on proposals of more than `SMALL_PROPOSAL_BYTES`, and gets their records later. It does so
 * only in a register in which it is behind by more than the newest proposal, and so never while the leader
 * waits for its votes.
 */
const MAX_UNSTORED_BYTES = 24 << 20;
const SMALL_PROPOSAL_BYTES = 256 * 1024;
/** With at most so many decided proposals that hold changes, `whenFewChangesWait` does not wait. */
const FEW_CHANGES = 2;

/**
 * An acceptor's reply:
 * - `yes`: promised or accepted, and synced to disk.
 * - `no`: it has promised the higher ballot `promised`.
 * - `none`: it abstains, for example because it may not vote or its disk failed.
 * - `lacks`: it does not have the records that the proposal's changes apply to.
 */
export interface AcceptorVote {
  readonly vote: 'yes' | 'no' | 'none' | 'lacks';
  readonly promised: Ballot;
}

class Promised {
  ballot = NO_BALLOT;
  /** The highest promised ballot that is synced to disk. */
  safe = NO_BALLOT;
  /** The group commit into which `savePromise` last put the promise, and the ballot that it put. */
  savedSeq = 0;
  saved = NO_BALLOT;
  /** The ballot of the last proposal that this process has accepted in the slot. */
  accepted = NO_BALLOT;
  /** Whether the vote for `accepted` is a yes that has reached the disk, together with its proposal. */
  kept = false;
  /**
   * Callbacks that wait for the vote on `accepted` to reach the disk. Null once that write has succeeded or
   * failed.
   */
  waiting: ((vote: AcceptorVote) => void)[] | null = null;

  /** Returns the callback for the write that makes the present promise durable. */
  whenSynced(done: (vote: AcceptorVote) => void): CompletionCallback {
    const { ballot } = this;
    return (error) => {
      if (error !== null) return done(ABSTENTION);
      if (compareBallots(this.safe, ballot) < 0) this.safe = ballot;
      done({ vote: 'yes', promised: ballot });
    };
  }

  /** Wraps the receiver of a vote in the check that a yes is durable. */
  checking(done: (vote: AcceptorVote) => void): (vote: AcceptorVote) => void {
    return (vote) => {
      const isDurable = vote.vote !== 'yes' || compareBallots(this.safe, vote.promised) >= 0;
      assert(isDurable, 'a vote is synced before it is sent');
      done(vote);
    };
  }
}

/**
 * This node's Paxos acceptor (Lamport 1998) for every register that it replicates. As in rows and messages,
 * `slot` names a register here: it is the register's first slot, and not the slot of a key.
 *
 * Guarantees: a yes is synced to disk before it is sent. No ballot below a promise is accepted. Accepting a
 * ballot also promises the same proposer's next ballot.
 */
export class Acceptor {
  private readonly promises = new Map<number, Promised>();
  /** Slots whose saved proposals are still being loaded after a start. */
  private readonly restoring = new Set<number>();
  readonly bases: ProposalBaseRecords;

  constructor(
    private readonly store: RecordStore,
    readonly held: AcceptorPendingProposals,
    /**
     * Whether the node allows votes in the slot. False if it may have lost earlier votes, if its clock may be
     * ahead, or while the cluster switches between sharded and unsharded.
     */
    private readonly remembersAll: (slot: number) => boolean,
    fetchFrom: FetchRecordFromPeer,
    /** Calls `send` when a promise to this proposer may leave the acceptor (`read-lease/grants.ts`). */
    private readonly beforePromise = (_slot: number, _proposer: string, send: () => void): void => send(),
  ) {
    held.beforeDeletion = (slot) => this.savePromise(slot);
    this.bases = new ProposalBaseRecords(store, held, fetchFrom);
  }

  mayVote(slot: number): boolean {
    return !this.restoring.has(slot) && this.remembersAll(slot);
  }

  /**
   * Loads the promises and proposals saved on disk. Calls `doubt` for each slot with a proposal that cannot
   * be read.
   */
  restore({ promises, proposals }: SavedAcceptorState, doubt: (slot: number) => void = () => {}): void {
    for (const [slot, ballot] of promises) Object.assign(this.promiseOf(slot), { ballot, safe: ballot });
    const changes: SavedProposal[] = [];
    for (const saved of proposals) {
      const { slot, ballot, bytes } = saved;
      const proposal = decodeProposal(bytes, slot, ballot, this.store.writers);
      if (proposal !== undefined) this.held.hold(proposal);
      else if (proposalHasChanges(bytes)) changes.push(saved);
      // This node may have voted for the unreadable proposal, so it must recover its votes from the others.
      else doubt(slot);
    }
    if (changes.length > 0) this.restoreChanges(changes, doubt);
    else replayChosenProposals(this.held, this.store);
  }

  /**
   * Restores proposals that were saved as changes to existing records. Those base records must be loaded
   * first. Meanwhile this node does not vote in the proposals' slots, and reads of the changed keys wait.
   */
  private restoreChanges(changes: SavedProposal[], doubt: (slot: number) => void): void {
    const { held, store, bases } = this;
    const entries = changes.flatMap(({ bytes }) => pinKeys(store, keysNeedingBaseRecords(bytes)));
    for (const { slot } of changes) this.restoring.add(slot);
    held.holdBack(entries);
    // One proposal may build on another, so restore them in ballot order.
    changes.sort((a, b) => compareBallots(a.ballot, b.ballot));
    const next = (): void => {
      const saved = changes.shift();
      if (saved === undefined) {
        this.restoring.clear();
        replayChosenProposals(held, store);
        held.letGo(entries);
        for (const entry of entries) store.unpin(entry);
        return;
      }
      bases.complete(saved.bytes, saved.slot, saved.ballot, (proposal) => {
        if (proposal === undefined) doubt(saved.slot);
        else held.hold(proposal, true);
        next();
      });
    };
    next();
  }

  promised(slot: number): Ballot {
    return this.promises.get(slot)?.ballot ?? NO_BALLOT;
  }

  /** Whether this node votes in the slot, and its latest promise is to this proposer. */
  follows(slot: number, proposer: string): boolean {
    return this.promised(slot).proposer === proposer && this.mayVote(slot);
  }

  prepare(slot: number, ballot: Ballot, done: (vote: AcceptorVote) => void, stored?: () => void): void {
    // A node that has forgotten votes could be the only link between two majorities, and would hide a chosen
    // proposal. Abstaining is always safe: to Paxos it is a lost message.
    if (!this.mayVote(slot)) return done(ABSTENTION);
    const promised = this.promiseOf(slot);
    const refused = refusalOfBallot(ballot, promised.ballot);
    if (refused !== undefined) return done(refused);
    // Lower ballots are refused from here on, before the sync. If the sync fails, that was only too strict.
    promised.ballot = ballot;
    const answer = (vote: AcceptorVote): void => {
      stored?.();
      this.beforePromise(slot, ballot.proposer, () => done(vote));
    };
    // A leader prepares the same ballot again for each new key. That promise already survives a crash.
    if (compareBallots(promised.safe, ballot) >= 0) return answer({ vote: 'yes', promised: ballot });
    this.persist(slot, promised, promised.checking(answer));
  }

  /** Votes on a proposal. `encoded` is the proposal in its wire form. */
  accept(proposal: Proposal, encoded: Buffer, done: (vote: AcceptorVote) => void): void {
    const { slot, ballot } = proposal;
    if (!this.mayVote(slot)) return done(ABSTENTION);
    const promised = this.promiseOf(slot);
    // This ballot was accepted before. A ballot carries one proposal, so this is a resend: repeat the vote,
    // although the promise of the next ballot would refuse it. The vote holds even after a promise to a rival
    // leader, because that rival is told of the proposal or its records.
    if (compareBallots(ballot, promised.accepted) === 0)
      return this.acceptAgain(promised, promised.checking(done));
    const refused = refusalOfBallot(ballot, promised.ballot);
    if (refused !== undefined) return done(refused);
    // Abstain if too many proposals are pending, unless this one is among them. It then takes no more room,
    // and only deciding it can make room.
    if (this.isFull(slot, encoded.length) && !this.held.knows(proposal)) return done(ABSTENTION);
    const hasChanges = proposalHasChanges(encoded);
    // A yes promises that the proposal survives a crash. A proposal that holds only changes does so only if
    // the records that they apply to are on disk too.
    const isSafe = !hasChanges || this.bases.areSafe(proposal);
    const row = isSafe
      ? { proposal, bytes: encoded }
      : unlessPageUnreadable(() => encodeRebasedProposal(proposal, this.store));
    if (row === undefined) return done(ABSTENTION);
    assert(compareBallots(ballot, promised.safe) >= 0, 'no ballot below a promise is accepted');
    // A yes also promises the leader's next ballot, which saves that prepare phase. The leader needs no
    // report, because this node accepts nothing between the two ballots. The proposal's row implies the
    // promise.
    promised.ballot = nextPrePromisedBallot(ballot);
    promised.accepted = ballot;
    promised.kept = false;
    const waiting = [promised.checking(done)];
    promised.waiting = waiting;
    const isFirstVote = !this.held.mayHaveVoted(proposal);
    const value = withCrcPrefix(row.bytes);
    // The store calls this only after `accept` has returned, so `held` below is set by then.
    const logged = (kept: AcceptorVote): void =>
      this.held.whenChecked(held, () => {
        // Do not vote yes on a proposal that this node has dropped as an orphan (one that can never be
        // chosen). That judgement may rest on versions that the proposer knows to be flushed.
        const vote = held.orphan ? ABSTENTION : kept;
        // Update these fields only if no later ballot was accepted meanwhile. Otherwise they describe that
        // ballot's vote.
        if (promised.waiting === waiting) {
          // The disk refused this node's first vote on the proposal, so readers need not wait for it
          // (`ReadsAwaitingProposals`). If this node has voted for it under an earlier ballot, that vote
          // still stands.
          if (isFirstVote && kept === ABSTENTION) held.refused ??= 'vote';
          promised.waiting = null;
          promised.kept = vote.vote === 'yes';
        }
        for (const run of waiting) run(vote);
      });
    // Write the proposal's row first, because `hold` may decide the proposal and delete the row before it
    // returns. A rebased row builds on records that may still wait for their commit, so it must not overtake
    // them as an express write.
    if (isSafe && value.length <= LONG_BUFFER_THRESHOLD_BYTES)
      this.store.putExpress(proposalRowKey(proposal), value, promised.whenSynced(logged));
    else {
      this.store.putSynced(proposalRowKey(proposal), value, true);
      this.persist(slot, promised, logged);
    }
    const held = this.held.hold(row.proposal, isSafe ? hasChanges : proposalHasChanges(row.bytes), value);
  }

  /** Whether the slot has no room for a new proposal of this length. */
  private isFull(slot: number, bytes: number): boolean {
    const held = this.held.of(slot);
    // Chosen proposals that only wait for their data rows are normally the oldest, and get extra room.
    if (held.length >= MAX_PROPOSALS + (held[0]?.open ? 0 : MAX_UNWRITTEN_PROPOSALS)) return true;
    const isBehind = (one: PendingProposal): boolean =>
      !one.open && one !== this.held.of(one.proposal.slot).at(-1);
    if (bytes <= SMALL_PROPOSAL_BYTES || !held.some(isBehind)) return false;
    let unstored = 0;
    this.held.forEach((one) => {
      if (isBehind(one)) unstored += one.bytes;
    });
    return unstored > MAX_UNSTORED_BYTES;
  }

  /**
   * Calls `done` with this node's vote on the ballot, once that vote is known. Never calls `done` unless this
   * is the last ballot that the node has accepted in the slot.
   */
  whenVoted(slot: number, ballot: Ballot, done: (vote: AcceptorVote) => void): void {
    const promised = this.promises.get(slot);
    if (promised !== undefined && compareBallots(ballot, promised.accepted) === 0)
      this.acceptAgain(promised, promised.checking(done));
  }

  /** Answers a repeated proposal with the same vote as the first time, once that vote is on disk. */
  private acceptAgain({ accepted, kept, waiting }: Promised, done: (vote: AcceptorVote) => void): void {
    if (waiting !== null) waiting.push(done);
    else done(kept ? { vote: 'yes', promised: nextPrePromisedBallot(accepted) } : ABSTENTION);
  }

  /**
   * Stores another acceptor's promise and proposals in place of state that this node has lost. Lower ballots
   * are refused from then on. Returns the sequence number of the group commit that writes them; if that
   * fails, the call can be repeated. Throws `UnreadablePage`.
   */
  adopt(slot: number, ballot: Ballot, proposals: readonly Proposal[]): number {
    const promised = this.promiseOf(slot);
    if (compareBallots(ballot, promised.ballot) > 0) promised.ballot = ballot;
    for (const told of proposals) {
      // Store the proposal under its highest known ballot. `hold` deletes the row of the lower of two
      // ballots, and the disk may have refused the row of the higher one.
      const proposal = this.held.underHighestBallot(told);
      const row = encodeRebasedProposal(proposal, this.store);
      this.store.putSynced(proposalRowKey(proposal), withCrcPrefix(row.bytes));
      if (!this.held.has(proposal)) this.held.hold(row.proposal, proposalHasChanges(row.bytes));
    }
    return this.store.putSynced(promiseRowKey(slot), encodePromiseRowValue(promised.ballot));
  }

  /**
   * Calls `run` when few decided proposals hold changes of large values. Telling a peer of such a proposal
   * may encode the whole value, so their data rows are committed first.
   */
  whenFewChangesWait(run: () => void): void {
    let waiting = 0;
    this.held.forEach(({ open, isChange }) => void (!open && isChange && waiting++));
    if (waiting <= FEW_CHANGES) run();
    else this.store.whenSettled(run);
  }

  /** Whether this node holds a promise or a proposal for the slot. */
  remembers(slot: number): boolean {
    return this.promises.has(slot) || this.held.of(slot).length > 0;
  }

  rememberedSlots(): ReadonlySet<number> {
    const slots = new Set(this.promises.keys());
    this.held.forEach(({ proposal }) => void slots.add(proposal.slot));
    return slots;
  }

  /**
   * Deletes the promise and proposals of a slot that this node no longer replicates. Returns false if writes
   * for the slot are still in flight, and the caller must try again.
   */
  forget(slot: number): boolean {
    if (this.promises.get(slot)?.waiting != null || !this.held.forget(slot)) return false;
    this.promises.delete(slot);
    this.store.putRow(promiseRowKey(slot), null);
    return true;
  }

  private promiseOf(slot: number): Promised {
    let promised = this.promises.get(slot);
    if (promised === undefined) {
      promised = new Promised();
      this.promises.set(slot, promised);
    }
    return promised;
  }

  private persist(slot: number, promised: Promised, done: (vote: AcceptorVote) => void): void {
    const { ballot } = promised;
    assert(compareBallots(ballot, promised.safe) >= 0, 'a promise is never lowered');
    const seq = this.store.putSynced(promiseRowKey(slot), encodePromiseRowValue(ballot));
    this.store.whenOver(seq, promised.whenSynced(done));
  }

  /**
   * Puts the promise into the commit that is about to delete a proposal's row, which may imply it. Unlike the
   * records (`whenKept`), it is always in that very commit. So the disk gets both changes or neither, and the
   * deletion need not wait.
   */
  private savePromise(slot: number): void {
    const promised = this.promises.get(slot);
    // This node has given up the slot, and dropped its promise too (`forget`), so there is nothing to save.
    if (promised === undefined) return;
    // Skip the write only if this very commit has the promise already. An earlier commit does not count,
    // because it may fail.
    if (promised.savedSeq === this.store.rowsSeq && promised.saved === promised.ballot) return;
    promised.saved = promised.ballot;
    promised.savedSeq = this.store.putRow(promiseRowKey(slot), encodePromiseRowValue(promised.ballot));
  }
}
