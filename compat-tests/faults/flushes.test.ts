// @module-tag redis
// ioredis and BullMQ work in database 0 while other databases are flushed, and leaders fail.
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leaderOf, ringFields, stableRing } from '../harness/cluster-sight.js';
import { IS_LONG } from '../harness/long.js';
import type { RingNode } from '../harness/servers.js';
import { WiredCluster } from '../harness/wired-cluster.js';
import { bullmq } from '../programs/bullmq-library.js';
import { Caches } from '../workload/caches.js';
import { Tickets } from '../workload/tickets.js';
import { Workload } from '../workload/workload.js';

/** The hash tag of the workload's BullMQ queue, and of some keys of the caches. Faults strike its leader. */
const TAG = '{work}';
const REPEATS = IS_LONG ? 8 : 1;
/** Time for a leader that is cut off to begin the round of a write, in ms. */
const BEGIN_MS = 100;
const LOG_CHARACTERS = 5000;

let cluster: WiredCluster;
let workload: Workload;
let caches: Caches;
let hasFailed = false;

const addressOf = ({ port }: RingNode): string => `127.0.0.1:${port}`;

/** By what happens to the leader, the function that makes it happen, and the one that ends it. */
const FAULTS: Record<string, (leader: RingNode) => { strike(): unknown; heal(): unknown }> = {
  killed: (leader) => ({
    strike: () => leader.process.stop('SIGKILL'),
    heal: () => leader.start().then(() => leader.serves()),
  }),
  frozen: ({ process }) => ({ strike: () => process.freeze(), heal: () => process.signal('SIGCONT') }),
  'cut off': (leader) => {
    const { nodes, wires } = cluster;
    const number = nodes.indexOf(leader);
    const others = [...nodes.keys()].filter((other) => other !== number);
    return {
      strike: () => wires.isolate(number, others),
      heal: () => pause(BEGIN_MS).then(() => wires.heal()),
    };
  },
};

async function start(size: number): Promise<void> {
  hasFailed = false;
  bullmq();
  cluster = await WiredCluster.start(size, size === 3 ? {} : { sharding: 'consensus' });
  await stableRing(cluster.nodes);
  const { ring_mode, ring_shards } = await ringFields(cluster.nodes[0]);
  if (size === 3) expect(ring_mode).toBe('unsharded');
  else expect(Number(ring_shards)).toBeGreaterThan(1);
  workload = await Workload.start(
    { addresses: () => cluster.nodes.filter(({ process }) => process?.running).map(addressOf) },
    {
      further(referee) {
        caches = new Caches(referee, size === 3);
        return [new Tickets(referee), caches];
      },
    },
  );
  await workload.passesEveryNode();
}

async function end(): Promise<void> {
  if (hasFailed)
    for (const { port, process } of cluster.nodes)
      console.error(`The log of ${port} ends with:\n${process.output.slice(-LOG_CHARACTERS)}`);
  else if (IS_LONG) console.log(workload.figures());
  await Promise.all([workload?.end(), cluster?.stop()]);
}

async function flushPastLeader(fault: string): Promise<void> {
  const leader = await leaderOf(cluster.nodes, TAG);
  const other = cluster.nodes.find((node) => node !== leader)!;
  await caches.flushPast(TAG, [leader, other].map(addressOf), FAULTS[fault](leader));
  await stableRing(cluster.nodes);
}

describe.each([
  ['three nodes', 3],
  ['shards', 4],
])('on %s, nothing is lost and nothing flushed comes back', { timeout: 600_000 }, (_, size) => {
  beforeAll(() => start(size), 300_000);
  afterAll(end);

  it.for(Object.keys(FAULTS))('when the leader is %s', async (fault, { skip }) => {
    skip(hasFailed, 'an earlier test has failed');
    hasFailed = true;
    for (let i = 0; i < REPEATS; i++) {
      await workload.despite(async () => {
        await flushPastLeader(fault);
        // Without other writes, nothing replaces a proposal that the leader makes on flushed keys.
        if (fault === 'cut off') await workload.held(() => flushPastLeader(fault));
      });
      await workload.check();
    }
    hasFailed = false;
  });
});
