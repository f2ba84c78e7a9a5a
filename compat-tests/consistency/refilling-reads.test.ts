// @module-tag long
import { rmSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const LENGTH = 5 << 20;
const LONG = 'x'.repeat(LENGTH);

it('a node with a new disk answers for a string that it has yet to copy', async () => {
  const ring = await RingCluster.start(3, { 'repair-throttle': '1mb' });
  onTestFinished(() => ring.stop());
  const [first, , last] = ring.nodes;
  for (let i = 0; i < 14; i++) await first.command('APPEND', 'long', LONG);
  await last.process.stop('SIGKILL');
  rmSync(last.dir, { recursive: true });
  await last.start();
  await last.serves();
  for (const level of ['ONE', 'QUORUM'])
    expect(await last.command('KV.AT', level, 'STRLEN', 'long')).toBe(`:${14 * LENGTH}\r\n`);
  const client = await last.connect();
  onTestFinished(() => client.close());
  await client.command('KV.CONSISTENCY', 'READ', 'ONE');
  const reply = await client.command('GET', 'long');
  expect(reply === `$${14 * LENGTH}\r\n${LONG.repeat(14)}\r\n` || reply.slice(0, 200)).toBe(true);
}, 300_000);
