// Continuous backups: `ringkv backup --follow` records snapshots and the stream of changes in a folder, and
// `ringkv restore --until` reads one second out of it. Start at `generation.ts`, then read `recorder.ts`.

export { holdsHistory } from './generation.js';
