import {
  decodeEntry,
  decodeFacts,
  ENTRY,
  encodeFacts,
  endOfEntries,
  FACTS,
  FIRST_ID,
  idIn,
  lastIdIn,
  type Row,
  rowOf,
  STREAM,
  type StreamFacts,
} from '../../storage/values/index.js';
import type { ReplyWriter } from '../connections/resp/index.js';
import { type Call, type Edit, type Elements, walk } from '../execution/table/index.js';
import { idText } from './stream-id.js';

/** Its id, and its fields and values as they are kept. */
export type Entry = readonly [id: string, payload: string];

/** What a stream holds, as commands look at it. Nothing here takes longer because the stream is long. */
export class Stream {
  readonly row: Row;
  readonly facts: StreamFacts;
  readonly lastId: string;
  private readonly firstEntry: number;
  private readonly behindEntries: number;

  constructor(readonly elements: Elements) {
    this.row = rowOf(elements.large ?? { keys: () => elements.names() });
    const facts = elements.get(FACTS);
    this.facts = decodeFacts(facts);
    this.firstEntry = facts === undefined ? 0 : 1;
    this.behindEntries = endOfEntries(this.row);
    this.lastId = lastIdIn(this.row, this.facts, this.behindEntries);
  }

  get exists(): boolean {
    return this.elements.size > 0;
  }

  /** Entries. */
  get length(): number {
    return this.behindEntries - this.firstEntry;
  }

  /** Entries that there ever were. */
  get added(): number {
    return this.length + this.facts.removed;
  }

  /** Entries before this id. */
  countBefore(id: string): number {
    return this.row.countBefore(ENTRY + id) - this.firstEntry;
  }

  /** Entries from one id to another, with both; the last of them where they are wanted backwards. */
  between(from: string, to: string, count = Number.POSITIVE_INFINITY, isBackwards = false): readonly Entry[] {
    const found = this.slice(...this.placesBetween(from, to, count, isBackwards));
    return isBackwards ? found.toReversed() : found;
  }

  /** The place of the first of those, and that behind the last. */
  placesBetween(from: string, to: string, count: number, isBackwards: boolean): readonly [number, number] {
    const start = this.countBefore(from);
    const end = Math.max(start, this.countBefore(to) + (this.elements.has(ENTRY + to) ? 1 : 0));
    return isBackwards ? [Math.max(start, end - count), end] : [start, Math.min(end, start + count)];
  }

  /** The same as `slice`, with only a few entries in memory at a time. */
  *walk(start: number, end: number, isBackwards = false): Iterable<Entry> {
    const { elements, firstEntry, length } = this;
    for (const [name, payload] of walk(
      elements,
      firstEntry + start,
      firstEntry + Math.min(end, length),
      isBackwards,
    ))
      yield [idIn(name), payload];
  }

  /** The names of all elements but the first so many entries. */
  namesWithout(count: number): string[] {
    const { elements, firstEntry } = this;
    const others = elements.slice(0, firstEntry).concat(elements.slice(firstEntry + count, elements.size));
    return others.map(([name]) => name);
  }

  /** Entries by their place, as far as there are any. */
  slice(start: number, end: number): readonly Entry[] {
    const { firstEntry, length } = this;
    const found = this.elements.slice(firstEntry + start, firstEntry + Math.min(end, length));
    return found.map(([name, payload]) => [idIn(name), payload]);
  }

  entry(id: string): string | undefined {
    return this.elements.get(ENTRY + id);
  }

  /** What deletes these entries, which are there. */
  deletion(ids: readonly string[]): Edit[] {
    const maxDeleted = ids.reduce((most, id) => (id > most ? id : most), this.facts.maxDeleted);
    return this.without(ids, this.lastId, maxDeleted);
  }

  /** What trims the stream by these entries; `lastId` may be that of one that is being added. */
  trimming(ids: readonly string[], lastId = this.lastId): Edit[] {
    return this.without(ids, lastId, this.facts.maxDeleted);
  }

  /** The facts once so many entries are trimmed. */
  trimmedBy(count: number, lastId = this.lastId): Edit {
    return { name: FACTS, to: encodeFacts({ ...this.facts, lastId, removed: this.facts.removed + count }) };
  }

  private without(ids: readonly string[], lastId: string, maxDeleted: string): Edit[] {
    const facts = encodeFacts({ lastId, maxDeleted, removed: this.facts.removed + ids.length });
    return [...ids.map((id) => ({ name: ENTRY + id, to: null })), { name: FACTS, to: facts }];
  }
}

/** An entry's fields and values in turn. */
export const entryTexts: (payload: string) => readonly string[] = decodeEntry;

export function streamOf(call: Call, key: string): Stream {
  return new Stream(call.elements(key, STREAM));
}

/** What begins a stream without an entry. */
export const BEGINNING: Edit = {
  name: FACTS,
  to: encodeFacts({ lastId: FIRST_ID, maxDeleted: FIRST_ID, removed: 0 }),
};

export function writeEntries(reply: ReplyWriter, entries: readonly Entry[]): void {
  reply.array(entries.length);
  for (const entry of entries) writeEntry(reply, entry);
}

export function writeEntry(reply: ReplyWriter, entry: Entry): void {
  reply.array(2);
  writeIdAndTexts(reply, entry);
}

export function writeIdAndTexts(reply: ReplyWriter, [id, payload]: Entry): void {
  reply.bulk(idText(id));
  const texts = entryTexts(payload);
  reply.array(texts.length);
  for (const text of texts) reply.bulk(text);
}
