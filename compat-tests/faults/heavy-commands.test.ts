import { expect, it, onTestFinished } from 'vitest';
import { runCases } from '../../bench/heavy/cases.js';
import { leaderOf } from '../harness/cluster-sight.js';
import { IS_LONG } from '../harness/long.js';
import { RingCluster } from '../harness/servers.js';

/** The transaction has 21,000 keys. */
const SCALE = 0.42;
const AFTERMATH_MS = 100;

it('heavy commands fail nobody on three nodes with default settings', { timeout: 300_000 }, async () => {
  const cluster = await RingCluster.start(3);
  onTestFinished(() => cluster.stop());
  const ports = cluster.nodes.map(({ port }) => port);
  const leader = await leaderOf(cluster.nodes);
  const follower = ports.find((port) => port !== leader.port)!;
  const outcomes = await (IS_LONG
    ? runCases(ports, follower, 1)
    : runCases(ports, follower, SCALE, AFTERMATH_MS));
  for (const [title, { errors, lost, jobs }] of outcomes) {
    expect({ title, errors, lost }).toEqual({ title, errors: [], lost: 0 });
    expect(jobs).toBeGreaterThan(0);
  }
});
