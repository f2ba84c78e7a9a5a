import type { LoggedEngine } from '../../../storage/engine/index.js';

interface Writes {
  readonly store: { readonly gatheringBytes: number };
  readonly node: { readonly ready: boolean; readonly topology: { readonly alone: boolean } };
}

/** However much others write, a piece of a long command goes on once the database has taken rows so often. */
const MOST_HANDOVERS = 4;

/** Holds new writes up while too many bytes wait for the disk, and lets them go on once it has taken them. A write that has yet to begin cannot time out. */
export class BackPressure {
  private holding = false;
  private readonly pieces: (() => void)[] = [];
  private handovers = 0;

  constructor(
    private readonly writes: Writes,
    private readonly engine: Pick<LoggedEngine, 'lags' | 'beginsToLag' | 'onHandedOver'>,
    private readonly settings: { readonly maxPendingWriteBytes: number },
    private readonly resumed: () => void,
  ) {
    engine.onHandedOver = () => this.handedOver();
  }

  /** Runs the next piece of a long write, sooner or later: it is the first to wait, so that other clients' writes need not. */
  pace(piece: () => void): void {
    if (this.engine.beginsToLag) this.pieces.push(piece);
    else piece();
  }

  private handedOver(): void {
    this.drained();
    if (this.pieces.length === 0 || (this.engine.beginsToLag && ++this.handovers < MOST_HANDOVERS)) return;
    this.handovers = 0;
    for (const piece of this.pieces.splice(0)) piece();
  }

  /** Whether a write must wait; `resumed` follows. */
  holds(): boolean {
    if (!this.isFull) return false;
    this.holding = true;
    return true;
  }

  /** A batch has left for the disk. */
  drained(): void {
    if (!this.holding || this.isFull) return;
    this.holding = false;
    this.resumed();
  }

  private get isFull(): boolean {
    const { store, node } = this.writes;
    if (store.gatheringBytes > this.settings.maxPendingWriteBytes) return true;
    // RocksDB stops for seconds when it has much to merge. In a cluster the other replicas confirm writes meanwhile.
    return this.engine.lags && node.ready && node.topology.alone;
  }
}
