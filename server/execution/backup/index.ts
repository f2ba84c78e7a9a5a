// Backups: a snapshot of the cluster as an RDB file, for `ringkv backup`, BGSAVE, `redis-cli --rdb` and
// scheduled backups.

export { Backups } from './backups.js';
