import type { DuplicatePolicy } from './choices.js';
import { Compaction, type Destinations } from './compaction.js';
import type { SeriesDraft } from './draft.js';
import type { Series } from './series.js';
import { bucketStart, later, minus, type Time } from './time.js';
import { fail } from './words.js';

const TOO_OLD = 'ERR TSDB: Timestamp is older than retention';
const DUPLICATE =
  'ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM';

/**
 * Adds a sample under the series' retention, `IGNORE` and this duplicate policy, and runs its rules. Returns
 * the time for the reply, or an error line. After an error nothing has changed.
 */
export function addSample(
  series: SeriesDraft,
  time: Time,
  value: number,
  policy: DuplicatePolicy,
  destinations: Destinations,
): Time | string {
  const { last, options } = series;
  const ruleCount = series.links.rules.length;
  const isClose =
    policy === 'last' && last !== undefined && Math.abs(value - last.value) <= options.ignoreValue;
  if (isClose && time >= last.time && minus(time, last.time) <= options.ignoreTime) return last.time;
  if (last === undefined || time > last.time) {
    series.append(time, value);
    for (let i = 0; i < ruleCount; i++) new Compaction(series, i, destinations).appended(series.last!);
    return time;
  }
  if (time < series.oldestKept) return TOO_OLD;
  if (!series.upsert(time, value, (old) => resolved(policy, old, value))) return DUPLICATE;
  for (let i = 0; i < ruleCount; i++) new Compaction(series, i, destinations).upserted(time);
  return time;
}

/** The value of a time that is given twice, or undefined if the policy refuses. */
function resolved(policy: DuplicatePolicy, old: number, value: number): number | undefined {
  if (policy === 'block') return undefined;
  if (Number.isNaN(old) !== Number.isNaN(value)) {
    if (policy !== 'first' && policy !== 'last') return undefined;
    return Number.isNaN(old) ? value : old;
  }
  if (policy === 'sum') return old + value;
  const isTaken = policy === 'min' ? value < old : policy === 'max' ? value > old : policy === 'last';
  return isTaken ? value : old;
}

/** Deletes a range, which includes both ends, and runs the rules. Returns the number of deleted samples. */
export function deleteSamples(series: SeriesDraft, from: Time, to: Time, destinations: Destinations): number {
  const { last, links } = series;
  expectWholeBuckets(series, from);
  if (last === undefined || from > to) return 0;
  const count = series.remove(from, to);
  for (let i = 0; i < links.rules.length; i++)
    new Compaction(series, i, destinations).removed(from, to, last.time);
  return count;
}

/** A bucket cannot be computed anew once the retention has taken some of its samples. */
function expectWholeBuckets({ links, oldestKept }: Series, from: Time): void {
  if (links.rules.some((rule) => later(0, bucketStart(rule, from)) < oldestKept))
    fail(
      'When a series has compactions, deleting samples or compaction buckets beyond the series retention period is not possible',
    );
}
