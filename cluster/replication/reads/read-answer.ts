import type { KeyRecord, WriterTable } from '../../../storage/values/index.js';
import { digestA, digestB, hasAllOf, merge, NO_DOTS, type RecordDots } from '../../versions/index.js';

/**
 * What a replica is asked to tell of its record. On the wire: frozen. A replica answers `Record` with its dots if the record is huge.
 * `Whole` then asks for it all the same, and gets dots if it is too long for that.
 */
export const Want = { Digest: 0, Record: 1, Dots: 2, Whole: 3 } as const;
export type Want = (typeof Want)[keyof typeof Want];

/** Added to a `Want` by a read that needs the certainty `final`. */
export const WANTS_FINAL = 0x80;

/** The failure of a read that needs a collection which this node lacks, and which is too long to be sent. */
export const TOO_FAR =
  'NOQUORUM the collection is too large to be read through a node that has no copy of it; nothing was read or written';

export const ONLY_EMPTY = 'NOQUORUM only replicas with new disks answered; nothing was read or written';
export const UNCONFIRMED =
  'NOQUORUM the newest version could not be confirmed by enough replicas; nothing was read or written';

/** How often a replica is asked which versions it has, before it has to send the record: what it has, and the reader has not, is on its way. */
const PATIENCE = 3;

/** How one replica has answered a read. */
export class ReadAnswer {
  answered = false;
  a = 0;
  b = 0;
  record: KeyRecord | null = null;
  /** The versions it has. */
  dots: RecordDots | undefined;
  /** Those that it had when it was asked first: who reads has to have seen them. */
  wanted: RecordDots | undefined;
  /** How often it was asked for them. */
  asked = 0;
  /** What it has was fetched into the reader's own copy. */
  isCompleted = false;
  /** It has told its versions when it was asked for this. */
  refused: Want | undefined;

  constructor(
    readonly replica: number,
    public want: Want,
  ) {}

  get full(): boolean {
    return this.want === Want.Record || this.want === Want.Whole;
  }

  /** It has told which versions it has. */
  hear(dots: RecordDots): void {
    if (this.full) {
      this.refused = this.want;
      this.want = Want.Dots;
      this.asked = PATIENCE;
    }
    this.answered = true;
    this.wanted ??= dots;
    this.dots = dots;
  }

  /** It has told its versions, so the parts that differ can be fetched. */
  get mayComplete(): boolean {
    return this.dots !== undefined && !this.isCompleted;
  }

  /** Whoever does not know `Want.Dots` has answered with a digest. */
  get maySayMore(): boolean {
    return this.want === Want.Digest || (this.dots !== undefined && this.asked < PATIENCE);
  }

  /** Without its record: the replica has nothing that is not in `record`. */
  isWithin(record: KeyRecord | null, writers: WriterTable): boolean {
    if (this.wanted !== undefined) return hasAllOf(record ?? NO_DOTS, this.wanted);
    return this.a === digestA(record, writers) && this.b === digestB(record, writers);
  }

  /** Without its record, and with nothing that is not in `record`: the replica has all of it. */
  hasAll(record: KeyRecord): boolean {
    return this.dots === undefined || hasAllOf(this.dots, record);
  }
}

/** Two answers together. */
export function join(a: KeyRecord | null, b: KeyRecord | null, writers: WriterTable): KeyRecord | null {
  if (a === null) return b;
  return b === null ? a : merge(a, b, writers);
}
