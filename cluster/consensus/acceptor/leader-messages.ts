import { PIECES } from '../../../storage/records/index.js';
import { SLOTS } from '../../../storage/values/index.js';

/** Messages of one leader that may wait. This node gives no vote to further ones, and catches up by other ways. */
const MAX_WAITING = 192;

/** Deals with a message, and calls `done` when the next one may follow; perhaps before it returns. */
type Handle = (done: () => void) => void;

/**
 * Keeps the messages of each leader in their order. A proposal of changes may have to wait for the records that it builds on. If the news that it
 * was chosen overtook it, it would stay undecided here, and the next proposal would find no base. Other leaders never wait for this one.
 *
 * Behind a message that has read many pages the next one waits for another turn: a replica that works off a backlog would otherwise fall silent.
 */
export class LeaderMessages {
  private readonly waiting = new Map<number, Handle[]>();

  constructor(
    private readonly pages: { readonly pagesRead: number },
    private readonly defer: (run: () => void) => void,
  ) {}

  /** Whether a message that comes now has to wait. */
  isBusy(peer: number, slot: number): boolean {
    return this.waiting.has(peer * SLOTS + slot);
  }

  /** False: too many wait already, and this one is dropped. */
  add(peer: number, slot: number, handle: Handle): boolean {
    const id = peer * SLOTS + slot;
    const waiting = this.waiting.get(id);
    if (waiting === undefined) {
      const first = [handle];
      this.waiting.set(id, first);
      this.work(id, first);
    } else if (waiting.length < MAX_WAITING) waiting.push(handle);
    else return false;
    return true;
  }

  private work(id: number, waiting: Handle[]): void {
    const handle = waiting.shift();
    if (handle === undefined) return void this.waiting.delete(id);
    const before = this.pages.pagesRead;
    const goOn = (): void => this.work(id, waiting);
    handle(() => (this.pages.pagesRead - before > PIECES.ranges ? this.defer(goOn) : goOn()));
  }
}
