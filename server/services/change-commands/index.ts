// Turns the difference between two versions of a key into the commands that a Redis replica needs.

export { writeChange } from './write-change.js';
