import {
  type CollectionType,
  countWork,
  isForGroup,
  type KeyRecord,
  STREAM,
} from '../../storage/values/index.js';
import { TICK_MS } from '../node-part.js';
import type { PeerId } from '../rpc/index.js';

/**
 * An element is reserved for a called client for about a second. Ticks measure it, because a busy node has none, and
 * reads no pops either.
 */
const RESERVED_TICKS = 1000 / TICK_MS;
/** So many clients are on their way to one key's elements at most; the next are called as these are served. */
const CALLED_AT_ONCE = 256;

/** What clients wait for: an element in a collection of this type. */
export interface AwaitedKey {
  readonly db: number;
  readonly slot: number;
  readonly key: string;
  readonly type: CollectionType;
  /** What of a stream, as `available` takes it; else ''. */
  readonly of?: string;
  /** So many elements the client takes at most; by default one. */
  readonly most?: number;
}

/** A waiting client: the node it is connected to, and its number there. */
export interface Waiter {
  readonly peer: PeerId;
  readonly id: number;
}

/** What a client finds of a key. */
export interface Stock {
  /** null: no collection. */
  readonly type: CollectionType | null;
  readonly count: number;
  /** How many clients that wait for this in a stream would find it, or have to hear that it is gone. */
  readonly available?: (of: string) => number;
}

export interface WaitQueuesHost {
  stockOf(record: KeyRecord | null): Stock;
  /** Tells the client's node that it is the client's turn in that slot. */
  call(waiter: Waiter, slot: number): void;
  /** Unix ms. */
  now(): number;
  /** `flush` has to be called at the end of this turn. */
  plan(): void;
  /** Whether `changed` has to be called. */
  watch(isNeeded: boolean): void;
}

interface Place extends Waiter {
  readonly queue: Queue;
  readonly type: CollectionType;
  readonly of: string;
  readonly most: number;
  ticket: number;
  /** The tick of the call that reserves elements for it; 0: none are reserved. */
  calledAt: number;
  /** Its pop is valid however late it comes. Otherwise slow rounds would let clients take turns without an end. */
  wasCalled: boolean;
}

/** Stands for all elements: more than a collection has, and sums of it are exact. */
const ALL = 2 ** 32;

const NOTHING: Stock = { type: null, count: 0 };

/** Who waits for one key, in the order of their tickets. */
class Queue {
  places = new Map<number, Place>();
  /** Elements that those who were called may take. */
  called = 0;
  /** Elements that those may take who wait for the same. */
  readonly waiting = new Map<string, number>();
  /** What the key holds since the last look; null: the same as then. */
  news: { readonly record: KeyRecord | null } | null = null;
  stock: Stock = NOTHING;
  /** It may have been flushed since the last look. */
  isInDoubt = false;
  private lastTicket = 0;
  private isSorted = true;

  /** Whether anybody waits for something in a stream. */
  get hasReaders(): boolean {
    return this.waiting.size > (this.waiting.has('') ? 1 : 0);
  }

  constructor(
    readonly name: string,
    readonly slot: number,
  ) {}

  add(place: Place): void {
    this.places.set(nameOf(place), place);
    this.waiting.set(place.of, (this.waiting.get(place.of) ?? 0) + place.most);
    // Who waited at another coordinator before has an old ticket.
    if (place.ticket < this.lastTicket) this.isSorted = false;
    else this.lastTicket = place.ticket;
  }

  delete(place: Place): void {
    this.places.delete(nameOf(place));
    const others = this.waiting.get(place.of)! - place.most;
    if (others > 0) this.waiting.set(place.of, others);
    else this.waiting.delete(place.of);
    if (place.calledAt > 0) this.called -= place.most;
  }

  inOrder(): Iterable<Place> {
    if (!this.isSorted) {
      this.places = new Map([...this.places].sort(([, a], [, b]) => a.ticket - b.ticket));
      this.isSorted = true;
    }
    return this.places.values();
  }
}

/**
 * The clients of all nodes that wait for keys which this node coordinates.
 *
 * Promise: who came first is called first, and no client takes what is due to one before it. Nothing is taken for anybody here: the client's node sends an
 * ordinary pop when its client is called, so a client that is gone takes nothing.
 */
export class WaitQueues {
  private readonly queues = new Map<string, Queue>();
  /** By client: it may wait for several keys. */
  private readonly placesOf = new Map<number, Set<Place>>();
  private readonly changedQueues = new Set<Queue>();
  /** In the order in which they were called. */
  private calls: { readonly place: Place; readonly at: number }[] = [];
  private lastTicket = 0;
  private ticks = 1;

  constructor(private readonly host: WaitQueuesHost) {}

  /** Waiting clients. */
  get size(): number {
    return this.placesOf.size;
  }

  /** Whether a client may take its share of the key's `count` elements: those who wait already come first. */
  mayTake(key: AwaitedKey, waiter: Waiter, count: number): boolean {
    const queue = this.queues.get(queueName(key));
    const place = queue?.places.get(nameOf(waiter));
    const { of = '' } = key;
    if (queue === undefined || place?.wasCalled) return count > 0;
    const due = (queue.waiting.get(of) ?? 0) - (place?.of === of ? place.most : 0);
    return isEnough(count, due, mostOf(key));
  }

  /** From now on the client waits for the key, which holds `record`. `ticket`: what it got when it began to wait, or 0. Returns its ticket. */
  join(key: AwaitedKey, record: KeyRecord | null, waiter: Waiter, ticket: number): number {
    countWork();
    const name = queueName(key);
    let queue = this.queues.get(name);
    if (queue === undefined) {
      queue = new Queue(name, key.slot);
      this.queues.set(name, queue);
      if (this.queues.size === 1) this.host.watch(true);
    }
    const before = queue.places.get(nameOf(waiter));
    if (before !== undefined) this.remove(before);
    const { peer, id } = waiter;
    const { type, of = '' } = key;
    const place = {
      peer,
      id,
      queue,
      type,
      of,
      most: mostOf(key),
      ticket: ticket || this.nextTicket(),
      calledAt: 0,
      wasCalled: false,
    };
    queue.add(place);
    const places = this.placesOf.get(nameOf(waiter));
    if (places === undefined) this.placesOf.set(nameOf(waiter), new Set([place]));
    else places.add(place);
    queue.news = { record };
    this.plan(queue);
    return place.ticket;
  }

  /** The client waits no more. */
  leave(waiter: Waiter): void {
    for (const place of this.placesOf.get(nameOf(waiter)) ?? []) this.dismiss(place);
    this.placesOf.delete(nameOf(waiter));
  }

  /** The key holds something else than before. */
  changed(key: Pick<AwaitedKey, 'db' | 'key'>, record: KeyRecord | null): void {
    const queue = this.queues.get(queueName(key));
    if (queue === undefined) return;
    queue.news = { record };
    this.plan(queue);
  }

  /** It is the client's turn, whatever the key holds. */
  callNow(key: AwaitedKey, waiter: Waiter): void {
    const place = this.queues.get(queueName(key))?.places.get(nameOf(waiter));
    if (place?.calledAt === 0) this.callPlace(place);
  }

  /** Keys may be gone without a change of their own. Who waits for a group has to hear of its end. */
  flushed(): void {
    for (const queue of this.queues.values()) {
      queue.isInDoubt = queue.hasReaders;
      if (queue.isInDoubt) this.plan(queue);
    }
  }

  /** Its connection has ended, or nothing is heard of it: its clients' turns would pass unused. False: it had none. */
  forget(peer: PeerId): boolean {
    const before = this.size;
    for (const [name, places] of this.placesOf) {
      const [first] = places;
      if (first.peer !== peer) continue;
      for (const place of places) this.dismiss(place);
      this.placesOf.delete(name);
    }
    return this.size < before;
  }

  /** The end of a turn: calls whoever's turn it is. */
  flush(): void {
    if (this.changedQueues.size === 0) return;
    const queues = [...this.changedQueues];
    this.changedQueues.clear();
    for (const queue of queues) this.callNext(queue);
  }

  /** Sends called clients that are late to the end of their queues. */
  tick(): void {
    this.ticks++;
    let late = 0;
    while (late < this.calls.length && this.ticks - this.calls[late].at >= RESERVED_TICKS) late++;
    for (const { place, at } of this.calls.splice(0, late)) {
      const { queue } = place;
      if (place.calledAt !== at || queue.places.get(nameOf(place)) !== place) continue;
      queue.delete(place);
      place.calledAt = 0;
      place.ticket = this.nextTicket();
      queue.add(place);
      this.plan(queue);
    }
  }

  private plan(queue: Queue): void {
    this.changedQueues.add(queue);
    this.host.plan();
  }

  private callNext(queue: Queue): void {
    if (queue.news !== null) queue.stock = this.host.stockOf(queue.news.record);
    queue.news = null;
    const { type, count, available } = queue.stock;
    if (available && queue.hasReaders) this.callReaders(queue, available);
    queue.isInDoubt = false;
    if (type === STREAM || count <= queue.called) return;
    let underWay = 0;
    for (const place of queue.inOrder()) {
      if (place.type !== type) continue;
      if (++underWay > CALLED_AT_ONCE) return;
      if (place.calledAt > 0) continue;
      if (!isEnough(count, queue.called, place.most)) return;
      this.callPlace(place);
    }
  }

  /** An entry of a stream is for every client that reads it, and for one of each group. */
  private callReaders(queue: Queue, available: (of: string) => number): void {
    const shares = new Map<string, { readonly count: number; due: number }>();
    for (const place of queue.inOrder()) {
      if (place.type !== STREAM) continue;
      const share = shares.get(place.of) ?? { count: available(place.of), due: 0 };
      shares.set(place.of, share);
      const isDue = isEnough(share.count, share.due, place.most) || (queue.isInDoubt && isForGroup(place.of));
      share.due += place.most;
      if (isDue && place.calledAt === 0) this.callPlace(place);
    }
  }

  private callPlace(place: Place): void {
    const { queue } = place;
    place.calledAt = this.ticks;
    place.wasCalled = true;
    queue.called += place.most;
    this.calls.push({ place, at: this.ticks });
    this.host.call(place, queue.slot);
  }

  /** It waits for this key no more; its turn is the next one's. */
  private dismiss(place: Place): void {
    const { queue } = place;
    queue.delete(place);
    if (queue.places.size > 0) return this.plan(queue);
    this.queues.delete(queue.name);
    if (this.queues.size === 0) this.host.watch(false);
  }

  private remove(place: Place): void {
    place.queue.delete(place);
    this.placesOf.get(nameOf(place))!.delete(place);
  }

  private nextTicket(): number {
    this.lastTicket = Math.max(this.host.now() * TICKETS_A_MS, this.lastTicket + 1);
    return this.lastTicket;
  }
}

/** After a failover tickets of several coordinators stand in one queue: they go by the clock. */
const TICKETS_A_MS = 1000;

function mostOf({ most = 1 }: AwaitedKey): number {
  return Math.min(most, ALL);
}

/** Whether a client may take up to `most` of `count` elements, of which `due` are for those before it, who may come later than it does. */
function isEnough(count: number, due: number, most: number): boolean {
  return due === 0 ? count > 0 : count >= due + most;
}

function nameOf({ peer, id }: Waiter): number {
  return peer * 2 ** 32 + id;
}

function queueName({ db, key }: Pick<AwaitedKey, 'db' | 'key'>): string {
  return `${db} ${key}`;
}
