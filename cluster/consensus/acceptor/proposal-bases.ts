import { loadAll, type RecordEntry, type RecordStore, whenLogged } from '../../../storage/records/index.js';
import { type KeyRecord, UNKNOWN, type WriterTable } from '../../../storage/values/index.js';
import { ColdChanges, type CollectionChange, isHuge, withChange } from '../../replication/index.js';
import { slotOf } from '../../ring/index.js';
import { contextDominates, hlcIn, sameRecord } from '../../versions/index.js';
import type { Ballot } from '../ballot.js';
import {
  changedKeys,
  decodeProposal,
  type EncodedProposal,
  type Proposal,
  pinKeys,
  type Rebuild,
} from '../proposal.js';
import type { PendingProposals } from './pending-proposals.js';

/** Merges into the entry what the peer's data rows have of it; of a large collection only the parts that differ travel. */
export type FetchFrom = (peer: number, entry: RecordEntry, done: (isThere: boolean) => void) => void;

/**
 * Of a large collection a proposal holds only what has changed, on the wire and in its row on the disk. What it builds on is in the data rows, or in
 * another proposal that this node holds. A replica that is behind first fetches the differences from the leader. Only a replica with a version
 * that the leader has not seen is sent the whole proposal, or of a huge collection a change against one version (`rebased`).
 *
 * Promise: a row that holds only changes can be read at the next start. Its base is on the disk before it, in a data row or in the row of a
 * chosen proposal, and it is written anew, whole or `rebased`, with whatever takes
 * the base's place before the proposal is settled (`PendingProposals.changed`).
 */
export class ProposalBases {
  private readonly cold: ColdChanges;

  constructor(
    private readonly store: RecordStore,
    private readonly held: PendingProposals,
    readonly fetchFrom: FetchFrom,
  ) {
    this.cold = new ColdChanges(store);
  }

  /**
   * The proposal, once what it builds on is there and safe; undefined: this node has something else, or the bytes are garbled.
   * `behind`: entries that lack their base and are huge or have seen nothing that the proposal has not. They are pinned during the call.
   */
  complete(
    bytes: Buffer,
    slot: number,
    ballot: Ballot,
    done: (proposal: Proposal | undefined, behind: readonly RecordEntry[]) => void,
  ): void {
    const { store } = this;
    const entries = pinKeys(store, changedKeys(bytes));
    const behind: RecordEntry[] = [];
    const end = (proposal: Proposal | undefined): void => {
      done(proposal, behind);
      for (const entry of entries) store.unpin(entry);
    };
    loadAll(store, entries, () => {
      if (entries.length > 0)
        this.cold.load((visit) =>
          decodeProposal(bytes, slot, ballot, store.writers, (key, { differences }) => {
            visit(key, differences);
            return { record: UNKNOWN };
          }),
        );
      let isWhole = true;
      // It goes on behind a key that lacks its base, to find all of them.
      const rebuild: Rebuild = (key, change) => {
        const found = this.rebuild(key, change);
        if (found !== undefined) return found;
        isWhole = false;
        const lacking = key.source ?? key;
        const entry = store.peek(lacking.db, lacking.key);
        if (
          entry !== undefined &&
          (key.source !== undefined ||
            isHuge(entry.record) ||
            contextDominates(change.context, entry.record?.context ?? []))
        )
          behind.push(entry);
        return { record: UNKNOWN };
      };
      const proposal = decodeProposal(bytes, slot, ballot, store.writers, rebuild);
      if (proposal === undefined || !isWhole) end(undefined);
      else if (this.areSafe(proposal)) end(proposal);
      else whenLogged(store, entries, () => end(proposal));
    });
  }

  /** The same for a proposal that a peer has told of. What it builds on is fetched from that peer, once. */
  obtain(peer: number, slot: number, told: EncodedProposal, done: (proposal?: Proposal) => void): void {
    const { ballot, bytes } = told;
    this.complete(bytes, slot, ballot, (proposal) => {
      if (proposal !== undefined) done(proposal);
      else this.fetchBases(peer, [told], () => this.complete(bytes, slot, ballot, done));
    });
  }

  /** Fetches the peer's records of the keys that have changes. Their entries are pinned until `done` returns. */
  fetchBases(
    peer: number,
    told: readonly EncodedProposal[],
    done: (entries: readonly RecordEntry[]) => void,
  ): void {
    const { store } = this;
    const entries = told.flatMap(({ bytes }) => pinKeys(store, changedKeys(bytes)));
    let left = entries.length;
    const fetched = (): void => {
      if (--left > 0) return;
      done(entries);
      for (const entry of entries) store.unpin(entry);
    };
    loadAll(store, entries, () => {
      for (const entry of entries) this.fetchFrom(peer, entry, fetched);
    });
  }

  /** Whether a row of changes alone could be read again after a crash. */
  areSafe({ keys }: Proposal): boolean {
    return keys.every((one) => {
      const { base } = one;
      if (base === undefined || base === one.record) return true;
      const { db, key } = one.source ?? one;
      const entry = this.store.pin(db, slotOf(key), key);
      const isSame = entry.record !== undefined && sameRecord(entry.record, base);
      const isLogged = entry.dirtySeq <= this.store.committedSeq;
      this.store.unpin(entry);
      // Until the log has the data row, the row of the proposal that was chosen before stays.
      if (isSame) return isLogged || this.held.recordsOf(entry).some((record) => sameRecord(record, base));
      return this.held.isComing(entry, base);
    });
  }

  /** From what the cache has of the key. */
  readonly rebuild: Rebuild = (told, change) => {
    const entry = this.store.peek(told.db, told.key);
    if (entry === undefined) return undefined;
    const { writers } = this.store;
    const { source } = told;
    const found = rebuilt(told, change, entry.record ?? null, this.held.recordsOf(entry), writers);
    const from = found === undefined && source !== undefined && this.store.peek(source.db, source.key);
    if (!from) return found;
    const moved = appliedTo([from.record ?? null, ...this.held.recordsOf(from)], change, writers);
    return moved && { ...moved, source };
  };
}

/** What a change makes of `own`, which is a data row's record, or of one of the `proposed` records. */
export function rebuilt(
  { writer, hlc }: Parameters<Rebuild>[0],
  change: CollectionChange,
  own: KeyRecord | null,
  proposed: readonly KeyRecord[],
  writers: WriterTable,
): ReturnType<Rebuild> {
  // The data row has it already, or what came after it.
  const upTo = hlcIn(own?.context ?? [], writer);
  if (upTo >= hlc) return { record: own!, hlc: upTo, ...(isHuge(own) && { base: own! }) };
  return appliedTo([own, ...proposed], change, writers);
}

function appliedTo(
  bases: readonly (KeyRecord | null)[],
  change: CollectionChange,
  writers: WriterTable,
): ReturnType<Rebuild> {
  for (const base of bases) {
    const record = withChange(base, change, writers);
    if (record !== undefined) return { record, base: base! };
  }
  return undefined;
}
