import { fnv1a, type KeyRecord, SingleRecord } from '../../values/index.js';

interface Indexed {
  readonly db: number;
  readonly key: string;
  /** The key's `fnv1a`. */
  readonly hash: number;
  readonly bytes: number;
  readonly record: KeyRecord | null | undefined;
}

/** With this many places for each cached key, about nine reads in ten find their entry. */
const PLACES_PER_KEY = 4;
/** These take 4 MB. In a larger cache more keys share a place, and the one that was read last has it. */
const MOST_PLACES = 1 << 19;

/**
 * Finds the cache entries of keys that were read before, with one place for each hash and no chains. A cached
 * read otherwise waits for memory a quarter of its time: a `Map` visits the keys of a chain one by one, and
 * cannot be asked for several keys at once. A collision here only sends the read to the `Map`.
 */
export class ReadIndex<Entry extends Indexed> {
  /** The sum of what `prefetch` has read. If nothing kept it, the compiler would drop the reads. */
  touched = 0;
  private places = new Array<Entry | undefined>(1).fill(undefined);

  find(db: number, key: string): Entry | undefined {
    const entry = this.places[this.placeOf(fnv1a(key))];
    return entry !== undefined && entry.db === db && entry.key === key ? entry : undefined;
  }

  /** A grown index starts empty, and later reads fill it. */
  add(entry: Entry, cachedKeys: number): void {
    const wanted = Math.min(MOST_PLACES, cachedKeys * PLACES_PER_KEY);
    if (wanted > this.places.length)
      this.places = new Array<Entry | undefined>(1 << Math.ceil(Math.log2(wanted))).fill(undefined);
    this.places[this.placeOf(entry.hash)] = entry;
  }

  /** Call this when an entry leaves the cache: later writes of its key go to a new entry. */
  remove(entry: Entry): void {
    const place = this.placeOf(entry.hash);
    if (this.places[place] === entry) this.places[place] = undefined;
  }

  /**
   * Brings the keys' entries and values into the processor's cache, as Valkey does for a pipeline. No pass of
   * a loop depends on the one before, so the processor waits for the memory of many keys at once.
   */
  prefetch(keys: readonly string[]): void {
    const { places } = this;
    const wanted = keys.map((key) => this.placeOf(fnv1a(key)));
    let touched = 0;
    for (const place of wanted) touched += Number(places[place] === undefined);
    for (const place of wanted) {
      const entry = places[place];
      // An entry spans several of the processor's cache lines.
      if (entry !== undefined) touched += entry.key.length + entry.bytes;
    }
    for (const place of wanted) {
      const record = places[place]?.record;
      if (!(record instanceof SingleRecord)) continue;
      const { expireAt, payload } = record;
      if (payload.length > 0) touched += Number(expireAt > 0) + payload.charCodeAt(payload.length - 1);
    }
    this.touched = touched;
  }

  private placeOf(hash: number): number {
    return hash & (this.places.length - 1);
  }
}
