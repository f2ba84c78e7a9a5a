import type { RecordEntry } from '../../../storage/records/index.js';
import { stateOf } from '../../versions/index.js';
import type { Proposal, ProposalKey } from '../proposal.js';

/** Among more keys than this, a key is found through a Map. */
export const FEW_KEYS = 2048;

/** A proposal this node has accepted, until its disk has forgotten it again. */
export class Pending {
  /** It has not been put away: who reads its keys waits. */
  open = true;
  /** Its leader has said that it was chosen. */
  chosen = false;
  /** This node sees to it that the other replicas get its records. */
  spreads = false;
  /** It was dropped as one that will never be chosen. */
  orphan = false;
  /** The write that the disk has refused: that of this node's only vote for it, or that of its records. */
  refused: 'vote' | 'data' | null = null;
  /** The place of the record that the last check lacked; -1: it had all records, and they decided nothing. */
  lacking = 0;
  /** When it was last checked, by `Clock.elapsed`. */
  checkedMs = 0;
  /** The places of its entries, made on first use. */
  places: Map<RecordEntry, number> | undefined;
  /** Its keys that have a source, found on first use. */
  private moves: readonly ProposalKey[] | undefined;

  constructor(
    /** The ballot is the latest it was accepted under. */
    public proposal: Proposal,
    /** Its row on the disk holds only what it changes (`proposal-bases.ts`). */
    public isChange: boolean,
    /** The value of that row, unless it is long. The data rows take their bytes from it. */
    public row: Buffer | undefined,
    /** Of its keys, in their order, pinned. */
    readonly entries: readonly RecordEntry[],
    /** By `Clock.elapsed`. */
    readonly sinceMs: number,
    /** End the holds on the pages of its records. */
    readonly releases: (() => void)[],
  ) {}

  /** The key of the proposal that takes the entry's value. */
  movedFrom({ db, key }: RecordEntry): ProposalKey | undefined {
    this.moves ??= this.proposal.keys.filter(({ source }) => source !== undefined);
    return this.moves.find(({ source }) => source!.db === db && source!.key === key);
  }
}

export function keyOf(held: Pending, entry: RecordEntry): ProposalKey {
  const { proposal, entries } = held;
  if (entries.length <= FEW_KEYS) return proposal.keys[entries.indexOf(entry)];
  held.places ??= new Map(entries.map((one, i) => [one, i]));
  return proposal.keys[held.places.get(entry)!];
}

export const NONE: readonly Pending[] = [];

export function proposalsOf(entry: RecordEntry): readonly Pending[] {
  return (stateOf(entry).proposals as readonly Pending[] | null) ?? NONE;
}

export function isOpen({ open }: Pending): boolean {
  return open;
}
