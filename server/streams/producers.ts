import {
  behind,
  groupIn,
  IDEMPOTENCE,
  idIn,
  ofGroup,
  PRODUCED,
  PRODUCED_IDS,
} from '../../storage/values/index.js';
import type { Call, Edit } from '../execution/table/index.js';
import type { Stream } from './stream.js';
import { halvesOf } from './stream-id.js';

/** A producer's name, and what it calls the entry whenever it sends it. */
export interface Origin {
  readonly producer: string;
  readonly name: string;
}

/** How long the names of a producer's entries are remembered, and how many. */
export interface Memory {
  readonly seconds: number;
  readonly most: number;
}

/** All that a stream knows of its producers, as a dump has it. */
export interface ProducerState extends Memory {
  /** By producer: the names of its entries and their ids, the oldest first. */
  readonly entries: ReadonlyMap<string, readonly (readonly [name: string, id: string])[]>;
  readonly added: number;
  readonly repeated: number;
}

const BY_DEFAULT: Memory = { seconds: 100, most: 100 };
const ADDED = `${IDEMPOTENCE}added`;
const REPEATED = `${IDEMPOTENCE}repeated`;
const MEMORY = `${IDEMPOTENCE}memory`;
/** Entries of another producer that are forgotten at once: it may never come back. */
const FORGOTTEN_AT_ONCE = 10;

/**
 * Entries that producers may send again (`XADD ... IDMP`): each is added once. Two elements tell of one: by
 * its name, and by its id, as the oldest go first.
 */
export class Producers {
  constructor(private readonly stream: Stream) {}

  get memory(): Memory {
    const text = this.stream.elements.get(MEMORY);
    if (text === undefined) return BY_DEFAULT;
    const [seconds, most] = text.split(' ').map(Number);
    return { seconds, most };
  }

  /** The id that the entry got. */
  idOf({ producer, name }: Origin, now: number): string | undefined {
    const id = this.stream.elements.get(ofGroup(PRODUCED, producer) + name);
    return id === undefined || this.isOld(id, now) ? undefined : id;
  }

  /** What remembers the id of an entry, and forgets older ones. */
  remembering(call: Call, { producer, name }: Origin, id: string): Edit[] {
    const own = ofGroup(PRODUCED_IDS, producer);
    return [
      ...this.forgetting(own, call.now, this.memory.most - 1),
      ...this.forgettingNext(own, call.now),
      { name: ofGroup(PRODUCED, producer) + name, to: id },
      { name: own + id, to: name },
      { name: ADDED, to: { add: 1 } },
    ];
  }

  /** It was sent again. */
  readonly repeated: Edit = { name: REPEATED, to: { add: 1 } };

  /** Whatever was remembered otherwise is forgotten. */
  changing({ seconds, most }: Memory): Edit[] {
    const before = this.memory;
    if (seconds === before.seconds && most === before.most) return [];
    const { row, elements } = this.stream;
    const all = elements.slice(row.countBefore(PRODUCED), row.countBefore(IDEMPOTENCE));
    return [...all.map(([name]) => ({ name, to: null })), { name: MEMORY, to: `${seconds} ${most}` }];
  }

  /** False: there never was a producer, and nobody has said how to remember them. */
  private get isUsed(): boolean {
    const { row } = this.stream;
    return row.countBefore(PRODUCED) < row.size;
  }

  /** undefined: see `isUsed`. */
  get state(): ProducerState | undefined {
    if (!this.isUsed) return undefined;
    const { row, elements } = this.stream;
    const { memory } = this;
    const entries = new Map<string, (readonly [name: string, id: string])[]>();
    for (let at = row.countBefore(PRODUCED), end = row.countBefore(PRODUCED_IDS); at < end; ) {
      const producer = groupIn(row.nameAt(at)!);
      const prefix = ofGroup(PRODUCED, producer);
      const next = row.countBefore(behind(prefix));
      const own = elements.slice(at, next).map(([name, id]) => [name.slice(prefix.length), id] as const);
      // The sides of a partition together may have remembered more than may be.
      entries.set(producer, own.sort(([, a], [, b]) => Number(a > b) - Number(a < b)).slice(-memory.most));
      at = next;
    }
    const [added, repeated] = [ADDED, REPEATED].map((name) => Number(elements.get(name) ?? 0));
    return { ...memory, entries, added, repeated };
  }

  /** As XINFO tells them; undefined: see `isUsed`. */
  get figures(): Readonly<Record<string, number>> | undefined {
    if (!this.isUsed) return undefined;
    const { row, elements } = this.stream;
    const { seconds, most } = this.memory;
    return {
      'idmp-duration': seconds,
      'idmp-maxsize': most,
      'pids-tracked': this.count,
      'iids-tracked': row.countBefore(PRODUCED_IDS) - row.countBefore(PRODUCED),
      'iids-added': Number(elements.get(ADDED) ?? 0),
      'iids-duplicates': Number(elements.get(REPEATED) ?? 0),
    };
  }

  private get count(): number {
    const { row } = this.stream;
    const end = row.countBefore(PRODUCED_IDS);
    let count = 0;
    for (let at = row.countBefore(PRODUCED); at < end; count++)
      at = row.countBefore(behind(ofGroup(PRODUCED, groupIn(row.nameAt(at)!))));
    return count;
  }

  private isOld(id: string, now: number): boolean {
    return now - Number(halvesOf(id)[0]) > this.memory.seconds * 1000;
  }

  /** The entries of a producer that are too old, and those that are more than `most`. */
  private forgetting(prefix: string, now: number, most: number, atOnce = Number.POSITIVE_INFINITY): Edit[] {
    const { row, elements } = this.stream;
    const end = row.countBefore(behind(prefix));
    const edits: Edit[] = [];
    let at = row.countBefore(prefix);
    for (const last = Math.min(end, at + atOnce); at < last; at++) {
      const name = row.nameAt(at)!;
      if (end - at <= most && !this.isOld(idIn(name), now)) break;
      const byName = ofGroup(PRODUCED, groupIn(name)) + elements.get(name)!;
      edits.push({ name, to: null });
      // Two sides of a partition may both have added it.
      if (elements.get(byName) === idIn(name)) edits.push({ name: byName, to: null });
    }
    return edits;
  }

  /** Those of the next producer that are too old, so that all have their turn. */
  private forgettingNext(own: string, now: number): Edit[] {
    const { row } = this.stream;
    const behindOwn = row.nameAt(row.countBefore(behind(own)));
    const next = behindOwn?.startsWith(PRODUCED_IDS) ? behindOwn : row.nameAt(row.countBefore(PRODUCED_IDS));
    if (!next?.startsWith(PRODUCED_IDS) || next.startsWith(own)) return [];
    const prefix = ofGroup(PRODUCED_IDS, groupIn(next));
    return this.forgetting(prefix, now, Number.POSITIVE_INFINITY, FORGOTTEN_AT_ONCE);
  }
}

/** The elements of a stream with this state: none for that of a stream that never had a producer. */
export function producerElements(state: ProducerState): (readonly [name: string, value: string])[] {
  const { seconds, most, added, repeated } = state;
  const elements = new Map<string, string>();
  for (const [producer, entries] of state.entries)
    for (const [name, id] of entries)
      elements.set(ofGroup(PRODUCED, producer) + name, id).set(ofGroup(PRODUCED_IDS, producer) + id, name);
  if (seconds !== BY_DEFAULT.seconds || most !== BY_DEFAULT.most) elements.set(MEMORY, `${seconds} ${most}`);
  if (added > 0) elements.set(ADDED, String(added));
  if (repeated > 0) elements.set(REPEATED, String(repeated));
  return [...elements];
}
