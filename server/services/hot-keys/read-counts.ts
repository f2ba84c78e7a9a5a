import type { Random } from '../../../cluster/environment.js';

/** The reads per second of one key. */
export interface ReadRate {
  readonly db: number;
  readonly key: string;
  readonly perSecond: number;
}

/**
 * On average, one in this many reads is sampled. The gaps are random, so that a repeating pattern such as a
 * pipeline cannot bias the sample.
 */
export const SAMPLE_EVERY = 16;
/** The most keys that are counted at a time. */
export const COUNTERS = 512;
/**
 * When all counters are in use, a new key replaces the lowest of about this many, which are examined in
 * rotation. Finding the lowest of all would cost 0.2 µs per read.
 */
const LOOKED_AT = 8;
/** The time in which a sample's weight decays by a factor of e, in ms. */
const WINDOW_MS = 5000;
/**
 * Rates are computed over at least this many ms, because a few samples of a new key say little about its
 * rate.
 */
const MIN_AGE_MS = 1000;

interface Counter {
  readonly db: number;
  readonly key: string;
  /** When the counter was created, in ms of the clock passed to `tick`. */
  readonly sinceMs: number;
  /** Its index in `all`, `weights` and `errors`. */
  place: number;
}

/**
 * Estimates how often keys are read, using Space-Saving (Metwally, Agrawal, El Abbadi 2005) on a sample of
 * the reads, with decaying weights. It holds at most `COUNTERS` keys. Reported rates leave out inherited
 * weight, so one of many equally read keys does not look hot.
 */
export class ReadCounts {
  /** The number of samples of all keys. It decays like the counters' weights. */
  private total = 0;
  private readonly counters: Map<string, Counter>[] = [];
  private readonly all: Counter[] = [];
  /**
   * The number of samples of each counter, with older ones weighted less. It includes the error. These are
   * no fields of `Counter`, because V8 boxes a fractional field, and reading the box waits for memory.
   */
  private readonly weights = new Float64Array(COUNTERS);
  /** The part of each weight that was inherited from a replaced counter, and may belong to other keys. */
  private readonly errors = new Float64Array(COUNTERS);
  private hand = 0;
  /** The number of reads until the next sample. */
  private gap: number;
  private nowMs = 0;
  private startedMs = -1;

  constructor(private readonly random: Random) {
    this.gap = this.nextGap();
  }

  read(db: number, key: string): void {
    if (--this.gap > 0) return;
    this.gap = this.nextGap();
    this.sample(db, key);
  }

  /** Decays the weights, and drops counters whose weight is negligible. Call this several times a second. */
  tick(elapsedMs: number): void {
    if (this.startedMs < 0) this.startedMs = elapsedMs;
    const fading = Math.exp((this.nowMs - elapsedMs) / WINDOW_MS);
    this.nowMs = elapsedMs;
    this.total *= fading;
    for (let i = this.all.length - 1; i >= 0; i--) {
      this.weights[i] *= fading;
      this.errors[i] *= fading;
      if (this.weights[i] < FORGOTTEN) this.forget(i);
    }
  }

  /** The estimated reads per second of all keys together. */
  get perSecond(): number {
    return this.rateOf(this.total, this.startedMs);
  }

  /** Returns a low estimate of the key's reads per second, or 0 if the key has no counter. */
  of(db: number, key: string): number {
    const counter = this.counters[db]?.get(key);
    return counter === undefined ? 0 : this.rateOf(this.ownWeight(counter.place), counter.sinceMs);
  }

  /** Returns up to `count` of the most read keys, highest rate first. */
  top(count: number, leastPerSecond = 0): ReadRate[] {
    const rates: ReadRate[] = [];
    for (const { db, key, sinceMs, place } of this.all) {
      const perSecond = this.rateOf(this.ownWeight(place), sinceMs);
      if (perSecond > 0 && perSecond >= leastPerSecond) rates.push({ db, key, perSecond });
    }
    return rates.sort((a, b) => b.perSecond - a.perSecond).slice(0, count);
  }

  private sample(db: number, key: string): void {
    this.total++;
    this.counters[db] ??= new Map();
    let counter = this.counters[db].get(key);
    if (counter === undefined) {
      counter = { db, key, sinceMs: this.nowMs, place: this.freePlace() };
      this.counters[db].set(key, counter);
      this.all[counter.place] = counter;
    }
    this.weights[counter.place]++;
  }

  /** If all places are taken, a low counter gives up its own, and the newcomer inherits its weight. */
  private freePlace(): number {
    const { all, weights, errors } = this;
    if (all.length < COUNTERS) return all.length;
    let least = this.hand;
    for (let i = 0; i < LOOKED_AT; i++) {
      this.hand = (this.hand + 1) % COUNTERS;
      if (weights[this.hand] < weights[least]) least = this.hand;
    }
    errors[least] = weights[least];
    this.counters[all[least].db].delete(all[least].key);
    return least;
  }

  private forget(place: number): void {
    const { all, weights, errors } = this;
    this.counters[all[place].db].delete(all[place].key);
    const last = all.length - 1;
    [all[place], weights[place], errors[place]] = [all[last], weights[last], errors[last]];
    all[place].place = place;
    all.pop();
    weights[last] = errors[last] = 0;
  }

  private ownWeight(place: number): number {
    return this.weights[place] - this.errors[place];
  }

  /** Returns the steady rate, in reads per second, that would have built up this weight since `sinceMs`. */
  private rateOf(weight: number, sinceMs: number): number {
    const age = Math.max(MIN_AGE_MS, this.nowMs - sinceMs);
    const seconds = (WINDOW_MS / 1000) * (1 - Math.exp(-age / WINDOW_MS));
    return (weight * SAMPLE_EVERY) / seconds;
  }

  private nextGap(): number {
    return 1 + Math.floor(this.random.next() * (2 * SAMPLE_EVERY - 1));
  }
}

/** A counter is dropped when its weight decays below this. */
const FORGOTTEN = 0.05;
