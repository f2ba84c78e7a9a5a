import type { Hold } from '../../../../cluster/replication/index.js';
import type { ExecHost } from '../exec-host.js';

/** The most pieces of one request that may be waiting for replicas or the disk at once. */
export const AT_ONCE = 4;

/**
 * The error that ends a long request when the node stops: its client is gone, and writes to the disk must
 * end.
 */
const STOPPED = 'ERR the node has stopped; a part of it may have been applied';

/**
 * Runs a request that is too long for one turn of the event loop piece by piece, and stops at the first
 * failure. Other clients are served between the pieces. On a single node the request locks its keys until it
 * ends, so it appears atomic.
 */
export abstract class Pieces {
  /** The index of the argument or command at which the next piece begins. */
  protected at = 0;
  protected failure: string | null = null;
  protected hold: Hold | undefined;
  private underWay = 0;
  /** True while a piece is scheduled, or has begun but not yet taken effect. */
  private isBusy = false;

  constructor(
    protected readonly executor: ExecHost,
    private readonly isWrite: boolean,
    protected readonly length: number,
  ) {}

  /**
   * Begins the piece at `at`. Returns false if the piece cannot begin while earlier ones are in progress. The
   * piece calls `ran` once it has taken effect, so that the next may begin, and `ended` once it has finished.
   */
  protected abstract begin(ran: () => void, ended: () => void): boolean;
  protected abstract answer(): void;

  start(): void {
    const { coordinator, node } = this.executor;
    if (!node.topology.alone) return this.goOn();
    coordinator.holds.take(this.isWrite, (hold) => {
      this.hold = hold;
      this.goOn();
    });
  }

  protected hasMore(): boolean {
    if (this.at === this.length) return false;
    if (this.executor.node.stopped) this.failure ??= STOPPED;
    return this.failure === null;
  }

  protected plan(next: () => void): void {
    (this.isWrite ? this.executor.writeWork : this.executor.work).soon(next);
  }

  protected goOn(): void {
    if (this.isBusy || this.underWay === AT_ONCE) return;
    this.isBusy = true;
    this.plan(() => this.next());
  }

  /** Releases the locks and replies. Called when all pieces have finished. */
  protected end(): void {
    const { coordinator, work } = this.executor;
    if (this.hold !== undefined) coordinator.holds.release(this.hold, (run) => work.soon(run));
    this.answer();
  }

  private next(): void {
    let hasRun = false;
    const ran = (): void => {
      if (hasRun) return;
      hasRun = true;
      this.isBusy = false;
      this.goOn();
    };
    const ended = (): void => {
      ran();
      this.underWay--;
      this.goOn();
    };
    this.underWay++;
    if (this.hasMore() && this.begin(ran, ended)) return;
    // No piece was begun. Each piece that is still in progress calls this method again when it ends.
    this.isBusy = false;
    if (--this.underWay === 0) this.end();
  }
}
