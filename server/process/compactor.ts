import type { Assembly } from '../../cluster/node/index.js';
import { Compactor } from '../../storage/engine/compactor.js';
import type { DiskEngine } from '../../storage/engine/engine-disk.js';
import { DATABASES, dataKeyFrom } from '../../storage/records/index.js';
import { SLOTS } from '../../storage/values/index.js';

/** A full compaction splits the records into this many slot ranges. */
const PARTS = 2;

export function compactorOf({ records, store }: Assembly, engine: DiskEngine): Compactor {
  const { counts, recounter } = records;
  const borders = Array.from({ length: PARTS - 1 }, (_, i) => dataKeyFrom(((i + 1) * SLOTS) / PARTS));
  const keys = (): number =>
    Array.from({ length: DATABASES }, (_, db) => counts.total(db)).reduce((a, b) => a + b);
  return new Compactor({
    tableBytes: () => engine.tableBytes,
    compact: () => engine.compact(borders),
    live: () => (recounter.known && counts.isMeasured ? { keys: keys(), bytes: counts.bytes } : undefined),
    removed: () => store.counters.removedRecords,
  });
}
