import {
  CONSUMER,
  ENTRY,
  encodeDelivery,
  encodeEntry,
  encodeFacts,
  encodeGroup,
  FACTS,
  FIRST_ID,
  GROUP,
  ofGroup,
  PENDING,
  STREAM,
} from '../../storage/values/index.js';
import { normalized } from '../formats/index.js';
import {
  entryTexts,
  halvesOf,
  idOf,
  idText,
  type Memory,
  type Pending,
  type ProducerState,
  producerElements,
} from '../streams/index.js';
import { type Packed, packed } from './output.js';
import { listpack } from './packed.js';
import { Damage, type DumpedCollection, type Reader } from './reader.js';
import { versionFor, writeGroups } from './stream-encoder.js';
import {
  DELETED,
  type DumpedGroup,
  NOBODY,
  SAME_FIELDS,
  SINCE_5,
  SINCE_7_0,
  SINCE_7_2,
  SINCE_8_6,
  SINCE_8_8,
  UNKNOWN,
} from './stream-format.js';
import { packedLength } from './string.js';

export const STREAM_TYPES: ReadonlySet<number> = new Set([
  SINCE_5,
  SINCE_7_0,
  SINCE_7_2,
  SINCE_8_6,
  SINCE_8_8,
]);
type Part = readonly [name: string, value: string];

export function readStream(reader: Reader): DumpedCollection {
  const { entries, lastId, maxDeleted, added } = beforeGroups(reader);
  const facts = encodeFacts({ lastId, maxDeleted, removed: Math.max(0, added - entries.length) });
  const groups = groupsIn(reader).flatMap(groupElements);
  const producers = producersIn(reader);
  const remembered = producers === undefined ? [] : producerElements(producers);
  return { type: STREAM, elements: [...entries, [FACTS, facts], ...groups, ...remembered] };
}

interface BeforeGroups {
  readonly entries: Part[];
  readonly lastId: string;
  readonly maxDeleted: string;
  readonly added: number;
}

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
  const { entries, lastId, maxDeleted, added } = beforeGroups(reader);
  const [type] = reader.bytes;
  // No nodes, no entries, and 0-0 for each id.
  const empty = type === SINCE_5 ? [Buffer.alloc(4)] : [Buffer.alloc(8), packedLength(added)];
  const rest = reader.bytes.subarray(reader.position);
  groupsIn(reader);
  const producers = producersIn(reader);
  return {
    groups: [Buffer.from([type]), ...empty, rest],
    entries: entries.map(([name, payload]) => [idText(name.slice(ENTRY.length)), ...entryTexts(payload)]),
    facts: [idText(lastId), 'ENTRIESADDED', String(added), 'MAXDELETEDID', idText(maxDeleted)],
    memory: producers !== undefined && producerElements(producers).length > 0 ? producers : undefined,
  };
}

/** The same stream for a server that knows no producers. */
export function withoutProducers(reader: Reader): Packed {
  const { entries } = beforeGroups(reader);
  const head = reader.bytes.subarray(1, reader.position);
  const groups = groupsIn(reader);
  producersIn(reader);
  const [parts, version] = packed(function* (out) {
    yield* writeGroups(out, groups, SINCE_7_0);
    return versionFor(entries);
  });
  return [[Buffer.from([SINCE_7_0]), head, ...parts], version];
}

/** Whether a value that begins with this byte is a stream that tells of its producers. */
export function tellsOfProducers(rdbType: number): boolean {
  return rdbType === SINCE_8_6 || rdbType === SINCE_8_8;
}

function idAt(reader: Reader): string {
  return idOf(reader.unsigned(), reader.unsigned());
}

function beforeGroups(reader: Reader): BeforeGroups {
  const elements: Part[] = [];
  for (let left = reader.length(); left > 0; left--)
    for (const part of entriesIn(reader.string(), reader.string())) elements.push(part);
  const length = reader.length();
  if (length !== elements.length) throw new Damage();
  const lastId = idAt(reader);
  if (reader.bytes[0] === SINCE_5) return { entries: elements, lastId, maxDeleted: FIRST_ID, added: length };
  // That of the first entry.
  idAt(reader);
  return { entries: elements, lastId, maxDeleted: idAt(reader), added: reader.length() };
}

/** One node of Redis's tree: entries whose ids are told from the first, which may share its fields. */
function entriesIn(key: string, node: string): Part[] {
  const texts = listpack(Buffer.from(node, 'latin1'));
  if (texts === undefined || key.length !== FIRST_ID.length) throw new Damage();
  const [ms, sequence] = halvesOf(key).map(BigInt);
  let at = 0;
  const next = (): string => {
    if (at >= texts.length) throw new Damage();
    return texts[at++];
  };
  const many = (count: number): string[] => {
    if (!(count >= 0 && at + count <= texts.length)) throw new Damage();
    at += count;
    return texts.slice(at - count, at);
  };
  at = 2;
  const shared = many(Number(next()));
  next();
  const found: Part[] = [];
  while (at < texts.length) {
    const flags = Number(next());
    const id = idOf(BigInt.asUintN(64, ms + integer(next())), BigInt.asUintN(64, sequence + integer(next())));
    const own = flags & SAME_FIELDS ? shared.length : Number(next());
    const values = many(flags & SAME_FIELDS ? own : 2 * own);
    next();
    if (flags & DELETED) continue;
    const pairs = flags & SAME_FIELDS ? shared.flatMap((field, i) => [field, values[i]]) : values;
    found.push([ENTRY + id, encodeEntry(pairs)!]);
  }
  return found;
}

function integer(text: string): bigint {
  if (!/^-?\d+$/.test(text)) throw new Damage();
  return BigInt(text);
}

function groupsIn(reader: Reader): DumpedGroup[] {
  const groups: DumpedGroup[] = [];
  for (let left = reader.length(); left > 0; left--) groups.push(groupIn(reader));
  return groups;
}

function groupIn(reader: Reader): DumpedGroup {
  const [type] = reader.bytes;
  const name = reader.string();
  const lastId = idAt(reader);
  const read = type === SINCE_5 ? UNKNOWN : BigInt(reader.unsigned());
  const pending = new Map<string, Pending>();
  for (let left = reader.length(); left > 0; left--) {
    const [id, time] = [reader.raw(FIRST_ID.length), reader.time()];
    pending.set(id, { id, time, count: normalized(BigInt(reader.unsigned())), consumer: undefined });
  }
  const deliver = (consumer: string | undefined): void => {
    for (let left = reader.length(); left > 0; left--) {
      const delivery = pending.get(reader.raw(FIRST_ID.length));
      if (delivery === undefined) throw new Damage();
      pending.set(delivery.id, { ...delivery, consumer });
    }
  };
  const consumers: DumpedGroup['consumers'][number][] = [];
  for (let left = reader.length(); left > 0; left--) {
    const [consumer, seen] = [reader.string(), reader.time()];
    const active = type >= SINCE_7_2 ? reader.time() : seen;
    const isNobody = consumer === NOBODY.name && seen === NOBODY.seen;
    if (!isNobody) consumers.push({ name: consumer, seen, active });
    deliver(isNobody ? undefined : consumer);
  }
  if (type === SINCE_8_8) deliver(undefined);
  return {
    name,
    lastId,
    read: read === UNKNOWN ? -1 : Number(read),
    consumers,
    pending: [...pending.values()],
  };
}

function groupElements({ name, lastId, read, consumers, pending }: DumpedGroup): Part[] {
  return [
    [GROUP + name, encodeGroup({ lastId, startId: lastId, read, setAt: 0 })],
    ...consumers.map((one): Part => [ofGroup(CONSUMER, name) + one.name, `${one.seen} ${one.active}`]),
    ...pending.map((one): Part => [ofGroup(PENDING, name) + one.id, encodeDelivery(one)]),
  ];
}

/** What follows the groups; undefined: nothing does in this type. */
function producersIn(reader: Reader): ProducerState | undefined {
  if (!tellsOfProducers(reader.bytes[0])) return undefined;
  const [seconds, most] = [reader.length(), reader.length()];
  if (seconds < 1 || most < 1) throw new Damage();
  const entries = new Map<string, Part[]>();
  for (let producers = reader.length(); producers > 0; producers--) {
    const own: Part[] = [];
    entries.set(reader.string(), own);
    for (let left = reader.length(); left > 0; left--) own.push([reader.string(), idAt(reader)]);
  }
  return { seconds, most, entries, added: reader.length(), repeated: reader.length() };
}
