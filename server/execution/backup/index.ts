// Backups: a snapshot of the cluster as an RDB file, for `ringkv backup`, BGSAVE, `redis-cli --rdb` and
// scheduled backups.

export { Backup, type BackupHost, type Definitions, definitionsOf, type GivenMoment } from './backup.js';
export { leaveReserve } from './backup-file.js';
export { Backups } from './backups.js';
export { resolveSiblings } from './key-writer.js';
