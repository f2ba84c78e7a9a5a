// The encodings of the module type `ReJSON-RL`.

import { canonicalJson, jsonFloat, jsonInteger } from '../../json/index.js';
import { Damage, type Reader } from '../reader.js';
import { printCbor } from './cbor.js';
import { JsonOutput } from './json-output.js';
import type { ModuleData } from './module-data.js';

/** RedisJSON 1 saves a tree, RedisJSON 2 and Valkey save text, and Redis 8.8 saves CBOR. */
export const JSON_ENCODINGS = { tree: 0, textWithIndex: 2, text: 3, cbor: 4 } as const;

/** The kinds of the tree's nodes. */
const NODE = { null: 1, string: 2, float: 4, integer: 8, boolean: 16, object: 32, array: 64, member: 128 };

/** Returns the text to store. */
export function documentIn(data: ModuleData, encoding: number, reader: Reader): string {
  if (encoding === JSON_ENCODINGS.text || encoding === JSON_ENCODINGS.textWithIndex) {
    const text = data.string();
    if (encoding === JSON_ENCODINGS.textWithIndex && data.unsigned() > 0) data.list(() => data.string(), 2);
    return canonicalJson(text, reader.budget);
  }
  const out = new JsonOutput(reader);
  if (encoding === JSON_ENCODINGS.cbor) printCbor(data.string(), out);
  else printNode(data, out);
  return canonicalJson(out.finish(), reader.budget);
}

function printNode(data: ModuleData, out: JsonOutput): void {
  const child = (): void => printNode(data, out);
  const name = (): string => (data.unsigned() === NODE.member ? data.string() : misplaced());
  switch (data.unsigned()) {
    case NODE.null:
      return out.scalar(null);
    case NODE.string:
      return out.scalar(data.string());
    case NODE.float:
      return out.scalar(jsonFloat(data.double()));
    case NODE.integer:
      return out.scalar(jsonInteger(data.signed()));
    case NODE.boolean:
      return out.scalar(data.string().startsWith('1'));
    case NODE.object:
      return out.object(data.unsigned(), name, child);
    case NODE.array:
      return out.array(data.unsigned(), child);
    default:
      return misplaced();
  }
}

function misplaced(): never {
  throw new Damage('its JSON has a node of an unexpected kind');
}
