// @module-tag redis
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { RingCluster } from './harness/servers.js';

it('the example of the page on JSON and search prints what its comments say', async () => {
  const cluster = await RingCluster.start(1);
  onTestFinished(() => cluster.stop());
  const example = readFileSync('docs/json-and-search.md', 'utf8')
    .match(/(?<=```sh\n).*?(?=```)/gs)!
    .join('');
  const script = example.replaceAll('redis-cli', `redis-cli -p ${cluster.nodes[0].port}`);
  const { stdout } = await promisify(execFile)('sh', ['-ec', script]);
  expect(stdout.trim().replaceAll('\n', ' ')).toBe(example.match(/(?<= # ).*/g)!.join(' '));
});
