import { describe, expect, it } from 'vitest';
import { useTinyPages } from '../../../storage/records/tiny-pages.js';
import { andIfLong } from '../../harness/long.js';
import { brokenBodies } from '../checks/bodies.js';
import { ClientLink } from '../commands/client-link.js';
import { Growth, type Workload } from '../growth/growth.js';
import { send } from '../scenarios/modes.test-support.js';
import type { ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimRandom } from '../world/sim-random.js';
import { SET_KEY, SET_SEARCHERS, VECTOR_SET } from './stores.js';
import { type Request, VectorClients } from './vector-clients.js';

const [ELEMENTS, DIMENSIONS] = [300, 24];
const FURTHER_CLIENTS = 3;

class SetWorkload implements Workload {
  readonly hotKeys = [SET_KEY];
  readonly clients: VectorClients;

  constructor(
    private readonly scene: ThreeNodes,
    private readonly random: SimRandom,
  ) {
    this.clients = new VectorClients(VECTOR_SET, DIMENSIONS, (end) => random.below(end));
    expect(new Set(send(scene.world, scene.first, ...this.clients.fill(ELEMENTS)))).toEqual(new Set([1]));
  }

  get acknowledged(): number {
    return this.clients.acknowledged;
  }

  /** Several clients begin at once, so that searches and writes overlap. Each writes, and then searches. */
  send(link: ClientLink): void {
    const { clients, random, scene } = this;
    const links = [
      link,
      ...Array.from({ length: FURTHER_CLIENTS }, () => new ClientLink(random.pick(scene.world.nodes))),
    ];
    for (const one of links) {
      const ask = ({ command, answered }: Request, then: () => void): void =>
        one.send([command], ([reply]) => {
          answered(reply);
          scene.world.queue.after(0, then);
        });
      ask(clients.write(), () => ask(clients.search(random.pick(SET_SEARCHERS)), () => one.close()));
    }
  }

  judge(): void {
    const { clients } = this;
    const { world } = this.scene;
    clients.errors.length = 0;
    for (const node of world.nodes)
      for (const { command, answered } of SET_SEARCHERS.map((searcher) => clients.search(searcher)))
        answered(send(world, node, command)[0]);
    const broken = brokenBodies(world.nodes).map(({ text }) => text);
    for (const fault of [...clients.faults, ...clients.errors, ...broken]) world.checker.violation(fault);
  }
}

describe.each([
  ['three nodes', 0, 2],
  ['three nodes that grow to shards', 2, 1],
])('on %s', (_, joining, usualSeed) => {
  it.each(andIfLong([usualSeed], [3, 4, 5, 6]))(
    'seed %i: VSIM beside writers stays right through kills, partitions and a refill',
    (seed) => {
      const isPaged = seed % 2 === 0;
      const restorePages = isPaged ? useTinyPages() : undefined;
      try {
        let workload!: SetWorkload;
        const { violations, acknowledged, world } = new Growth(seed, {
          joining,
          settings: { sloppy: 'default', cacheBytes: isPaged ? 0 : 1 << 20 },
          workloadOf: (scene, random) => (workload = new SetWorkload(scene, random)),
        });
        expect(violations).toEqual([]);
        expect(acknowledged).toBeGreaterThan(100);
        for (const searcher of SET_SEARCHERS)
          expect(workload.clients.answeredBy(searcher)).toBeGreaterThan(50);
        expect(world.rings.latest!.current).toHaveLength(3 + joining);
      } finally {
        restorePages?.();
      }
    },
  );
});
