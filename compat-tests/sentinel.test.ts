// @module-tag redis
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from './harness/ports.js';
import { TestProcess } from './harness/process.js';
import { RingCluster, temporaryFolder } from './harness/servers.js';

/** Redis Sentinels that watch a node: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ */
const HOST = '127.0.0.1';
const folder = temporaryFolder();
let ring: RingCluster;
let ports: number[];
let sentinels: TestProcess[];

beforeAll(async () => {
  ring = await RingCluster.start(1);
  ports = await freePorts(2);
  sentinels = ports.map((port) => {
    const file = join(folder.path, `${port}.conf`);
    const watched = `monitor shop ${HOST} ${ring.nodes[0].port} 2`;
    const lines = [`port ${port}`, `bind ${HOST}`, `dir ${folder.path}`, `sentinel ${watched}`];
    writeFileSync(file, [...lines, 'sentinel down-after-milliseconds shop 500', ''].join('\n'));
    return new TestProcess('redis-server', [file, '--sentinel']);
  });
});
afterAll(async () => {
  await Promise.all([ring?.stop(), ...(sentinels ?? []).map((sentinel) => sentinel.stop('SIGKILL'))]);
  folder.remove();
});

it('find each other through the node, lead clients to it, and notice when it is down and back', async () => {
  await Promise.all(sentinels.map((sentinel) => sentinel.says(/\+sentinel sentinel/)));
  const client = new Redis({ sentinels: ports.map((port) => ({ host: HOST, port })), name: 'shop' });
  client.on('error', () => {});
  expect(await client.set('found', 'through a sentinel')).toBe('OK');
  const [watched] = ring.nodes;
  await watched.process.stop('SIGKILL');
  // Both agree on it.
  await sentinels[0].says(/\+odown master shop/);
  await watched.start();
  await Promise.all(sentinels.map((sentinel) => sentinel.says(/-sdown master shop/)));
  expect(await client.get('found')).toBe('through a sentinel');
  client.disconnect();
});
