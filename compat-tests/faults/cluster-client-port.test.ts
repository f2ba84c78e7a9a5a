// Cluster clients with default settings start from the ordinary ports of a cluster with shards, and find the
// ports for cluster clients. All of them live through one series of events.
import { createServer } from 'node:http';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { slotOf } from '../../cluster/ring/slot.js';
import { parseReply } from '../differential/reply-tree.js';
import { Bursts, keysOfAllShards, type Verdict } from '../harness/cluster-clients/bursts.js';
import {
  type ClusterClient,
  connectGlide,
  connectIoredis,
  GLIDE_TIMEOUT,
  glide,
  ignoreGlideTimeout,
  type OpenClient,
  openGlide,
  openIoredis,
  openNodeRedis,
  openRedisPy,
} from '../harness/cluster-clients/libraries.js';
import { coordinators, MOVE_MS, stableRing, until } from '../harness/cluster-sight.js';
import { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { python } from '../harness/redis-py.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';
import { library } from '../programs/list.js';

type Event = 'a join' | 'a leave' | 'a kill' | 'a return';

const FOUNDERS = 4;
const PATTERN = 'scanned:*';
const KEYS: readonly string[] = Array.from({ length: 400 }, (_, i) => `scanned:${i}`).sort();
/** By then a scan has finished some masters, is amid one, and has yet to begin another. */
const KEYS_BEFORE_EVENT = 240;
const STAGE_MS = 300_000;
const { REDISVL_PYTHON } = process.env;

const LIBRARIES: Readonly<Record<string, OpenClient>> = {
  ioredis: openIoredis,
  'node-redis': openNodeRedis,
  GLIDE: openGlide,
  ...(python && { 'redis-py': (ports) => openRedisPy(python!, ports) }),
  ...(REDISVL_PYTHON && { 'a newer redis-py': (ports) => openRedisPy(REDISVL_PYTHON, ports) }),
};
const NAMES = Object.keys(LIBRARIES);

let cluster: RingCluster;
/** The founders, and then the node that joins. */
let nodes: RingNode[];
/** Their ports for cluster clients. */
let clusterPorts: number[];
let killed: RingNode;
let isMidway = false;
const clients: Record<string, ClusterClient> = {};

const running = (): RingNode[] => nodes.filter((node) => node.process.running);
const ordinaryPorts = (): number[] => running().map(({ port }) => port);
const portSetting = (port: number): Record<string, string> => ({ 'cluster-client-port': String(port) });

beforeAll(async () => {
  glide();
  clusterPorts = await freePorts(FOUNDERS + 1);
  cluster = await RingCluster.start(
    FOUNDERS,
    { sharding: 'consensus' },
    undefined,
    MAIN,
    clusterPorts.map(portSetting),
  );
  nodes = [...cluster.nodes];
  await stableRing(nodes);
  await oneSlotMap();
  const filler = await connectIoredis(ordinaryPorts());
  await Promise.all(KEYS.map((key) => filler.set(key, 'value'))).finally(() => filler.disconnect());
  for (const name of NAMES) clients[name] = await LIBRARIES[name](ordinaryPorts());
}, STAGE_MS);

afterAll(async () => {
  for (const client of Object.values(clients)) client.close();
  await cluster?.stop();
});

/**
 * Waits until the running nodes are the masters, and agree on their slots. Returns the port for each slot.
 */
async function oneSlotMap(): Promise<number[]> {
  const wanted = running()
    .map((node) => clusterPorts[nodes.indexOf(node)])
    .sort()
    .join();
  let maps: number[][] = [];
  await settles(
    async () => {
      maps = await Promise.all(running().map(coordinators));
      return { masters: [...new Set(maps[0])].sort().join(), views: new Set(maps.map(String)).size };
    },
    ({ masters, views }) => masters === wanted && views === 1,
    MOVE_MS,
    `one slot map, with the masters ${wanted}`,
  );
  return maps[0];
}

async function readList(key: string): Promise<string[]> {
  const reply = await running()[0].command('LRANGE', key, '0', '-1');
  expect(reply).toMatch(/^\*/);
  return parseReply(reply).elements.map(({ text }) => text);
}

/** Runs every client's bursts before, during and after the procedure. Returns the verdicts, by library. */
async function burstsThrough(
  prefix: string,
  procedure?: () => Promise<void>,
): Promise<Record<string, Verdict>> {
  const all = NAMES.map((name) => new Bursts(clients[name], `${name} ${prefix}`));
  try {
    await Promise.all(all.map((bursts) => bursts.reachEveryList()));
    await procedure?.();
    await Promise.all(all.map((bursts) => bursts.reachEveryList()));
  } finally {
    await Promise.all(all.map((bursts) => bursts.stop()));
  }
  return ofEach((name) => all[NAMES.indexOf(name)].verdict(readList));
}

async function ofEach<T>(work: (name: string) => Promise<T>): Promise<Record<string, T>> {
  return Object.fromEntries(await Promise.all(NAMES.map(async (name) => [name, await work(name)])));
}

/** Reads the first keys of a scan. Returns the way to finish it, which gives all its keys in order. */
async function beginScan(client: ClusterClient): Promise<() => Promise<string[]>> {
  const pages = client.scan(PATTERN);
  const keys: string[] = [];
  while (new Set(keys).size < KEYS_BEFORE_EVENT) {
    const page = await pages.next();
    if (page.done) break;
    keys.push(...page.value);
  }
  return async () => {
    for await (const page of pages) keys.push(...page);
    return keys.sort();
  };
}

async function wholeScan(client: ClusterClient): Promise<string[]> {
  return (await beginScan(client))();
}

const missingFrom = (keys: readonly string[]): string[] => KEYS.filter((key) => !keys.includes(key));

it('GLIDE sends each SET straight to the leader of its key', async () => {
  const masters = await oneSlotMap();
  const client = await connectGlide(ordinaryPorts());
  onTestFinished(() => client.close());
  for (const node of nodes) await node.command('CONFIG', 'RESETSTAT');
  const keys = KEYS.slice(0, 100);
  for (const key of keys) await client.set(key, 'value').catch(ignoreGlideTimeout);
  for (const [i, node] of nodes.entries()) {
    const share = keys.filter((key) => masters[slotOf(key)] === clusterPorts[i]).length;
    await expect.poll(() => node.command('INFO', 'commandstats')).toContain(`cmdstat_set:calls=${share},`);
    expect(await node.command('INFO', 'errorstats')).not.toContain('MOVED');
  }
});

interface SocketServer {
  readonly sockets: { readonly adapter: { serverCount(): Promise<number> } };
  fetchSockets(): Promise<unknown[]>;
}

it('Socket.IO counts two servers for two, and fetches their sockets', async () => {
  const { Server } = library('socket.io') as { Server: new (http: object, options: object) => SocketServer };
  const { createAdapter } = library('@socket.io/redis-adapter') as {
    createAdapter(...both: object[]): object;
  };
  const start = async (): Promise<SocketServer> => {
    const both = [await connectIoredis(ordinaryPorts()), await connectIoredis(ordinaryPorts())];
    for (const client of both) onTestFinished(() => client.disconnect());
    return new Server(createServer(), { adapter: createAdapter(...both) });
  };
  for (const server of [await start(), await start()]) {
    await expect.poll(() => server.sockets.adapter.serverCount()).toBe(2);
    expect(await server.fetchSockets()).toEqual([]);
  }
});

/** A former master serves its slots for a moment longer. Clients meet the change only after that. */
async function redirectsBegin(): Promise<void> {
  const masters = await oneSlotMap();
  for (const port of new Set(masters)) {
    const server = { command: (...argv: string[]): Promise<string> => RespConnection.once(port, argv) };
    for (const key of keysOfAllShards('probe'))
      if (masters[slotOf(key)] !== port) await becomes(server, ['EXISTS', key], /^-MOVED/);
  }
}

/** The node that a scan in the order of the slot map reaches last. */
async function lastMaster(): Promise<RingNode> {
  return nodes[clusterPorts.indexOf([...new Set(await oneSlotMap())].at(-1)!)];
}

const EVENTS: Readonly<Record<Event, () => Promise<void>>> = {
  async 'a join'() {
    nodes.push(await cluster.add(MAIN, portSetting(clusterPorts[FOUNDERS])));
    await stableRing(running());
  },
  async 'a leave'() {
    const leaver = await lastMaster();
    expect(await leaver.command('KV.LEAVE')).toMatch(/^[+*]/);
    await until('the node has left', () => !leaver.process.running, MOVE_MS);
    await stableRing(running());
  },
  async 'a kill'() {
    killed = await lastMaster();
    await killed.process.stop('SIGKILL');
  },
  async 'a return'() {
    await killed.start();
    await stableRing(running());
  },
};

/**
 * These libraries reorder the writes that they send again, with a Redis Cluster too: GLIDE after any
 * redirect, and ioredis while a master is dead.
 */
function reordersByItself(name: string, event: Event): boolean {
  return name === 'GLIDE' || (name === 'ioredis' && event === 'a kill');
}

/**
 * When a master vanishes from the slot map, node-redis destroys its connection to that master, and fails the
 * commands that are under way there. It does so with a Redis Cluster too. docs/cluster.md tells users.
 */
function withoutOwnDisconnect(name: string, event: Event, verdict: Verdict): Verdict {
  if (name !== 'node-redis' || event !== 'a leave') return verdict;
  return {
    ...verdict,
    errors: verdict.errors.filter((error) => !error.startsWith('DisconnectsClientError')),
  };
}

function expectNoErrorOrRepeat(name: string, { errors, repeated }: Verdict): void {
  expect(errors.filter((error) => name !== 'GLIDE' || !error.startsWith(GLIDE_TIMEOUT))).toEqual([]);
  expect(repeated).toEqual([]);
}

describe.each(Object.keys(EVENTS) as Event[])('through %s', (event) => {
  let scans: Record<string, () => Promise<string[]>>;
  let during: Record<string, Verdict>;
  let after: Record<string, Verdict>;

  beforeAll(async () => {
    expect(isMidway, 'an earlier event has failed').toBe(false);
    isMidway = true;
    during = await burstsThrough(`through ${event}`, async () => {
      scans = await ofEach((name) => beginScan(clients[name]));
      await EVENTS[event]();
      await redirectsBegin();
    });
    after = await burstsThrough(`after ${event}`);
    isMidway = false;
  }, STAGE_MS);

  it.each(NAMES)('%s keeps the order of unawaited writes', (name) => {
    expect(during[name].lost).toEqual([]);
    if (!reordersByItself(name, event)) expect(during[name].reordered).toEqual([]);
    // A killed node leaves writes in doubt, which a library reports or sends again.
    if (event !== 'a kill') expectNoErrorOrRepeat(name, withoutOwnDisconnect(name, event, during[name]));
    expect(after[name]).toMatchObject({ lost: [], reordered: [] });
    expectNoErrorOrRepeat(name, after[name]);
  });

  it.concurrent.each(NAMES)('%s finishes a scan that misses no key', async (name) => {
    // A scan may fail if one of its nodes is gone. The program then starts again.
    const mayFail = event === 'a leave' || event === 'a kill';
    const keys = await scans[name]().catch((error) => (mayFail ? undefined : Promise.reject(error)));
    if (keys !== undefined) expect(missingFrom(keys)).toEqual([]);
    expect(missingFrom(await wholeScan(clients[name])), 'the next scan').toEqual([]);
  });

  it.concurrent.each(NAMES)('a new client of %s then scans each key once', async (name) => {
    const client = await LIBRARIES[name](ordinaryPorts());
    expect(await wholeScan(client).finally(() => client.close())).toEqual(KEYS);
  });
});
