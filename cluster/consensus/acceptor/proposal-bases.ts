import {
  loadRecordsOfEntries,
  type RecordCacheEntry,
  type RecordStore,
  whenRecordsInCommitLog,
} from '../../../storage/records/index.js';
import type { KeyRecord, WriterIdInternTable } from '../../../storage/values/index.js';
import type { Ballot } from '../../paxos/index.js';
import {
  applyCollectionChange,
  type CollectionChange,
  isHugeRecord,
  ProposalPagePrefetcher,
} from '../../replication/index.js';
import { slotOf } from '../../ring/index.js';
import { contextDominates, sameRecord, seenHlcInContext } from '../../versions/index.js';
import {
  type EncodedProposal,
  keysNeedingBaseRecords,
  type ParsedProposalKey,
  type Proposal,
  type ProposedKeyWrite,
  parseProposalKeys,
  pinKeys,
  type RebuildRecordCallback,
  rebuildProposedKey,
} from '../proposal.js';
import type { AcceptorPendingProposals } from './pending-proposals.js';

/**
 * Fetches the peer's stored record of the key and merges it into the entry. For a large collection only the
 * differing parts are transferred.
 */
export type FetchRecordFromPeer = (
  peer: number,
  entry: RecordCacheEntry,
  done: (isThere: boolean) => void,
) => void;

/**
 * Finds the base records that a proposal's changes apply to. A proposal holds only the changes to a large
 * collection, both on the wire and on disk. The base is in the data rows, or in another pending proposal. A
 * replica that is behind first fetches the differences from the leader. Only a replica with a version that
 * the leader has not seen is sent the whole proposal, or for a huge collection a change against one version
 * (`encodeRebasedProposal`).
 *
 * Guarantee: a row that holds only changes can be rebuilt at the next start. Its base reaches the disk first,
 * in a data row or in the row of a chosen proposal. If the base is replaced or flushed meanwhile, the row
 * is rewritten in the same commit, whole or rebased (`AcceptorPendingProposals.changed` and `flushed`).
 */
export class ProposalBaseRecords {
  private readonly cold: ProposalPagePrefetcher;

  constructor(
    private readonly store: RecordStore,
    private readonly held: AcceptorPendingProposals,
    readonly fetchFrom: FetchRecordFromPeer,
  ) {
    this.cold = new ProposalPagePrefetcher(store);
  }

  /**
   * Decodes a proposal that contains changes, and passes it to `done` once its base records are loaded and
   * safe on disk. Passes undefined if this node has different records, or the bytes are malformed.
   *
   * `behind` lists the entries whose base is missing and worth fetching: they are huge, are the source of a
   * moved value, or have seen nothing that the proposal has not. They are pinned during the call.
   *
   * `next` may put off the rebuilding of the records, and the call of `done`, to a later turn.
   */
  complete(
    bytes: Buffer,
    slot: number,
    ballot: Ballot,
    done: (proposal: Proposal | undefined, behind: readonly RecordCacheEntry[]) => void,
    next = (pass: () => void): void => pass(),
  ): void {
    const { store } = this;
    const entries = pinKeys(store, keysNeedingBaseRecords(bytes));
    const behind: RecordCacheEntry[] = [];
    const end = (proposal: Proposal | undefined): void => {
      done(proposal, behind);
      for (const entry of entries) store.unpin(entry);
    };
    const parsed = parseProposalKeys(bytes, slot, store.writers);
    if (parsed === undefined) return end(undefined);
    const build = (): void => {
      this.cold.load(parsed.filter((one) => 'change' in one));
      // This continues past a key whose base is missing, in order to find all such keys.
      const keys = parsed.map((one) => this.rebuildOrNote(one, behind));
      if (!keys.every((one) => one !== undefined)) return end(undefined);
      const proposal = { slot, ballot, keys };
      if (this.areSafe(proposal)) next(() => end(proposal));
      // If that commit fails, `Acceptor.accept` finds the base unsafe, and writes a row that does not need
      // it.
      else whenRecordsInCommitLog(store, entries, () => end(proposal));
    };
    next(() => loadRecordsOfEntries(store, entries, build));
  }

  private rebuildOrNote(one: ParsedProposalKey, behind: RecordCacheEntry[]): ProposedKeyWrite | undefined {
    const found = rebuildProposedKey(one, this.rebuild);
    if (found !== undefined || !('change' in one)) return found;
    const lacking = one.source ?? one;
    const entry = this.store.peek(lacking.db, lacking.key);
    if (
      entry !== undefined &&
      (one.source !== undefined ||
        isHugeRecord(entry.record) ||
        contextDominates(one.change.context, entry.record?.context ?? []))
    )
      behind.push(entry);
    return undefined;
  }

  /**
   * Like `complete`, for a proposal reported by a peer. Missing base records are fetched from that peer,
   * once.
   */
  obtain(peer: number, slot: number, told: EncodedProposal, done: (proposal?: Proposal) => void): void {
    const { ballot, bytes } = told;
    this.complete(bytes, slot, ballot, (proposal) => {
      if (proposal !== undefined) done(proposal);
      else this.fetchBases(peer, [told], () => this.complete(bytes, slot, ballot, done));
    });
  }

  /**
   * Fetches the peer's records of the keys that the proposals hold as changes. Their entries are pinned until
   * `done` returns.
   */
  fetchBases(
    peer: number,
    told: readonly EncodedProposal[],
    done: (entries: readonly RecordCacheEntry[]) => void,
  ): void {
    const { store } = this;
    const entries = told.flatMap(({ bytes }) => pinKeys(store, keysNeedingBaseRecords(bytes)));
    let left = entries.length;
    const fetched = (): void => {
      if (--left > 0) return;
      done(entries);
      for (const entry of entries) store.unpin(entry);
    };
    loadRecordsOfEntries(store, entries, () => {
      for (const entry of entries) this.fetchFrom(peer, entry, fetched);
    });
  }

  /**
   * Whether all base records of the proposal are on disk, in data rows or in the rows of other proposals.
   * Only then can a row with just the proposal's changes be rebuilt after a crash.
   */
  areSafe({ keys }: Proposal): boolean {
    return keys.every((one) => {
      const { base } = one;
      if (base === undefined || base === one.record) return true;
      const { db, key } = one.source ?? one;
      const entry = this.store.pin(db, slotOf(key), key);
      const isSame = entry.record !== undefined && sameRecord(entry.record, base);
      const isLogged = entry.dirtySeq <= this.store.committedSeq;
      this.store.unpin(entry);
      // The base is also safe in the row of the proposal that wrote it, which stays until the data row is in
      // the commit log.
      if (isSame) return isLogged || this.held.recordsOf(entry).some((record) => sameRecord(record, base));
      return this.held.isComing(entry, base);
    });
  }

  /**
   * Rebuilds a record by applying the change to a cached or proposed record of the key, or of its source key.
   */
  readonly rebuild: RebuildRecordCallback = (told, change) => {
    const entry = this.store.peek(told.db, told.key);
    if (entry === undefined) return undefined;
    const { writers } = this.store;
    const { source } = told;
    const found = rebuildRecordFromChange(
      told,
      change,
      entry.record ?? null,
      this.held.recordsOf(entry),
      writers,
    );
    const from = found === undefined && source !== undefined && this.store.peek(source.db, source.key);
    if (!from) return found;
    const moved = appliedTo([from.record ?? null, ...this.held.recordsOf(from)], change, writers);
    return moved && { ...moved, source };
  };
}

/**
 * Applies a change to the stored record `own`, or else to one of the `proposed` records. Returns undefined if
 * none of them is its base.
 */
export function rebuildRecordFromChange(
  { writer, hlc }: Parameters<RebuildRecordCallback>[0],
  change: CollectionChange,
  own: KeyRecord | null,
  proposed: readonly KeyRecord[],
  writers: WriterIdInternTable,
): ReturnType<RebuildRecordCallback> {
  // The stored record may already contain this change, or a later one.
  const upTo = seenHlcInContext(own?.context ?? [], writer);
  if (upTo >= hlc) return { record: own!, hlc: upTo, ...(isHugeRecord(own) && { base: own! }) };
  return appliedTo([own, ...proposed], change, writers);
}

function appliedTo(
  bases: readonly (KeyRecord | null)[],
  change: CollectionChange,
  writers: WriterIdInternTable,
): ReturnType<RebuildRecordCallback> {
  for (const base of bases) {
    const record = applyCollectionChange(base, change, writers);
    if (record !== undefined) return { record, base: base! };
  }
  return undefined;
}
