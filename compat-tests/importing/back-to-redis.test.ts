// @module-tag redis
// The recipe of docs/back-to-redis.md, carried out as it is written.
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Balancer } from '../harness/balancer.js';
import { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { becomes, until } from '../harness/waiting.js';
import { RedisMachine } from '../operating/moving-in.js';
import { bullmq, type Job } from '../programs/bullmq-library.js';

const PAGE = 'back-to-redis';

/** Adds and does jobs all the time. Its connections go to the ports in turn. */
async function application(ports: () => number[]) {
  let turn = 0;
  const balancer = new Balancer(() => [ports()[turn++ % ports().length]]);
  const port = await balancer.listen();
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null, retryStrategy: () => 50 };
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
      do await pause(100);
      while (isAdding && added > done.length + 5);
    }
  })();
  onTestFinished(async () => {
    isAdding = false;
    await Promise.all([worker.close(true), queue.disconnect()]);
    balancer.close();
  });
  return {
    works: (wanted = done.length + 5) => until(() => done.length >= wanted),
    async hasDoneEachJobOnce() {
      isAdding = false;
      await adding;
      await expect.poll(() => queue.getJobCounts()).toMatchObject({ completed: added, active: 0, failed: 0 });
      expect(done.toSorted((a, b) => a - b)).toEqual(Array.from({ length: added }, (_, i) => i));
    },
  };
}

it('BullMQ moves from Redis to three nodes and back, and does every job once', {
  timeout: 180_000,
}, async () => {
  const cluster = await startAs('three nodes');
  onTestFinished(() => cluster.stop());
  const machine = await RedisMachine.start();
  onTestFinished(() => machine.end());
  machine.ringPort = cluster.nodes[1].port;
  const redis = { command: (...argv: string[]) => RespConnection.once(machine.redisPort, argv) };
  let ports = [machine.redisPort];
  const jobs = await application(() => ports);

  const move = Move.of({ port: machine.redisPort }, cluster.nodes[1]);
  onTestFinished(() => move.stop());
  await move.follow();
  await jobs.works();
  expect(await move.ends(1, 'switch', '--back')).toContain('is not a replica');
  await move.ends(0, 'switch');
  ports = cluster.nodes.map(({ port }) => port);
  await machine.carryOut('Keep Redis as a replica', PAGE);
  await becomes(redis, ['INFO', 'replication'], /master_link_status:up/);
  expect(await move.ends(1, 'import', '--follow', '--replace')).toContain('would make a loop');
  await jobs.works();

  await redis.command('CONFIG', 'SET', 'replica-read-only', 'no');
  await redis.command('SET', 'stray', '1');
  expect(await move.ends(1, 'switch', '--back')).toMatch(/database 0 has.*accepts writes again/);
  await redis.command('DEL', 'stray');
  await jobs.works();

  expect((await machine.carryOut('Return', PAGE))[0]).toMatch(/are equal\nswitch now.* at Redis/);
  const [, config] = /config_file:(.*)/.exec(await redis.command('INFO', 'server'))!;
  expect(readFileSync(config, 'utf8')).not.toMatch(/^replicaof/m);
  ports = [machine.redisPort];
  await Promise.all(cluster.nodes.map(({ process }) => process.stop('SIGKILL')));
  await jobs.works();
  await jobs.hasDoneEachJobOnce();
});
