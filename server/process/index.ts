// A node's interface to its machine: opening the database and the bus, the real clock and randomness, and
// exit codes.

export { busyMeter } from './busy-meter.js';
export { clusterSettings } from './cluster-settings.js';
export { compactorOf } from './compactor.js';
export { crashOnBugs } from './crash.js';
export { wayOut } from './disk-health.js';
export { DiskWatch } from './disk-space.js';
export { EXIT_FAILED, EXIT_REMOVED, EXIT_SETTINGS } from './exit-codes.js';
export { dumpStamp, unloadedNote } from './files-to-load.js';
export { allocateYoung, Garbage, keepHeapSmall, setHeapGrowth, shrinkHeap } from './heap.js';
export { mallocNote } from './memory-cap.js';
export { noteAddress } from './note-address.js';
export { type Bus, openBus } from './open-bus.js';
export { type OpenDatabase, openDatabase } from './open-database.js';
export { Rest } from './rest.js';
export { Sampler } from './sampler.js';
export { systemClock, systemRandom } from './system.js';
export { TableFiles } from './table-files.js';
