import type { Done } from '../../../storage/engine/index.js';
import {
  CRC_BYTES,
  checked,
  loadAll,
  type RecordEntry,
  type RecordStore,
  whenLogged,
} from '../../../storage/records/index.js';
import { hasOneWriter, type KeyRecord, SingleRecord, seenOf } from '../../../storage/values/index.js';
import { applyRecord, ifReadable } from '../../replication/index.js';
import { slotOf } from '../../ring/index.js';
import { contextDominates, hlcIn, sameRecord, stateOf } from '../../versions/index.js';
import { compareBallots } from '../ballot.js';
import {
  changedKeys,
  eachEncoded,
  type Proposal,
  type ProposalKey,
  rebased,
  sameProposal,
} from '../proposal.js';
import { knowsMoreSerial } from '../serial-names.js';
import { FEW_KEYS, isOpen, keyOf, NONE, Pending, proposalsOf } from './pending.js';
import { proposalRow } from './register-rows.js';
import { WaitingReaders } from './waiting-readers.js';

/**
 * The proposals this node has accepted and not yet put away. Whether one was chosen is told by what data rows hold, since only chosen versions
 * and plain writes get there:
 *
 * - one of its keys has a record that has seen its dot: it was chosen, and all of it goes into the data rows;
 * - one of its keys has a record with a serial version that the proposal has not seen and that has not seen the proposal: it is an orphan. Had it been
 *   chosen, whoever proposed later would have built upon it; and it had seen all that was chosen before;
 * - neither: nobody knows, and somebody has to propose it again (`leader.ts`).
 *
 * Promise: what was chosen is on this node's disk in a data row before its proposal's row is gone.
 */
export class PendingProposals {
  /** Proposals that were taken in since the start. */
  taken = 0;
  private readonly bySlot = new Map<number, readonly Pending[]>();
  readonly readers: WaitingReaders;
  /** Entries with proposals that are still being read from the disk. */
  private readonly heldBack = new Set<RecordEntry>();
  /** Rows that could not be deleted, and what was kept in them. */
  private undeleted: { readonly proposal: Proposal; readonly held: Pending }[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly elapsedMs: () => number,
    /** Is told that a proposal was chosen, or never will be. */
    private readonly resolved: (proposal: Proposal, chosen: boolean) => void,
    /** The entry's record, just put, has to go to the key's other replicas. */
    private readonly replicate: (entry: RecordEntry) => void,
    /** See `WaitingReaders`. */
    isHopeless: (slot: number) => boolean,
  ) {
    const known = (entry: RecordEntry): readonly Pending[] | undefined =>
      this.heldBack.has(entry) ? undefined : proposalsOf(entry);
    this.readers = new WaitingReaders(store, elapsedMs, known, isHopeless);
  }

  /** All proposals of this slot, also those whose outcome is known and not yet safe on the disk. */
  of(slot: number): readonly Pending[] {
    return this.bySlot.get(slot) ?? NONE;
  }

  /** Proposals and readers waiting for them. */
  get size(): number {
    let size = this.readers.size;
    for (const held of this.bySlot.values()) size += held.length;
    return size;
  }

  /** Some proposal is neither in the records nor dropped. */
  get isAnyOpen(): boolean {
    for (const list of this.bySlot.values()) if (list.some(isOpen)) return true;
    return false;
  }

  forEach(visit: (held: Pending) => void): void {
    for (const list of this.bySlot.values()) for (const held of list) visit(held);
  }

  /** Whether the proposal, accepted under this very ballot, is among them. */
  has(proposal: Proposal): boolean {
    return this.under(proposal) !== undefined;
  }

  private under({ slot, ballot }: Pick<Proposal, 'slot' | 'ballot'>): Pending | undefined {
    return this.of(slot).find(({ proposal }) => compareBallots(proposal.ballot, ballot) === 0);
  }

  /** Whether the content of the proposal is held, under whatever ballot, and its outcome not known. */
  knows(proposal: Proposal): boolean {
    return this.openWith(proposal) !== undefined;
  }

  /** Whether this node may have voted for the content of the proposal, under whatever ballot. */
  mayHaveVoted(proposal: Proposal): boolean {
    const same = this.openWith(proposal);
    return same !== undefined && same.refused !== 'vote';
  }

  /** Keeps what was accepted. Of the same content only the latest ballot counts: another replica's memory, or an old row, may tell of one before. */
  hold(proposal: Proposal, isChange = false, row?: Buffer): Pending {
    const same = this.openWith(proposal);
    if (same === undefined) return this.holdNew(proposal, isChange, row);
    if (same.refused === 'vote') same.refused = null;
    const order = compareBallots(same.proposal.ballot, proposal.ballot);
    if (order !== 0) this.deleteRow(order < 0 ? same.proposal : proposal, same);
    if (order < 0)
      Object.assign(same, { proposal, isChange, row: undefined }).releases.push(...this.holdPages(proposal));
    this.look(same);
    return same;
  }

  /** Runs once its keys' records were read, if they can be, and it was judged by them; perhaps before it returns. */
  whenLooked({ open, entries }: Pending, run: () => void): void {
    // What was put away is not pinned any more.
    if (open) loadAll(this.store, entries, run);
    else run();
  }

  private openWith(proposal: Proposal): Pending | undefined {
    return this.of(proposal.slot).find((held) => held.open && sameProposal(held.proposal, proposal));
  }

  private holdNew(proposal: Proposal, isChange: boolean, row: Buffer | undefined): Pending {
    const entries = proposal.keys.map(this.pin);
    const kept = row !== undefined && row.length <= KEPT_ROW_BYTES ? row : undefined;
    const held = new Pending(proposal, isChange, kept, entries, this.elapsedMs(), this.holdPages(proposal));
    this.taken++;
    const alone = [held];
    this.bySlot.set(proposal.slot, plus(this.of(proposal.slot), alone));
    for (const entry of entries) {
      stateOf(entry).proposals = plus(proposalsOf(entry), alone);
      entry.unsettled = true;
    }
    this.look(held);
    return held;
  }

  private readonly pin = ({ db, key, entry }: ProposalKey): RecordEntry => {
    if (entry === undefined || entry.pins === 0) return this.store.pin(db, slotOf(key), key);
    entry.pins++;
    return entry;
  };

  private holdPages({ keys }: Proposal): (() => void)[] {
    const large = keys.filter(({ record }) => !(record instanceof SingleRecord));
    return large.map(({ record }) => this.store.bodies.hold(record));
  }

  /** Nothing is told of these entries before `letGo`. */
  holdBack(entries: readonly RecordEntry[]): void {
    for (const entry of entries) {
      this.heldBack.add(entry);
      entry.unsettled = true;
    }
  }

  letGo(entries: readonly RecordEntry[]): void {
    for (const entry of entries) this.heldBack.delete(entry);
    this.markSettled(entries, true);
  }

  /**
   * This node is no replica of the slot any more: what becomes of its proposals is others' to find out. False: some are being put away, and will be
   * gone soon.
   */
  forget(slot: number): boolean {
    for (const held of this.of(slot)) {
      if (!held.open) continue;
      held.open = false;
      this.putAway(held);
      this.markSettled(held.entries, false);
    }
    return this.of(slot).length === 0;
  }

  /** The proposal that was accepted here under this ballot was chosen, as its leader says. With `spreads` its records are to go to the other replicas. */
  chosen(round: Pick<Proposal, 'slot' | 'ballot'>, spreads: boolean): void {
    const held = this.under(round);
    if (held === undefined) return;
    // Also where the data rows have it already: should the disk not take them, it is settled once more.
    held.spreads ||= spreads;
    if (!held.open) return;
    held.chosen = true;
    this.check(held);
  }

  /** A record has changed: what its proposals wait for may be known. */
  changed(entry: RecordEntry): void {
    for (const held of proposalsOf(entry)) {
      if (held.open && this.mayDecide(held, entry)) this.check(held);
      // The disk is about to lose what its row builds on.
      if (held.open && held.isChange && !this.keepsBase(held, entry)) this.writeWhole(held);
    }
  }

  /** A check looks at all keys of the proposal. One for each changed key would take quadratic time. */
  private mayDecide(held: Pending, entry: RecordEntry): boolean {
    if (held.lacking !== -1) return held.entries[held.lacking].record !== undefined;
    return held.chosen || this.judge([keyOf(held, entry)], [entry]) !== 'unknown';
  }

  /** What the proposals that this node holds have made of the key. */
  recordsOf(entry: RecordEntry): KeyRecord[] {
    return proposalsOf(entry).map((held) => keyOf(held, entry).record);
  }

  /** Whether a chosen proposal is about to make this the entry's record. Its row stays on the disk until the data row has it. */
  isComing(entry: RecordEntry, record: KeyRecord): boolean {
    if (entry.record === undefined || !contextDominates(record.context, entry.record?.context ?? NO_CONTEXT))
      return false;
    return proposalsOf(entry).some(
      (held) => held.open && held.chosen && sameRecord(keyOf(held, entry).record, record),
    );
  }

  /** Whether its changes that build on the entry can still be read from the disk, now that the entry has another record. */
  private keepsBase(held: Pending, entry: RecordEntry): boolean {
    const own = keyOf(held, entry);
    const record = entry.record ?? null;
    if (record === null) return false;
    const base = held.movedFrom(entry)?.base ?? (own.source === undefined ? own.base : undefined);
    if (base === undefined || hlcIn(record.context, own.writer) >= own.hlc) return true;
    return sameRecord(record, base) || this.isComing(entry, base);
  }

  private writeWhole(held: Pending): void {
    const { proposal } = held;
    const row = ifReadable(() => rebased(proposal, this.store));
    // The next start would find a row that it cannot read, and recover its votes from the others.
    if (row === undefined) return;
    held.proposal = row.proposal;
    held.isChange = changedKeys(row.bytes).length > 0;
    this.store.putRow(proposalRow(proposal), checked(row.bytes));
  }

  /** What its proposals wait for may be known. A full disk is offered their records again only if operations wait. */
  lookAgain(slot: number, isWaitedFor = false): void {
    for (const held of this.of(slot)) {
      const lacksRoom = !isWaitedFor && held.refused === 'data' && this.store.writeError !== null;
      if (held.open && !lacksRoom && !this.isJustChecked(held)) this.look(held);
    }
  }

  /** A proposal of very many keys is not checked at every tick. `changed` notices the records that decide it. */
  private isJustChecked({ entries: { length }, lacking, chosen, checkedMs }: Pending): boolean {
    return (
      length > FEW_KEYS && lacking === -1 && !chosen && this.elapsedMs() < checkedMs + length / KEYS_PER_MS
    );
  }

  /** Once the disk writes again: what it did not delete must not be found at a start long after, when nothing tells what came of it. */
  tidy(): void {
    const { undeleted } = this;
    if (undeleted.length === 0 || this.store.writeError !== null) return;
    this.undeleted = [];
    for (const { proposal, held } of undeleted) {
      // The disk may have its proposal in this row alone.
      if (this.of(proposal.slot).includes(held)) this.undeleted.push({ proposal, held });
      else if (!this.has(proposal)) this.deleteRow(proposal, held);
    }
  }

  private look(held: Pending): void {
    loadAll(this.store, held.entries, () => this.check(held));
  }

  private check(held: Pending): void {
    const { proposal, entries } = held;
    if (!held.open) return;
    held.checkedMs = this.elapsedMs();
    held.lacking = entries.findLastIndex(({ record }) => record === undefined);
    // One that is damaged, or about to be read again, is looked at when it is there.
    if (held.lacking !== -1) return;
    const outcome = held.chosen ? 'chosen' : this.judge(proposal.keys, entries);
    if (outcome === 'chosen') this.settle(held);
    else if (outcome === 'orphan') this.drop(held);
  }

  private judge(keys: Proposal['keys'], entries: readonly RecordEntry[]): 'chosen' | 'orphan' | 'unknown' {
    const { store } = this;
    let isOrphan = false;
    let isVoid = true;
    for (let i = 0; i < entries.length; i++) {
      const { writer, hlc, record, db } = keys[i];
      const own = entries[i].record;
      if (seenOf(own, writer) >= hlc || store.forgotten.covers(entries[i], writer, hlc)) return 'chosen';
      if (own != null && !(hasOneWriter(own) && own.writer === writer))
        isOrphan ||= knowsMoreSerial(own.context, record.context, store.writers, store.flushedUpTo(db));
      isVoid &&= store.admit(db, record) === null;
    }
    if (isOrphan) return 'orphan';
    // All of it was flushed: nothing is left to be settled.
    return isVoid ? 'chosen' : 'unknown';
  }

  private settle(held: Pending): void {
    held.open = false;
    // As long as the proposal's own row is there nobody has to wait for the data rows; but others do for what spreads with them.
    if (held.spreads) this.keep(held);
    else this.store.quietly(() => this.keep(held));
    this.release(held, true);
  }

  private keep(held: Pending): void {
    const { proposal, entries, spreads, row } = held;
    const apply = (i: number, encoded?: Buffer): void => {
      if (applyRecord(this.store, entries[i], proposal.keys[i].record, encoded) && spreads)
        this.replicate(entries[i]);
    };
    if (row === undefined) for (let i = 0; i < entries.length; i++) apply(i);
    else eachEncoded(row, CRC_BYTES, apply);
    this.whenKept(entries, (error) => {
      if (error === null) this.putAway(held);
      else this.reopen(held);
    });
  }

  /** The proposal's row is deleted then, and not with the data rows: groups of rows may go before those of records. */
  private whenKept(entries: readonly RecordEntry[], run: Done): void {
    whenLogged(this.store, entries, run);
  }

  private drop(held: Pending): void {
    held.open = false;
    held.orphan = true;
    this.putAway(held);
    this.release(held, false);
  }

  private putAway(held: Pending): void {
    const { proposal, entries } = held;
    this.deleteRow(proposal, held);
    for (const release of held.releases) release();
    const left = without(this.of(proposal.slot), held);
    if (left === null) this.bySlot.delete(proposal.slot);
    else this.bySlot.set(proposal.slot, left);
    for (const entry of entries) {
      stateOf(entry).proposals = without(proposalsOf(entry), held);
      this.store.unpin(entry);
    }
  }

  private deleteRow(proposal: Proposal, held: Pending): void {
    const { store } = this;
    store.quietly(() =>
      store.whenOver(store.putRow(proposalRow(proposal), null), (error) => {
        if (error !== null) this.undeleted.push({ proposal, held });
      }),
    );
  }

  /** The disk has not taken it: it still says what it said, and so do we. */
  private reopen(held: Pending): void {
    held.open = true;
    held.lacking = 0;
    held.refused = 'data';
    for (const entry of held.entries) entry.unsettled = true;
    // What is known to be chosen would be put again at once, and again while the disk is full: `lookAgain` does it.
    if (!held.chosen) this.look(held);
  }

  private release({ proposal, entries }: Pending, chosen: boolean): void {
    this.markSettled(entries, true);
    this.resolved(proposal, chosen);
  }

  /** One proposal of these entries is over. The readers of entries that have no other open proposal go on. */
  private markSettled(entries: readonly RecordEntry[], settled: boolean): void {
    for (const entry of entries)
      if (!this.heldBack.has(entry) && !proposalsOf(entry).some(isOpen)) entry.unsettled = false;
    this.readers.release(settled);
  }
}

/** A longer row is not kept in memory beside its records. */
const KEPT_ROW_BYTES = 4 << 20;
const NO_CONTEXT: readonly number[] = [];

/** Repeated checks of a larger proposal look at this many keys in a millisecond. */
const KEYS_PER_MS = 50;

/** Nearly always one proposal at most comes before, and `concat` is slow. */
function plus(list: readonly Pending[], alone: readonly Pending[]): readonly Pending[] {
  return list.length === 0 ? alone : list.length === 1 ? [list[0], alone[0]] : list.concat(alone);
}

function without(list: readonly Pending[], held: Pending): readonly Pending[] | null {
  return list.length === 1 ? null : list.toSpliced(list.indexOf(held), 1);
}
