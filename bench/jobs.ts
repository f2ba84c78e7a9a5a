import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { fight } from './queue-under-kills.js';
import { Report, say, whole } from './report.js';
import { type System, systemNamed } from './systems.js';

const HELP = `npm run bench -- jobs [--workers 50] [--jobs 1500] [--every 10] [--systems redis,1-everysec,1,3] [--many 100000] [--seed 1] [--only times|kills]
Workers that wait in BLMOVE get one job every few ms: how long it takes from the push to the worker.
Then --many jobs go through queues on three nodes that are killed at random, half of them at SERIAL: which are lost, and which are given out twice.
These nodes are in Dynamo mode, and a kill ends one or all of them. Workers move each job to a list of their own,
and look there when a reply is missing.`;

const WARM_UP = 300;
/** For the last jobs, ms. */
const LAST_JOBS_WAIT_MS = 10_000;
const QUEUE = '{jobs}';

const { values: options } = parseArgs({
  options: {
    workers: { type: 'string', default: '50' },
    jobs: { type: 'string', default: '1500' },
    every: { type: 'string', default: '10' },
    systems: { type: 'string', default: 'redis,1-everysec,1,3' },
    many: { type: 'string', default: '100000' },
    seed: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
  },
});

/** From the push of each job to its worker, ms, in rising order. */
async function latencies(
  { ports }: System,
  workers: number,
  jobs: number,
  everyMs: number,
): Promise<number[]> {
  const connect = (client: number): Promise<RespConnection> =>
    RespConnection.open(ports[client % ports.length]);
  const pushedAt: number[] = [];
  const took: number[] = [];
  const connections = await Promise.all(Array.from({ length: workers }, (_, i) => connect(i)));
  const running = connections.map(async (connection, i) => {
    for (;;) {
      const reply = await connection.command('BLMOVE', QUEUE, `${QUEUE}:${i}`, 'RIGHT', 'LEFT', '0');
      const now = performance.now();
      const job = Number(reply.split('\r\n')[1]);
      if (!(job >= 0)) throw new Error(reply);
      took[job] = now - pushedAt[job];
      await connection.command('LREM', `${QUEUE}:${i}`, '1', String(job));
    }
  });
  const failed = Promise.race(running);
  const producer = await connect(0);
  const all = WARM_UP + jobs;
  const produce = async (): Promise<void> => {
    const pushes: Promise<string>[] = [];
    for (let job = 0; job < all; job++) {
      pushedAt[job] = performance.now();
      pushes.push(producer.command('LPUSH', QUEUE, String(job)));
      await pause(everyMs);
    }
    await Promise.all(pushes);
    const deadline = performance.now() + LAST_JOBS_WAIT_MS;
    while (Object.keys(took).length < all && performance.now() < deadline) await pause(50);
  };
  await Promise.race([produce(), failed]);
  const missing = all - Object.keys(took).length;
  if (missing > 0) throw new Error(`${missing} jobs were not delivered`);
  for (const one of running) one.catch(() => {});
  for (const connection of [producer, ...connections]) connection.close();
  return took.slice(WARM_UP).sort((a, b) => a - b);
}

async function times(): Promise<void> {
  const report = new Report();
  report.head('system', 'p50 ms', 'p99 ms', 'slowest ms');
  for (const system of options.systems.split(',')) {
    const server = await systemNamed(system);
    try {
      const all = await latencies(
        server,
        Number(options.workers),
        Number(options.jobs),
        Number(options.every),
      );
      const [p50, p99] = [0.5, 0.99].map((part) => all[Math.floor(all.length * part)]);
      report.row(server.name, p50.toFixed(2), p99.toFixed(2), all.at(-1)!.toFixed(1));
    } finally {
      await server.stop();
    }
  }
}

async function kills(): Promise<void> {
  const report = new Report();
  report.head('level', 'jobs', 'seconds', 'nodes killed', 'lost', 'given out twice');
  for (const serial of [false, true]) {
    const told = await fight(serial, Number(options.many) / 2, Number(options.seed));
    const { jobs, seconds, lost, twice } = told;
    const figures = [whole(jobs), seconds.toFixed(0), told.kills, lost, twice];
    report.row(serial ? '`SERIAL`' : 'plain', ...figures);
  }
}

if (options.help) say(HELP);
else {
  if (options.only !== 'kills') await times();
  if (options.only !== 'times') await kills();
}
