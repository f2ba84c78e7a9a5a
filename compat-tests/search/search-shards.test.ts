// @module-tag redis
// Indexes on a cluster with shards, beside its other features.
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { createCluster } from 'redis';
import { expect, it, onTestFinished } from 'vitest';
import { connectIoredis } from '../harness/cluster-clients/libraries.js';
import { allAreFull, hasSuccessors, ringFields, stableRing } from '../harness/cluster-sight.js';
import { startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { parseReply, type Reply } from '../harness/replies.js';
import { RedisServer, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const LONG = { timeout: 280_000, tags: ['long'] };
const CREATE =
  'FT.CREATE i PREFIX 1 doc: SCHEMA color TAG n NUMERIC SORTABLE v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2';
const NEAREST = ['FT.SEARCH', 'a', '*=>[KNN 3 @v $v]', ...'NOCONTENT PARAMS 2 v AA DIALECT 2'.split(' ')];
const FIRST_DOCUMENTS = 200;
const ROUND_PAUSE_MS = 20;

type Server = Pick<RingNode, 'connect'>;

/** The first documents are the nearest ones. */
const write = (n: number): string =>
  `HSET doc:${n} color red n ${n} v A${String.fromCharCode(65 + Math.min(n, 25))}`;
const writes = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => write(from + i));

function stopped<Running extends { stop(): Promise<unknown> }>(running: Running): Running {
  onTestFinished(async () => void (await running.stop()));
  return running;
}

/** Fails at any error reply. */
async function send(server: Server, ...commands: (string | string[])[]): Promise<Reply[]> {
  const link = await server.connect();
  const replies = await link.pipeline(commands.map((one) => (Array.isArray(one) ? one : one.split(' '))));
  link.close();
  expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
  return replies.map(parseReply);
}

const fill = (server: Server): Promise<Reply[]> =>
  send(server, CREATE, 'FT.ALIASADD a i', ...writes(0, FIRST_DOCUMENTS));

/** Each kind of read must show exactly the documents from 0 up to this number. */
async function expectDocuments(server: Server, count: number): Promise<void> {
  const [found, sum, nearest, tags, info] = await send(
    server,
    'FT.SEARCH a @color:{red} NOCONTENT SORTBY n LIMIT 0 10000',
    'FT.AGGREGATE a * GROUPBY 0 REDUCE SUM 1 @n AS sum',
    NEAREST,
    'FT.TAGVALS a color',
    'FT.INFO a',
  );
  expect(found).toEqual([count, ...Array.from({ length: count }, (_, n) => `doc:${n}`)]);
  expect([sum, nearest, tags, (info as Reply[]).slice(8, 10)]).toEqual([
    [1, ['sum', String((count * (count - 1)) / 2)]],
    [3, 'doc:0', 'doc:1', 'doc:2'],
    ['red'],
    ['num_docs', count],
  ]);
}

it('every answer is complete while a node is replaced, one leaves, and the shards end', LONG, async () => {
  const cluster = stopped(await RingCluster.start(4));
  const [first, second, leaver, dead] = cluster.nodes;
  await fill(first);
  let [count, isOver] = [FIRST_DOCUMENTS, false];
  const querying = (async (): Promise<void> => {
    for (; !isOver; await pause(ROUND_PAUSE_MS)) {
      await send(count % 2 === 0 ? first : second, write(count++));
      await expectDocuments(count % 2 === 0 ? first : second, count);
    }
  })();
  const changes = (async (): Promise<RingNode> => {
    await dead.process.stop('SIGKILL');
    await until(async () => (await ringFields(first))['members_up'] === '3');
    const heir = await cluster.join(undefined, { replace: `127.0.0.1:${dead.port}` });
    await stableRing([first, second, leaver, heir]);
    await allAreFull([first, second, leaver, heir]);
    await becomes(leaver, ['KV.LEAVE'], /^[+*]/);
    await stableRing([first, second, heir]);
    await becomes(first, ['KV.UNSHARD'], /^[+*]/);
    for (const node of [first, second, heir]) await becomes(node, ['INFO', 'ring'], /ring_mode:unsharded/);
    await stableRing([first, second, heir]);
    return heir;
  })().finally(() => {
    isOver = true;
  });
  const [heir] = await Promise.all([changes, querying]);
  await first.process.stop('SIGKILL');
  await expectDocuments(heir, count);
  await first.start();
  await first.serves();
  await second.process.stop('SIGKILL');
  await expectDocuments(heir, count);
});

it('a site with shards follows the indexes of a source with shards, past a death', LONG, async () => {
  const source = stopped(await startAs('three sharded nodes'));
  const [site] = stopped(await startAs('three sharded nodes')).nodes;
  const [node, victim] = source.nodes;
  const caughtUp = async (mark: string): Promise<void> => {
    await becomes(node, ['MSET', 'mark', mark, 'other mark', mark], /OK/);
    await becomes(site, ['GET', 'mark'], new RegExp(mark));
  };
  await fill(node);
  await send(node, 'FT.CREATE gone PREFIX 1 gone: SCHEMA t TEXT', 'HSET gone:1 t a', 'HSET gone:2 t a');
  const move = stopped(Move.of(node, site));
  const importer = await move.follow();
  await expectDocuments(site, FIRST_DOCUMENTS);

  await hasSuccessors(source.nodes);
  await victim.process.stop('SIGKILL');
  await send(node, ...writes(FIRST_DOCUMENTS, 250), 'FT.DROPINDEX gone DD', 'FT.ALTER i SCHEMA ADD t TEXT');
  await send(node, 'FT.CREATE late PREFIX 1 doc:1 SCHEMA n NUMERIC', 'HSET doc:7 t word');
  await caughtUp('changed');
  const reads = ['FT.SEARCH late * LIMIT 0 0', 'FT.SEARCH a word NOCONTENT', 'EXISTS gone:1 gone:2'];
  await expect.poll(() => send(site, ...reads).catch(String)).toEqual([[111], [1, 'doc:7'], 0]);
  await expectDocuments(site, 250);
  expect(((await send(site, 'FT._LIST'))[0] as string[]).sort()).toEqual(['i', 'late']);

  await send(node, 'FLUSHALL', CREATE, 'FT.ALIASADD a i', ...writes(0, 30));
  await caughtUp('flushed');
  await expect.poll(() => send(site, 'FT._LIST')).toEqual([['i']]);
  expect(await move.ends(0, 'switch')).toContain('switch now');
  await expectDocuments(site, 30);
  expect(importer.output.match(/keys copied/g), importer.output).toHaveLength(1);
});

/** Connects as a replica does, and returns a function that gives all bytes so far. */
function streamOf(port: number): () => string {
  let text = '';
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  onTestFinished(() => void socket.destroy());
  socket.on('data', (more) => {
    text += more;
  });
  socket.write('SYNC\r\n');
  return () => text;
}

it('a replica on either port hears of each change of an index once, unless it lacks search', async () => {
  const { nodes } = stopped(await startAs('three sharded nodes', { 'cluster-client-port': '0' }));
  const [node] = nodes;
  const redis = stopped(await RedisServer.start('--replicaof', '127.0.0.1', String(node.port)));
  await send(node, write(0));
  await becomes(redis, ['EXISTS', 'doc:0'], /^:1/);
  await send(node, CREATE);
  await redis.process.says(/add search to RingKV's setting replica-features/);

  for (const one of nodes) await send(one, 'CONFIG SET replica-features search');
  await send(node, write(1));
  await becomes(redis, ['EXISTS', 'doc:1'], /^:1/);
  const masters = await Promise.all(nodes.map((one) => one.asMaster()));
  const streams = [node, ...masters].map(({ port }) => streamOf(port));
  // Each new replica's snapshot repeats the indexes that exist, also for the other replicas.
  const told = (text: () => string): string =>
    [...text().matchAll(/(FT\.[A-Z_]+)\r\n\$\d+\r\n(\w+)/g)]
      .map(([, command, index]) => `${command} ${index};`)
      .join('')
      .replace(/^(FT._CREATEIFNX i;)+/, '$1');
  let due = '';
  const hear = (change: string): Promise<void> => {
    due += `${change};`;
    return expect.poll(() => streams.map(told)).toEqual(streams.map(() => due));
  };
  await hear('FT._CREATEIFNX i');
  await send(nodes[1], 'FT.CREATE late SCHEMA t TEXT');
  await hear('FT._CREATEIFNX late');
  await send(nodes[1], 'FT.DROPINDEX i');
  await hear('FT._DROPINDEXIFX i');
  await send(node, ...writes(1, 50));
  await becomes(redis, ['DBSIZE'], /^:50/);
});

it('each master on the port for cluster clients searches all shards', async () => {
  const { nodes } = stopped(await startAs('three sharded nodes', { 'cluster-client-port': '0' }));
  const masters = await Promise.all(nodes.map((node) => node.asMaster()));
  const ioredis = await connectIoredis(masters.map(({ port }) => port));
  onTestFinished(() => ioredis.disconnect());
  await send(masters[0], CREATE);
  await send(masters[1], 'FT.ALIASADD a i');
  await send(masters[2], 'FT.ALTER i SCHEMA ADD t TEXT');
  for (const [name, ...words] of writes(0, 40).map((line) => line.split(' ')))
    await ioredis.call(name, words);
  for (const master of masters) await expectDocuments(master, 40);

  const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${masters[0].port}` }] });
  await client.on('error', () => {}).connect();
  onTestFinished(() => client.destroy());
  for (let i = 0; i < masters.length; i++)
    expect(await client.ft.search('a', '@n:[10 19]', { RETURN: 'n' })).toMatchObject({ total: 10 });

  const [[page, cursor]] = (await send(
    masters[0],
    'FT.AGGREGATE a * LOAD 1 n WITHCURSOR COUNT 25',
  )) as Reply[][];
  const [[rest, end]] = (await send(masters[1], `FT.CURSOR READ a ${cursor}`)) as Reply[][];
  expect([new Set([page, rest].flatMap((rows) => (rows as Reply[]).slice(1).map(String))).size, end]).toEqual(
    [40, 0],
  );
  expect(await send(masters[2], 'MULTI', 'FT.SEARCH a * LIMIT 0 0', 'EXEC')).toContainEqual([[40]]);
  await send(masters[2], 'FT.DROPINDEX i DD');
  expect(await send(nodes[0], 'DBSIZE', 'FT._LIST')).toEqual([0, []]);
});
