// Makes replicas equal again, and cleans up: hint delivery, anti-entropy, damaged records, expired keys and
// old tombstones.

export { AntiEntropy, type RepairControl, type StreamEnd } from './anti-entropy/anti-entropy.js';
export type { RepairFigures } from './anti-entropy/peer-repair.js';
export { type Throttle, Worker } from './anti-entropy/worker.js';
export { type AskOthers, DamagedRecords, LOST } from './damaged-records.js';
export { EarlySweeps, SWEPT_ROW } from './early-sweeps.js';
export { DROPS_ROW, type Drop, parseDrops } from './expiry/drops-row.js';
export { ExpiryCollector } from './expiry/expiry-collector.js';
export { UnfinishedDrops } from './expiry/unfinished-drops.js';
export { renews } from './expiry-renewal.js';
export { FieldSweeper } from './field-sweeper.js';
export { Filling } from './filling.js';
export { FLUSHED_SLOTS_ROW, FLUSHING_ROW, type FlushedSlots } from './flush-sweeper.js';
export { Grace } from './grace.js';
export { Handoff, type HandoffFigures } from './handoff.js';
export type { ScanPlace } from './local-scan.js';
export { ENOUGH_BYTES, type IsThere, isUndecided, mostExamined, scanLocal } from './local-scan.js';
export { OldFolder } from './old-folder.js';
export { OldFolderWitness } from './old-folder-witness.js';
export { LatencyLimit } from './pace/latency-limit.js';
export { LatencyMeter } from './pace/latency-meter.js';
export { StreamPace, servedBy } from './stream-pace.js';
export { SweepWrites } from './sweep-writes.js';
export { Sweeper } from './sweeper.js';
export { TombstoneCollector } from './tombstone-collector.js';
export { isSettled } from './tombstone-vote.js';
export { WatchedKeys } from './watched-keys.js';
