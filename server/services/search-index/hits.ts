import { copyOf } from '../../../storage/values/index.js';
import {
  Best,
  byDistance,
  type Document,
  documentOf,
  type Hit,
  hitMaker,
  hitOrder,
  type Rank,
  type SearchRequest,
  type Selection,
} from '../search/index.js';
import { IndexCorpus } from './corpus.js';
import { Planner } from './planner.js';
import { READING, type Reading, type Visit } from './reading.js';
import type { Found } from './search-index.js';
import { detach, tooLarge } from './stored-source.js';
import type { Task } from './task.js';
import type { VectorCache } from './vector-cache.js';
import { Walk } from './walk.js';

/** The memory of a hit without its document. */
const HIT_BYTES = 200;

/**
 * The fields or paths that are read from a hit later. Undefined stands for all, and null for no document.
 */
type Needed = readonly string[] | undefined | null;

interface KeptHit extends Hit {
  document: Document;
  bytes: number;
}

/** The best hits so far, with their memory. */
class KeptHits {
  readonly best: Best<KeptHit>;
  private bytes = 0;
  /** Stands in for the documents of all hits, if none is needed. */
  private first: Document | undefined;

  constructor(
    private readonly reading: Reading,
    count: number,
    order: (a: Rank, b: Rank) => number,
    private readonly needed: Needed,
  ) {
    this.best = new Best<KeptHit>(count, order);
  }

  add({ key, score, sortValue, distances, document }: Hit): void {
    const kept = { key, score, sortValue, distances, document, bytes: HIT_BYTES + key.length };
    const dropped = this.best.add(kept);
    if (dropped === kept) return;
    this.first ??= document;
    if (typeof sortValue === 'string') {
      // A part of a value would keep the whole value in memory.
      kept.sortValue = copyOf(sortValue);
      kept.bytes += sortValue.length;
    }
    if (this.needed === null) kept.document = this.first;
    else {
      const { source, bytes } = detach(document.source, this.needed);
      kept.bytes += bytes;
      // The checked document holds its split texts, which are many times as large.
      kept.document = documentOf(this.reading.definition, source) as Document;
    }
    const more = kept.bytes - (dropped?.bytes ?? 0);
    this.bytes += more;
    this.reading.bytes += more;
    if (this.bytes > this.reading.mostBytes) throw tooLarge(this.reading.mostBytes);
  }
}

/** Finds the hits of one selection. */
export class Hits {
  constructor(
    private readonly reading: Reading,
    private readonly vectors: VectorCache,
  ) {}

  *each(selection: Selection, visit: (hit: Hit) => boolean): Task<void> {
    if (selection.query.knn === undefined) return yield* this.matches(selection, visit);
    for (const [i, hit] of (yield* this.nearest(selection, undefined)).entries()) {
      if (!visit(hit)) return;
      if ((i + 1) % READING.firstRows === 0) yield* this.reading.pause();
    }
  }

  *search(request: SearchRequest): Task<Found> {
    const { offset, limit } = request;
    const wanted = limit === 0 ? 0 : offset + limit;
    if (request.query.knn !== undefined) {
      const hits = yield* this.nearest(request, neededBy(request));
      return { total: hits.length, page: hits.sort(hitOrder(request)).splice(offset, limit) };
    }
    const kept = new KeptHits(this.reading, wanted, hitOrder(request), neededBy(request));
    let total = 0;
    let known: number | undefined;
    yield* this.matches(request, (hit) => {
      if (total++ === 0) known = this.knownTotal(request);
      if (wanted > 0) kept.add(hit);
      if (known === undefined || total < wanted) return true;
      total = Math.max(total, known);
      return false;
    });
    return { total, page: kept.best.takeAll().splice(offset) };
  }

  /** Returns the number of hits if it is that of the documents, and the first keys make the page. */
  private knownTotal({ query, keys, scorer, sortBy, limit }: SearchRequest): number | undefined {
    const isByKey = limit === 0 || (scorer === undefined && sortBy === undefined);
    return query.root.kind === 'all' && keys === undefined && isByKey ? this.reading.total : undefined;
  }

  private *nearest(selection: Selection, needed: Needed): Task<Hit[]> {
    const knn = selection.query.knn!;
    if (knn.count === 0) return [];
    const kept = new KeptHits(this.reading, knn.count, byDistance(knn), needed);
    const add = (hit: Hit): boolean => {
      kept.add(hit);
      return true;
    };
    yield* this.matches(selection, add, () => kept.best.worst?.distances.get(knn.alias));
    return kept.best.takeAll();
  }

  private *matches(
    selection: Selection,
    visit: (hit: Hit) => boolean,
    reach?: () => number | undefined,
  ): Task<void> {
    const { reading } = this;
    let corpus: IndexCorpus | undefined;
    let hitOf: ReturnType<typeof hitMaker> | undefined;
    const check: Visit = (key, document) => {
      // The counts are taken here, when they include all earlier puts.
      corpus ??= new IndexCorpus(reading);
      hitOf ??= hitMaker(selection, corpus);
      const hit = hitOf(key, document);
      if (corpus.uncounted.size === 0) return hit === undefined || visit(hit);
      // The function remembers the counts that it was given.
      hitOf = undefined;
      return corpus.count();
    };
    reading.query = selection.query.root;
    reading.wants = (key, partial) => {
      const hit = hitMaker({ ...selection, scorer: undefined }, new IndexCorpus(reading))(key, partial);
      const { knn } = selection.query;
      return hit !== undefined && !(knn && hit.distances.get(knn.alias)! > (reach?.() ?? Infinity));
    };
    const planner = new Planner(reading, this.vectors);
    const candidates = planner.plan(selection, () => reach?.() ?? Number.POSITIVE_INFINITY);
    yield* new Walk(reading, check).run(candidates, planner.spans);
  }
}

function neededBy({ hasContent, returned, definition }: SearchRequest): Needed {
  if (!hasContent) return null;
  return returned && [...returned, ...definition.fields].map(({ identifier }) => identifier);
}
