import { type KeyRecord, RecordScratch, type WriterTable } from '../../storage/records/index.js';
import type { PeerId, Transport } from '../rpc/index.js';
import { CHANGES_SINCE, encodeOffer, encodeSide } from './collection-change.js';
import { comesInParts, sidesOf } from './large-sides.js';
import { OUTLINES_SINCE } from './outline.js';

/** A record as it travels. */
export interface Travelling {
  /** An offer names a large collection's versions: who lacks them asks for the elements. */
  readonly form: 'whole' | 'change' | 'offer';
  readonly bytes: Buffer;
}

/** What travels of a key that has no record. */
export const NO_RECORD = Buffer.alloc(0);

/** The version of the bus protocol since which peers take an offer, by what sends it. */
const OFFERS_SINCE = { hint: OUTLINES_SINCE, read: OUTLINES_SINCE, antiEntropy: 9 } as const;

/**
 * Encodes records for peers, and decides in which form they travel. Only a large collection has other forms than the whole record, and only for
 * peers that know them. What a write sends of any other record the group commit has encoded, once for the disk and all peers.
 *
 * The bytes of a whole record are valid until the next one is asked for.
 */
export class RecordSender {
  private readonly scratch: RecordScratch;

  constructor(
    private readonly writers: WriterTable,
    private readonly transport: Pick<Transport, 'versionOf'>,
  ) {
    this.scratch = new RecordScratch(writers);
  }

  /** For who has asked for all of it, or is to have it at once. */
  whole(record: KeyRecord, keyHash: number): Buffer {
    return this.scratch.encode(record, keyHash);
  }

  takesOffers(peer: PeerId, from: keyof typeof OFFERS_SINCE): boolean {
    return this.transport.versionOf(peer) >= OFFERS_SINCE[from];
  }

  /** Of a large collection, or of the head of one as it lies on the disk. */
  offer(record: KeyRecord, keyHash: number): Buffer {
    return encodeOffer(record, keyHash, this.writers);
  }

  /** For peers that have missed some write of it, nobody knows which. */
  hinted(record: KeyRecord, keyHash: number, peers: readonly PeerId[]): Travelling {
    return comesInParts(record) && peers.every((peer) => this.takesOffers(peer, 'hint'))
      ? { form: 'offer', bytes: this.offer(record, keyHash) }
      : { form: 'whole', bytes: this.whole(record, keyHash) };
  }

  /**
   * A write of a large collection whose replicas were sent `base` last. `send` is called for each of its sides, and is told for each peer what has
   * changed in it; all of it goes to nodes that do not know changes, and where there is none.
   */
  written(
    record: KeyRecord,
    base: KeyRecord | null,
    keyHash: number,
    send: (forPeer: (peer: PeerId) => Travelling) => void,
  ): void {
    const [sides, before] = [sidesOf(record), sidesOf(base)];
    for (const side of sides.length === 0 ? [record] : sides) {
      const change = sides.length === 0 ? undefined : encodeSide(before, side, keyHash, this.writers);
      let whole: Buffer | undefined;
      send((peer) => {
        if (change !== undefined && this.transport.versionOf(peer) >= CHANGES_SINCE)
          return { form: 'change', bytes: change };
        whole ??= this.whole(side, keyHash);
        return { form: 'whole', bytes: whole };
      });
    }
  }
}
