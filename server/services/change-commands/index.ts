// Turns the difference between two versions of a key into the commands that a Redis replica needs.

export type { CommandSink } from './key-commands.js';
export { writeChange } from './write-change.js';
