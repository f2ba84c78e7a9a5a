import { rangeSetting } from '../range-setting.js';
import {
  BUCKET_SIZE,
  CAPACITY,
  EXPANSION,
  ITERATIONS,
  MAX_EXPANSIONS,
  USUAL_MAX_EXPANSIONS,
} from './ranges.js';

export const CUCKOO_SETTINGS = {
  ...rangeSetting(
    'cf-initial-size',
    CAPACITY,
    1024,
    'Capacity of a cuckoo filter that adding an item creates.',
  ),
  ...rangeSetting('cf-bucket-size', BUCKET_SIZE, 2, 'Default `BUCKETSIZE` of a new cuckoo filter.'),
  ...rangeSetting('cf-max-iterations', ITERATIONS, 20, 'Default `MAXITERATIONS` of a new cuckoo filter.'),
  ...rangeSetting('cf-expansion-factor', EXPANSION, 1, 'Default `EXPANSION` of a new cuckoo filter.'),
  ...rangeSetting(
    'cf-max-expansions',
    MAX_EXPANSIONS,
    USUAL_MAX_EXPANSIONS,
    'A cuckoo filter with this many sub-filters takes no more items.',
  ),
};
