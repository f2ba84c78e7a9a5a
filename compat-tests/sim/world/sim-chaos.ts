import {
  BUSY_FAULTS,
  COORDINATOR_FAULTS,
  FAULTS,
  FLUSH_FAULTS,
  FORWARD_FAULTS,
  HANDOVER_FAULTS,
  LOG_FAULTS,
  MODE_CHANGES,
  OUTAGE_FAULTS,
  PREFIX_CHANGES,
  RACK_FAULTS,
  RING_CHANGES,
  RING_STEP_FAULTS,
  ROUND_FAULTS,
  SICKNESS_FAULTS,
  SLOT_CUTS,
  TIME_SOURCE_FAULTS,
} from '../faults/all.js';
import type { Fault } from '../faults/fault.js';
import type { SimWorld } from './sim-world.js';

/** The faults of a run, by their names in `faults/all.ts`, and how often one strikes. */
export interface Troubles {
  readonly faults: readonly string[];
  /** Average time between two faults, in ms. */
  readonly everyMs: number;
  /**
   * Factor for the duration of faults; the default is 1. With long faults a small cluster lacks a majority
   * most of the time.
   */
  readonly length?: number;
  /** The name of one of `faults` that strikes as soon as fault injection starts. */
  readonly first?: string | undefined;
}

/** Injects random faults until it is stopped. */
export class SimChaos {
  /** A generation number, incremented by each start and stop. It cancels faults scheduled before a stop. */
  private run = 0;
  private readonly faults: readonly Fault[];

  constructor(
    private readonly world: SimWorld,
    private readonly troubles: Troubles,
  ) {
    this.faults = troubles.faults.map((name) => {
      const fault = [
        FAULTS,
        SLOT_CUTS,
        LOG_FAULTS,
        SICKNESS_FAULTS,
        ROUND_FAULTS,
        RING_CHANGES,
        MODE_CHANGES,
        PREFIX_CHANGES,
        RING_STEP_FAULTS,
        RACK_FAULTS,
        HANDOVER_FAULTS,
        FORWARD_FAULTS,
        COORDINATOR_FAULTS,
        FLUSH_FAULTS,
        BUSY_FAULTS,
        OUTAGE_FAULTS,
        TIME_SOURCE_FAULTS,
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
