import { describe, expect, it } from 'vitest';
import { BossClient, Jobs, WorkerClient } from '../../clients/worker-client.js';
import { blockingMutants } from '../../mutants/blocking-mutants.js';
import { hunt } from '../../mutants/hunt.js';
import { SimChaos, type Troubles } from '../../world/sim-chaos.js';
import { SimWorld } from '../../world/sim-world.js';

/**
 * Clients on all nodes that wait for jobs, while whatever coordinates the queue dies, stops, or is cut off.
 */

const TROUBLES: Troubles = {
  faults: ['partition', 'one-way cut', 'broken connection', 'crash', 'clean stop'],
  everyMs: 2000,
};
const WORKERS = 8;
const TIMEOUT_MS = 5000;

function workers(world: SimWorld, jobs: Jobs): WorkerClient[] {
  const all = Array.from({ length: WORKERS }, (_, i) => new WorkerClient(world, `w${i}`, jobs, TIMEOUT_MS));
  for (const worker of all) worker.start();
  return all;
}

it.each(blockingMutants.map(({ name }) => name))(
  'each job goes to the right client, and the scene detects the mutant: %s',
  (name) => {
    expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
  },
);

describe('under faults', () => {
  it.each([1])('seed %i: no job is lost, and nobody waits while there is one', (seed) => {
    const world = new SimWorld(seed, 4, {}, { losses: 0 });
    world.form();
    const jobs = new Jobs('jobs');
    const all = workers(world, jobs);
    const bosses = ['x', 'y'].map((name) => new BossClient(world, name, jobs, 100));
    const chaos = new SimChaos(world, TROUBLES);
    for (const boss of bosses) boss.start();
    world.calm = false;
    chaos.start();
    world.runFor(15_000);
    chaos.stop();
    world.calm = true;
    for (const boss of bosses) boss.stop();
    world.healFaults();
    expect(world.runUntil(() => bosses.every(({ idle }) => idle))).toBe(true);
    world.runFor(10_000);
    expect(world.askAnybody({ kind: 'get', keys: [jobs.key] }).members).toEqual([]);
    expect(jobs.added.size).toBeGreaterThan(50);
    expect(jobs.lost.length).toBeLessThanOrEqual(jobs.inDoubt);
    for (const worker of all) worker.stop();
    expect(world.runUntil(() => all.every(({ idle }) => idle))).toBe(true);
    expect(world.checker.violations).toEqual([]);
  });
});
