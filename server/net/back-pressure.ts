import type { LoggedEngine } from '../../storage/engine/engine-logged.js';

interface Writes {
  readonly store: { readonly gatheringBytes: number };
  readonly node: { readonly ready: boolean; readonly topology: { readonly alone: boolean } };
}

/** Holds new writes up while too many bytes wait for the disk, and lets them go on once it has taken them. A write that has yet to begin cannot time out. */
export class BackPressure {
  private holding = false;

  constructor(
    private readonly writes: Writes,
    private readonly engine: Pick<LoggedEngine, 'lags' | 'onHandedOver'>,
    private readonly settings: { readonly maxPendingWriteBytes: number },
    private readonly resumed: () => void,
  ) {
    engine.onHandedOver = () => this.drained();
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
