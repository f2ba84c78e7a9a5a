// Strings with a kind, as the values of Redis's modules.

import { BLOOM_FILTER, JSON_DOCUMENT, type Kind, typeName } from '../../../../storage/values/index.js';
import { CommandError, Refusal } from '../../../protocol/resp/index.js';
import type { Text } from '../../table/index.js';
import { Damage, type Reader } from '../reader.js';
import { BLOOM_ENCODINGS, filterIn, writeFilter } from './bloom-value.js';
import { documentIn, JSON_ENCODINGS } from './json-value.js';
import { type ModuleData, ModuleOutput, type ModuleType, moduleId } from './module-data.js';

/** The RDB type of a module's value, and the first RDB version that has it. */
export const RDB_MODULE = 7;
export const VERSION_WITH_MODULES = 8;

const KINDS: readonly Kind[] = [JSON_DOCUMENT, BLOOM_FILTER];
const READ_ENCODINGS: Readonly<Record<Kind, readonly number[]>> = {
  [JSON_DOCUMENT]: Object.values(JSON_ENCODINGS),
  [BLOOM_FILTER]: Object.values(BLOOM_ENCODINGS),
};
const WRITTEN_IDS: Readonly<Record<Kind, bigint>> = {
  [JSON_DOCUMENT]: moduleId({ name: typeName(JSON_DOCUMENT), version: JSON_ENCODINGS.text }),
  [BLOOM_FILTER]: moduleId({ name: typeName(BLOOM_FILTER), version: BLOOM_ENCODINGS.withGrowth }),
};

/** Returns the kind that stores values of this type, or why there is none. */
export function kindOf({ name, version }: ModuleType): Kind | string {
  const kind = KINDS.find((one) => typeName(one) === name);
  if (kind === undefined) return 'its type belongs to a module that RingKV does not have';
  return READ_ENCODINGS[kind].includes(version) ? kind : `RingKV cannot read encoding ${version} of its type`;
}

/** Returns the payload to store. Throws `Damage`, or a `Refusal` if the value is beyond a limit. */
export function payloadIn(data: ModuleData, kind: Kind, encoding: number, reader: Reader): string {
  try {
    const payload = kind === JSON_DOCUMENT ? documentIn(data, encoding, reader) : filterIn(data, encoding);
    data.expectEnd();
    return payload;
  } catch (error) {
    throw error instanceof CommandError && !(error instanceof Refusal) ? new Damage(error.message) : error;
  }
}

/** Returns the bytes that follow the RDB type and the key. */
export function moduleTexts(kind: Kind, payload: Text): readonly Text[] {
  const out = new ModuleOutput(WRITTEN_IDS[kind]);
  if (kind === JSON_DOCUMENT) out.string(payload);
  else writeFilter(out, payload);
  return out.end();
}
