import type { TlsFiles } from './socket-listener.js';

/** The pulse thread looks at the main thread so often, and sends a pulse if that has not ticked meanwhile, ms. */
export const PULSE_MS = 100;
/** If neither thread has run for this long, the whole process was stopped, ms. */
const STOP_MS = 3 * PULSE_MS;

const TICKS = 0;
const RAN_AT = 1;
const STOPPED = 2;
const WORK = 3;

/** What the pulse thread is started with. */
export interface PulseSetup {
  readonly memory: SharedArrayBuffer;
  readonly nodeId: string;
  readonly boot: string;
  readonly secret: string;
  readonly hangTimeoutMs: number;
}

/** The peers that get pulses, and the certificate to dial them with. */
export interface PulseTargets {
  readonly addresses: readonly string[];
  readonly tls: TlsFiles | undefined;
}

/** The counters that the main thread and the pulse thread share. */
export class PulseState {
  private readonly cells: BigInt64Array;

  constructor(readonly memory = new SharedArrayBuffer(4 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.cells = new BigInt64Array(memory);
  }

  /** Ticks of the main thread. */
  get ticks(): number {
    return Number(Atomics.load(this.cells, TICKS));
  }

  countTick(): void {
    Atomics.add(this.cells, TICKS, 1n);
  }

  /** Rises while a task handles keys or elements. */
  get work(): number {
    return Number(Atomics.load(this.cells, WORK));
  }

  countWork(): void {
    Atomics.add(this.cells, WORK, 1n);
  }

  /** Notes that the process runs. Returns for how long it has been stopped since its start, ms. */
  noteRunning(): number {
    const { cells } = this;
    const now = process.hrtime.bigint() / 1_000_000n;
    const stopped = Atomics.load(cells, STOPPED);
    const ranAt = Atomics.load(cells, RAN_AT);
    // Both threads resume together. The stop is counted before the new time hides it from the other thread.
    if (ranAt > 0n && now - ranAt >= STOP_MS)
      Atomics.compareExchange(cells, STOPPED, stopped, stopped + now - ranAt);
    Atomics.compareExchange(cells, RAN_AT, ranAt, now);
    return Number(Atomics.load(cells, STOPPED));
  }
}

/** Processor time of all threads since the start, ms. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
