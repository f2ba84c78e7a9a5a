// Real libraries on `cluster-client-port` live through the death of a master, and through its return.
import { spawnSync } from 'node:child_process';
import { createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { slotOf } from '../../cluster/ring/slot.js';
import { parseReply } from '../differential/reply-tree.js';
import { Bursts, keysOfAllShards } from '../harness/cluster-clients/bursts.js';
import { ClientProcess } from '../harness/cluster-clients/libraries.js';
import { coordinators, MOVE_MS, stableRing } from '../harness/cluster-sight.js';
import { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { python } from '../harness/redis-py.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';

const STAGE_MS = 180_000;

interface Library {
  readonly name: string;
  /** It is undefined if the library is not installed. */
  readonly program: string | undefined;
  readonly file: string;
  /**
   * Whether a client object is lost with the only master. The same happens with a Redis Cluster of one shard:
   * phpredis asks only other masters for the way, and redis-py 4.3 fails if the first node of its map is dead.
   */
  readonly needsOtherMaster: boolean;
}

const php = spawnSync('php', ['-r', 'new Redis;']).status === 0 ? 'php' : undefined;
const LIBRARIES: readonly Library[] = [
  { name: 'redis-py 4.3', program: python, file: 'cluster-client.py', needsOtherMaster: true },
  {
    name: 'a newer redis-py',
    program: process.env['REDISVL_PYTHON'],
    file: 'cluster-client.py',
    needsOtherMaster: false,
  },
  { name: 'phpredis', program: php, file: 'cluster-client.php', needsOtherMaster: true },
];
const INSTALLED = LIBRARIES.filter(({ program }) => program !== undefined);

/** Repeats a call until it succeeds, as an application would. */
async function succeeds(call: () => Promise<unknown>): Promise<void> {
  await settles(
    () => call().then(() => 'done', String),
    (outcome) => outcome === 'done',
  );
}

describe.each(['auto', 'consensus'])('with sharding %s', (sharding) => {
  const hasShards = sharding !== 'auto';
  const writers = new Map<Library, ClientProcess>();
  const readers = new Map<Library, ClientProcess>();
  let cluster: RingCluster;
  let ports: number[];
  let masters: number[];
  let victim: RingNode;

  beforeAll(async () => {
    ports = await freePorts(3);
    const ofEach = ports.map((port) => ({ 'cluster-client-port': String(port) }));
    cluster = await RingCluster.start(3, { sharding }, undefined, MAIN, ofEach);
    await stableRing(cluster.nodes);
    masters = await oneSlotMap(hasShards ? 3 : 1);
    victim = cluster.nodes[ports.indexOf([...new Set(masters)].at(-1)!)];
    for (const library of INSTALLED)
      for (const clients of [writers, readers])
        clients.set(library, new ClientProcess(library.program!, library.file, ports));
    for (const [library, writer] of writers) {
      await Promise.all([writer.call('connect'), readers.get(library)!.call('connect', true)]);
      for (const key of keysOfAllShards(library.name)) await writer.call('push_one', key, 'before');
    }
  }, STAGE_MS);

  afterAll(async () => {
    for (const client of [...writers.values(), ...readers.values()]) client.close();
    await cluster?.stop();
  });

  const running = (): RingNode[] => cluster.nodes.filter((node) => node.process.running);

  /** Waits until the running nodes agree on a map with so many masters. Returns the port for each slot. */
  async function oneSlotMap(count: number): Promise<number[]> {
    const live = running().map((node) => ports[cluster.nodes.indexOf(node)]);
    let maps: number[][] = [];
    await settles(
      async () => {
        maps = await Promise.all(running().map(coordinators));
        return { named: [...new Set(maps[0])], views: new Set(maps.map(String)).size };
      },
      ({ named, views }) =>
        views === 1 && named.length === count && named.every((port) => live.includes(port)),
      MOVE_MS,
    );
    return maps[0];
  }

  async function readList(key: string): Promise<string[]> {
    return parseReply(await running()[0].command('LRANGE', key, '0', '-1')).elements.map(({ text }) => text);
  }

  function eachLibrary(title: string, test: (library: Library) => Promise<void>): void {
    for (const library of LIBRARIES)
      it.skipIf(library.program === undefined)(`${library.name} ${title}`, () => test(library));
  }

  eachLibrary('reads the last write from each node that is listed for a key', async (library) => {
    for (const node of cluster.nodes) await node.command('CONFIG', 'RESETSTAT');
    for (const key of keysOfAllShards(library.name))
      for (let i = 0; i < 3; i++) expect(await readers.get(library)!.call('read', key)).toEqual(['before']);
    for (const node of cluster.nodes.filter((one) => one !== victim)) {
      await expect.poll(() => node.command('INFO', 'commandstats')).toContain('cmdstat_lrange:');
      expect(await node.command('INFO', 'errorstats')).not.toContain('MOVED');
    }
  });

  describe('after the death of a master', () => {
    beforeAll(() => victim.process.stop('SIGKILL'));

    eachLibrary('writes to every slot again', async (library) => {
      const writer = writers.get(library)!;
      const mayRenew = library.needsOtherMaster && !hasShards;
      for (const key of keysOfAllShards(library.name)) {
        await succeeds(() =>
          writer.call('push_one', key, 'after').catch(async (error) => {
            if (mayRenew) await writer.call('connect');
            throw error;
          }),
        );
        expect([...new Set(await readList(key))]).toEqual(['before', 'after']);
      }
    });

    if (!hasShards)
      it.skipIf(php === undefined)(
        'the same client of phpredis goes on reading from the replicas',
        async () => {
          const [key] = keysOfAllShards('phpredis');
          expect(await readers.get(LIBRARIES.at(-1)!)!.call('read', key)).toEqual(await readList(key));
        },
      );
  });

  /** Waits until the leads are even again, and the nodes that stood in redirect the clients that are new. */
  async function leadsReturn(): Promise<void> {
    await victim.start();
    await stableRing(cluster.nodes);
    const now = await oneSlotMap(hasShards ? 3 : 1);
    if (hasShards) await settles(async () => String(await oneSlotMap(3)) === String(masters), Boolean);
    for (const port of ports) {
      const server = { command: (...argv: string[]): Promise<string> => RespConnection.once(port, argv) };
      for (const key of keysOfAllShards('probe'))
        if ((hasShards ? masters : now)[slotOf(key)] !== port)
          await becomes(server, ['EXISTS', key], /^-MOVED/);
    }
  }

  it('its return fails and reorders no pipeline and no transaction', { timeout: STAGE_MS }, async () => {
    await oneSlotMap(hasShards ? 2 : 1);
    const rootNodes = running().map(({ port }) => ({ url: `redis://127.0.0.1:${port}` }));
    const nodeRedis = await createCluster({ rootNodes })
      .on('error', () => {})
      .connect();
    const batches: Record<string, (key: string, values: readonly string[]) => Promise<unknown>> = {
      'node-redis'(key, values) {
        const pipeline = nodeRedis.multi();
        for (const value of values) pipeline.rPush(key, value);
        return pipeline.execAsPipeline();
      },
    };
    for (const [{ name }, client] of readers) {
      // These clients too load a map that lacks the dead node.
      await client.call('connect');
      batches[name] = (key, values) => client.call('push', key, values);
    }
    const all = Object.entries(batches).map(
      ([name, batch]) =>
        new Bursts(
          { push: (key, values) => Array(values.length).fill(batch(key, values)) },
          `${name} batches`,
        ),
    );
    try {
      await Promise.all(all.map((bursts) => bursts.reachEveryList()));
      await leadsReturn();
      await Promise.all(all.map((bursts) => bursts.reachEveryList()));
    } finally {
      await Promise.all(all.map((bursts) => bursts.stop()));
      nodeRedis.destroy();
    }
    for (const bursts of all)
      expect(await bursts.verdict(readList)).toEqual({ lost: [], reordered: [], repeated: [], errors: [] });
  });

  // phpredis never connects again to a node that it has lost, whatever a redirect says.
  eachLibrary('then writes to slots that it has not used since the death', async (library) => {
    const keys = Array.from({ length: 20 }, (_, i) => `${library.name} ${i}`);
    for (const key of keys) await writers.get(library)!.call('push_one', key, 'late');
    for (const key of keys) expect(await readList(key)).toEqual(['late']);
  });
});
