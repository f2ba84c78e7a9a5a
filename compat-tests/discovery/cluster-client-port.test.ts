// @module-tag redis
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { slotOf } from '../../cluster/ring/slot.js';
import { type Script, stepsOf } from '../cases/script.js';
import { compare, report } from '../differential/compare.js';
import { sequenceOf } from '../differential/generator.js';
import { certificates } from '../harness/certificates.js';
import { coordinators, stableRing } from '../harness/cluster-sight.js';
import type { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { parseReply } from '../harness/replies.js';
import { MAIN, RedisServer, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes, settles, until } from '../harness/waiting.js';
import { installPackages } from '../programs/list.js';

type Master = Pick<RingNode, 'port' | 'connect' | 'command'>;

const PORTED = { 'cluster-client-port': '0' };
const EVENTS = 'notify-keyspace-events';
const LIBRARY = `"#!lua name=lib\\nredis.register_function('f', function() return 1 end)"`;

/** A runs on the master of the HERE keys, and B on another or on its replica. THERE is a key of B, or of A. */
const SCRIPTS: Readonly<Record<string, Script>> = {
  'keys of other masters': `
    B: GET HERE0
    B: BLPOP HERE0 1
    B: WATCH HERE0
    B: EVAL "return 1" 1 HERE0
    B: SPUBLISH HERE0 m
    B: XREAD STREAMS HERE0 0
    B: MEMORY USAGE HERE0
    B: READONLY
    B: GET HERE0
    B: ASKING
    B: GET HERE0
    B: MULTI
    B: SET HERE0 v
    B: EXEC
    B: SSUBSCRIBE HERE0
    B: RESET
    B: GET HERE0`,
  'reads after READONLY': `
    SET HERE0 v
    B: READONLY
    B: GET HERE0
    B: SET HERE0 w
    B: MGET HERE0 HERE1
    B: SPUBLISH HERE0 m
    B: EVAL_RO "return redis.call('get', KEYS[1])" 1 HERE0
    B: EVAL "return redis.call('get', KEYS[1])" 1 HERE0
    B: EVAL "return {redis.pcall('get', 'HERE0')}" 0
    B: MULTI
    B: GET HERE0
    B: EXEC
    B: MULTI
    B: GET HERE0
    B: DEL HERE0
    B: EXEC
    B: READWRITE
    B: GET HERE0`,
  'several slots': `
    MGET HERE0 HERE1
    DEL HERE0 THERE0
    BLPOP HERE0 HERE1 1
    SSUBSCRIBE HERE0 HERE1
    EVAL "return 1" 2 HERE0 HERE1
    SORT HERE0 STORE HERE1
    ZUNIONSTORE HERE0 1 HERE1
    MSET {HERE0}a 1 {HERE0}b 2
    MULTI
    SET HERE0 1
    SET HERE1 2
    EXEC
    DBSIZE`,
  'walks and flushes': `
    SET HERE0 v
    B: SET THERE0 v
    ${[
      'DBSIZE',
      'KEYS *',
      'SCAN 0 COUNT 100',
      'SCAN 0 TYPE hash COUNT 100',
      'SCAN 0 COUNT 20000',
      'RANDOMKEY',
      'INFO keyspace',
      'CLUSTER COUNTKEYSINSLOT SLOT0',
      'CLUSTER GETKEYSINSLOT SLOT0 5',
      `EVAL "return redis.call('keys', '*')" 0`,
      `EVAL "return redis.call('scan', 0, 'count', 100)" 0`,
      'MULTI',
      'DBSIZE',
      'EXEC',
    ]
      .map((line) => `${line}\nB: ${line}`)
      .join('\n')}
    EVAL "return redis.call('dbsize')" 1 HERE0
    FLUSHDB ASYNC
    GET HERE0
    B: GET THERE0
    B: DBSIZE`,
  'one database': `
    SELECT 0
    SELECT 1
    SELECT 99
    SELECT x
    SWAPDB 0 x
    SET HERE0 v
    MOVE HERE0 1
    MOVE HERE0 x
    COPY HERE0 {HERE0}b DB 1
    COPY HERE0 {HERE0}b DB 0
    EVAL "return redis.pcall('select', 1)" 0
    EVAL "return redis.pcall('move', KEYS[1], 1)" 1 HERE0
    CONFIG GET databases`,
  'the role': `
    B: ROLE
    B: INFO cluster
    B: REPLICAOF NO ONE
    B: CONFIG GET cluster-enabled`,
  scripts: `
    EVAL "return redis.call('set', 'HERE0', 1)" 0
    B: EVAL "return redis.pcall('get', 'HERE0').err" 0
    EVAL_RO "return redis.call('get', 'HERE0')" 1 HERE1
    EVAL "#!lua flags=no-cluster\\nreturn 1" 0`,
  'subscribers of another master': `
    HELLO 2
    SUBSCRIBE news
    PSUBSCRIBE n*
    SSUBSCRIBE HERE0
    B: PUBSUB NUMSUB news
    B: PUBSUB CHANNELS
    B: PUBSUB NUMPAT
    B: PUBSUB SHARDCHANNELS
    B: PUBSUB SHARDNUMSUB HERE0
    B: PUBLISH news 1
    B: EVAL "return redis.call('publish', 'news', 2)" 0`,
};

/** B is a master in these, because only Redis's replicas refuse writes that name no key. */
const SCRIPTS_OF_MASTERS: Readonly<Record<string, Script>> = {
  'flushes of another master': `
    SET HERE0 v
    B: SET THERE0 v
    B: FLUSHALL
    B: DBSIZE
    GET HERE0
    B: SET THERE0 v
    B: MULTI
    B: FLUSHDB
    B: EXEC
    B: DBSIZE`,
  'a script that writes to another master': `
    B: EVAL "return redis.pcall('set', 'HERE0', 2).err" 0`,
  'a library for every master': `
    FUNCTION FLUSH
    FUNCTION LOAD ${LIBRARY}
    B: FUNCTION LOAD ${LIBRARY}
    FUNCTION LOAD ${LIBRARY}
    B: FUNCTION LOAD ${LIBRARY}
    FCALL f 1 HERE0
    FUNCTION DELETE lib
    B: FUNCTION DELETE lib
    FUNCTION DELETE lib
    B: FUNCTION DELETE lib`,
};

/** Starts a Redis Cluster. `owners` has the index of each slot's master. A node without slots is a replica. */
async function redisCluster(servers: RedisServer[], owners: readonly number[]): Promise<void> {
  const buses = await freePorts(3);
  for (const [i, bus] of buses.entries()) {
    const server = await RedisServer.start(
      '--cluster-enabled',
      'yes',
      '--cluster-port',
      String(bus),
      '--repl-diskless-sync-delay',
      '0',
      '--repl-ping-replica-period',
      '1',
    );
    const slots = owners.flatMap((owner, slot) => (owner === i ? [String(slot)] : []));
    if (slots.length > 0) await server.command('CLUSTER', 'ADDSLOTS', ...slots);
    for (const earlier of servers)
      await earlier.command('CLUSTER', 'MEET', '127.0.0.1', `${server.port}`, `${bus}`);
    servers.push(server);
  }
  for (const server of servers)
    await becomes(server, ['CLUSTER', 'INFO'], /cluster_state:ok.*known_nodes:3/s);
  const replicas = servers.filter((_, i) => !owners.includes(i));
  const id = String(parseReply(await servers[0].command('CLUSTER', 'MYID')));
  for (const replica of replicas) await becomes(replica, ['CLUSTER', 'REPLICATE', id], /^\+OK/);
  // Redis lists a replica only once it has heard that the replica has received something.
  if (replicas.length > 0)
    for (const server of servers) await becomes(server, ['CLUSTER', 'SLOTS'], /^\*1\r\n\*5/);
}

async function replicasCatchUp([master, ...replicas]: readonly Master[]): Promise<void> {
  const offsetOf = async (server: Master): Promise<number> =>
    Number(/master_repl_offset:(\d+)/.exec(await server.command('INFO', 'replication'))![1]);
  const offset = await offsetOf(master);
  for (const replica of replicas) await until(async () => (await offsetOf(replica)) >= offset);
}

async function opened(master: Master): Promise<RespConnection> {
  const connection = await master.connect();
  onTestFinished(() => connection.close());
  return connection;
}

/** A former master serves a pipeline, and redirects only a command that comes alone. */
async function oneByOne(
  connection: { command(...argv: string[]): Promise<string> },
  commands: readonly (readonly string[])[],
): Promise<string[]> {
  const replies: string[] = [];
  for (const argv of commands) replies.push(await connection.command(...argv));
  return replies;
}

describe.each(['no', 'consensus'])('with sharding %s, as a Redis Cluster with the same slots', (sharding) => {
  let cluster: RingCluster;
  let ours: Master[];
  const theirs: RedisServer[] = [];
  let keysOf: string[][];

  beforeAll(async () => {
    cluster = await RingCluster.start(3, { ...PORTED, sharding });
    await stableRing(cluster.nodes);
    ours = await Promise.all(cluster.nodes.map((node) => node.asMaster()));
  });
  afterAll(() => Promise.all([cluster, ...theirs].map((one) => one?.stop())));

  const keys = Array.from({ length: 50 }, (_, i) => `key:${i}`);
  let copiedAt = '';
  const epochs = async (): Promise<string> =>
    (
      await Promise.all(
        ours.map(async (one) => one.port + /my_epoch.*/.exec(await one.command('CLUSTER', 'INFO'))![0]),
      )
    )
      .sort()
      .join();

  /** Waits until the nodes agree on their slots, and gives the same slots to a new Redis Cluster. */
  async function copySlots(): Promise<void> {
    let ports: number[] = [];
    await until(async () => {
      [copiedAt, ports] = [await epochs(), await coordinators(ours[0])];
      ours.sort((a, b) => Number(b.port === ports[0]) - Number(a.port === ports[0]));
      keysOf = ours.map(({ port }) => keys.filter((key) => ports[slotOf(key)] === port));
      for (const [i, master] of ours.entries()) {
        const replies = await oneByOne(
          await opened(master),
          keys.map((key) => ['EXISTS', key]),
        );
        if (keys.filter((_, at) => replies[at][0] === ':').join() !== keysOf[i].join()) return false;
      }
      return new Set(ports).size === (sharding === 'no' ? 1 : 3);
    });
    await Promise.all(theirs.splice(0).map((server) => server.stop()));
    await redisCluster(
      theirs,
      ports.map((port) => ours.findIndex((one) => one.port === port)),
    );
  }

  /**
   * On a busy machine a slow node hands its slots on. A comparison says nothing if that happened during it.
   */
  function withSameSlots(title: string, test: () => Promise<unknown>): void {
    it(title, async () => {
      for (;;) {
        if (copiedAt !== (await epochs())) await copySlots();
        const outcome = test();
        await outcome.catch(() => {});
        if (copiedAt === (await epochs())) return void (await outcome);
      }
    });
  }

  async function expectSame(run: (masters: readonly Master[]) => Promise<string[]>): Promise<string[]> {
    const [found, expected] = await Promise.all(
      [ours, theirs].map(async (masters: readonly Master[]) => {
        for (const master of masters.slice(0, sharding === 'no' ? 1 : 3))
          expect(await master.command('FLUSHALL')).toBe('+OK\r\n');
        for (const master of masters) await becomes(master, ['DBSIZE'], /^:0/);
        const named = (text: string): string =>
          masters.reduce(
            (all, { port }, i) =>
              all.replace(new RegExp(`(?<=127\\.0\\.0\\.1(\r\n)?:)${port}`, 'g'), `master${i}`),
            text,
          );
        return (await run(masters)).map(named);
      }),
    );
    expect(found).toEqual(expected);
    return found;
  }

  for (const [title, script] of Object.entries({ ...SCRIPTS, ...(sharding !== 'no' && SCRIPTS_OF_MASTERS) }))
    withSameSlots(title, async () => {
      const [here, [there = here[2]]] = keysOf;
      const text = script
        .replaceAll('THERE0', there)
        .replaceAll('SLOT0', String(slotOf(here[0])))
        .replace(/HERE(\d)/g, (_, i) => here[i]);
      await expectSame(async (masters) => {
        const clients = { A: await opened(masters[0]), B: await opened(masters[1]) };
        const replies: string[] = [];
        for (const { client, argv } of stepsOf(text)) {
          // A replica's offset counts the bytes of Redis's own stream.
          const reply = (await clients[client].command(...argv)).replace(/(?<=connected\r\n):\d+/, ':offset');
          if (masters === theirs && sharding === 'no') await replicasCatchUp(theirs);
          replies.push(`${client} ${argv}: ${argv[0] === 'HELLO' ? /mode.*modules/s.exec(reply) : reply}`);
        }
        return replies;
      });
    });

  withSameSlots('the roles in CLUSTER NODES, REPLICAS and SHARDS, and in INFO', async () => {
    await expectSame(async (masters) => {
      const ids: string[] = [];
      for (const one of masters) ids.push(String(parseReply(await one.command('CLUSTER', 'MYID'))));
      const rolesIn = (text: string): string[] =>
        [...text.matchAll(/(\w{40}) \S+ (\S+) (\S+) \d+ \d+ \d+ (.*)/g)]
          .map(([, id, flags, master, rest]) => `${ids.indexOf(id)} ${flags} ${ids.indexOf(master)} ${rest}`)
          .sort();
      const found: string[] = [];
      for (const one of masters) {
        found.push(...rolesIn(await one.command('CLUSTER', 'NODES')));
        for (const id of ids) {
          const reply = await one.command('CLUSTER', 'REPLICAS', id);
          found.push(reply.split('\r')[0], ...rolesIn(reply));
        }
        const shards = await one.command('CLUSTER', 'SHARDS');
        found.push(shards.split('\r')[0], ...shards.match(/^(master|replica)$/gm)!.sort());
        found.push(...(await one.command('INFO')).match(/^(role|connected_slaves|master_link_status):.*/gm)!);
      }
      return found;
    });
  });

  withSameSlots('the map of slots, and the mode', async () => {
    await expectSame(async ([, master, other]) => [
      (await master.command('CLUSTER', 'SLOTS'))
        .replace(/[0-9a-f]{40}/g, 'id')
        // The order of replicas means nothing.
        .replace(new RegExp(`:(${master.port}|${other.port})\\b`, 'g'), (port) =>
          sharding === 'no' ? ':replica' : port,
        ),
      ...(await master.command('INFO')).match(/^(redis_mode|role|connected_slaves):.*/gm)!,
      String((await master.command('INFO')).includes(`tcp_port:${master.port}`)),
    ]);
    expect(await cluster.nodes[1].command('CLUSTER', 'SLOTS')).toBe(
      await ours[0].command('CLUSTER', 'SLOTS'),
    );
    expect(await cluster.nodes[1].command('MGET', 'a', 'b')).toBe('*2\r\n$-1\r\n$-1\r\n');
    expect(await cluster.nodes[1].command('INFO')).toContain('redis_mode:standalone');
  });

  withSameSlots('keyspace events come from one master and its replicas, and messages from all', async () => {
    const heard = await expectSame(async (masters) => {
      const listeners = await Promise.all(masters.map(opened));
      for (const listener of listeners)
        await listener.pipeline([
          ['CONFIG', 'SET', EVENTS, 'E$x'],
          ['PSUBSCRIBE', '*'],
        ]);
      await masters[0].command('SET', keysOf[0][0], 'v', 'PX', '50');
      const events = [await listeners[0].next(), await listeners[0].next()];
      if (masters === theirs && sharding === 'no') await replicasCatchUp(theirs);
      await masters[0].command('PUBLISH', 'the', 'end');
      return [...events, ...(await Promise.all(listeners.map((listener) => listener.next())))];
    });
    expect(heard[1]).toContain('expired');
  });

  withSameSlots('random commands', async () => {
    // Damaged arguments make other keys. Their masters' addresses differ between the two clusters.
    const connect = async (master: Master): Promise<RespConnection> => {
      const connection = await master.connect();
      const lone = { command: (...argv: string[]) => pipeline([argv]).then(([reply]) => reply) };
      const pipeline = connection.pipeline.bind(connection);
      connection.pipeline = async (commands) =>
        (await oneByOne(lone, commands)).map((reply) => reply.replace(/(?<=^-MOVED \d+) \S+/, ''));
      return connection;
    };
    const servers = {
      redis: () => connect(theirs[0]),
      ringkv: () => connect(ours[0]),
      resp: 2,
      refusesCrossSlot: false,
    } as const;
    const differences: string[] = [];
    for (let seed = 1; seed <= Number(process.env['DIFFERENTIAL_SEQUENCES'] ?? 20); seed++) {
      const made = sequenceOf(seed, { oneSlot: true, layout: 'three nodes', keyspace: true });
      const [tag] = /\{.+?\}/.exec(made.keys[0])!;
      const commands = made.commands.map((argv) =>
        argv.map((word) => word.replaceAll(tag, `{${keysOf[0][0]}}`)),
      );
      if ((await compare(commands, servers)).kind === 'different')
        differences.push(await report({ ...made, commands }, servers));
    }
    expect(differences).toEqual([]);
  });

  it.skipIf(!process.env['NEWEST_REDIS'])('SUNSUBSCRIBE takes any channel, as in Redis 8', async () => {
    const [bus] = await freePorts(1);
    const redis = await RedisServer.startNewest('--cluster-enabled', 'yes', '--cluster-port', String(bus));
    onTestFinished(() => redis.stop());
    const repliesOf = async (server: Master): Promise<string[]> => {
      const connection = await opened(server);
      return [await connection.command('SUNSUBSCRIBE', 'a', 'b'), await connection.next()];
    };
    for (const master of ours) expect(await repliesOf(master)).toEqual(await repliesOf(redis));
  });

  it('copying tools are told to use the ordinary port', async () => {
    expect(await ours[0].command('KV.IMPORT')).toMatch(/^-ERR .*ordinary port/);
    const tool = new TestProcess(process.execPath, [MAIN, 'export', '--port', `${ours[0].port}`]);
    expect(await tool.ended()).not.toBe(0);
    expect(tool.output).toContain('lists only the keys of one master');
  });
});

it('the ports are named once every member has one', async () => {
  const cluster = await RingCluster.start(3, { sharding: 'consensus' }, undefined, undefined, [
    PORTED,
    PORTED,
  ]);
  onTestFinished(() => cluster.stop());
  const first = await cluster.nodes[0].asMaster();
  const names = (nodes: readonly Master[]) =>
    settles(
      async () => [...new Set(await coordinators(first))].sort().join(),
      (ports) =>
        ports ===
        nodes
          .map(({ port }) => port)
          .sort()
          .join(),
    );
  await names(cluster.nodes);
  await until(async () => {
    const [[node], ports] = [cluster.nodes, await coordinators(first)];
    const own = Array.from({ length: 300 }, (_, i) => `key:${i}`).filter(
      (key) => ports[slotOf(key)] === node.port,
    );
    await (await opened(node)).pipeline(own.map((key) => ['GET', key]));
    return node.process.output.includes('set cluster-client-port on all nodes');
  });
  await cluster.nodes[2].process.stop('SIGKILL');
  await cluster.nodes[2].start(PORTED);
  await names(await Promise.all(cluster.nodes.map((node) => node.asMaster())));
});

it('the port takes the clients of `port` and of `tls-port`, at the announced host', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const { ca, cert, key } = await certificates(folder.path, 'ours');
  const [tlsPort] = await freePorts(1);
  const cluster = await RingCluster.start(1, {
    ...{ ...PORTED, 'tls-port': String(tlsPort), 'announce-host': 'localhost' },
    ...{ 'tls-cert-file': cert, 'tls-key-file': key, 'tls-auth-clients': 'no' },
  });
  onTestFinished(() => cluster.stop());
  const master = await cluster.nodes[0].asMaster();
  expect(await master.command('CLUSTER', 'NODES')).toContain(` localhost:${master.port}@`);
  const client = new Cluster([{ host: '127.0.0.1', port: tlsPort }], {
    redisOptions: { tls: { ca: readFileSync(ca) } },
  });
  onTestFinished(() => client.disconnect());
  expect(await client.client('INFO')).toContain(`laddr=127.0.0.1:${master.port}`);
});

it('without the port, ioredis 5 and 6 and a plain client get each sharded message once after a join', {
  timeout: 180_000,
}, async () => {
  installPackages();
  const cluster = await RingCluster.start(3);
  onTestFinished(() => cluster.stop());
  await stableRing(cluster.nodes);
  const [node] = cluster.nodes;
  const rooms = Array.from({ length: 12 }, (_, i) => `room:${i}`).sort();
  const libraries = ['../', '../programs/'].map((folder) =>
    createRequire(new URL(folder, import.meta.url))('ioredis'),
  );
  const address = { host: '127.0.0.1', port: node.port };
  const clients = [
    ...libraries.map((library) => new library.Cluster([address], { shardedSubscribers: true })),
    new libraries[0](address),
  ];
  const heard = clients.map((): string[] => []);
  const errors: Error[] = [];
  clients[1].on('nodeError', (error: Error) => errors.push(error));
  for (const [i, client] of clients.entries()) {
    onTestFinished(() => client.disconnect());
    client.on('error', () => {}).on('smessage', (room: string) => heard[i].push(room));
    await client.get('ready');
    for (const room of rooms) await client.ssubscribe(room);
  }
  await stableRing([...cluster.nodes, await cluster.join()]);
  const ports = await coordinators(node);
  const knows = ({ slots }: { slots: string[][] }) =>
    rooms.map(slotOf).every((slot) => slots[slot][0].endsWith(`:${ports[slot]}`));
  await settles(
    () => clients.slice(0, 2).map(knows),
    (all) => all.every(Boolean),
  );
  await settles(
    async () => String(parseReply(await node.command('PUBSUB', 'SHARDNUMSUB', ...rooms))),
    (counts) => counts === rooms.map((room) => `${room},3`).join(),
  );
  for (const room of rooms) await node.command('SPUBLISH', room, 'hello');
  await settles(
    () => heard,
    (all) => all.every((one) => one.sort().join() === rooms.join()),
  );
  expect(String(errors)).not.toContain('sunsubscribe');
});
