// @module-tag long
// @module-tag redis
// Moving away from a Redis that has replicas, Sentinels or a cluster.
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Balancer } from '../harness/balancer.js';
import { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { RedisCluster } from '../harness/redis-cluster.js';
import { RedisSentinels } from '../harness/redis-sentinels.js';
import { RedisServer } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';
import { bullmq, type Job } from '../programs/bullmq-library.js';
import { applied, PROMPT_SOURCE } from './writers.js';

const SLOW = { timeout: 180_000 };
const HOST = '127.0.0.1';

function stopped<Running extends { stop(): Promise<unknown> }>(running: Running): Running {
  onTestFinished(async () => void (await running.stop()));
  return running;
}

async function masterAndReplica(...ofReplica: string[]) {
  const master = stopped(await RedisServer.start(...PROMPT_SOURCE));
  const replica = stopped(
    await RedisServer.start(...PROMPT_SOURCE, '--replicaof', HOST, `${master.port}`, ...ofReplica),
  );
  await becomes(master, ['INFO', 'replication'], /state=online/);
  return { master, replica };
}

async function expectHeld(server: RedisServer) {
  const link = await server.connect();
  await link.command('CLIENT', 'SETNAME', 'late');
  link.send('SET b late\r\n');
  await becomes(server, ['CLIENT', 'LIST'], /name=late .*flags=b /);
  link.close();
}

it(
  'BullMQ moves from a Redis with a replica and three Sentinels to three nodes, and does every job once',
  SLOW,
  async () => {
    const { master, replica } = await masterAndReplica();
    const cluster = stopped(await startAs('three nodes'));
    const sentinels = stopped(await RedisSentinels.start(3, master.port, 30_000));
    const tellSentinels = (...words: string[]) =>
      Promise.all(sentinels.ports.map((port) => RespConnection.once(port, ['SENTINEL', ...words])));
    await sentinels.say(/(\+sentinel sentinel.*){2}/s);
    const move = stopped(new Move(`redis+sentinel://${HOST}:${sentinels.ports[0]}/shop`, cluster.nodes[0]));
    // The application goes where the Sentinels send it, until the operator points it at RingKV.
    let moved: number[] | undefined;
    const named = () => (sentinels.processes[1].output.includes('+switch-master') ? replica : master);
    const balancer = new Balancer(() => moved ?? [named().port]);
    const connection = {
      host: HOST,
      port: await balancer.listen(),
      maxRetriesPerRequest: null,
      retryStrategy: () => 50,
    };
    const { Queue, Worker } = bullmq();
    const queue = new Queue('moved', { connection });
    const done: number[] = [];
    const work = async ({ data }: Job) => done.push(data.number);
    const worker = new Worker('moved', work, {
      connection,
      concurrency: 4,
      lockDuration: 3_600_000,
      drainDelay: 1,
    });
    // They report the connections that end with the old server.
    for (const end of [queue, worker]) end.on('error', () => {});
    let [added, isAdding] = [0, true];
    const adding = (async () => {
      for (; isAdding; added++) {
        await queue.add('job', { number: added }, { delay: added % 3 === 0 ? 100 : 0 });
        await pause(40);
      }
    })();
    onTestFinished(async () => {
      isAdding = false;
      await Promise.all([worker.close(true), queue.close()]);
      balancer.close();
    });
    const works = (wanted = done.length + 20) => until(() => done.length >= wanted);

    await works();
    const importer = await move.follow();
    await works();
    expect(await move.ends(0, 'switch', '--timeout', '120')).toMatch(
      new RegExp(`switch now.*:${replica.port}`, 's'),
    );
    await tellSentinels('SET', 'shop', 'down-after-milliseconds', '500');
    await sentinels.say(/\+sdown master/);
    await replica.command('REPLICAOF', 'NO', 'ONE');
    await expectHeld(replica);
    moved = cluster.nodes.map(({ port }) => port);
    for (const old of [sentinels, replica, master]) await old.stop();
    await works();
    isAdding = false;
    await adding;

    await expect.poll(() => queue.getJobCounts()).toMatchObject({ completed: added, active: 0, failed: 0 });
    expect(done.toSorted((a, b) => a - b)).toEqual(Array.from({ length: added }, (_, i) => i));
    expect(await importer.ended()).toBe(0);
    console.info(`${added} jobs were done once`);
  },
);

it(
  "follows a Sentinel's master through a failover, and keeps the Sentinels' messages out",
  SLOW,
  async () => {
    const { master, replica } = await masterAndReplica();
    const [node] = stopped(await startAs('one node')).nodes;
    const sentinels = stopped(await RedisSentinels.start(1, master.port, 30_000));
    await sentinels.say(/\+slave/);
    const [port] = sentinels.ports;
    expect(await new Move(`redis+sentinel://${HOST}:${port}/other`, node).ends(1, 'import')).toContain(
      'watches shop',
    );
    const importer = await stopped(new Move(`redis+sentinel://${HOST}:${port}/shop`, node)).follow();
    const listener = await node.connect();
    await listener.command('PSUBSCRIBE', '*');
    for (const channel of ['__sentinel__:hello', 'news']) await master.command('PUBLISH', channel, 'text');
    expect(await listener.next()).toContain('news');
    await becomes(await RespConnection.open(port), ['SENTINEL', 'FAILOVER', 'shop'], /^\+OK/);
    await sentinels.say(/\+promoted-slave/);
    await master.stop();
    await replica.command('SET', 'after', 'the failover');
    await becomes(node, ['GET', 'after'], /the failover/);
    expect(importer.output).toContain('SENTINEL RESET');
  },
);

it('refuses to switch while a Sentinel could promote a replica that cannot be paused', SLOW, async () => {
  const { master } = await masterAndReplica('--requirepass', 'another');
  const [node] = stopped(await startAs('one node')).nodes;
  await stopped(await RedisSentinels.start(1, master.port, 30_000)).say(/\+slave/);
  const move = stopped(Move.of(master, node));
  await move.follow();
  expect(await move.ends(1, 'switch')).toMatch(/cannot be paused.*SENTINEL REMOVE/);
  expect(await master.command('SET', 'k', 'v')).toBe('+OK\r\n');
});

it('holds a replica of a Redis Cluster that takes over after the switch', SLOW, async () => {
  const source = stopped(await RedisCluster.start(...PROMPT_SOURCE, '--repl-ping-replica-period', '1'));
  const move = stopped(Move.of(source.masters[0], stopped(await startAs('one node')).nodes[0]));
  await move.follow();
  await move.ends(0, 'switch');
  await source.replica.command('CLUSTER', 'FAILOVER', 'TAKEOVER');
  await becomes(source.replica, ['GET', 'b'], /^\$-1/);
  await expectHeld(source.replica);
});

it('FAILOVER never picks the importer, which warns of min-replicas-to-write', SLOW, async () => {
  const { master, replica } = await masterAndReplica();
  await master.command('CONFIG', 'SET', 'min-replicas-to-write', '1');
  const importer = await stopped(Move.of(master, stopped(await startAs('one node')).nodes[0])).follow();
  expect(importer.output).toMatch(/warning: .*min-replicas-to-write/);
  await replica.process.freeze();
  await applied(master, importer);
  expect(await master.command('FAILOVER')).toBe('+OK\r\n');
  await pause(1200);
  replica.process.signal('SIGCONT');
  await becomes(master, ['INFO', 'replication'], new RegExp(`master_port:${replica.port}\r`));
});

it('holds a replica that only the Sentinels know of', SLOW, async () => {
  const { master, replica } = await masterAndReplica();
  await stopped(await RedisSentinels.start(1, master.port, 30_000)).say(/\+slave/);
  const move = stopped(Move.of(master, stopped(await startAs('one node')).nodes[0]));
  await move.follow();
  await replica.command('CONFIG', 'SET', 'masterauth', 'wrong');
  await replica.command('CLIENT', 'KILL', 'TYPE', 'master');
  await move.ends(0, 'switch');
  await replica.command('REPLICAOF', 'NO', 'ONE');
  await expectHeld(replica);
});

it('SHUTDOWN of the source does not wait out its timeout for the importer', async () => {
  const master = stopped(await RedisServer.start(...PROMPT_SOURCE, '--shutdown-timeout', '600'));
  await applied(master, await stopped(Move.of(master, stopped(await startAs('one node')).nodes[0])).follow());
  expect(await master.process.stop()).toBe(0);
});
