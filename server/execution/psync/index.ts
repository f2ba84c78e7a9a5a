// Serves PSYNC: a snapshot and then all changes, for a Redis replica, a second site or a continuous backup.

export { ReplicaLinks } from './replica-links.js';
