import { NO_KEYS } from '../table/spec.js';

/** What a command of a test need not say: it has a name, and does something. */
export const BARE = {
  arity: 1,
  flags: [],
  keys: NO_KEYS,
  since: '0.1.0',
  group: 'server',
  summary: '',
  syntax: '',
} as const;
