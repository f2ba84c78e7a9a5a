import { type HashRange, neighbours } from '../../../storage/indexes/index.js';

/** A range whose records a peer waits for. */
export interface AskedRange {
  readonly request: number;
  readonly range: HashRange;
}

/**
 * Ranges that a peer has asked for whole and that are still to be read. Of slots with few keys a walk for each would cost more than
 * the keys: while one walk is under way the next questions gather, and those that lie together on the disk are answered together.
 */
export class AskedRanges {
  /** A walk for them is under way, or planned. */
  isBusy = false;
  private waiting: AskedRange[] = [];

  constructor(private readonly rowsIn: (slot: number) => number) {}

  /**
   * A session asks for nothing twice: whoever asks again for what is still waiting has begun another, and most likely hears no answer to the old
   * questions. These are given up, and returned.
   */
  add(asked: AskedRange): readonly AskedRange[] {
    const old = this.waiting.filter(({ range }) => overlap(range, asked.range));
    this.waiting = this.waiting.filter((one) => !old.includes(one));
    this.waiting.push(asked);
    return old;
  }

  /** They were taken, and not answered. */
  putBack(asked: readonly AskedRange[]): void {
    this.waiting.push(...asked);
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0;
  }

  /**
   * The first on the disk and what one walk brings with it, in that order. A row comes once in a walk: of two that overlap, since one was put back,
   * the second has to wait for the next.
   */
  take(): AskedRange[] {
    this.waiting.sort(({ range: a }, { range: b }) => a.slot - b.slot || a.db - b.db || a.from - b.from);
    const ranges = this.waiting.map(({ range }) => range);
    const again = ranges.findIndex((range, i) => i > 0 && overlap(ranges[i - 1], range));
    const slots = ranges.slice(0, again < 0 ? ranges.length : again).map(({ slot }) => slot);
    return this.waiting.splice(0, neighbours(slots, this.rowsIn));
  }
}

function overlap(a: HashRange, b: HashRange): boolean {
  return a.slot === b.slot && a.db === b.db && a.from <= b.to && b.from <= a.to;
}
