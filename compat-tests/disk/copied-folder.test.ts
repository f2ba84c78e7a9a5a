import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { RingCluster, RingNode } from '../harness/servers.js';

let cluster: RingCluster;
let copy: RingNode | undefined;
afterEach(async () => {
  await copy?.process?.stop('SIGKILL');
  await cluster.stop();
});

/** A cluster whose first node is stopped, and another on a copy of its folder. */
async function copied(): Promise<{ original: RingNode; copy: RingNode }> {
  cluster = await RingCluster.start(3);
  const [original] = cluster.nodes;
  expect(await original.process.stop('SIGTERM')).toBe(0);
  const dir = `${original.dir}-copy`;
  cpSync(original.dir, dir, { recursive: true });
  const [port, bus] = await freePorts(2);
  const settings = { seeds: `127.0.0.1:${bus}`, 'bus-port': String(bus), 'cluster-secret': 'of the tests' };
  copy = new RingNode(port, dir, settings);
  return { original, copy };
}

describe('a node on a copy of the data folder of another', { timeout: 60_000 }, () => {
  it('does not start while the original runs, and leaves the original running', async () => {
    const { original, copy } = await copied();
    await original.start();
    await original.serves();
    copy.spawn();
    expect(await copy.process.ended()).toBe(1);
    expect(copy.process.output).toMatch(
      /the same ID is already running at 127\.0\.0\.1:\d+, and .* is a copy/,
    );
    expect(original.process.output).not.toContain('starting again');
  });

  it('steps aside when the original starts, and stops cleanly if it gets SIGTERM meanwhile', async () => {
    const { original, copy } = await copied();
    await copy.start();
    await copy.serves();
    // Waited for some seconds before the node starts again.
    const client = await copy.connect();
    await client.command('HELLO', '3');
    await client.command('CLIENT', 'MAINT_NOTIFICATIONS', 'ON');
    await original.start();
    await copy.process.says(/starting again/);
    expect(await copy.process.stop('SIGTERM')).toBe(0);
    expect(JSON.parse(readFileSync(join(copy.dir, 'ringkv.json'), 'utf8')).cleanShutdown).toBe(true);
    await original.serves();
  });
});
