import {
  type KeyRecord,
  RecordScratch,
  SingleRecord,
  type WriterTable,
} from '../../../storage/values/index.js';
import { encodeOffer, encodeSide } from './collection-change.js';
import { isHuge, isNeverWhole, largestOf } from './huge.js';
import { ifReadable } from './readable.js';
import { comesInParts, sidesOf } from './sides.js';

/** A record as it travels. */
export interface Travelling {
  /** An offer only names a large collection's versions. A replica that lacks them asks for the elements. */
  readonly form: 'whole' | 'change' | 'offer';
  readonly bytes: Buffer;
}

/** The encoding of a key that has no record. */
export const NO_RECORD = Buffer.alloc(0);

/**
 * Encodes records for peers, and chooses their form. An ordinary record always travels whole; for a write, the group
 * commit has already encoded it once for the disk and all peers. A large collection travels as:
 *
 * - a *change* against the record before, when it is written;
 * - an *offer* of its versions, in hints and read repair, where the sender does not know what the peer has;
 * - a *copy* of what differs, when a peer cannot apply a change or lacks an offer (`MissingBases` asks, `CopySource`
 *   answers).
 *
 * The bytes of a whole record are valid until the next call.
 */
export class RecordSender {
  private readonly scratch: RecordScratch;

  constructor(private readonly writers: WriterTable) {
    this.scratch = new RecordScratch(writers);
  }

  /** For a peer that has asked for the whole record, or must have it at once. undefined: a page cannot be read. */
  whole(record: KeyRecord, keyHash: number): Buffer | undefined {
    if (record instanceof SingleRecord) return this.scratch.encode(record, keyHash);
    return ifReadable(() => this.scratch.encode(record, keyHash));
  }

  /** `record` is a large collection, or only its head as stored on the disk. */
  offer(record: KeyRecord, keyHash: number): Buffer {
    return encodeOffer(record, keyHash, this.writers);
  }

  /** For peers that have missed some unknown write of the record. */
  hinted(record: KeyRecord, keyHash: number): Travelling {
    const bytes = comesInParts(record) ? undefined : this.whole(record, keyHash);
    return bytes ? { form: 'whole', bytes } : { form: 'offer', bytes: this.offer(record, keyHash) };
  }

  /**
   * A write of a large collection whose replicas were last sent `base`. `send` is called for each side (`sides.ts`):
   * with its change. If no change can be encoded, with the whole side or with an offer.
   */
  written(
    record: KeyRecord,
    base: KeyRecord | null,
    keyHash: number,
    send: (side: Travelling) => void,
  ): void {
    const [sides, before] = [sidesOf(record), sidesOf(base)];
    for (const side of sides.length === 0 ? [record] : sides) {
      const change = sides.length === 0 ? undefined : encodeSide(before, side, keyHash, this.writers);
      const whole = change || !goesWhole(side) ? undefined : this.whole(side, keyHash);
      // An offer is a change that builds on nothing.
      send(
        whole
          ? { form: 'whole', bytes: whole }
          : { form: 'change', bytes: change ?? this.offer(side, keyHash) },
      );
    }
  }
}

/** A collection that a command has just made is in memory whole, and its client waits for the replicas. A copy would take several times as long. */
function goesWhole(side: KeyRecord): boolean {
  if (!isHuge(side)) return true;
  return largestOf(side)!.collection.elements.home?.saved === undefined && !isNeverWhole(side);
}
