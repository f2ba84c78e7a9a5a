import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { say } from '../report.js';
import { type Client, ioredis, ioredisCluster, nodeRedis, nodeRedisCluster } from './clients.js';
import { Load, perSecond, type Span } from './load.js';
import { Progress } from './progress.js';
import { missed, noticed, type Step, stepTables } from './report.js';
import { ChangingRing } from './ring.js';

const HELP = `npm run bench -- elastic [--keys 1000000] [--clients 4] [--depth 4] [--seconds 20] [--load 0.7] [--only move,load,restart,replace] [--rate N]
Three nodes become six and three again while clients take all that the cluster can give (move), and once more while they ask for a share of it (load);
the three are restarted one after the other, and one of them is killed for good and replaced.
The share is of what three or six nodes give at rest, whichever is less: the same clients are there before and after. --rate: so many requests a second
instead, for load without move. Checks every acknowledged write. --only smart: as move, by clients that send each key
to its node. Imbalance is the largest distance of a node's keys from the mean. A broken promise gives exit code 1.
The nodes are in Dynamo mode. The clients are ioredis and node-redis, with about 50 % SET, 45 % GET and 5 % INCR.`;

const FOUNDERS = 3;
const MOST = 6;
const VICTIM = 2;
const PLAIN = [ioredis, nodeRedis];
const SMART = [ioredisCluster, nodeRedisCluster];
/** Those that come and go. */
const LATER = range(MOST).slice(FOUNDERS);
const SUCCESSOR = MOST;
/** A node is away for so long while it is restarted, ms. */
const AWAY_MS = 500;
/** Between two restarts, and before a dead machine is replaced, ms. */
const BETWEEN_MS = 2000;

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    clients: { type: 'string', default: '4' },
    depth: { type: 'string', default: '4' },
    seconds: { type: 'string', default: '20' },
    load: { type: 'string', default: '0.7' },
    rate: { type: 'string' },
    only: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

if (options.help) say(HELP);
else process.exit(await main());

async function main(): Promise<number> {
  const ring = await ChangingRing.start(MOST + 1, FOUNDERS);
  try {
    return await underLoad(ring);
  } finally {
    await ring.end();
  }
}

async function underLoad(ring: ChangingRing): Promise<number> {
  const clients = await connect(ring, range(FOUNDERS));
  const load = new Load(clients, Number(options.keys), Number(options.depth), () => ring.pids);
  say(`filling ${options.keys} keys ...`);
  await load.fill(range(FOUNDERS).map((node) => ring.portOf(node)));
  load.start();
  const steps: Step[] = [];
  const add = (step: Step): void => {
    steps.push(step);
    say(noticed(step));
    for (const [text, count] of load.errors) say(`${count} x ${text}`);
  };
  await pause(BETWEEN_MS);
  const isWanted = (name: string): boolean =>
    options.only === undefined || options.only.split(',').includes(name);
  const change = async (by = ''): Promise<void> => {
    add(await grow(ring, load, by));
    add(await shrink(ring, load, by));
    // Those who are told to go may all be clients of one node by now.
    await load.changeTo(await connect(ring, range(FOUNDERS)));
  };
  if (isWanted('move')) await change();
  if (options.only !== undefined && isWanted('smart')) {
    await load.changeTo(await connect(ring, range(FOUNDERS), SMART));
    await change(', cluster clients');
  }
  if (isWanted('load')) {
    await load.offer(Number(options.rate ?? Number(options.load) * leastAtRest(steps)));
    await change();
    await load.offer(null);
  }
  if (isWanted('restart')) add(await restartAll(ring, load));
  if (isWanted('replace')) add(await replaceDead(ring, load));
  await load.stop();
  say('reading everything ...');
  const lost = await load.verify([ring.portOf(0)]);

  const inSteps = steps.reduce((all, { span }) => all + span.failed, 0);
  const between = load.failures - inSteps;
  const told = [
    ...steps.flatMap(missed),
    ...(between > 0 ? [`${between} commands failed between the steps`] : []),
    ...lost.map((text) => `lost: ${text}`),
    ...load.objections,
  ];
  const sum = `${load.ledger.total.toLocaleString('en')} acknowledged writes, lost: ${lost.length}; failed commands: ${load.failures}.`;
  const table = `${stepTables(steps)}\n\n${Number(options.keys).toLocaleString('en')} keys; ${sum}`;
  say(`\n${table}\n`);
  for (const line of told.slice(0, 50)) say(line);
  return told.length === 0 ? 0 : 1;
}

/**
 * What the cluster gives when nothing moves, with three nodes or six, whichever is less: who asks for more
 * asks too much of one of them.
 */
function leastAtRest(steps: readonly Step[]): number {
  if (steps.length === 0)
    throw new Error(
      'how much is a share of what there is? Give --rate, or let it be measured by --only move,load',
    );
  return Math.min(...steps.flatMap(({ before, after }) => [before, after!].map(perSecond)));
}

/** So many clients of each of these nodes, half of them with either library. */
function connect(ring: ChangingRing, nodes: readonly number[], libraries = PLAIN): Promise<Client[]> {
  return Promise.all(
    nodes.flatMap((node) =>
      range(Number(options.clients)).map((i) => libraries[i % libraries.length](ring.portOf(node))),
    ),
  );
}

/** A client of either kind that can outlive the node, from the moment it serves. */
async function visit(ring: ChangingRing, load: Load, node: number): Promise<void> {
  await ring.serves(node);
  for (const guest of await Promise.all([nodeRedis, ioredisCluster].map((open) => open(ring.portOf(node)))))
    load.invite(guest);
}

/** Three nodes join at once, and have clients as soon as they serve. */
async function grow(ring: ChangingRing, load: Load, by: string): Promise<Step> {
  return moving(ring, load, `3 nodes become 6${by}`, range(MOST), async () => {
    for (const node of LATER) await ring.enter(node);
    await Promise.all(LATER.map((node) => visit(ring, load, node)));
  });
}

/** Those three leave again, with clients that are told where to go, or find it out. */
async function shrink(ring: ChangingRing, load: Load, by: string): Promise<Step> {
  return moving(ring, load, `6 nodes become 3${by}`, range(FOUNDERS), async () => {
    for (const node of LATER) await ring.ask(node, 'KV.LEAVE');
  });
}

/** A change of the ring from its beginning to its end. */
async function moving(
  ring: ChangingRing,
  load: Load,
  name: string,
  nodes: readonly number[],
  begin: () => Promise<void>,
): Promise<Step> {
  const before = await atRest(load);
  const had = await ring.streamedKeys(range(FOUNDERS));
  const from = await ring.places(0);
  const many = (await ring.view(0)).members.length;
  const progress = new Progress(load);
  const span = await load.during(async () => {
    await begin();
    await ring.becomes(nodes, (view) => progress.saw(view));
  });
  const to = await ring.places(0);
  const copies = [...to].filter((pair) => !from.has(pair)).length;
  const ideal = (to.size * Math.abs(nodes.length - many)) / Math.max(nodes.length, many);
  const after = await atRest(load);
  const keys = (await ring.view(0)).members.map((one) => one.keys);
  const has = await ring.streamedKeys(nodes);
  const received = {
    added: has - had,
    due: (keys.reduce((all, one) => all + one, 0) * ideal) / to.size,
  };
  return {
    name,
    offered: load.offered,
    before,
    after,
    span,
    moved: { copies, ideal },
    received,
    bytes: progress.bytes,
    keys,
  };
}

/** As an upgrade goes: one node after the other is stopped, and started again. */
async function restartAll(ring: ChangingRing, load: Load): Promise<Step> {
  const before = await atRest(load);
  const span = await load.during(async () => {
    for (const node of range(FOUNDERS)) {
      await ring.nodes[node].process.stop('SIGTERM');
      await pause(AWAY_MS);
      await ring.nodes[node].start();
      await ring.becomes(range(FOUNDERS));
      await pause(BETWEEN_MS);
    }
  });
  return { name: 'rolling restart of 3 nodes', offered: load.offered, before, span };
}

/**
 * A machine has died with its disk; a new one takes its place. What the death itself costs is measured by
 * `npm run bench -- faults`; the dead node's own clients have nobody to talk to.
 */
async function replaceDead(ring: ChangingRing, load: Load): Promise<Step> {
  const others = range(FOUNDERS).filter((node) => node !== VICTIM);
  await load.changeTo(await connect(ring, others));
  const name = 'a dead node is replaced';
  const nodes = [...others, SUCCESSOR];
  await ring.nodes[VICTIM].process.stop('SIGKILL');
  rmSync(ring.nodes[VICTIM].dir, { recursive: true });
  await pause(BETWEEN_MS);
  const before = await atRest(load);
  const progress = new Progress(load);
  const span = await load.during(async () => {
    ring.nodes[SUCCESSOR].spawn({ replace: ring.busOf(VICTIM) });
    await ring.becomes(nodes, (view) => progress.saw(view));
  });
  const keys = (await ring.view(0)).members.map((one) => one.keys);
  return { name, offered: load.offered, before, span, bytes: progress.bytes, keys };
}

function atRest(load: Load): Promise<Span> {
  return load.rest(Number(options.seconds) * 1000);
}

function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}
