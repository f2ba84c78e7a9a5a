// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { Balancer } from '../harness/balancer.js';
import { hasSuccessors } from '../harness/cluster-sight.js';
import { agreedPrimary, askSentinel } from '../harness/redis-sentinels.js';
import { RedisServer, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import { bullmq } from '../programs/bullmq-library.js';
import { Followed } from './followed.js';

const restart = (signal: NodeJS.Signals) => async (leader: RingNode) => {
  await leader.process.stop(signal);
  await leader.start();
  await leader.serves();
};
const handOver = (leader: RingNode) =>
  until(async () => (await askSentinel(leader, 'SENTINEL FAILOVER mymaster')) === 'OK');
const CHANGES = [restart('SIGKILL'), restart('SIGTERM'), handOver];

for (const changes of [3, 10])
  it(`a Redis replica stays equal through ${changes} changes of the leader under BullMQ, with one copy`, {
    tags: changes > 3 ? ['long'] : [],
    timeout: 60_000 * changes,
  }, async () => {
    const followed = new Followed({ layout: 'three nodes', programs: [] });
    onTestFinished(() => followed.stop());
    await followed.start({ 'sentinel-port': '0' });
    const { nodes } = followed.cluster;
    const balancer = new Balancer(() => nodes.map(({ port }) => port));
    onTestFinished(() => balancer.close());
    const port = await balancer.listen();
    const redis = await RedisServer.start('--replicaof', '127.0.0.1', String(port));
    onTestFinished(() => redis.stop());
    followed.replicas.push({ server: redis, process: redis.process });

    const { Queue, Worker } = bullmq();
    const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null, retryStrategy: () => 50 };
    const queue = new Queue('jobs', { connection });
    let done = 0;
    // Each job adds the next, so the load never pauses.
    const worker = new Worker(
      'jobs',
      () => queue.add('job', { number: ++done }, { removeOnComplete: 200 }).then(() => 0),
      {
        connection,
        concurrency: 4,
      },
    );
    for (const end of [queue, worker]) end.on('error', () => {});
    onTestFinished(async () => void (await Promise.all([worker.close(true), queue.disconnect()])));

    for (let change = 0; change < changes; change++) {
      await queue.add('job', { number: 0 });
      const wanted = done + 20;
      await until(() => done >= wanted);
      await followed.caughtUp();
      await hasSuccessors(nodes);
      const resumptions = () => redis.process.output.split('Master replication ID changed').length;
      const before = resumptions();
      await CHANGES[change % CHANGES.length](await agreedPrimary(nodes));
      await until(() => resumptions() > before).catch(() => expect.fail(redis.process.output));
    }
    await worker.close(false);
    await followed.mustBeEqual('the jobs');
    expect(redis.process.output.match(/Full resync/g)).toHaveLength(1);
  });
