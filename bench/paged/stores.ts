import { resolve } from 'node:path';
import type { TestProcess } from '../../compat-tests/harness/process.js';
import { RingCluster } from '../../compat-tests/harness/servers.js';
import { Kvrocks } from '../kvrocks.js';
import { residentMB } from '../measure.js';

export const LIMIT_BYTES = 512 << 20;
export const SETTINGS = { 'memory-limit': String(LIMIT_BYTES) };
/** Kvrocks has no limit for its process. Its cache and memtables get about as much together. */
const KVROCKS_MEMORY = { 'rocksdb.block_cache_size': '256', 'rocksdb.write_buffer_size': '32' };

/** A system under measurement, which can be started again on its data. */
export interface Store {
  /** Clients use the first. */
  readonly ports: readonly number[];
  /** undefined: it is not RingKV. */
  readonly cluster?: RingCluster;
  readonly processes: () => TestProcess[];
  readonly peaks: Peaks;
  /** After a clean stop. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** The largest resident size of each process, over its restarts, MB. */
export class Peaks {
  private readonly most: number[] = [];

  /** Call it before processes are stopped. */
  note(processes: readonly TestProcess[]): void {
    for (const [i, { running, pid }] of processes.entries())
      if (running) this.most[i] = Math.max(this.most[i] ?? 0, residentMB(pid, 'VmHWM'));
  }

  toString(): string {
    return this.most.map((size) => size.toFixed(0)).join(', ');
  }
}

/** `build`: a built checkout. */
export async function ringStore(nodes: number, build = '.'): Promise<Store> {
  const main = resolve(build, 'dist/server/main.js');
  const cluster = await RingCluster.start(nodes, { ...SETTINGS, sharding: 'auto' }, undefined, main);
  const processes = (): TestProcess[] => cluster.nodes.map(({ process }) => process);
  const peaks = new Peaks();
  return {
    ports: cluster.nodes.map(({ port }) => port),
    cluster,
    processes,
    peaks,
    async restart() {
      peaks.note(processes());
      await Promise.all(processes().map((process) => process.stop()));
      await cluster.startAll();
    },
    stop: () => cluster.stop(),
  };
}

export async function kvrocksStore(program: string): Promise<Store> {
  const server = await Kvrocks.start(program, KVROCKS_MEMORY);
  const peaks = new Peaks();
  return {
    ports: [server.port],
    processes: () => [server.process],
    peaks,
    restart() {
      peaks.note([server.process]);
      return server.restart();
    },
    stop: () => server.stop(),
  };
}
