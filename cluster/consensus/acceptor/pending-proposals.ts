import type { CompletionCallback } from '../../../storage/engine/index.js';
import { assert } from '../../../storage/invariants.js';
import {
  CRC_BYTES,
  INTERNAL_DB,
  loadRecordsOfEntries,
  type PendingProposalWaitLevel,
  type ProposalsSettledCallback,
  type RecordCacheEntry,
  type RecordStore,
  whenRecordsInCommitLog,
  withCrcPrefix,
} from '../../../storage/records/index.js';
import {
  type KeyRecord,
  LONG_BUFFER_THRESHOLD_BYTES,
  seenHlcInRecord,
} from '../../../storage/values/index.js';
import { compareBallots } from '../../paxos/index.js';
import { mergeReplicaRecord, unlessPageUnreadable } from '../../replication/index.js';
import { asReplicaCacheEntry, contextDominates, sameRecord, seenHlcInContext } from '../../versions/index.js';
import {
  encodeRebasedProposal,
  forEachEncodedRecordOfProposal,
  type Proposal,
  type ProposedKeyWrite,
  proposalHasChanges,
  sameProposal,
} from '../proposal.js';
import { LargeProposalThrottle } from './long-proposal-pace.js';
import { canProposalNeverBeChosen, type ProposalViabilityWorld } from './orphans.js';
import {
  isLongProposal,
  isOverUnwrittenProposalLimit,
  isProposalRecheckTooSoon,
  isProposalUndecided,
  NO_PENDING_PROPOSALS,
  PendingProposal,
  type ProposalOutcome,
  pendingProposalsOf,
  pinProposedKeys,
  proposedWriteOfEntry,
  retainProposedPagesOnDisk,
  withoutProposal,
  withPendingProposalAppended,
} from './pending.js';
import { PendingFlushes } from './pending-flushes.js';
import { proposalRowKey } from './register-rows.js';
import { ReadsAwaitingProposals } from './waiting-readers.js';

/**
 * Holds the proposals that this node has accepted until their outcome is known and stored. Data rows contain
 * only chosen versions and plain writes, so they may reveal that a proposal was chosen, or that it is an
 * *orphan*, which can never be chosen (`judge`). Otherwise a leader must propose it again (`leader.ts`).
 *
 * Guarantee: a chosen proposal's records are in data rows on disk before the proposal's own row is deleted.
 */
export class AcceptorPendingProposals {
  /** The number of proposals added since the process started. */
  taken = 0;
  /** The chosen proposal whose records are being put. By it the store's tap tells a step from a repair. */
  merging: Proposal | undefined;
  /** Called before the row of one of the slot's proposals is deleted. */
  beforeDeletion: (slot: number) => void = () => {};
  private readonly bySlot = new Map<number, readonly PendingProposal[]>();
  readonly readers: ReadsAwaitingProposals;
  readonly pace: LargeProposalThrottle;
  /**
   * Entries whose readers must wait, because saved proposals that touch them are still being restored after a
   * start.
   */
  private readonly heldBack = new Set<RecordCacheEntry>();
  /** Proposals whose rows could not be deleted from disk. `tidy` tries again. */
  private undeleted: { readonly proposal: Proposal; readonly held: PendingProposal }[] = [];

  private readonly flushes: PendingFlushes;
  private readonly store: RecordStore;

  constructor(
    private readonly world: ProposalViabilityWorld,
    private readonly elapsedMs: () => number,
    /** Called when a proposal is no longer open. */
    private readonly resolved: (proposal: Proposal, outcome: ProposalOutcome) => void,
    /** Sends the entry's record, which was just stored, to the key's other replicas. */
    private readonly replicate: (entry: RecordCacheEntry) => void,
    /** Whether readers should stop waiting because the slot's proposals cannot be decided at present. */
    isHopeless: (slot: number, certainty: PendingProposalWaitLevel) => boolean,
  ) {
    const { store } = world;
    this.store = store;
    this.flushes = new PendingFlushes(world);
    const known = (entry: RecordCacheEntry): readonly PendingProposal[] | undefined =>
      this.heldBack.has(entry) ? undefined : pendingProposalsOf(entry).concat(this.flushes.of(entry.db));
    this.readers = new ReadsAwaitingProposals(store, elapsedMs, known, isHopeless);
    this.pace = new LargeProposalThrottle(store.engine, elapsedMs);
  }

  /** Returns the slot's proposals, including decided ones whose records are not yet safe on disk. */
  of(slot: number): readonly PendingProposal[] {
    return this.bySlot.get(slot) ?? NO_PENDING_PROPOSALS;
  }

  /** The number of pending proposals plus the number of readers that wait for them. */
  get size(): number {
    let size = this.readers.size;
    for (const held of this.bySlot.values()) size += held.length;
    return size;
  }

  /** The highest timestamp of the proposals. A proposal's last key was written last. */
  get highestHlc(): number {
    let highest = 0;
    this.forEach(({ proposal }) => {
      highest = Math.max(highest, proposal.keys.at(-1)?.hlc ?? 0);
    });
    return highest;
  }

  /** Whether any proposal is still neither merged into the records nor dropped. */
  get isAnyOpen(): boolean {
    for (const list of this.bySlot.values()) if (list.some(isProposalUndecided)) return true;
    return false;
  }

  /**
   * Like `ReadsAwaitingProposals.add`. A write needs the chosen records in the entry, so those that the disk
   * has refused are merged again. The other replicas can then confirm the write without this disk.
   */
  whenSettled(
    entry: RecordCacheEntry,
    run: ProposalsSettledCallback,
    certainty: PendingProposalWaitLevel = 'stored',
  ): void {
    this.readers.add(entry, run, certainty);
    if (certainty !== 'stored') return;
    for (const held of pendingProposalsOf(entry))
      if (held.open && held.refused === 'data') this.loadAndCheck(held);
  }

  /** Calls `run` once the open proposals with clients' keys are decided, or with false after a timeout. */
  whenDecided(run: (isDecided: boolean) => void): void {
    let [left, areAll] = [1, true];
    const count = (isDecided: boolean): void => {
      areAll &&= isDecided;
      if (--left === 0) run(areAll);
    };
    const isSeen = (held: PendingProposal): boolean =>
      held.open && (this.flushes.has(held) || held.entries.some(({ db }) => db !== INTERNAL_DB));
    for (const list of this.bySlot.values()) {
      const last = list.findLast(isSeen);
      if (last === undefined) continue;
      left++;
      this.readers.add(last.entries.at(-1)!, count);
    }
    count(true);
  }

  forEach(visit: (held: PendingProposal) => void): void {
    for (const list of this.bySlot.values()) for (const held of list) visit(held);
  }

  /** Whether a proposal with this slot and exactly this ballot is held. */
  has(proposal: Proposal): boolean {
    return this.under(proposal) !== undefined;
  }

  private under({ slot, ballot }: Pick<Proposal, 'slot' | 'ballot'>): PendingProposal | undefined {
    return this.of(slot).findLast(({ proposal }) => compareBallots(proposal.ballot, ballot) === 0);
  }

  /** Whether an undecided proposal with the same content is held, under any ballot. */
  knows(proposal: Proposal): boolean {
    return this.openWith(proposal) !== undefined;
  }

  /**
   * Whether an undecided proposal with the same content is held, under any ballot, and the disk has not
   * refused this node's vote for it.
   */
  mayHaveVoted(proposal: Proposal): boolean {
    const same = this.openWith(proposal);
    return same !== undefined && same.refused !== 'vote';
  }

  /** Returns the proposal with the ballot under which it is held, if that is higher than its own. */
  underHighestBallot(proposal: Proposal): Proposal {
    const { ballot } = this.openWith(proposal)?.proposal ?? proposal;
    return compareBallots(ballot, proposal.ballot) > 0 ? { ...proposal, ballot } : proposal;
  }

  /**
   * Adds an accepted proposal. If the same content is held already, only the higher ballot is kept: another
   * replica, or an old row on disk, may supply a lower one.
   */
  hold(proposal: Proposal, isChange = false, row?: Buffer): PendingProposal {
    const same = this.openWith(proposal);
    if (same === undefined) return this.holdNew(proposal, isChange, row);
    // A new vote is on its way to the disk, so readers must wait for the proposal again.
    if (same.refused === 'vote') same.refused = null;
    const order = compareBallots(same.proposal.ballot, proposal.ballot);
    // The proposal is held under two ballots, so delete the row of the lower one. The caller has already put
    // the new row, so the disk always has one of the two as the record of the vote. The deletion cannot
    // overtake an express write of that row: a commit includes earlier express rows, even if their own batch
    // failed.
    if (order !== 0) this.deleteRow(order < 0 ? same.proposal : proposal, same);
    if (order < 0)
      Object.assign(same, { proposal, isChange, row: undefined }).releases.push(
        ...retainProposedPagesOnDisk(this.store, proposal),
      );
    this.loadAndCheck(same);
    return same;
  }

  /**
   * Calls `run`, possibly synchronously, once the proposal's records have been loaded (where possible) and
   * checked for its outcome.
   */
  whenChecked({ open, entries }: PendingProposal, run: () => void): void {
    // The entries of a decided proposal may no longer be pinned, so do not load them.
    if (open) loadRecordsOfEntries(this.store, entries, run);
    else run();
  }

  private openWith(proposal: Proposal): PendingProposal | undefined {
    return this.of(proposal.slot).find((held) => held.open && sameProposal(held.proposal, proposal));
  }

  private holdNew(proposal: Proposal, isChange: boolean, row: Buffer | undefined): PendingProposal {
    const entries = pinProposedKeys(this.store, proposal);
    const kept = row !== undefined && row.length <= KEPT_ROW_BYTES ? row : undefined;
    const held = new PendingProposal(
      proposal,
      isChange,
      kept,
      entries,
      this.elapsedMs(),
      retainProposedPagesOnDisk(this.store, proposal),
    );
    held.bytes = row?.length ?? 0;
    this.taken++;
    const alone = [held];
    this.bySlot.set(proposal.slot, withPendingProposalAppended(this.of(proposal.slot), alone));
    for (const entry of entries) {
      asReplicaCacheEntry(entry).proposals = withPendingProposalAppended(pendingProposalsOf(entry), alone);
      // The proposal may be chosen and acknowledged before this node hears of it. So quorum reads of all its
      // keys wait, and see neither an older state nor a part of it.
      entry.unsettled = true;
    }
    this.flushes.add(held);
    this.loadAndCheck(held);
    return held;
  }

  /** Makes reads of these entries wait until `letGo` is called. */
  holdBack(entries: readonly RecordCacheEntry[]): void {
    for (const entry of entries) {
      this.heldBack.add(entry);
      entry.unsettled = true;
    }
  }

  letGo(entries: readonly RecordCacheEntry[]): void {
    for (const entry of entries) this.heldBack.delete(entry);
    this.markSettled(entries, true);
  }

  /**
   * Discards the slot's undecided proposals; the other replicas will decide them. Returns false if some
   * chosen proposals are still being written to disk.
   */
  forget(slot: number): boolean {
    for (const held of this.of(slot)) {
      if (!held.open) continue;
      held.open = false;
      this.remove(held);
      this.markSettled(held.entries, false);
    }
    return this.of(slot).length === 0;
  }

  /**
   * Marks the proposal accepted under this ballot as chosen, if this node holds it. If `spreads` is set, this
   * node also sends its records to the other replicas.
   */
  chosen(round: Pick<Proposal, 'slot' | 'ballot'>, spreads: boolean): void {
    const held = this.under(round);
    // This node does not hold the proposal: it missed the round, or has finished with it. Missed records
    // arrive as a replicated write.
    if (held === undefined) return;
    // Set this even if the proposal is merged already: if the disk refuses the data rows, it is merged again.
    held.spreads ||= spreads;
    if (!held.open) return;
    held.chosen = true;
    this.check(held);
  }

  /** Called when the entry's record has changed, which may decide the key's pending proposals. */
  changed(entry: RecordCacheEntry): void {
    for (const held of pendingProposalsOf(entry)) {
      if (held.open && this.mayDecide(held, entry)) this.check(held);
      // The proposal's row holds a change whose base record is about to be overwritten on disk, so rewrite
      // the row.
      if (held.open && held.isChange && !this.keepsBase(held, entry)) this.writeWhole(held);
    }
  }

  /**
   * Rewrites the rows whose changes build on records of a flushed database, also those of decided proposals.
   * The next start could not read them, and would lose their other keys.
   */
  flushed(db: number): void {
    const losesBase = (one: ProposedKeyWrite): boolean => one.db === db || one.source?.db === db;
    this.forEach((held) => {
      if (held.isChange && held.proposal.keys.some(losesBase)) this.writeWhole(held);
      if (held.open) this.flushes.reportIfBlind(held);
    });
  }

  /**
   * Whether this entry's new record might decide the proposal. This avoids a full check for each changed key,
   * which would take quadratic time.
   */
  private mayDecide(held: PendingProposal, entry: RecordCacheEntry): boolean {
    if (held.lacking !== -1) return held.entries[held.lacking].record !== undefined;
    return held.chosen || this.judge(held, [proposedWriteOfEntry(held, entry)], [entry]) !== 'unknown';
  }

  /** Returns the records that this node's pending proposals would give the key. */
  recordsOf(entry: RecordCacheEntry): KeyRecord[] {
    return pendingProposalsOf(entry).map((held) => proposedWriteOfEntry(held, entry).record);
  }

  /**
   * Whether a proposal that is chosen but not yet merged is about to make `record` the entry's record. That
   * proposal's row stays on disk until the data row is written.
   */
  isComing(entry: RecordCacheEntry, record: KeyRecord): boolean {
    if (entry.record === undefined || !contextDominates(record.context, entry.record?.context ?? NO_CONTEXT))
      return false;
    return pendingProposalsOf(entry).some(
      (held) => held.open && held.chosen && sameRecord(proposedWriteOfEntry(held, entry).record, record),
    );
  }

  /**
   * Whether the proposal's saved changes can still be rebuilt from disk after the entry's record has changed.
   */
  private keepsBase(held: PendingProposal, entry: RecordCacheEntry): boolean {
    const own = proposedWriteOfEntry(held, entry);
    const record = entry.record ?? null;
    if (record === null) return false;
    const base = held.movedFrom(entry)?.base ?? (own.source === undefined ? own.base : undefined);
    if (base === undefined || seenHlcInContext(record.context, own.writer) >= own.hlc) return true;
    return sameRecord(record, base) || this.isComing(entry, base);
  }

  private writeWhole(held: PendingProposal): void {
    const { proposal } = held;
    const row = unlessPageUnreadable(() => encodeRebasedProposal(proposal, this.store));
    // If a page is unreadable, keep the old row. The next start will fail to rebuild it, and will recover its
    // votes from the other replicas.
    if (row === undefined) return;
    held.proposal = row.proposal;
    held.isChange = proposalHasChanges(row.bytes);
    this.store.putRow(proposalRowKey(proposal), withCrcPrefix(row.bytes));
  }

  /**
   * Checks the slot's undecided proposals again. While the disk is failing, a proposal whose data rows it has
   * refused is skipped, unless `isWaitedFor` says that operations are waiting.
   */
  recheck(slot: number, isWaitedFor = false): void {
    for (const held of this.of(slot)) {
      const lacksRoom = !isWaitedFor && held.refused === 'data' && this.store.writeError !== null;
      if (held.open && !lacksRoom && !isProposalRecheckTooSoon(held, this.elapsedMs()))
        this.loadAndCheck(held);
    }
  }

  /**
   * Retries failed deletions of proposal rows once the disk accepts writes. A leftover row could be found at
   * a much later start, when no record shows its outcome any more.
   */
  tidy(): void {
    const { undeleted } = this;
    if (undeleted.length === 0 || this.store.writeError !== null) return;
    this.undeleted = [];
    for (const { proposal, held } of undeleted) {
      // The proposal is still pending, and this row may be its only copy on disk, so keep the row.
      if (this.of(proposal.slot).includes(held)) this.undeleted.push({ proposal, held });
      else if (!this.has(proposal)) this.deleteRow(proposal, held);
    }
  }

  private loadAndCheck(held: PendingProposal): void {
    loadRecordsOfEntries(this.store, held.entries, () => this.check(held));
  }

  private check(held: PendingProposal): void {
    const { proposal, entries } = held;
    if (!held.open) return;
    held.checkedMs = this.elapsedMs();
    held.lacking = entries.findLastIndex(({ record }) => record === undefined);
    // A record is damaged or not loaded. It may be the one that proves the outcome, and a proposal is merged
    // whole or not at all. The proposal is checked again when that record arrives.
    if (held.lacking !== -1) return;
    const outcome = held.chosen ? 'chosen' : this.judge(held, proposal.keys, entries);
    if (outcome === 'orphan') this.drop(held);
    else if (outcome === 'chosen') this.settle(held);
  }

  /**
   * Reads a proposal's outcome from this node's records. A *dot* is the writer name and timestamp of one
   * version. A *serial* version is one written through Paxos. Neither proof needs a majority, because each
   * rests on a chosen version, and chosen is final.
   */
  private judge(
    { marksText }: PendingProposal,
    keys: Proposal['keys'],
    entries: readonly RecordCacheEntry[],
  ): ProposalOutcome | 'unknown' {
    const { store } = this;
    let isVoid = marksText === undefined;
    for (let i = 0; i < entries.length; i++) {
      const { writer, hlc, record, db } = keys[i];
      const own = entries[i].record;
      // A record that has seen the proposal's dot proves that the proposal was chosen. A dot gets into a
      // record only through its chosen proposal, or through a later version of the same writer. The latter is
      // as good a proof, because a key gets a new writer name after a proposal that can never be chosen
      // (`serial-names.ts`). One such key decides for the whole proposal. Newer versions of its other keys
      // then came after it. A proposal may arrive after its key's tombstone was collected, so the dots of
      // collected tombstones count too. Leaders need no such check: they inherit only open proposals, and the
      // keys of those are not collected.
      if (seenHlcInRecord(own, writer) >= hlc || store.forgotten.covers(entries[i], writer, hlc))
        return 'chosen';
      isVoid &&= store.admit(db, record) === null;
    }
    if (canProposalNeverBeChosen(keys, entries, marksText, this.world)) return 'orphan';
    // If the proposal has no chain key, a flush can erase the evidence for either outcome. Treat it as chosen
    // if all its records are flushed: merging them changes nothing, and no client of this node waits for it.
    return isVoid ? 'chosen' : 'unknown';
  }

  private settle(held: PendingProposal): void {
    assert(!held.orphan, 'an orphan is never merged');
    held.open = false;
    // The data rows need no prompt commit, because the proposal's own row stays on disk until they are
    // written. Records are committed promptly only if they must be sent to other replicas, hold much memory,
    // or have no such row.
    if (
      held.spreads ||
      isOverUnwrittenProposalLimit(this.of(held.proposal.slot)) ||
      isLongProposal(held) ||
      held.refused !== null
    )
      this.keep(held);
    else this.store.quietly(() => this.keep(held));
    this.release(held, 'chosen');
  }

  private keep(held: PendingProposal): void {
    const { proposal, entries, spreads, row } = held;
    const apply = (i: number, encoded?: Buffer): void => {
      if (mergeReplicaRecord(this.store, entries[i], proposal.keys[i].record, encoded) && spreads)
        this.replicate(entries[i]);
    };
    const named = this.flushes.otherMarksOf(held);
    this.merging = proposal;
    if (named !== undefined) this.mergeAround(named, proposal, apply);
    else if (row === undefined) for (let i = 0; i < entries.length; i++) apply(i);
    else forEachEncodedRecordOfProposal(row, CRC_BYTES, apply);
    this.merging = undefined;
    let lastSeq = 0;
    for (const { dirtySeq } of entries) lastSeq = Math.max(lastSeq, dirtySeq);
    const ended = isLongProposal(held) ? this.pace.chosen(proposal.slot) : undefined;
    this.whenKept(entries, (error) => {
      ended?.();
      assert(lastSeq <= this.store.committedSeq, 'a chosen proposal is kept until its data rows are logged');
      // A chosen write must stay on the disks of a majority, either in the proposal's row or in its keys'
      // data rows.
      if (error === null) this.remove(held);
      else this.reopen(held);
    });
  }

  /**
   * Merges a proposal's records and its marks, in the order in which they were written. A record from behind
   * a flush must not meet the flushed one. An earlier one may take over the pages of a flushed key.
   */
  private mergeAround(named: readonly number[], { keys }: Proposal, apply: (i: number) => void): void {
    const isBehind = keys.map(({ db, hlc }) => named[db] > this.store.flushedUpTo(db) && hlc > named[db]);
    for (const i of keys.keys()) if (!isBehind[i]) apply(i);
    this.world.marks.adopt(named);
    for (const i of keys.keys()) if (isBehind[i]) apply(i);
  }

  /**
   * Calls `run` once the records are in the commit log. Only then may the proposal's row be deleted. A
   * commit is atomic, but the records need not share the deletion's: a repair may have put some into an
   * earlier commit, which can fail although the next succeeds.
   */
  private whenKept(entries: readonly RecordCacheEntry[], run: CompletionCallback): void {
    whenRecordsInCommitLog(this.store, entries, run);
  }

  private drop(held: PendingProposal): void {
    assert(!held.chosen, 'a chosen proposal is never dropped');
    held.open = false;
    held.orphan = true;
    this.remove(held);
    this.release(held, 'orphan');
  }

  private remove(held: PendingProposal): void {
    const { proposal, entries } = held;
    this.deleteRow(proposal, held);
    for (const release of held.releases) release();
    const left = withoutProposal(this.of(proposal.slot), held);
    if (left === null) this.bySlot.delete(proposal.slot);
    else this.bySlot.set(proposal.slot, left);
    for (const entry of entries) {
      asReplicaCacheEntry(entry).proposals = withoutProposal(pendingProposalsOf(entry), held);
      this.store.unpin(entry);
    }
  }

  private deleteRow(proposal: Proposal, held: PendingProposal): void {
    const { store } = this;
    const row = proposalRowKey(proposal);
    const done: CompletionCallback = (error) => {
      if (error !== null) this.undeleted.push({ proposal, held });
    };
    // The proposal's row may be the only record of a promise, so save the promise first. The deletion needs
    // no sync: if the row comes back after a crash, its outcome is determined again.
    store.quietly(() => this.beforeDeletion(proposal.slot));
    // A large row is held in memory until a synced deletion cancels it, so that it never reaches the database
    // (`SHORT_LIVED_KEY_PREFIX`).
    if (held.bytes + row.length > LONG_BUFFER_THRESHOLD_BYTES) store.whenOver(store.deleteSynced(row), done);
    else store.quietly(() => store.whenOver(store.putRow(row, null), done));
  }

  /** Makes the proposal pending again, because the disk refused its records and still holds the old state. */
  private reopen(held: PendingProposal): void {
    held.open = true;
    held.lacking = 0;
    held.refused = 'data';
    for (const entry of held.entries) entry.unsettled = true;
    // Checking a chosen proposal would retry the write at once, in a loop while the disk is full. `recheck`
    // retries it later.
    if (!held.chosen) this.loadAndCheck(held);
  }

  private release({ proposal, entries, notices }: PendingProposal, outcome: ProposalOutcome): void {
    if (outcome === 'chosen' && notices !== undefined) for (const tell of notices.splice(0).flat()) tell();
    this.markSettled(entries, true);
    this.resolved(proposal, outcome);
  }

  /**
   * Called when a proposal or a `holdBack` of these entries has ended. Wakes the readers of entries that have
   * nothing else to wait for. `settled` is false if the outcome remains unknown.
   */
  private markSettled(entries: readonly RecordCacheEntry[], settled: boolean): void {
    this.flushes.dropEnded(this.settleIfFree);
    for (const entry of entries) this.settleIfFree(entry);
    this.readers.release(settled);
  }

  private readonly settleIfFree = (entry: RecordCacheEntry): void => {
    if (this.heldBack.has(entry) || this.flushes.covers(entry)) return;
    if (!pendingProposalsOf(entry).some(isProposalUndecided)) entry.unsettled = false;
  };
}

/** The largest encoded proposal that is kept beside its decoded records. The store frees a long one. */
const KEPT_ROW_BYTES = LONG_BUFFER_THRESHOLD_BYTES / 2;
const NO_CONTEXT: readonly number[] = [];
