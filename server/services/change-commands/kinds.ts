import type { Kind } from '../../../storage/values/index.js';
import { type KeyCommands, type Payload, type Steps, typeOfKind } from '../data-types/index.js';
import { stringDumpParts } from '../rdb/index.js';

export function* writeKind(out: KeyCommands, kind: Kind, payload: Payload): Steps {
  const { feature, changes } = typeOfKind(kind);
  out.sink.needs(feature);
  if (changes?.write !== undefined) return yield* changes.write(out, payload);
  let dump = '';
  for (const part of stringDumpParts(payload, kind, { key: out.key, isWholeFile: true })) {
    if (typeof part === 'number') continue;
    dump += part;
    if (out.shouldPause(part.length)) yield;
  }
  out.send('RESTORE', '0', dump, 'REPLACE');
}

/** Returns false if the value must be written anew. */
export function* editKind(out: KeyCommands, kind: Kind, before: Payload, after: Payload): Steps<boolean> {
  const { feature, changes } = typeOfKind(kind);
  out.sink.needs(feature);
  if (areSame(before, after)) return true;
  return changes !== undefined && (yield* changes.edit(out, before, after));
}

/** Whether two long values have the same chunks, as after a change of the expiry. */
function areSame(before: Payload, after: Payload): boolean {
  if (typeof before === 'string' || typeof after === 'string') return false;
  if (before.length !== after.length || before.unstoredBytes + after.unstoredBytes > 0) return false;
  for (const _ of before.chunksApartFrom(after)) return false;
  return true;
}
