// Each program here gets the addresses of the Sentinels, and writes until it is killed. It prints `ack N` for each
// acknowledged write, `done N` for each job that its worker has run, and `error TEXT` for each error.
import { setTimeout as pause } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';

const [library, addresses] = process.argv.slice(2);
const sentinels = addresses
  .split(',')
  .map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const name = 'mymaster';
/** Libraries report each lost connection, and then connect again. */
const ignore = () => {};

function ioredis(options) {
  const redis = new Redis(options).on('error', ignore);
  return (number) => redis.sadd(library, number);
}

const WRITERS = {
  ioredis: () => ioredis({ sentinels, name }),
  'ioredis-failover-detector': () => ioredis({ sentinels, name, failoverDetector: true }),
  'ioredis-behind-haproxy': () => ioredis(sentinels[0]),
  async 'node-redis'() {
    const redis = await createSentinel({ name, sentinelRootNodes: sentinels }).on('error', ignore).connect();
    return (number) => redis.sAdd(library, String(number));
  },
  bullmq() {
    const connection = { sentinels, name };
    const queue = new Queue('jobs', { connection }).on('error', ignore);
    new Worker('jobs', async ({ data }) => console.log('done', data.number), { connection }).on(
      'error',
      ignore,
    );
    return (number) => queue.add('job', { number });
  },
};

const write = await WRITERS[library]();
for (let number = 0; ; number++) {
  await write(number).then(
    () => console.log('ack', number),
    (error) => console.log('error', error.message),
  );
  await pause(50);
}
