import { expect } from 'vitest';
import { SERIAL } from '../../../cluster/ring/levels.js';
import { SURELY_NOT } from '../clients/client-habits.js';
import type { Outcome } from '../world/sim-call.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';
import { History } from './history.js';
import { linearize } from './linearize.js';
import type { Step } from './step.js';

export const KEY = 'plate';
/** A second key in the same slot as `KEY`. */
export const BESIDE = `cup{${KEY}}`;
/** Time in which a failed node is declared dead and the cluster settles, in ms. */
export const LONG_MS = 8000;
export const get: Step = { do: 'get' };

/** A test cluster of three nodes that all replicate `KEY`. It records operations in a history. */
export class Ward {
  readonly world: SimWorld;
  readonly replicas: readonly SimNode[];
  readonly history = new History([KEY, BESIDE]);

  constructor(seed: number, settings: Partial<SimSettings> = {}) {
    this.world = new SimWorld(seed, 3, settings, { losses: 1 });
    this.world.form();
    this.replicas = this.world.replicasOf(KEY);
  }

  /**
   * Starts an operation at `SERIAL` without waiting. The returned object gets `outcome` when the reply
   * arrives.
   */
  ask(node: SimNode, step: Step, keys: readonly string[] = [KEY]): { outcome?: Outcome } {
    const open = this.history.ask(node.address, step, keys);
    const asked: { outcome?: Outcome } = {};
    node.ask({ kind: 'step', keys, value: '', level: SERIAL, step }, (outcome) => {
      asked.outcome = outcome;
      if (outcome.failure === null) open.answered(outcome.answer!);
      else if (SURELY_NOT.test(outcome.failure)) open.notApplied();
    });
    return asked;
  }

  /** Runs an operation and waits for its outcome. */
  do(node: SimNode, step: Step, keys?: readonly string[]): Outcome {
    const asked = this.ask(node, step, keys);
    this.world.runUntil(() => asked.outcome !== undefined);
    return asked.outcome!;
  }

  /** Reads `KEY` through this node. Returns null if the key is absent, and undefined if the read fails. */
  read(node: SimNode): string | null | undefined {
    return this.do(node, get).answer?.saw[0];
  }

  /** Cuts all links between this node and the others. */
  isolate(node: SimNode): void {
    for (const other of this.replicas)
      if (other !== node) this.world.network.cutBoth(node.address, other.address);
  }

  heal(): void {
    this.world.network.healAll();
    this.world.startAll();
    this.world.runFor(LONG_MS);
  }

  expectSound(): void {
    expect(linearize(this.history)).toEqual({ kind: 'linearizable' });
    expect(this.world.checker.violations).toEqual([]);
  }
}
