const WAYS = 16;
const FIRST_BUCKETS = 64;
const ENTRY_BYTES = 4 + 4 + 1;
const FREE = 0;

/** Names a key in the table. Keys with the same id share an entry. */
export function useId(db: number, hash: number): number {
  return Math.imul(hash ^ (db << 27) ^ ((db >> 5) << 24), 0x9e3779b1) >>> 0 || 1;
}

/**
 * When keys were last used and how often, by their ids: 9 bytes an entry, outside the heap. The table grows up to its bound. There a new
 * entry takes the place of the coldest of its bucket.
 */
export class UseTable {
  times = new Int32Array(FIRST_BUCKETS * WAYS);
  counts = new Uint8Array(FIRST_BUCKETS * WAYS);
  private ids = new Uint32Array(FIRST_BUCKETS * WAYS);
  private size = 0;

  constructor(
    private readonly maxBytes: () => number,
    /** Of the entry at this place. */
    private readonly coldness: (place: number) => number,
  ) {}

  get bytes(): number {
    return this.ids.length * ENTRY_BYTES;
  }

  /** The place of the entry, until the next `add`; -1: there is none. */
  find(id: number): number {
    return this.placeOf(id, this.bucketOf(id));
  }

  /** The place for an id that has none. The caller fills it. */
  add(id: number): number {
    let place = this.placeOf(FREE, this.bucketOf(id));
    if (place < 0 && this.grow()) place = this.placeOf(FREE, this.bucketOf(id));
    if (place < 0) place = this.coldestIn(this.bucketOf(id));
    else this.size++;
    this.ids[place] = id;
    return place;
  }

  remove(place: number): void {
    this.ids[place] = FREE;
    this.size--;
  }

  /** Its first place. */
  private bucketOf(id: number): number {
    return Math.floor((id / 2 ** 32) * (this.ids.length / WAYS)) * WAYS;
  }

  private placeOf(id: number, bucket: number): number {
    const { ids } = this;
    for (let place = bucket; place < bucket + WAYS; place++) if (ids[place] === id) return place;
    return -1;
  }

  private coldestIn(bucket: number): number {
    let [coldest, most] = [bucket, Number.NEGATIVE_INFINITY];
    for (let place = bucket; place < bucket + WAYS; place++) {
      const coldness = this.coldness(place);
      if (coldness > most) [coldest, most] = [place, coldness];
    }
    return coldest;
  }

  /** False: it is too empty for that, or at its bound. */
  private grow(): boolean {
    const { ids, times, counts } = this;
    const length = Math.min(2 * ids.length, Math.floor(this.maxBytes() / ENTRY_BYTES / WAYS) * WAYS);
    if (length <= ids.length || 2 * this.size < ids.length) return false;
    this.ids = new Uint32Array(length);
    this.times = new Int32Array(length);
    this.counts = new Uint8Array(length);
    this.size = 0;
    for (let from = 0; from < ids.length; from++) {
      const to = ids[from] === FREE ? -1 : this.placeOf(FREE, this.bucketOf(ids[from]));
      if (to < 0) continue;
      this.ids[to] = ids[from];
      this.times[to] = times[from];
      this.counts[to] = counts[from];
      this.size++;
    }
    return true;
  }
}
