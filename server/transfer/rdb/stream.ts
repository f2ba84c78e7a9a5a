// The dump of a stream, made over for a server that cannot take it as it is.

import { ENTRY } from '../../../storage/values/index.js';
import { type Entry, entryTexts, idText, type Memory, producerElements } from '../../streams/index.js';
import { type Packed, packed } from './output.js';
import { type Reader, readAll } from './reader.js';
import { entriesAndFacts, groupsIn, producersIn } from './stream-decoder.js';
import { versionFor, writeGroups } from './stream-encoder.js';
import { type DumpedGroup, SINCE_5, SINCE_7_0 } from './stream-format.js';
import { packedLength } from './string.js';

/** A stream in the words of commands. */
export interface SplitStream {
  /** The value of one that has only its groups and producers, and takes any id. */
  readonly groups: readonly Buffer[];
  /** What XADD takes for each. */
  readonly entries: readonly (readonly string[])[];
  /** What XSETID takes. */
  readonly facts: readonly string[];
  /** What XCFGSET takes; undefined: the stream never had a producer. */
  readonly memory: Memory | undefined;
}

export function splitStream(reader: Reader): SplitStream {
  const [type] = reader.bytes;
  const entries: string[][] = [];
  const { lastId, maxDeleted, added } = readAll(entriesAndFacts(reader, type), ([name, payload]) => {
    entries.push([idText(name.slice(ENTRY.length)), ...entryTexts(payload)]);
  });
  // No nodes, no entries, and 0-0 for each id.
  const empty = type === SINCE_5 ? [Buffer.alloc(4)] : [Buffer.alloc(8), packedLength(added)];
  const rest = reader.bytes.subarray(reader.position);
  readAll(groupsIn(reader, type));
  const producers = readAll(producersIn(reader, type));
  return {
    groups: [Buffer.from([type]), ...empty, rest],
    entries,
    facts: [idText(lastId), 'ENTRIESADDED', String(added), 'MAXDELETEDID', idText(maxDeleted)],
    memory: producers !== undefined && producerElements(producers).length > 0 ? producers : undefined,
  };
}

/** The same stream for a server that knows no producers. */
export function withoutProducers(reader: Reader): Packed {
  const [type] = reader.bytes;
  const entries: Entry[] = [];
  readAll(entriesAndFacts(reader, type), (entry) => entries.push(entry));
  const head = reader.bytes.subarray(1, reader.position);
  const groups: DumpedGroup[] = [];
  readAll(groupsIn(reader, type), (group) => groups.push(group));
  readAll(producersIn(reader, type));
  const [parts, version] = packed(function* (out) {
    yield* writeGroups(out, groups, SINCE_7_0);
    return versionFor(entries);
  });
  return [[Buffer.from([SINCE_7_0]), head, ...parts], version];
}
