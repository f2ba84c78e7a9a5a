// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { RedisServer, RingCluster, type RingNode } from '../harness/servers.js';
import { Tally } from './ledger.js';
import { TYPES } from './types.js';
import { Workload } from './workload.js';

async function workloadAt({ port }: { readonly port: number }): Promise<Workload> {
  const workload = await Workload.start(
    { addresses: () => [`127.0.0.1:${port}`] },
    { benchmark: true, unsharded: true },
  );
  onTestFinished(() => workload.end());
  await workload.through(async () => {});
  return workload;
}

/** What the workload says to a node whose data is changed behind its back. */
async function objections(damage: (node: RingNode) => Promise<unknown>): Promise<string[]> {
  const cluster = await RingCluster.start(1);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  const workload = await workloadAt(node);
  const checked = workload.held(() => damage(node).then(() => workload.check()));
  return checked.then(
    () => [],
    ({ message }: Error) => message.split('\n'),
  );
}

// Debian's Redis has no fields that expire.
it.runIf(process.env['NEWEST_REDIS'])('the workload expects nothing but what Redis does', async () => {
  const redis = await RedisServer.startNewest();
  onTestFinished(() => redis.stop());
  await workloadAt(redis);
});

it('every activity that leaves data notices when it is lost', { timeout: 300_000 }, async () => {
  const lines = await objections((node) => node.command('FLUSHALL'));
  expect(lines.map((line) => line.split(',')[0])).toEqual([
    ...Object.keys(TYPES),
    ...['counters', 'debits', 'pipelines', 'expiry', 'XREAD', 'BullMQ', 'redis-benchmark'],
  ]);
});

it('half a debit is noticed, and a lock that nobody took', { timeout: 300_000 }, async () => {
  const lines = await objections(async (node) => {
    await node.command('DECR', 'work account 0');
    await node.command('SET', 'work lock', 'of nobody');
  });
  expect(lines).toEqual([
    expect.stringMatching(/^debits.*-1 instead of 0/),
    expect.stringMatching(/^lock.*of nobody/),
  ]);
});

it.each([
  [['done'], null],
  [['done', 'unknown'], null],
  [['unknown'], /lost: \[ 'done' \]/],
  [['done', 'done'], /twice: \[ 'done' \]/],
  [['done', 'refused'], /refused: \[ 'refused' \]/],
])('of three items with these fates, %j are found', (found, objection) => {
  const tally = new Tally();
  for (const fate of ['done', 'refused', 'unknown'] as const) tally.note(fate, fate);
  const check = (): void => tally.check('items', found);
  if (objection === null) expect(check).not.toThrow();
  else expect(check).toThrow(objection);
});
