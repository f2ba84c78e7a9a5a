// MIGRATE: takes keys to another server.

export { type Migration, migrate } from './migration.js';
