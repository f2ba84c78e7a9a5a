import { ONLY_GROUP } from '../ring/index.js';
import type { PeerId } from './transport.js';

/** A write in its lane. */
export interface Traveller {
  readonly lane: Lane;
  /** Its number there. */
  readonly place: number;
  /** Of a step: its number in its journal, once it has one. */
  step: number;
  /** Set while it waits for others of its lane. */
  goOn: (() => void) | null;
}

/**
 * The writes of one connection to one slot that are on their way to a coordinator. As long as all take the same way they travel together, and the
 * bus keeps their order. One that comes back, declined or unanswered, breaks that.
 *
 * Promises: a write sets out only behind all earlier ones, to the same node as those that are under way; and not at all once a later one has
 * overtaken it.
 */
export class Lane {
  /** In their order. */
  private readonly travellers: Traveller[] = [];
  private entered = 0;
  /** So many are under way, to this peer, and of steps in this journal. They are the first, unless the lane is broken. */
  private underWay = 0;
  private peer: PeerId = 0;
  private journal = 0;
  /** So many have left the lane and are being done in another way. Meanwhile nobody sets out. */
  private holds = 0;
  /** Nobody sets out until all are back. */
  private isBroken = false;
  /** The last that was answered, and the last that has ended in doubt. */
  private lastDone = -1;
  private lastInDoubt = -1;
  /** Not all of its travellers have been reads. */
  hasWrites = false;
  private isMoving = false;
  /** When its last step was answered, by `Clock.elapsed`: the time of those behind counts from then. */
  answeredMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly emptied: () => void) {}

  /** An empty lane is used again. */
  renew(): void {
    this.hasWrites = false;
    this.answeredMs = Number.NEGATIVE_INFINITY;
  }

  enter(): Traveller {
    const traveller = { lane: this, place: this.entered++, step: 0, goOn: null };
    this.travellers.push(traveller);
    return traveller;
  }

  /** `wasLost`: its last try was never answered. Then a later one that was lost with it has taken effect behind that try, or not at all. */
  isOvertaken({ place }: Traveller, wasLost: boolean): boolean {
    return place < this.lastDone || (!wasLost && place < this.lastInDoubt);
  }

  /** Whether it may set out for that node now. */
  admits(traveller: Traveller, peer: PeerId, journal = 0): boolean {
    if (this.underWay > 0 && (peer !== this.peer || journal !== this.journal)) this.isBroken = true;
    return !this.isBroken && this.holds === 0 && this.travellers[this.underWay] === traveller;
  }

  /** The number of the last step that is under way; 0: none is. */
  get lastStep(): number {
    return this.underWay === 0 ? 0 : this.travellers[this.underWay - 1].step;
  }

  /** Until the returned function is called. It is given the time. */
  hold(): (now: number) => void {
    this.holds++;
    return (now) => {
      if (--this.holds > 0) return;
      this.answeredMs = now;
      if (this.travellers.length === 0) this.emptied();
      else this.move();
    };
  }

  sent(peer: PeerId, journal = 0): void {
    this.underWay++;
    this.journal = journal;
    this.peer = peer;
  }

  /** One is not under way any more. */
  returned(isAnswered: boolean): void {
    this.isBroken = --this.underWay > 0 && (this.isBroken || !isAnswered);
  }

  leave(traveller: Traveller, end: 'done' | 'in doubt' | 'not applied'): void {
    const { travellers } = this;
    if (end === 'done') this.lastDone = Math.max(this.lastDone, traveller.place);
    if (end === 'in doubt') this.lastInDoubt = Math.max(this.lastInDoubt, traveller.place);
    if (travellers[0] === traveller) travellers.shift();
    else travellers.splice(travellers.indexOf(traveller), 1);
    if (travellers.length === 0 && this.holds === 0) this.emptied();
  }

  /** Those go on whose turn it is. */
  move(): void {
    if (this.isMoving) return;
    this.isMoving = true;
    for (let next = this.travellers[this.underWay]; !this.isBroken && this.holds === 0 && next?.goOn; ) {
      const { goOn } = next;
      next.goOn = null;
      goOn();
      next = this.travellers[this.underWay];
    }
    this.isMoving = false;
  }
}

/** The lanes of one connection. */
export class Lanes {
  /** Given up whenever it is empty: see `renew-map.ts`. */
  private bySlot: Map<number, Lane> | null = null;

  /** The lane of an unsharded cluster's steps. Nearly every write takes it, so it is kept. */
  private first: Lane | undefined;

  enter(slot: number): Traveller {
    return (slot === ONLY_GROUP && this.first !== undefined ? this.first : this.of(slot)).enter();
  }

  of(slot: number): Lane {
    if (slot === ONLY_GROUP) {
      this.first ??= new Lane(() => this.first!.renew());
      return this.first;
    }
    this.bySlot ??= new Map();
    let lane = this.bySlot.get(slot);
    if (lane === undefined) {
      lane = new Lane(() => this.drop(slot));
      this.bySlot.set(slot, lane);
    }
    return lane;
  }

  private drop(slot: number): void {
    if (this.bySlot!.size > 1) this.bySlot!.delete(slot);
    else this.bySlot = null;
  }
}
