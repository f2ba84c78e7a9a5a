import type { Task } from '../../../../cluster/long-work.js';
import type { VectorTarget } from '../query/index.js';
import { Ahead, type Candidates, Listed } from './candidates.js';
import { Cursor, READING, type Reading } from './reading.js';
import { spanOf } from './row-names.js';
import { parseSketches, Ruler } from './sketch.js';
import type { VectorTable } from './vector-cache.js';

/** One slice measures about so many elements of cached vectors, which takes a few milliseconds. */
const SLICE_ELEMENTS = 1 << 20;
/** Visiting a key costs as much as measuring so many elements. */
const KEY_ELEMENTS = 100;
const READ_BYTES = 512 * 1024;
/** The first documents that are checked set the reach, so they are few. */
const FIRST_CHECKED = 16;
/** Checking a document costs about as much as measuring so many sketches. */
const SKETCHES_PER_DOCUMENT = 50;

/**
 * The keys whose vectors may be within reach of a target. The nearest come early, because the reach of KNN
 * shrinks with the hits that it finds.
 */
export class NearKeys implements Candidates {
  /** If this is set, no other key is wanted. */
  only: ReadonlySet<string> | undefined;
  private readonly ruler: Ruler;
  private readonly cursor: Cursor;
  private cached: Iterator<[string, Int16Array | null]> | undefined;
  /** While `checked` is above 0, the nearest key is the last. */
  private near: { readonly key: string; readonly least: number }[] = [];
  private checked = 0;
  private spare: Int16Array | undefined;

  constructor(
    private readonly reading: Reading,
    private readonly table: VectorTable,
    private readonly target: VectorTarget,
    private readonly reach: () => number,
  ) {
    this.ruler = new Ruler(target);
    this.cursor = new Cursor({ ...spanOf(table.name), needsValues: true }, table.end);
    this.cached = table.sketches.entries();
  }

  get isDone(): boolean {
    return this.isMeasured && this.near.length === 0;
  }

  private get isMeasured(): boolean {
    return this.cached === undefined && this.cursor.isDone;
  }

  *next(count: number): Task<readonly string[]> {
    if (this.checked === 0) {
      yield* this.cached === undefined ? this.measureStored() : this.measureCached(this.cached);
      if (!this.isMeasured && this.near.length < READING.nearKeys) return [];
      this.near.sort((a, b) => b.least - a.least);
    }
    const reach = this.reach();
    const nearest = this.near.splice(-Math.min(count, FIRST_CHECKED + this.checked)).reverse();
    const keys = nearest.filter(({ least }) => !(least > reach)).map(({ key }) => key);
    if (keys.length < nearest.length) this.near = [];
    this.checked = this.near.length === 0 ? 0 : this.checked + keys.length;
    return keys;
  }

  private *measureCached(cached: Iterator<[string, Int16Array | null]>): Task<void> {
    const reach = this.reach();
    for (let elements = 0; elements < SLICE_ELEMENTS && this.near.length < READING.nearKeys; ) {
      const { done, value } = cached.next();
      if (done) {
        this.cached = undefined;
        break;
      }
      const [key, sketches] = value;
      elements += KEY_ELEMENTS + (sketches?.length ?? 0);
      if (sketches !== null) this.measure(key, sketches, reach);
    }
    yield* this.reading.pause();
  }

  private *measureStored(): Task<void> {
    const { cursor } = this;
    const from = cursor.at;
    const rowBytes = 2 * this.target.vector.length + KEY_ELEMENTS;
    const rows = yield* this.reading.rows(cursor, Math.ceil(READ_BYTES / rowBytes), rowBytes);
    this.table.extend(from, cursor.at, rows);
    const reach = this.reach();
    for (const { key, value } of rows) {
      this.spare = parseSketches(value, this.spare);
      this.measure(key, this.spare, reach);
    }
  }

  private measure(key: string, sketches: Int16Array, reach: number): void {
    if (this.only?.has(key) === false) return;
    const least = this.ruler.leastDistance(sketches);
    if (!(least > reach)) this.near.push({ key, least });
  }
}

/**
 * The candidates of KNN with a filter. Few documents that pass the filter are simply checked. More of them
 * restrict the sketches. If very many pass, so will some of the nearest.
 */
export class FilteredNearKeys implements Candidates {
  private chosen: Candidates | undefined;

  constructor(
    private readonly reading: Reading,
    private readonly near: NearKeys,
    private readonly filter: Candidates,
    private readonly documents: number,
  ) {}

  get isDone(): boolean {
    return this.chosen?.isDone === true;
  }

  *next(count: number): Task<readonly string[]> {
    this.chosen ??= yield* this.choose();
    return yield* this.chosen.next(count);
  }

  private *choose(): Task<Candidates> {
    const passing = new Ahead(this.reading, this.filter);
    while (passing.mayRead && passing.keys.size <= this.documents / 4) yield* passing.read(READING.rows);
    if (!this.filter.isDone) passing.release();
    else if (passing.keys.size * SKETCHES_PER_DOCUMENT <= this.documents)
      return new Listed([...passing.keys]);
    else this.near.only = passing.keys;
    return this.near;
  }
}
