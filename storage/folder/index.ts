// A node's data folder: whose it is, that one process has it, and how often it was started.

export { type DataFolder, isOpenToAll, isOwnName, isStoppedCleanly, openDataFolder } from './data-folder.js';
export { redisFilesNote } from './redis-files.js';
export { WholeFile } from './whole-file.js';
