// The fields of a document, as replies show them.

import { generalText, scoreText } from '../../protocol/formats/index.js';
import {
  Budget,
  type JsonPath,
  type JsonValue,
  parsePath,
  printJson,
  selectValues,
  WholeFloat,
} from '../json/index.js';
import type { Document, JsonSource } from './document.js';
import { unlessRefused } from './extract.js';
import { fieldNamed, type IndexDefinition } from './schema.js';

/** From this dialect on, a JSON path gives the array of all its matches instead of the first. */
const ARRAYS_DIALECT = 3;
const DIGITS = 12;
/** A request that loads longer paths in all is refused. A parsed path takes many times its length. */
export const MAX_PATHS_BYTES = 256 * 1024;

/** Formats a computed number as Redis does: an integer in full, and others as C's `%.12g`. */
export function numberText(number: number): string {
  if (Number.isInteger(number) && Math.abs(number) < 2 ** 63) return String(BigInt(number));
  return generalText(number, DIGITS);
}

/**
 * Returns the function that reads a field of the schema, another field of a hash, or a JSON path. Reads
 * without a pause between them must share a budget.
 */
export function fieldReader(
  definition: IndexDefinition,
  name: string,
  dialect: number,
): (document: Document, budget?: Budget) => string | undefined {
  const field = fieldNamed(definition, name);
  const identifier = field?.identifier ?? name;
  const isPath = definition.on === 'JSON' && (field !== undefined || name.startsWith('$'));
  const path = isPath ? unlessRefused(() => parsePath(identifier)) : undefined;
  return (document, budget = new Budget()) => {
    const { source } = document;
    if ('hash' in source) return source.hash.get(identifier);
    if (path === undefined) return undefined;
    if (path.isRoot) return allFields(document, dialect)[0][1];
    const matches =
      field === undefined ? valuesAt(path, source, budget) : selectValues(path, source.json, budget);
    budget.held = 0;
    if (matches.length === 0) return undefined;
    return dialect >= ARRAYS_DIALECT ? printJson(matches) : valueText(matches[0]);
  };
}

/** Returns the matches of a path that the schema need not have. */
export function valuesAt(path: JsonPath, source: JsonSource, budget: Budget = new Budget()): JsonValue[] {
  return selectValues(
    path,
    source.treeFor === undefined ? source.json : source.treeFor(path, budget),
    budget,
  );
}

function valueText(value: JsonValue): string | undefined {
  if (value === null) return undefined;
  if (typeof value === 'boolean') return value ? '1' : '0';
  if (value instanceof WholeFloat) return scoreText(value.value);
  return typeof value === 'string' ? value : printJson(value);
}

export function allFields({ source }: Document, dialect: number): (readonly [name: string, value: string])[] {
  if ('hash' in source) return [...source.hash];
  const text = source.text ?? printJson(source.json);
  return [['$', dialect >= ARRAYS_DIALECT ? `[${text}]` : text]];
}
