import {
  BUSY_FAULTS,
  COORDINATOR_FAULTS,
  FAULTS,
  FORWARD_FAULTS,
  HANDOVER_FAULTS,
  LOG_FAULTS,
  MODE_CHANGES,
  OUTAGE_FAULTS,
  RACK_FAULTS,
  RING_CHANGES,
  RING_STEP_FAULTS,
  ROUND_FAULTS,
  SICKNESS_FAULTS,
} from '../faults/all.js';
import type { Fault } from '../faults/fault.js';
import type { SimWorld } from './sim-world.js';

/** Names of faults (`faults/all.ts`) and how often one of them strikes. */
export interface Troubles {
  readonly faults: readonly string[];
  /** From one to the next, ms, on the average. */
  readonly everyMs: number;
  /**
   * Faults last so many times as long as usual. With long ones a small cluster is without a majority most of
   * the time.
   */
  readonly length?: number;
  /** One of `faults` that strikes at the very beginning. */
  readonly first?: string;
}

/** Makes trouble at random until it is stopped. */
export class SimChaos {
  /** Counts the starts: what was planned before a stop does not happen after it. */
  private run = 0;
  private readonly faults: readonly Fault[];

  constructor(
    private readonly world: SimWorld,
    private readonly troubles: Troubles,
  ) {
    this.faults = troubles.faults.map((name) => {
      const fault = [
        FAULTS,
        LOG_FAULTS,
        SICKNESS_FAULTS,
        ROUND_FAULTS,
        RING_CHANGES,
        MODE_CHANGES,
        RING_STEP_FAULTS,
        RACK_FAULTS,
        HANDOVER_FAULTS,
        FORWARD_FAULTS,
        COORDINATOR_FAULTS,
        BUSY_FAULTS,
        OUTAGE_FAULTS,
      ]
        .map((faults) => faults.get(name))
        .find((one) => one !== undefined);
      if (fault === undefined) throw new Error(`there is no fault called ${name}`);
      return fault;
    });
  }

  start(): void {
    this.run++;
    this.world.faultLength = this.troubles.length ?? 1;
    const first = this.faults.find(({ name }) => name === this.troubles.first);
    if (first !== undefined) this.strike(first);
    if (this.faults.length > 0) this.next(this.run);
  }

  stop(): void {
    this.run++;
  }

  private next(run: number): void {
    const { world } = this;
    const { everyMs } = this.troubles;
    world.queue.after(world.random.between(0, 2 * everyMs), () => {
      if (this.run !== run) return;
      this.strike(world.random.pick(this.faults));
      this.next(run);
    });
  }

  private strike(fault: Fault): void {
    const { world } = this;
    if (fault.strike(world)) world.struck.set(fault.name, (world.struck.get(fault.name) ?? 0) + 1);
  }
}
