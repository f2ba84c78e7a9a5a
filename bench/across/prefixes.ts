import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { leaderFirst, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import type { RingNode } from '../../compat-tests/harness/servers.js';
import { bullmq } from '../../compat-tests/programs/bullmq-library.js';
import { inTurn, median, untilIdle } from '../measure.js';
import { addJobs } from '../queue-rate.js';
import { Report, say, whole } from '../report.js';
import { ringkv } from '../systems.js';

const QUEUE = 'mail';
const FILL_LIMIT_MS = 600_000;
const PROBE_PAUSE_MS = 2;
const LOOK_MS = 50;
/** The probes run this long before and after each event. */
const MARGIN_MS = 1000;
const FAULT_MS = 2000;

/** In ms: the time of an event, and the longest waits of the probes beside it. */
type Trial = readonly [event: number, otherKeys: number, queue: number];

interface Event {
  readonly happens: (leader: RingNode) => Promise<unknown>;
  /** Whether the leader must be started again afterwards. */
  readonly restarts?: true;
}

const options = new Command('npm run bench -- prefixes')
  .description('How long commands wait while a BullMQ queue gets a new slot prefix, beside a failover.')
  .option('--jobs <n>', 'jobs in the queue', Number, 100_000)
  .option('--rounds <n>', 'events of each kind', Number, 3)
  .option('--save', 'replace the section of RESULTS.md')
  .parse()
  .opts<{ jobs: number; rounds: number; save?: true }>();

// The probes use a follower, to which their writes would otherwise draw the lead.
const ring = await ringkv(3, { 'handover-min-writes': '0' });
try {
  const { jobs } = await addJobs(ring, QUEUE, options.jobs, FILL_LIMIT_MS);
  let changes = 0;
  const events: Event[] = [
    { happens: () => pause(FAULT_MS) },
    { happens: (leader) => change(leader, changes++ % 2 === 0 ? 'bull:*:' : '') },
    fault('SIGKILL'),
    fault('SIGSTOP'),
  ];
  const medians = (await inTurn(events, options.rounds, trial)).map((trials) =>
    [0, 1, 2].map((i) => median(trials.map((each) => each[i]))),
  );
  const report = new Report();
  report.head('longest wait, ms', 'nothing happens', 'keys move', 'leader killed', 'frozen', 'the move, s');
  report.row(
    `other keys / a queue of ${whole(jobs)} jobs`,
    ...medians.map(([, ...waits]) => waits.map(whole).join(' / ')),
    (medians[1][0] / 1000).toFixed(1),
  );
  if (options.save) report.save('prefixes');
} finally {
  await ring.stop();
}

function fault(signal: NodeJS.Signals): Event {
  const happens = (leader: RingNode): Promise<void> => {
    leader.process.signal(signal);
    return pause(FAULT_MS);
  };
  return { happens, restarts: true };
}

async function trial({ happens, restarts }: Event): Promise<Trial> {
  await stableRing(ring.nodes);
  await untilIdle({ ...ring, pids: ring.nodes.map(({ process }) => process.pid) });
  const [leader, follower] = await leaderFirst(ring.nodes);
  const result = await probed(follower, () => happens(leader));
  say(`lasted, other keys, queue: ${result.map(whole).join(', ')} ms`);
  if (restarts) {
    await leader.process.stop('SIGKILL');
    await leader.start();
    await leader.serves();
  }
  return result;
}

async function change(node: RingNode, prefixes: string): Promise<void> {
  say(`estimate: ${parseReply(await node.command('KV.PREFIXES', 'CHECK', prefixes))}`);
  const reply = await node.command('KV.PREFIXES', 'SET', prefixes);
  if (reply !== '+OK\r\n') throw new Error(reply);
  const isOver = async (): Promise<boolean> => {
    const [, inForce, , pending] = parseReply(await node.command('KV.PREFIXES')) as unknown[];
    return inForce === prefixes && pending === null;
  };
  while (!(await isOver())) await pause(LOOK_MS);
}

async function probed(node: RingNode, event: () => Promise<unknown>): Promise<Trial> {
  const queue = new (bullmq().Queue)(QUEUE, { connection: { host: '127.0.0.1', port: node.port } });
  const connection = await node.connect();
  const send = async (...argv: string[]): Promise<void> => {
    const reply = await connection.command(...argv);
    if (reply.startsWith('-')) throw new Error(reply);
  };
  let isOn = true;
  const longest = async (probe: (number: number) => Promise<unknown>): Promise<number> => {
    let most = 0;
    for (let number = 0; isOn; number++) {
      const began = performance.now();
      await probe(number);
      most = Math.max(most, performance.now() - began);
      await pause(PROBE_PAUSE_MS);
    }
    return most;
  };
  const timed = async (): Promise<number> => {
    await pause(MARGIN_MS);
    const began = performance.now();
    await event();
    const lasted = performance.now() - began;
    await pause(MARGIN_MS);
    isOn = false;
    return lasted;
  };
  try {
    await queue.add('job', { number: 0 });
    return await Promise.all([
      timed(),
      longest((i) => (i % 2 === 0 ? send('SET', `session:${i}`, 'x') : send('GET', `session:${i - 1}`))),
      longest((number) => queue.add('job', { number })),
    ]);
  } finally {
    isOn = false;
    connection.close();
    await queue.close();
  }
}
