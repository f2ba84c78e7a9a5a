import { type Derivation, SUMS, UNSURE } from '../../../storage/records/index.js';
import {
  expiriesOf,
  firstFieldExpiry,
  type KeyRecord,
  type WriterTable,
} from '../../../storage/values/index.js';
import {
  type Document,
  documentOf,
  type Field,
  type IndexDefinition,
  IndexingFailure,
} from '../search/index.js';
import { bitOf, missingName, sortable, startOf, termName } from './row-names.js';
import { sketchOf } from './sketch.js';
import { sourceOf, typeOf } from './stored-source.js';

/** The places of an index's sums. `expiring` counts the keys that change with time. */
export const COUNTS = {
  documents: SUMS.deriver,
  failures: SUMS.deriver + 1,
  words: SUMS.deriver + 2,
  expiring: SUMS.deriver + 3,
} as const;

const BEFORE_ALL_EXPIRIES = 0;

/** Returns rows that lead to the record from every query that it matches at any time. */
export function rowsOfRecord(
  definition: IndexDefinition,
  record: KeyRecord,
  writers: WriterTable,
): Derivation | undefined {
  const { siblings } = record;
  if (!siblings.some(({ type }) => type === typeOf(definition))) return undefined;
  const expires = siblings.some((version) => version.expireAt !== 0 || expiriesOf(version).length > 0);
  const losesFields = expires && firstFieldExpiry(siblings[0]) !== 0;
  const source = sourceOf(definition, record, BEFORE_ALL_EXPIRIES, writers);
  const document = source && documentOf(definition, source);
  const hasFailed = document instanceof IndexingFailure;
  const rows = new Map<string, string>();
  // An expiry can uncover a sibling, or remove the field that does not fit.
  if ((expires && siblings.length > 1) || (losesFields && hasFailed)) rows.set(UNSURE, '');
  if (document === undefined || hasFailed)
    return { rows, counts: [0, Number(hasFailed), 0, Number(expires)] };
  for (const field of definition.fields) {
    if (field.isIndexed) addRows(rows, document, field);
    if (field.indexesMissing && (losesFields || !document.has(field))) rows.set(missingName(field), '');
  }
  return { rows, counts: [1, 0, document.length, Number(expires)] };
}

function addRows(rows: Map<string, string>, document: Document, field: Field): void {
  const start = startOf(field);
  switch (field.type) {
    case 'TEXT':
      for (const term of document.terms(field).keys()) {
        const name = termName(start, term);
        rows.set(name, String.fromCharCode((rows.get(name)?.charCodeAt(0) ?? 0) | bitOf(field)));
      }
      break;
    case 'TAG':
      for (const tag of document.tags(field)) rows.set(termName(start, tag), '');
      break;
    case 'NUMERIC':
      for (const number of document.numbers(field)) rows.set(start + sortable(number), '');
      break;
    case 'GEO':
      for (const { latitude, longitude } of document.points(field))
        rows.set(start + sortable(latitude) + sortable(longitude), '');
      break;
    case 'VECTOR': {
      const sketches = document.vectors(field).map(sketchOf);
      if (sketches.length > 0) rows.set(start, sketches.join(''));
    }
  }
}
