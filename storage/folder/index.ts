// A node's data folder: its identity, its lock, and the count of its starts.

export { holdLock } from '../engine/database-lock.js';
export { makeFolderDurably, renameDurablyNow, syncNameOf } from '../engine/durable-names.js';
export { syncFolder } from '../engine/sync-folder.js';
export { copyPathOf, isReplaceable, linksPathOf, replaceWithCopy } from './copy-folders.js';
export {
  type DataFolder,
  databasePathOf,
  isOpenToAll,
  isOwnName,
  isStoppedCleanly,
  openDataFolder,
} from './data-folder.js';
export { redisFilesNote } from './redis-files.js';
export { WholeFile } from './whole-file.js';
