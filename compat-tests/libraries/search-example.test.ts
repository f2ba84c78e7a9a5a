// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { runExample } from '../harness/manual/example.js';
import { RingCluster } from '../harness/servers.js';

it('the example of the page on JSON and search prints what its comments say', async () => {
  const cluster = await RingCluster.start(1);
  onTestFinished(() => cluster.stop());
  const [printed, promised] = await runExample('docs/json-and-search.md', cluster.nodes[0].port);
  expect(printed).toBe(promised);
});
