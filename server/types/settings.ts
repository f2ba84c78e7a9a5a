// The settings of the types that have some. They are apart from `all.ts`, because every program that reads a
// config file loads them, and few of those need the types.

import { CUCKOO_SETTINGS } from './cuckoo/settings.js';
import { TIME_SERIES_SETTINGS } from './time-series/settings.js';

/** The rows of each type, under their heading in `docs/settings.md`. */
export const TYPE_TOPICS = {
  'Time series': TIME_SERIES_SETTINGS,
  'Cuckoo filters': CUCKOO_SETTINGS,
} as const;

export const TYPE_SETTINGS = { ...TIME_SERIES_SETTINGS, ...CUCKOO_SETTINGS } as const;
