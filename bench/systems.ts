import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { RedisServer as Redis, RingCluster, type RingNode } from '../compat-tests/harness/servers.js';
import { Kvrocks } from './kvrocks.js';

/** A system under measurement: where to send commands, and the processes whose CPU time it costs. */
export interface System {
  readonly name: string;
  /** undefined: this machine. */
  readonly host?: string;
  /** Clients are pointed at the first. */
  readonly ports: readonly number[];
  /** None where somebody else runs it. */
  readonly pids: readonly number[];
  /** The command after which a write is on two disks, if its reply does not say so. */
  readonly confirmation?: string[];
  /** The flags by which `redis-benchmark` logs in. */
  readonly login?: readonly string[];
  stop(): Promise<void>;
}

export interface RingSystem extends System {
  readonly nodes: readonly RingNode[];
}

/**
 * As it would have to be run to lose at most a second. The peer of every ratio, unless `program` is another.
 */
export async function redis(program = 'redis-server'): Promise<System> {
  const server = await Redis.of(program, ['--appendonly', 'yes', '--appendfsync', 'everysec']);
  return {
    name: await nameOf(server.port),
    ports: [server.port],
    pids: [server.process.pid],
    stop: () => server.stop(),
  };
}

/**
 * The peer with the nearest promise: a primary and two replicas that sync every write. It does not wait for
 * its replicas.
 */
export async function threeRedis(): Promise<System> {
  const flags = ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'];
  const servers = [await Redis.startNewest(...flags)];
  const [{ port }] = servers;
  while (servers.length < 3) {
    servers.push(await Redis.startNewest(...flags, '--replicaof', '127.0.0.1', String(port)));
    await servers.at(-1)!.process.says(/Finished with success/);
  }
  return {
    name: `three ${await nameOf(port)}`,
    confirmation: ['WAITAOF', '1', '1', '0'],
    ports: [port],
    pids: servers.map(({ process }) => process.pid),
    stop: async () => void (await Promise.all(servers.map((server) => server.stop()))),
  };
}

/**
 * Further ones to compare with: the newest Redis by `NEWEST_REDIS`, Valkey if it is installed, Kvrocks by
 * `KVROCKS`, and a server that runs at `PEER`.
 */
export async function others(): Promise<System[]> {
  const { NEWEST_REDIS: newest, KVROCKS: kvrocks, PEER: peer } = process.env;
  const systems: System[] = [];
  if (newest !== undefined) systems.push(await redis(newest));
  if (spawnSync('valkey-server', ['--version']).status === 0) systems.push(await redis('valkey-server'));
  if (kvrocks !== undefined) {
    const server = await Kvrocks.start(kvrocks);
    const {
      port,
      process: { pid },
    } = server;
    systems.push({ name: await nameOf(port), ports: [port], pids: [pid], stop: () => server.stop() });
  }
  if (peer !== undefined) {
    const [, host, port] = /^(.+):(\d+)$/.exec(peer) ?? [];
    if (port === undefined) throw new Error(`PEER is host:port, and not ${peer}`);
    systems.push({ name: peer, host, ports: [Number(port)], pids: [], stop: async () => {} });
  }
  return systems;
}

/** With this, a single node or Dynamo mode promises no more than a peer that does not sync. */
export const EVERYSEC = { appendfsync: 'everysec' };

/** Starts a value of `--systems`. */
export function systemNamed(name: string): Promise<System> {
  return name === 'redis' ? redis() : ringkvNamed(name);
}

/** `name` is a number of nodes, which `-everysec` may follow. */
export function ringkvNamed(name: string): Promise<RingSystem> {
  return ringkv(Number.parseInt(name, 10), name.endsWith('-everysec') ? EVERYSEC : {});
}

/**
 * RingKV nodes with their defaults: every write is synced, N=3 R=2 W=2 as soon as there are three, and shards
 * with more. `build`: a built checkout of 0.14.0 or later.
 */
export async function ringkv(
  count: number,
  settings: Record<string, string> = {},
  build = '.',
): Promise<RingSystem> {
  const main = resolve(build, 'dist/server/main.js');
  const cluster = await RingCluster.start(count, settings, undefined, main);
  const size = count === 1 ? 'one node' : `${count} nodes`;
  return {
    nodes: cluster.nodes,
    name: settings['appendfsync'] === 'everysec' ? `${size}, everysec` : size,
    ports: cluster.nodes.map((node) => node.port),
    pids: cluster.nodes.map((node) => node.process.pid),
    stop: () => cluster.stop(),
  };
}

async function nameOf(port: number): Promise<string> {
  const connection = await RespConnection.open(port);
  const info = await connection.command('INFO', 'server');
  connection.close();
  const [, name, version] =
    /(valkey|kvrocks)_version:(\d+\.\d+)/.exec(info) ?? /(redis)_version:(\d+\.\d+)/.exec(info) ?? [];
  return `${name} ${version}`;
}
