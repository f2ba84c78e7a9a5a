import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { TestProcess } from '../../compat-tests/harness/process.js';
import { RingCluster, type RingNode } from '../../compat-tests/harness/servers.js';
import { Kvrocks } from '../kvrocks.js';

export const LIMIT_BYTES = 512 << 20;
/** Kvrocks has no limit for its process. Its cache and memtables get about as much together. */
const KVROCKS_MEMORY = { 'rocksdb.block_cache_size': '256', 'rocksdb.write_buffer_size': '32' };
/** A connection ends a moment before its process is reported as ended, ms. */
const DYING_MS = 300;

/** A system under measurement, which can be started again on its data. */
export interface Store {
  /** Clients use the first. */
  readonly ports: readonly number[];
  /** undefined: it is not RingKV. */
  readonly cluster?: RingCluster;
  readonly processes: () => TestProcess[];
  /** Kills its processes, and starts them again. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** `build`: a built checkout. Three nodes are unsharded. */
export async function ringStore(
  nodes: number,
  build = '.',
  more: Record<string, string> = {},
): Promise<Store> {
  const main = resolve(build, 'dist/server/main.js');
  const settings = { 'memory-limit': String(LIMIT_BYTES), ...more };
  const cluster = await RingCluster.start(nodes, settings, undefined, main);
  const processes = (): TestProcess[] => cluster.nodes.map(({ process }) => process);
  return {
    ports: cluster.nodes.map(({ port }) => port),
    cluster,
    processes,
    async restart() {
      await Promise.all(processes().map((process) => process.stop('SIGKILL')));
      await cluster.startAll();
    },
    stop: () => cluster.stop(),
  };
}

export async function kvrocksStore(program: string): Promise<Store> {
  const server = await Kvrocks.start(program, KVROCKS_MEMORY);
  return {
    ports: [server.port],
    processes: () => [server.process],
    async restart() {
      await server.process.stop('SIGKILL');
      await server.restart();
    },
    stop: () => server.stop(),
  };
}

export async function hasDied(store: Store): Promise<boolean> {
  await pause(DYING_MS);
  return store.processes().some(({ running }) => !running);
}

/** Kills the last node of a cluster, and starts it with an empty folder. */
export async function emptied({ cluster }: Store): Promise<RingNode> {
  const node = cluster!.nodes.at(-1)!;
  await node.process.stop('SIGKILL');
  rmSync(node.dir, { recursive: true });
  await node.start();
  await node.serves();
  return node;
}
