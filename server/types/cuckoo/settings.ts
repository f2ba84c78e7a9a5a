import { integer, objecting } from '../../settings/config/kinds.js';
import { row, type SettingRow } from '../../settings/config/setting-row.js';
import {
  BUCKET_SIZE,
  CAPACITY,
  EXPANSION,
  ITERATIONS,
  MAX_EXPANSIONS,
  type Range,
  USUAL_MAX_EXPANSIONS,
} from './ranges.js';

/** Returns one row under its name. CONFIG SET objects in RedisBloom's words, which have the name too. */
function setting<Name extends string>(
  name: Name,
  [least, most]: Range,
  byDefault: number,
  doc: string,
): Record<Name, SettingRow<number>> {
  const objection = (text: string): string =>
    /^-?\d+$/.test(text)
      ? `Value for \`${name}\` must be in the range [${least}, ${most}]`
      : `Invalid value for \`${name}\``;
  const kind = objecting(integer(least, most), objection);
  const made = row(kind, String(byDefault), doc, { mutable: true, shared: true });
  return { [name]: made } as Record<Name, SettingRow<number>>;
}

export const CUCKOO_SETTINGS = {
  ...setting('cf-initial-size', CAPACITY, 1024, 'Capacity of a cuckoo filter that adding an item creates.'),
  ...setting('cf-bucket-size', BUCKET_SIZE, 2, 'Default `BUCKETSIZE` of a new cuckoo filter.'),
  ...setting('cf-max-iterations', ITERATIONS, 20, 'Default `MAXITERATIONS` of a new cuckoo filter.'),
  ...setting('cf-expansion-factor', EXPANSION, 1, 'Default `EXPANSION` of a new cuckoo filter.'),
  ...setting(
    'cf-max-expansions',
    MAX_EXPANSIONS,
    USUAL_MAX_EXPANSIONS,
    'A cuckoo filter with this many sub-filters takes no more items.',
  ),
};
