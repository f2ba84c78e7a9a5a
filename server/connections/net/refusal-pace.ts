import { type ReplyBytes, ReplyWriter } from '../../protocol/resp/index.js';
import type { ServerContext } from '../../services/call/index.js';

/**
 * The interval between two batches of `NOQUORUM` replies to one client, in ms. A batch is sent sooner if its
 * buffer is full or another message has to follow it.
 */
const PACE_MS = 100;

/**
 * Delays the `NOQUORUM` replies of a client that has just had one. A node that is cut off refuses at once, so
 * a client that retries at once would keep both busy.
 *
 * A client's first refusal is sent at once. No refusal waits longer than `PACE_MS`, however many there are.
 * Other replies are never delayed.
 */
export class RefusalPace {
  private readonly held = new ReplyWriter();
  /** True if refusals were sent less than `PACE_MS` ago. */
  private isWaiting = false;

  constructor(
    private readonly server: Pick<ServerContext, 'setTimer'>,
    private readonly send: (bytes: ReplyBytes) => void,
  ) {}

  static isRefusal(errorLine: string | undefined): boolean {
    return errorLine?.startsWith('-NOQUORUM ') === true;
  }

  get isHolding(): boolean {
    return !this.held.empty;
  }

  refuse(reply: ReplyBytes): void {
    this.held.raw(reply);
    if (!this.isWaiting) this.sendAndWait();
    else if (this.held.full) this.release();
  }

  /** Sends the delayed refusals. Call this before sending anything else, so that replies keep their order. */
  release(): void {
    if (this.isHolding) this.send(this.held.take());
  }

  private sendAndWait(): void {
    this.isWaiting = this.isHolding;
    if (this.isWaiting) this.server.setTimer(PACE_MS, () => this.sendAndWait());
    this.release();
  }
}
