import { NamedElements } from '../../../storage/values/index.js';
import {
  type Block,
  chunkName,
  countInTail,
  encodeChunk,
  encodeTail,
  lastInTail,
  splitTail,
  TAIL_SAMPLES,
  tailOf,
} from './block.js';
import { timeField } from './fields.js';
import {
  CHUNK,
  encodeLabels,
  encodeLinks,
  encodeOptions,
  LABELS,
  type Label,
  LINKS,
  type Links,
  OPEN_BUCKETS,
  OPTIONS,
  type Options,
  type Rule,
  SEALED_COUNT,
  TAIL,
} from './layout.js';
import { encodeOpenBuckets, type OpenBucket, type OpenBuckets } from './open-bucket.js';
import { CHUNK_SAMPLES } from './packing.js';
import { countBefore, countUpTo, joined, noSamples, type Samples, sliced } from './samples.js';
import { Series } from './series.js';
import { MAX_TIME, type Time } from './time.js';

/**
 * The most chunks beyond the retention that are dropped when a chunk begins. After the retention of a long
 * series was shortened, later chunks drop the rest, so that no add takes long.
 */
const MOST_DROPPED = 256;
/** Appended samples wait in arrays until there are this many, so that a bulk load packs each chunk once. */
const MOST_FRESH = 8 * CHUNK_SAMPLES;

/**
 * A series that is being changed. It keeps the stored form in order, and knows nothing of duplicate policies
 * or rules. `finished` returns the elements to store.
 */
export class SeriesDraft extends Series {
  isChanged = false;
  /** Appended samples that are not in the elements yet. */
  private fresh = noSamples();
  private areBucketsChanged = false;

  static create(options: Options, labels: readonly Label[]): SeriesDraft {
    const elements = new NamedElements();
    elements.set(OPTIONS, encodeOptions(options));
    const draft = new SeriesDraft(elements);
    draft.setLabels(labels);
    return draft;
  }

  finished(): NamedElements {
    this.settle();
    if (this.areBucketsChanged) this.put(OPEN_BUCKETS, encodeOpenBuckets(this.links.rules, this.openBuckets));
    this.areBucketsChanged = false;
    return this.elements;
  }

  setOptions(options: Options): void {
    this.options = options;
    this.put(OPTIONS, encodeOptions(options));
  }

  setLabels(labels: readonly Label[]): void {
    this.put(LABELS, encodeLabels(labels));
  }

  /** `buckets` has an entry for each of the new rules. */
  setLinks(links: Links, buckets: OpenBuckets): void {
    this.knownLinks = links;
    this.knownBuckets = buckets;
    this.areBucketsChanged = true;
    this.put(LINKS, encodeLinks(links));
  }

  setSource(source: string | undefined, linkedAt = 0): void {
    this.setLinks({ ...this.links, source, linkedAt }, this.openBuckets);
  }

  addRule(rule: Rule): void {
    const { links, openBuckets } = this;
    this.setLinks({ ...links, rules: [...links.rules, rule] }, [...openBuckets, undefined]);
  }

  keepRules(isKept: (rule: Rule) => boolean): void {
    const { links, openBuckets } = this;
    const kept = links.rules.map(isKept);
    if (!kept.includes(false)) return;
    const rules = links.rules.filter((_, i) => kept[i]);
    this.setLinks(
      { ...links, rules },
      openBuckets.filter((_, i) => kept[i]),
    );
  }

  setOpenBucket(index: number, bucket: OpenBucket | undefined): void {
    this.openBuckets[index] = bucket;
    this.areBucketsChanged = this.isChanged = true;
  }

  override blocks(from: Time, to: Time, isReversed = false): Generator<Block, void> {
    this.settle();
    return super.blocks(from, to, isReversed);
  }

  /** Adds a sample that is later than all others. */
  append(time: Time, value: number): void {
    this.isChanged = true;
    this.last = { time, value };
    this.fresh.values.push(value);
    if (this.fresh.times.push(time) >= MOST_FRESH) this.settle();
  }

  /**
   * Stores a sample of any time. If that time has a value, `resolve` decides on the new one, or refuses by
   * returning undefined. Returns false if it has refused.
   */
  upsert(time: Time, value: number, resolve?: (old: number) => number | undefined): boolean {
    if (this.last === undefined || time > this.last.time) {
      this.append(time, value);
      return true;
    }
    this.settle();
    const payload = this.elements.get(TAIL)!;
    // Most such samples repeat the newest time, or just miss it. So the start of the tail is not decoded.
    const [kept, rest] = countInTail(payload) < TAIL_SAMPLES ? splitTail(payload, time) : ['', payload];
    const tail = tailOf(rest);
    const isInTail = kept !== '' || time >= tail.first;
    const block = isInTail ? tail : (this.chunkAt(time) ?? this.blocks(0, MAX_TIME).next().value!);
    const samples = block.samples();
    const at = countBefore(samples.times, time);
    if (samples.times[at] === time) {
      const resolved = resolve === undefined ? value : resolve(samples.values[at]);
      if (resolved === undefined) return false;
      if (Object.is(resolved, samples.values[at])) return true;
      samples.values[at] = resolved;
    } else {
      samples.times.splice(at, 0, time);
      samples.values.splice(at, 0, value);
    }
    if (kept === '') this.replace(block, samples);
    else this.setTail(kept + encodeTail(samples));
    return true;
  }

  /** Deletes the samples of a range, which includes both ends, and returns their number. */
  remove(from: Time, to: Time): number {
    const edges: Block[] = [];
    let [firstWhole, lastWhole] = ['', ''];
    let count = 0;
    for (const block of this.blocks(from, to)) {
      if (block.name === TAIL || block.first < from || block.last > to) edges.push(block);
      else {
        firstWhole ||= block.name;
        lastWhole = block.name;
        count += block.count;
      }
    }
    if (count > 0) this.dropChunks(firstWhole, lastWhole, count);
    for (const block of edges) {
      const samples = block.samples();
      const [start, end] = [countBefore(samples.times, from), countUpTo(samples.times, to)];
      if (end > start) this.replace(block, joined(sliced(samples, 0, start), sliced(samples, end)));
      count += end - start;
    }
    return count;
  }

  /** Moves the appended samples into the elements. */
  private settle(): void {
    const { fresh } = this;
    if (fresh.times.length === 0) return;
    this.fresh = noSamples();
    const tail = this.elements.get(TAIL) ?? '';
    if (countInTail(tail) + fresh.times.length <= TAIL_SAMPLES)
      this.elements.set(TAIL, tail + encodeTail(fresh));
    else this.seal(tail === '' ? fresh : joined(tailOf(tail).samples(), fresh));
  }

  /** Makes the newest sample the tail. The others fill up the last chunk, and then begin new ones. */
  private seal(newest: Samples): void {
    this.setTail(encodeTail(sliced(newest, -1)));
    const chunk = this.chunkAt(MAX_TIME);
    const isFilled = chunk !== undefined && chunk.count < CHUNK_SAMPLES;
    const sealed = sliced(newest, 0, -1);
    const all = isFilled ? joined(chunk.samples(), sealed) : sealed;
    for (let at = 0; at < all.times.length; at += CHUNK_SAMPLES)
      this.putChunk(sliced(all, at, at + CHUNK_SAMPLES));
    this.countSealed(sealed.times.length);
    if (!isFilled || all.times.length > CHUNK_SAMPLES) this.dropExpired();
  }

  private dropExpired(): void {
    const { oldestKept } = this;
    let [lastName, chunks, count] = ['', 0, 0];
    if (oldestKept === 0) return;
    for (const block of this.blocks(0, oldestKept)) {
      if (block.last >= oldestKept || chunks++ === MOST_DROPPED) break;
      lastName = block.name;
      count += block.count;
    }
    if (count > 0) this.dropChunks(CHUNK, lastName, count);
  }

  private dropChunks(firstName: string, lastName: string, sampleCount: number): void {
    this.elements.deleteRange(firstName, `${lastName}\0`);
    this.countSealed(-sampleCount);
  }

  private replace(block: Block, samples: Samples): void {
    const count = samples.times.length;
    if (block.name === TAIL) return this.replaceTail(samples);
    if (samples.times[0] !== block.first) this.elements.delete(block.name);
    if (count > CHUNK_SAMPLES) {
      this.putChunk(sliced(samples, 0, count >>> 1));
      this.putChunk(sliced(samples, count >>> 1));
    } else if (count > 0) this.putChunk(samples);
    this.countSealed(count - block.count);
  }

  private replaceTail(samples: Samples): void {
    const chunk = samples.times.length === 0 ? this.chunkAt(MAX_TIME) : undefined;
    if (chunk !== undefined) {
      // The newest sample is always in the tail, so that an add finds it without reading a chunk.
      const sealed = chunk.samples();
      this.replace(chunk, sliced(sealed, 0, -1));
      this.setTail(encodeTail(sliced(sealed, -1)));
    } else if (samples.times.length > TAIL_SAMPLES) this.seal(samples);
    else this.setTail(encodeTail(samples));
  }

  private setTail(payload: string): void {
    this.put(TAIL, payload);
    this.last = payload === '' ? undefined : lastInTail(payload);
  }

  private putChunk(samples: Samples): void {
    this.put(chunkName(samples.times[0]), encodeChunk(samples));
  }

  private countSealed(more: number): void {
    const count = this.sealedCount + more;
    this.put(SEALED_COUNT, count === 0 ? '' : timeField(count));
    this.isChanged = true;
  }

  /** An empty payload removes the element. */
  private put(name: string, payload: string): void {
    this.isChanged = true;
    if (payload === (this.elements.get(name) ?? '')) return;
    if (payload === '') this.elements.delete(name);
    else this.elements.set(name, payload);
  }
}
