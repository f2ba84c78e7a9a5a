import { packStrings, unpackStrings } from '../string-list.js';
import type { ElementMap } from './collection.js';
import { LargeElements } from './large-elements.js';

/**
 * What a stream is made of: elements of a collection, which lie by their names. Each kind has a first byte of its own, so a walk over entries, or
 * over what a group has yet to acknowledge, meets nothing else. All of this is on disk: frozen.
 *
 *     0                            facts of the whole stream
 *     1 id                         an entry: its fields and values
 *     2 group                      a consumer group
 *     3 length, group | consumer   a consumer
 *     4 length, group | id         an entry that was delivered and has yet to be acknowledged
 *     5 length, group | id         an entry that the group has passed without delivering it: see `stream-merge.ts`
 *     6 length, group | first id   many that were delivered together, and of which none is acknowledged: see `delivery-runs.ts`
 *     7 length, producer | name    the id of an entry, by what its producer calls it
 *     8 length, producer | id      the same the other way round
 *     9 what                       how long and how many of these are remembered, and what they came to
 *
 * An id is 16 bytes, milliseconds and sequence number, highest byte first: so ids compare as strings do.
 */
export const FACTS = '\0';
export const ENTRY = '\x01';
export const GROUP = '\x02';
export const CONSUMER = '\x03';
export const PENDING = '\x04';
export const MISSED = '\x05';
export const RUN = '\x06';
export const PRODUCED = '\x07';
export const PRODUCED_IDS = '\x08';
export const IDEMPOTENCE = '\x09';

export const ID_BYTES = 16;
export const FIRST_ID = '\0'.repeat(ID_BYTES);
export const LAST_ID = '\xff'.repeat(ID_BYTES);

export type OfGroup = typeof CONSUMER | typeof PENDING | typeof MISSED | typeof RUN;

/** Names of what belongs to a group, or to a producer, begin so. */
export function ofGroup(kind: OfGroup | typeof PRODUCED | typeof PRODUCED_IDS, group: string): string {
  const { length } = group;
  const bytes = [length >>> 24, (length >>> 16) & 0xff, (length >>> 8) & 0xff, length & 0xff];
  return kind + String.fromCharCode(...bytes) + group;
}

/** The group, or the producer, in such a name. */
export function groupIn(name: string): string {
  const length = Buffer.from(name.slice(1, 5), 'latin1').readUInt32BE(0);
  return name.slice(5, 5 + length);
}

/** The id at the end of the name of an entry, or of what says something about one. */
export function idIn(name: string): string {
  return name.slice(-ID_BYTES);
}

/** The first text behind all that begin with this, which has a byte below 0xff. */
export function behind(prefix: string): string {
  let end = prefix.length - 1;
  while (prefix.charCodeAt(end) === 0xff) end--;
  return prefix.slice(0, end) + String.fromCharCode(prefix.charCodeAt(end) + 1);
}

/** Fields and values in turn; undefined: they are too long for a string. */
export function encodeEntry(texts: readonly string[]): string | undefined {
  return packStrings(texts);
}

export function decodeEntry(payload: string): readonly string[] {
  return unpackStrings(payload)!;
}

export interface StreamFacts {
  /** The highest id that there ever was. */
  readonly lastId: string;
  /** The highest id of an entry that was deleted. */
  readonly maxDeleted: string;
  /** Entries that are gone: with those that are there they are all that were ever added. */
  readonly removed: number;
}

export const NO_FACTS: StreamFacts = { lastId: FIRST_ID, maxDeleted: FIRST_ID, removed: 0 };

export function encodeFacts({ lastId, maxDeleted, removed }: StreamFacts): string {
  return `${lastId}${maxDeleted}${removed}`;
}

export function decodeFacts(payload: string | undefined): StreamFacts {
  if (payload === undefined) return NO_FACTS;
  return {
    lastId: payload.slice(0, ID_BYTES),
    maxDeleted: payload.slice(ID_BYTES, 2 * ID_BYTES),
    removed: Number(payload.slice(2 * ID_BYTES)),
  };
}

/** How far a consumer group has come. */
export interface Group {
  /** All entries up to here were delivered, skipped when the group began, or are marked as missed. */
  readonly lastId: string;
  /** Where the group began, or was set to: entries up to here may have been skipped. */
  readonly startId: string;
  /** Entries up to `lastId` that there ever were; -1: not known. */
  readonly read: number;
  /** When a client has last said where to go on, Unix ms; 0: only when it began. */
  readonly setAt: number;
}

export function encodeGroup({ lastId, startId, read, setAt }: Group): string {
  return `${lastId}${startId}${read} ${setAt}`;
}

export function decodeGroup(payload: string): Group {
  const [read, setAt] = payload
    .slice(2 * ID_BYTES)
    .split(' ')
    .map(Number);
  return { lastId: payload.slice(0, ID_BYTES), startId: payload.slice(ID_BYTES, 2 * ID_BYTES), read, setAt };
}

/** A delivery that nobody has acknowledged. */
export interface Delivery {
  /** undefined: its consumer has given it back. */
  readonly consumer: string | undefined;
  /** Unix ms. */
  readonly time: number;
  /** Up to 64 bits. */
  readonly count: number | bigint;
}

export function encodeDelivery({ consumer, time, count }: Delivery): string {
  return consumer === undefined ? `${time} ${count}` : `${time} ${count} ${consumer}`;
}

export function decodeDelivery(payload: string): Delivery {
  const first = payload.indexOf(' ');
  const second = payload.indexOf(' ', first + 1);
  const text = payload.slice(first + 1, second < 0 ? payload.length : second);
  const count = Number(text);
  return {
    time: Number(payload.slice(0, first)),
    count: Number.isSafeInteger(count) ? count : BigInt(text),
    consumer: second < 0 ? undefined : payload.slice(second + 1),
  };
}

/** Elements that lie by their names, by their place. */
export interface Row {
  readonly size: number;
  /** How many names come before this one. */
  countBefore(name: string): number;
  /** The name at that place. */
  nameAt(index: number): string | undefined;
}

export function rowOf(elements: Pick<ElementMap, 'keys'>): Row {
  if (elements instanceof LargeElements) {
    const { tree } = elements;
    return {
      size: tree.size,
      countBefore: (name) => tree.countBefore({ name, hash: 0 }),
      nameAt: (index) => tree.at(index)?.name,
    };
  }
  const names = [...elements.keys()];
  const countBefore = (name: string): number => {
    const index = names.findIndex((one) => one >= name);
    return index < 0 ? names.length : index;
  };
  return { size: names.length, countBefore, nameAt: (index) => names[index] };
}

/** The names from one on, up to the one before another; by default all that begin with the first. */
export function namesFrom(row: Row, first: string, end = behind(first)): string[] {
  const start = row.countBefore(first);
  return Array.from({ length: row.countBefore(end) - start }, (_, i) => row.nameAt(start + i)!);
}

/** How many names come before the first one behind all entries. */
export function endOfEntries(row: Row): number {
  return (row.nameAt(row.size - 1) ?? FACTS) < GROUP ? row.size : row.countBefore(GROUP);
}

/** The highest id that the stream has ever had. The facts tell it only where that entry is gone. */
export function lastIdIn(row: Row, { lastId }: StreamFacts, behindEntries = endOfEntries(row)): string {
  const last = row.nameAt(behindEntries - 1);
  return last?.startsWith(ENTRY) === true && idIn(last) > lastId ? idIn(last) : lastId;
}

/** A stream, or that there is none. */
export interface StreamParts {
  readonly row: Row;
  textOf(name: string): string | undefined;
}

/** What a client waits for in a stream: entries behind this id. */
export function entriesAfter(id: string): string {
  return ENTRY + id;
}

/** What it waits for: entries that the group has yet to deliver. */
export function entriesFor(group: string): string {
  return GROUP + group;
}

/** Whoever waits for a group hears of its end, and of that of the stream. */
export function isForGroup(awaited: string): boolean {
  return awaited.startsWith(GROUP);
}

/** How many clients that wait for this would find something now: for an entry of a group one, for any other all. */
export function available({ row, textOf }: StreamParts, awaited: string): number {
  const ids = row.countBefore(GROUP);
  if (awaited.startsWith(ENTRY)) return row.countBefore(`${awaited}\0`) < ids ? Number.POSITIVE_INFINITY : 0;
  const group = textOf(awaited);
  // It is gone: whoever waits for it has to hear of that.
  if (group === undefined) return Number.POSITIVE_INFINITY;
  const missed = ofGroup(MISSED, awaited.slice(1));
  const left = ids - row.countBefore(`${ENTRY}${decodeGroup(group).lastId}\0`);
  return left + row.countBefore(behind(missed)) - row.countBefore(missed);
}
