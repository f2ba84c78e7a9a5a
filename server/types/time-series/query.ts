import { Refusal } from '../../protocol/resp/index.js';
import { BucketWalk } from './bucket-walk.js';
import { type RangeOptions, widthOf } from './range-options.js';
import { noSamples, type Sample, type Samples } from './samples.js';
import { type Search, Selection } from './selection.js';
import type { Series } from './series.js';
import { distance, earlier, later, MAX_TIME } from './time.js';

/**
 * The most rows of a query with `EMPTY`, whose reply can be endless although the series has two samples. A
 * query with more is refused.
 */
const MOST_ROWS = 100_000_000;

/**
 * Yields the rows of a range in batches, which may be empty. Each takes about one chunk's work, so the caller
 * may pause between any two. `latest` is the open bucket of the rule that fills the series, for `LATEST`.
 * A query beyond `MOST_ROWS` is refused here, and not later by the iterator.
 */
export function query(
  series: Series,
  options: RangeOptions,
  isReversed: boolean,
  latest?: Sample,
): Search<void> {
  if (options.aggregation?.isEmptyWanted && mostBuckets(series, options, latest) > MOST_ROWS)
    throw new Refusal(`ERR TSDB: EMPTY would report more than ${MOST_ROWS} buckets`);
  return rowsOf(new Selection(series, options, latest), options, isReversed);
}

/** A bound on the rows of a query with an aggregation. It reads one block. */
export function mostBuckets(series: Series, options: RangeOptions, latest: Sample | undefined): number {
  const [oldest] = series.blocks(series.oldestKept, MAX_TIME);
  if (oldest === undefined) return 1;
  const from = later(options.from, later(oldest.first, series.oldestKept));
  const to = earlier(options.to, later(series.last!.time, latest?.time ?? 0));
  return from > to
    ? 0
    : Math.min(options.count, distance(from, to) / Number(options.aggregation!.duration) + 2);
}

function* rowsOf(selection: Selection, options: RangeOptions, isReversed: boolean): Search<void> {
  const { aggregation } = options;
  const batches = aggregation
    ? new BucketWalk(selection, options, aggregation, isReversed).batches()
    : rawBatches(selection, options, isReversed);
  let left = options.count;
  for (const batch of batches) {
    if (batch.times.length >= left) {
      yield { times: batch.times.slice(0, left), values: batch.values.slice(0, left * widthOf(options)) };
      return;
    }
    left -= batch.times.length;
    yield batch;
  }
}

function* rawBatches(
  selection: Selection,
  { from, to }: RangeOptions,
  isReversed: boolean,
): Generator<Samples> {
  for (const block of selection.blocks(from, to, isReversed))
    yield selection.samplesIn(block, from, to, isReversed);
}

/** Counts the rows of `query`. It unpacks only the edges of a raw range. */
export function* rowCount(
  series: Series,
  options: RangeOptions,
  isReversed: boolean,
  latest?: Sample,
): Search<number> {
  const selection = new Selection(series, options, latest);
  const { from, to, count, aggregation } = options;
  if (aggregation?.isEmptyWanted)
    return (yield* new BucketWalk(selection, options, aggregation, isReversed).span())?.rows ?? 0;
  let rows = 0;
  if (aggregation !== undefined) {
    for (const batch of query(series, options, isReversed, latest)) {
      rows += batch.times.length;
      yield noSamples();
    }
    return rows;
  }
  for (const block of selection.blocks(from, to, isReversed)) {
    const isWhole = selection.takesAll(block, from, to);
    rows += isWhole ? block.count : selection.samplesIn(block, from, to, false).times.length;
    if (rows >= count) return count;
    yield noSamples();
  }
  return rows;
}
