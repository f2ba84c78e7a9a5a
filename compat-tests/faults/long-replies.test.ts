// @module-tag long
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { encode } from '../harness/connection.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

const MB = 1024 * 1024;
/** Longer than the kernel takes to show the progress of a slow reader. */
const SLOW_MS = 20_000;

let ring: RingCluster;
let node: RingNode;
beforeAll(async () => {
  ring = await RingCluster.start(1, { 'client-output-buffer-limit': '16mb' });
  node = ring.nodes[0];
  await node.command('SET', 'long', 'x'.repeat(MB));
  await node.command('SET', 'longest', 'x'.repeat(100 * MB));
});
afterAll(() => ring.stop());

function residentBytes(): number {
  return (
    Number(/VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${node.process.pid}/status`, 'utf8'))![1]) * 1024
  );
}

/** Sends a pipeline of GETs on a connection that does not read yet. */
function ask(key: string, count: number): Socket {
  const socket = connect({ host: '127.0.0.1', port: node.port }).pause();
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => {});
  socket.write(encode(['GET', key]).repeat(count));
  return socket;
}

it('clients that never read long strings are closed after a minute, and cost no more than their limit', async () => {
  const admin = await node.connect();
  onTestFinished(() => admin.close());
  const before = residentBytes();
  const deaf = [ask('long', 500), ask('longest', 1)];
  let most = 0;
  while ((await admin.figure('client_output_buffer_limit_disconnections', 'stats')) < deaf.length) {
    most = Math.max(most, residentBytes());
    await pause(20);
  }
  expect(most - before).toBeLessThan(80 * MB);
  await Promise.all(deaf.map((socket) => once(socket.resume(), 'close')));
}, 120_000);

it('clients that read slowly get long strings beyond their limit', async () => {
  const read = async (socket: Socket, bytes: number): Promise<boolean> => {
    const slowUntil = Date.now() + SLOW_MS;
    let got = 0;
    for await (const chunk of socket) {
      got += chunk.length;
      if (got >= bytes) return true;
      // This makes 60 KB a second.
      if (Date.now() < slowUntil) await pause(chunk.length / 60);
    }
    return false;
  };
  // The node stops reading the second pipeline, and then writes up to the limit at once.
  const readers = [read(ask('longest', 2), 200 * MB), read(ask('long', 10_000), 60 * MB)];
  expect(await Promise.all(readers)).toEqual([true, true]);
});
