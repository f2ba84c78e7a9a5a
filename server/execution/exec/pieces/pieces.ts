import type { Hold } from '../../../../cluster/replication/index.js';
import type { ExecHost } from '../exec-host.js';

/** Pieces of which the replicas have yet to confirm what they wrote, or the disk to bring what they read. */
export const AT_ONCE = 4;

/** Nobody is connected any more, and the disk is to come to rest. */
const STOPPED = 'ERR the node has stopped; a part of it was not applied';

/**
 * A request that is too long for one turn, run piece after piece until one fails. Others have their turn between any two. On a node alone it holds its
 * keys until its end, so it is one step to everybody else.
 */
export abstract class Pieces {
  /** Where among its `length` arguments or commands the next piece begins. */
  protected at = 0;
  protected failure: string | null = null;
  protected hold: Hold | undefined;
  private underWay = 0;
  /** A piece is planned, or has yet to have its effect. */
  private isBusy = false;

  constructor(
    protected readonly executor: ExecHost,
    private readonly isWrite: boolean,
    protected readonly length: number,
  ) {}

  /**
   * Begins the piece at `at`; false: not while earlier ones are under way. `ran`: it has had its effect, so the next may begin. `ended`: it is
   * over.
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

  /** All pieces are over. */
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
    // What is still under way comes back here when it ends.
    this.isBusy = false;
    if (--this.underWay === 0) this.end();
  }
}
