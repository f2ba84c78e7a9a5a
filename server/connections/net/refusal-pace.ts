import type { ServerContext } from '../../execution/call/index.js';
import { type ReplyBytes, ReplyWriter } from '../resp/index.js';

/** A client is sent refusals at most so often, ms. */
const PACE_MS = 100;

/**
 * Holds back the `NOQUORUM` replies of a client that has just had one. A node that is cut off refuses at once, and a worker that asks again at once
 * would keep both busy.
 *
 * Promises: a client's first refusal is prompt; no refusal waits longer than `PACE_MS`, however many there are; no other reply waits at all.
 */
export class RefusalPace {
  private readonly held = new ReplyWriter();
  /** Refusals were sent less than `PACE_MS` ago. */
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

  /** Before anything else is sent: replies keep their order. */
  release(): void {
    if (this.isHolding) this.send(this.held.take());
  }

  private sendAndWait(): void {
    this.isWaiting = this.isHolding;
    if (this.isWaiting) this.server.setTimer(PACE_MS, () => this.sendAndWait());
    this.release();
  }
}
