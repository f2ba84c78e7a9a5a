import { SLOTS } from '../../../storage/values/index.js';
import { ifReadable } from '../../replication/index.js';
import { type FrameReader, Message } from '../../rpc/index.js';
import { MEMORY_ROW, type SavedRegisters, WHOLE } from '../acceptor/register-rows.js';
import { NO_BALLOT } from '../ballot.js';
import { ROUND_LIFE_MS } from '../leader/round-time.js';
import { joinsAs, roundsOverMs } from '../paxos.js';
import { rebased } from '../proposal.js';
import { TakeOver, type TakeOverWorld } from './take-over.js';
import { type Remembered, readAsk, readTold, sendTold } from './vote-recovery-wire.js';

/** Rounds that may count on votes of an earlier process are over after so long, ms. */
const WAIT_MS = roundsOverMs(ROUND_LIFE_MS);
/** Data rows that could not be compared, or not all of them, are compared again after so long, ms. */
const COMPARE_AGAIN_MS = 1000;
/** Slots that one answer tells of, at most; and about so many bytes of proposals. */
const SLOTS_PER_ANSWER = 512;
const BYTES_PER_ANSWER = 1 << 20;

export interface VoteRecoveryOptions extends TakeOverWorld {
  /** 32 hex digits. */
  readonly nodeId: string;
  readonly saved: SavedRegisters;
  /** Makes the data rows of this node and the peer equal; `failure` is null when they are. */
  readonly repairWith: (peer: number, done: (failure: string | null) => void) => void;
}

/** What a member has told a node that is without its memory. */
class Teller extends TakeOver {
  /** There is nothing that this node could have forgotten of what it did together with the member. */
  fresh = false;
  comparing = false;
  /** Since it told everything, the data rows were compared as well. */
  compared = false;
  compareAtMs = 0;
}

/** Somebody else's: see `VoteRecovery.takeOver`. */
interface Wanted {
  readonly takeOver: TakeOver;
  readonly done: (isWhole: boolean) => void;
}

/**
 * Whether this node remembers all it ever promised and accepted. One with an empty disk, or with one set back to a backup, does not: it
 * would let things be undone that were chosen with its vote. So it does not vote in a slot before it has taken over what enough of the
 * other replicas remember: their promises, the proposals they hold, and what their data rows have.
 *
 * How many are enough: whatever was chosen, or promised to a majority, with this node's lost vote is known to all but one of a majority of
 * the others; so it is met by N - majority + 1 of them, if they have their memory, or by all others, if not.
 *
 * Rounds that were under way when the memory was lost may still count on its votes; it waits until they are over.
 *
 * A node that joins has never voted, so there is nothing it could have forgotten. What others have chosen in the slots that come to it, it
 * takes over before they are its own (`rebalance/sealing.ts`).
 */
export class VoteRecovery {
  readonly messages = [Message.RegistersAsk, Message.RegistersTold];
  private whole: boolean;
  /** Slots with a damaged row. */
  private readonly unsure: Set<number>;
  /** Slots that are whole again; made when something was learnt. */
  private regained: Uint8Array | undefined;
  private readonly tellers = new Map<number, Teller>();
  private wanted: Wanted[] = [];
  /** Members that were seen to be without memory, over the connection there is, when this node got its own. */
  private knownEmpty = new Set<number>();
  private isSaving = false;
  /** Set when enough is known and has yet to be on the disk: members that are without memory themselves. */
  private ready: readonly number[] | undefined;
  private sharing: readonly number[] | undefined;
  private startedMs: number | undefined;
  private mayTakeOver = false;

  constructor(private readonly options: VoteRecoveryOptions) {
    this.whole = options.saved.whole;
    this.unsure = new Set(options.saved.damaged);
  }

  mayVote(slot: number): boolean {
    if (this.whole && !this.unsure.has(slot)) return true;
    return this.regained?.[slot] === 1;
  }

  /** Something of that slot cannot be read. The recovery begins anew, because rounds may count on this node's votes until now. */
  doubt(slot: number): void {
    this.unsure.add(slot);
    if (this.regained !== undefined) this.regained[slot] = 0;
    this.tellers.clear();
    this.ready = undefined;
    this.startedMs = undefined;
    this.mayTakeOver = false;
  }

  /** Everything is remembered, as far as this node knows. */
  get complete(): boolean {
    return this.whole && this.unsure.size === 0;
  }

  /**
   * Takes over what the peer remembers of these slots. Once the disk has it, unless the ring changes before, `done` says whether the peer
   * has all its memory.
   */
  takeOver(peer: number, wants: (slot: number) => boolean, done: (isWhole: boolean) => void): void {
    this.wanted.push({ takeOver: new TakeOver(this.options, peer, wants), done });
  }

  tick(_: number, elapsedMs: number): void {
    this.startedMs ??= elapsedMs;
    if (!this.mayTakeOver && elapsedMs - this.startedMs > WAIT_MS) {
      this.mayTakeOver = true;
      // What was asked before may be answered only now, with what was known before those rounds were over.
      for (const teller of this.tellers.values()) teller.askAnew();
    }
    const { alive, isReplica } = this.options.topology();
    for (const { takeOver } of this.wanted) if (alive[takeOver.peer] === 1) takeOver.tick(elapsedMs);
    this.endWanted();
    if (this.complete || this.isSaving) return;
    const peers = this.peers();
    // Who is replica of nothing may only not have heard yet of the ring in which it is.
    if (this.isNew() || (peers.length === 0 && isReplica.includes(1))) this.ready = [];
    if (this.ready !== undefined) return this.becomeWhole(this.ready);
    for (const peer of peers) {
      if (alive[peer] === 0) continue;
      const teller = this.tellerOf(peer);
      if (teller.complete) this.compare(peer, teller, elapsedMs);
      else teller.tick(elapsedMs);
    }
  }

  /** Others may be replicas of this node's slots now: what they remember is asked for anew. What was regained stays. */
  ringChanged(): void {
    this.sharing = undefined;
    this.ready = undefined;
    this.tellers.clear();
    this.wanted = [];
  }

  peerUp(peer: number): void {
    if (this.complete || this.isSaving || !this.peers().includes(peer)) return;
    const teller = this.tellerOf(peer);
    if (!teller.complete) teller.ask(Number.NEGATIVE_INFINITY);
  }

  linkDown(peer: number): void {
    this.knownEmpty.delete(peer);
    this.tellers.get(peer)?.askAnew();
    for (const { takeOver } of this.wanted) if (takeOver.peer === peer) takeOver.askAnew();
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    return type === Message.RegistersAsk ? this.onAsk(peer, body) : this.onTold(peer, body);
  }

  private onAsk(peer: number, body: FrameReader): boolean {
    const ask = readAsk(body);
    if (ask === undefined) return false;
    const remembered = ifReadable(() => this.remembered(peer, ask.from));
    // The peer asks again.
    if (remembered === undefined) return true;
    sendTold(this.options.transport, peer, {
      request: ask.request,
      fresh: !this.whole || this.knownEmpty.has(peer),
      whole: this.complete,
      ...remembered,
    });
    return true;
  }

  /** What this node remembers of slots that are the peer's as well. */
  private remembered(peer: number, from: number): { next: number; slots: readonly Remembered[] } {
    const { store, topology } = this.options;
    const acceptor = this.options.acceptor();
    const slots: Remembered[] = [];
    let bytes = 0;
    let slot = from;
    for (; slot < SLOTS && slots.length < SLOTS_PER_ANSWER && bytes < BYTES_PER_ANSWER; slot++) {
      const promised = acceptor.promised(slot);
      if (promised === NO_BALLOT || !topology().replicas(slot).includes(peer)) continue;
      const proposals = acceptor.held.of(slot).map(({ proposal }) => ({
        ballot: proposal.ballot,
        bytes: rebased(proposal, store).bytes,
      }));
      for (const proposal of proposals) bytes += proposal.bytes.length;
      slots.push({ slot, promised, proposals });
    }
    return { slots, next: slot };
  }

  private onTold(peer: number, body: FrameReader): boolean {
    const told = readTold(body, this.options.store.writers);
    if (told === undefined) return false;
    const wanted = this.wanted.find(({ takeOver }) => takeOver.peer === peer && takeOver.hears(told));
    if (wanted !== undefined) {
      wanted.takeOver.take(told);
      return true;
    }
    const teller = this.tellers.get(peer);
    if (teller === undefined || !teller.hears(told)) return true;
    if (told.fresh) teller.fresh = true;
    if (this.mayTakeOver) teller.take(told);
    const peers = this.peers();
    // Nobody has ever voted for anything together with this node: the cluster is new.
    if (!this.whole && !this.isSaving && peers.every((other) => this.tellers.get(other)?.fresh === true))
      this.becomeWhole(peers);
    return true;
  }

  private endWanted(): void {
    const over = this.wanted.filter(({ takeOver }) => takeOver.complete);
    if (over.length === 0) return;
    this.wanted = this.wanted.filter(({ takeOver }) => !takeOver.complete);
    for (const { takeOver, done } of over) done(takeOver.isWhole);
  }

  private compare(peer: number, teller: Teller, elapsedMs: number): void {
    if (teller.comparing || teller.compared || elapsedMs < teller.compareAtMs) return;
    teller.comparing = true;
    teller.compareAtMs = elapsedMs + COMPARE_AGAIN_MS;
    this.options.repairWith(peer, (failure) => {
      teller.comparing = false;
      if (failure !== null || this.tellers.get(peer) !== teller) return;
      teller.compared = true;
      this.regain();
    });
  }

  /** Works out in which slots enough is known by now. */
  private regain(): void {
    const topology = this.options.topology();
    const { self, isReplica } = topology;
    const regained = this.regained ?? new Uint8Array(SLOTS);
    let isAll = true;
    for (let slot = 0; slot < SLOTS; slot++) {
      if (isReplica[slot] === 0 || regained[slot] === 1) continue;
      const replicas = topology.replicas(slot);
      let known = 0;
      let knownWhole = 0;
      for (const replica of replicas) {
        const teller = replica === self ? undefined : this.tellers.get(replica);
        if (teller === undefined || !teller.compared) continue;
        known++;
        if (teller.isWhole) knownWhole++;
      }
      const needed = topology.meeting(slot, topology.majorityOf(slot));
      if (known === replicas.length - 1 || knownWhole >= needed) regained[slot] = 1;
      else isAll = false;
    }
    this.regained = regained;
    if (isAll) this.becomeWhole([]);
  }

  /** It has never given a vote. */
  private isNew(): boolean {
    const { nodeId, saved, topology } = this.options;
    const { ring, members, self } = topology();
    return !saved.whole && saved.blank && this.unsure.size === 0 && joinsAs(ring, members[self].name, nodeId);
  }

  /** `empty`: members that are without memory themselves. */
  private becomeWhole(empty: readonly number[]): void {
    const { store, log } = this.options;
    this.ready = empty;
    if (store.writeError !== null) return;
    const seq = store.putSynced(MEMORY_ROW, WHOLE);
    const { startedMs } = this;
    this.isSaving = true;
    store.whenOver(seq, (error) => {
      this.isSaving = false;
      if (error !== null || (this.unsure.size > 0 && this.startedMs !== startedMs)) return;
      this.whole = true;
      this.unsure.clear();
      this.knownEmpty = new Set(empty.filter((peer) => this.tellers.get(peer)?.isWhole === false));
      this.tellers.clear();
      log.info({}, 'this node votes in the registers of all its slots');
    });
  }

  private tellerOf(peer: number): Teller {
    let teller = this.tellers.get(peer);
    if (teller === undefined) {
      teller = new Teller(this.options, peer);
      this.tellers.set(peer, teller);
    }
    return teller;
  }

  /** The other members that are replicas of slots together with this node. */
  private peers(): readonly number[] {
    if (this.sharing !== undefined) return this.sharing;
    const topology = this.options.topology();
    const peers = new Set<number>();
    for (let slot = 0; slot < SLOTS; slot++)
      if (topology.isReplica[slot] === 1) for (const replica of topology.replicas(slot)) peers.add(replica);
    peers.delete(topology.self);
    this.sharing = [...peers];
    return this.sharing;
  }
}
