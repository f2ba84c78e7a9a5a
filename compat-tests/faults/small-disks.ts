// Nodes on disks that a test can fill.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { type Layout, settingsFor } from '../harness/layouts.js';
import { freePorts } from '../harness/ports.js';
import { RingNode } from '../harness/servers.js';
import { HAS_SMALL_DISKS, SmallDisk } from '../harness/small-disk.js';
import { settles } from '../harness/waiting.js';

export const OK = '+OK\r\n';
export const FULL = /^-OOM command not allowed when the disk is full/;
export const DISK_MB = 60;
const PIPELINE = 10;
/** Freed pages are deleted after 15 seconds, and only then can a compaction make room. */
export const ROOM_WITHIN_MS = 90_000;
export const LONG = { tags: ['long'], timeout: 3 * ROOM_WITHIN_MS };

interface Site {
  readonly nodes: readonly RingNode[];
  readonly disks: readonly SmallDisk[];
}

export async function onSmallDisks(layout: Layout, sizes = [DISK_MB, DISK_MB, DISK_MB]): Promise<Site> {
  const disks = await Promise.all(sizes.slice(0, layout === 'one node' ? 1 : 3).map(SmallDisk.make));
  const ports = await freePorts(2 * disks.length);
  const buses = ports.slice(disks.length);
  const seeds = buses.map((port) => `127.0.0.1:${port}`).join();
  const shared = {
    ...settingsFor(layout),
    ...(disks.length > 1 && { seeds, 'cluster-secret': 'of a test' }),
  };
  const nodes = disks.map(
    ({ path }, i) => new RingNode(ports[i], join(path, 'data'), { ...shared, 'bus-port': `${buses[i]}` }),
  );
  onTestFailed(() => {
    for (const { port, process } of nodes) console.error(`${port}:\n${process.output.slice(-2500)}`);
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map(({ process }) => process?.stop('SIGKILL')));
    await Promise.all(disks.map((disk) => disk.remove()));
  });
  await startAll(nodes);
  return { nodes, disks };
}

export async function startAll(nodes: readonly RingNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.start()));
  await Promise.all(nodes.map((node) => node.serves()));
}

export async function connect(node: RingNode): Promise<RespConnection> {
  const connection = await node.connect();
  onTestFinished(() => connection.close());
  return connection;
}

/** It does not compress. */
export const noise = (): string => randomBytes(50_000).toString('latin1');
export const set = (i: number): string[] => ['SET', `key:${i}`, noise()];

/** Sends writes until one is refused, or `most` are taken. Returns the numbers of those that were taken. */
export async function fill(
  client: RespConnection,
  write = set,
  most = Number.POSITIVE_INFINITY,
): Promise<number[]> {
  const taken: number[] = [];
  for (let next = 0; next < most && taken.length === next; next += PIPELINE) {
    const replies = await client.pipeline(Array.from({ length: PIPELINE }, (_, i) => write(next + i)));
    for (const [i, reply] of replies.entries())
      if (reply.startsWith('-')) expect(reply).toMatch(FULL);
      else taken.push(next + i);
  }
  return taken;
}

export async function takesWrites(nodes: readonly RingNode[]): Promise<void> {
  const states = (): Promise<string[]> =>
    Promise.all(nodes.map((node) => node.command('INFO', 'persistence')));
  const haveRoom = (infos: string[]): boolean =>
    infos.every((info) => /disk_full:0\s+disk_full_slots:0/.test(info));
  await settles(states, haveRoom, ROOM_WITHIN_MS, 'all disks have room');
  for (const node of nodes)
    await settles(
      () => node.command('SET', 'again', 'yes'),
      (reply) => reply === OK,
      undefined,
      'a write',
    );
}

export const note = HAS_SMALL_DISKS ? '' : ' (skipped: this user may not mount a tmpfs)';
