import type { Task } from '../../../../cluster/long-work.js';
import { type DerivedSet, MANIFEST, parseManifest, SUMS } from '../../../../storage/records/index.js';
import { COUNTS } from './document-rows.js';
import { Cursor, READING, type Reading } from './reading.js';
import { spanOf } from './row-names.js';

type Sum = (place: number) => number;

/** The last count of each index. Libraries ask for it again and again, to learn whether the index exists. */
const counted = new WeakMap<DerivedSet, { readonly state: string; readonly sum: Sum }>();

/**
 * Returns the index's sums for the reading's slots. The set has only those of all its keys, so this goes
 * through their manifests. The sums of rows and bytes are estimates.
 */
export function* sumsOfShare(isCommitted: boolean, reading: Reading): Task<Sum> {
  const { set } = reading;
  const state = [reading.slots!.text, set.puts, set.counts].join();
  const known = counted.get(set);
  if (known?.state === state) return known.sum;
  const needsValues = set.sum(COUNTS.failures) + set.sum(SUMS.unsure) > 0;
  let [documents, failures] = [0, 0];
  for (const cursor = new Cursor({ ...spanOf(MANIFEST), needsValues }); !cursor.isDone; )
    for (const { key, value } of yield* reading.rows(cursor, READING.rows)) {
      if (!reading.isOwn(key)) continue;
      const counts = needsValues ? parseManifest(Buffer.from(value, 'latin1'))?.counts : undefined;
      documents += counts === undefined ? 1 : (counts[COUNTS.documents] ?? 0);
      failures += counts?.[COUNTS.failures] ?? 0;
    }
  const sums = set.counts.map((all) => Math.round((all * documents) / (set.sum(COUNTS.documents) || 1)));
  [sums[COUNTS.documents], sums[COUNTS.failures]] = [documents, failures];
  const sum: Sum = (place) => sums[place] ?? 0;
  if (isCommitted) counted.set(set, { state, sum });
  return sum;
}
