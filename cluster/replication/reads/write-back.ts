import type { KeyRecord } from '../../../storage/values/index.js';
import { hasAllOf, type RecordDots } from '../../versions/index.js';

/** What it needs of the read that it belongs to. Each `false`: the replica cannot be reached. */
export interface WriteBackEffects {
  /** Gives a replica the record; `confirmed` tells whether its log has it. */
  confirm(replica: number): boolean;
  /** Asks in a moment which versions the replica has by then, for `heard`. */
  askSoon(replica: number): void;
  /** One more replica that was not asked yet: it may have the record as well. */
  nextReplica(): number | undefined;
  /** Enough replicas have the record, or will not have it. */
  ended(isHeld: boolean): void;
}

/** How often a replica is asked whether what it lacks of a large collection has come, before all of it is sent. */
const PATIENCE = 3;

/** Makes sure that enough replicas have what a read is about to tell (Attiya, Bar-Noy, Dolev 1995: the write-back of a reader). */
export class WriteBack {
  /** Who has yet to confirm it, and how often each was asked for its versions. */
  private readonly waiting = new Map<number, number>();

  constructor(
    private readonly record: KeyRecord,
    /** So many more replicas must have it. */
    private missing: number,
    private readonly effects: WriteBackEffects,
  ) {}

  /** `lacking` have answered without it; of those in `soon` it is known that the change is on its way to them. */
  start(lacking: readonly number[], soon: readonly number[]): void {
    for (const replica of soon) this.askSoon(replica, 0);
    for (const replica of lacking) this.send(replica);
    this.askMore();
  }

  isWaitingFor(replica: number): boolean {
    return this.waiting.has(replica);
  }

  /** The replica has these versions. */
  heard(replica: number, dots: RecordDots): void {
    const asked = this.waiting.get(replica)!;
    if (hasAllOf(dots, this.record)) this.confirmed(replica, true);
    else if (asked < PATIENCE) this.askSoon(replica, asked);
    else if (!this.send(replica)) this.askMore();
  }

  /** The replica has the record in its log, or will not. */
  confirmed(replica: number, isHeld: boolean): void {
    if (!this.waiting.delete(replica)) return;
    if (isHeld) this.missing--;
    if (this.missing === 0) this.effects.ended(true);
    else this.askMore();
  }

  private askSoon(replica: number, asked: number): void {
    this.waiting.set(replica, asked + 1);
    this.effects.askSoon(replica);
  }

  private send(replica: number): boolean {
    if (this.effects.confirm(replica)) this.waiting.set(replica, PATIENCE);
    else this.waiting.delete(replica);
    return this.waiting.has(replica);
  }

  private askMore(): void {
    while (this.missing > this.waiting.size) {
      const replica = this.effects.nextReplica();
      if (replica === undefined) return this.effects.ended(false);
      this.send(replica);
    }
  }
}
