import { checked, type RecordStore } from '../../../storage/records/index.js';
import { ifReadable } from '../../replication/index.js';
import { type Ballot, compareBallots, NO_BALLOT, nextBallot } from '../ballot.js';
import { NO_VOTE, refusal } from '../paxos.js';
import { changedKeys, decodeProposal, type Proposal, pinKeys, rebased } from '../proposal.js';
import type { PendingProposals } from './pending-proposals.js';
import { type FetchFrom, ProposalBases } from './proposal-bases.js';
import {
  promiseRow,
  promiseValue,
  proposalRow,
  type SavedProposal,
  type SavedRegisters,
} from './register-rows.js';

/** Proposals of one slot whose outcome is not known, at most: beyond it this node accepts no more of that slot. */
const MAX_PROPOSALS = 64;

/**
 * `yes`: done, and on the disk. `no`: this node has promised `promised`, which is higher. `none`: it has no vote, or its disk failed: as if
 * it had not answered. `lacks`: it has not what the proposal builds on, and needs all of it.
 */
export interface Vote {
  readonly vote: 'yes' | 'no' | 'none' | 'lacks';
  readonly promised: Ballot;
}

class Promised {
  ballot = NO_BALLOT;
  /** What of it the disk has. */
  safe = NO_BALLOT;
  /** What was accepted last, by this process. */
  accepted = NO_BALLOT;
  /** The disk has that, and its proposal. */
  kept = false;
  /** Who waits for that to be on the disk; null: it is there, or could not be written. */
  waiting: ((vote: Vote) => void)[] | null = null;
}

/**
 * One node's votes: an acceptor (Lamport 1998) for the register of each slot it is a replica of.
 *
 * Promises: a yes is on the disk, synced, before it is said; nothing is accepted below a promise; who accepts a ballot has promised the next
 * one of the same proposer.
 */
export class Acceptor {
  private readonly promises = new Map<number, Promised>();
  /** Slots with proposals on the disk that are still being read. */
  private readonly restoring = new Set<number>();
  readonly bases: ProposalBases;

  constructor(
    private readonly store: RecordStore,
    readonly held: PendingProposals,
    /** Whether this node knows all that it ever promised and accepted in a slot. */
    private readonly remembersAll: (slot: number) => boolean,
    fetchFrom: FetchFrom,
  ) {
    this.bases = new ProposalBases(store, held, fetchFrom);
  }

  mayVote(slot: number): boolean {
    return !this.restoring.has(slot) && this.remembersAll(slot);
  }

  /** Takes over what the disk remembers. `doubt` is told of slots with proposals that cannot be read. */
  restore({ promises, proposals }: SavedRegisters, doubt: (slot: number) => void = () => {}): void {
    for (const [slot, ballot] of promises) Object.assign(this.promiseOf(slot), { ballot, safe: ballot });
    const changes: SavedProposal[] = [];
    for (const saved of proposals) {
      const { slot, ballot, bytes } = saved;
      const proposal = decodeProposal(bytes, slot, ballot, this.store.writers);
      if (proposal !== undefined) this.held.hold(proposal);
      else if (changedKeys(bytes).length > 0) changes.push(saved);
      else doubt(slot);
    }
    if (changes.length > 0) this.restoreChanges(changes, doubt);
  }

  /** What builds on records that have yet to be read. Meanwhile this node neither votes in these slots nor tells of these keys. */
  private restoreChanges(changes: SavedProposal[], doubt: (slot: number) => void): void {
    const { held, store, bases } = this;
    const entries = changes.flatMap(({ bytes }) => pinKeys(store, changedKeys(bytes)));
    for (const { slot } of changes) this.restoring.add(slot);
    held.holdBack(entries);
    // One may build on another: in the order of their ballots.
    changes.sort((a, b) => compareBallots(a.ballot, b.ballot));
    const next = (): void => {
      const saved = changes.shift();
      if (saved === undefined) {
        this.restoring.clear();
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

  prepare(slot: number, ballot: Ballot, done: (vote: Vote) => void): void {
    if (!this.mayVote(slot)) return done(NO_VOTE);
    const promised = this.promiseOf(slot);
    const refused = refusal(ballot, promised.ballot);
    if (refused !== undefined) return done(refused);
    promised.ballot = ballot;
    if (compareBallots(promised.safe, ballot) >= 0) return done({ vote: 'yes', promised: ballot });
    this.persist(slot, promised, done);
  }

  /** `encoded`: the proposal as it came, or goes to the others. */
  accept(proposal: Proposal, encoded: Buffer, done: (vote: Vote) => void): void {
    const { slot, ballot } = proposal;
    if (!this.mayVote(slot)) return done(NO_VOTE);
    const promised = this.promiseOf(slot);
    if (compareBallots(ballot, promised.accepted) === 0) return this.acceptAgain(promised, done);
    const refused = refusal(ballot, promised.ballot);
    if (refused !== undefined) return done(refused);
    if (this.held.of(slot).length >= MAX_PROPOSALS && !this.held.knows(proposal)) return done(NO_VOTE);
    const hasChanges = changedKeys(encoded).length > 0;
    const isSafe = !hasChanges || this.bases.areSafe(proposal);
    const row = isSafe ? { proposal, bytes: encoded } : ifReadable(() => rebased(proposal, this.store));
    if (row === undefined) return done(NO_VOTE);
    promised.ballot = nextBallot(ballot);
    promised.accepted = ballot;
    promised.kept = false;
    const waiting = [done];
    promised.waiting = waiting;
    const isFirstVote = !this.held.mayHaveVoted(proposal);
    // The row first: the proposal may be put away, and its row be deleted, before `hold` returns.
    const value = checked(row.bytes);
    this.store.putSynced(proposalRow(proposal), value);
    const held = this.held.hold(row.proposal, isSafe ? hasChanges : changedKeys(row.bytes).length > 0, value);
    this.persist(slot, promised, (kept) =>
      this.held.whenLooked(held, () => {
        // Thrown away it is no vote: our records may know of what its proposer knows to be flushed.
        const vote = held.orphan ? NO_VOTE : kept;
        if (promised.waiting === waiting) {
          if (isFirstVote && kept === NO_VOTE) held.refused ??= 'vote';
          promised.waiting = null;
          promised.kept = vote.vote === 'yes';
        }
        for (const run of waiting) run(vote);
      }),
    );
  }

  /** Calls `done` with this node's vote, if the last proposal that it has accepted has this ballot. */
  whenVoted(slot: number, ballot: Ballot, done: (vote: Vote) => void): void {
    const promised = this.promises.get(slot);
    if (promised !== undefined && compareBallots(ballot, promised.accepted) === 0)
      this.acceptAgain(promised, done);
  }

  /** A proposal that has come twice has one answer: when it is on the disk. */
  private acceptAgain({ accepted, kept, waiting }: Promised, done: (vote: Vote) => void): void {
    if (waiting !== null) waiting.push(done);
    else done(kept ? { vote: 'yes', promised: nextBallot(accepted) } : NO_VOTE);
  }

  /**
   * Nothing below this is promised or accepted any more, and the proposals are kept: another acceptor's memory in place of one that was lost.
   * Returns the number of the group commit that carries it. May be repeated, if that fails. Throws `UnreadablePage`.
   */
  adopt(slot: number, ballot: Ballot, proposals: readonly Proposal[]): number {
    const promised = this.promiseOf(slot);
    if (compareBallots(ballot, promised.ballot) > 0) promised.ballot = ballot;
    for (const proposal of proposals) {
      const row = rebased(proposal, this.store);
      this.store.putSynced(proposalRow(proposal), checked(row.bytes));
      if (!this.held.has(proposal)) this.held.hold(row.proposal, changedKeys(row.bytes).length > 0);
    }
    return this.store.putSynced(promiseRow(slot), promiseValue(promised.ballot));
  }

  /** Something of that slot is remembered. */
  remembers(slot: number): boolean {
    return this.promises.has(slot) || this.held.of(slot).length > 0;
  }

  /** This node is no replica of the slot any more: its promise is void. False: not yet, its last vote is still on its way to the disk. */
  forget(slot: number): boolean {
    if (this.promises.get(slot)?.waiting != null || !this.held.forget(slot)) return false;
    this.promises.delete(slot);
    this.store.putRow(promiseRow(slot), null);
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

  private persist(slot: number, promised: Promised, done: (vote: Vote) => void): void {
    const { ballot } = promised;
    const seq = this.store.putSynced(promiseRow(slot), promiseValue(ballot));
    this.store.whenOver(seq, (error) => {
      if (error !== null) return done(NO_VOTE);
      if (compareBallots(promised.safe, ballot) < 0) promised.safe = ballot;
      done({ vote: 'yes', promised: ballot });
    });
  }
}
