// An ordered store of bytes behind one interface. It knows nothing of records. Who opens one names its file:
// `engine-disk.ts` is RocksDB with a commit log in front of it.

export {
  type Done,
  type EngineIterator,
  type Entry,
  isClosed,
  isCorruption,
  isUnreadable,
  type Range,
  SHORT_LIVED,
  type Stepped,
  type StorageEngine,
  sizeOf,
  type WriteBatch,
} from './engine.js';
export type { LoggedEngine } from './engine-logged.js';
