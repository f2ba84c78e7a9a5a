// Keyspace notifications: tells subscribers what a command has done to its keys.

export { KeyEvents } from './key-events.js';
