import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hashTagOfSlot, slotOf, UNSHARDED_CLUSTER_SHARD } from '../../../cluster/ring/index.js';
import { TransactionPartQueue } from '../../../cluster/transactions/index.js';
import { snapshotBetweenTransactions } from '../../../server/execution/backup/whole-transactions.js';
import { andIfLong } from '../../harness/long.js';
import { ClientLink } from '../commands/client-link.js';
import { topologyOf } from '../shards/scenes.js';
import { simulate } from '../simulation.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import {
  A,
  Across,
  B,
  borrowedAroundTransfer,
  DEATHS,
  expiringWatch,
  halfRun,
  lateSender,
  lateSenderDies,
  overtakingRun,
  partAcrossSplit,
  queuedBeforeStored,
  ROUNDS_MS,
  readAroundTransfer,
  senderFails,
  TRANSFER,
  unstoredPart,
  waitingRead,
  writeSkew,
} from './scenes.js';
import { transactionPlan } from './transaction-plan.js';

it.each(andIfLong([1, 2], [3, 4, 5, 6]))('seed %i: shards are strictly serializable', (seed) => {
  const { violations, steps } = simulate(transactionPlan({ seed }));
  expect(violations).toEqual([]);
  expect(steps).toBeGreaterThan(50);
});

describe.each(DEATHS)('a transaction is whole or absent if its sender fails before $kind $tag', (death) => {
  it('by a crash', () => expect(senderFails(1, death, 'crash')).toEqual([]));
  it('by freezing, with long parts', () => expect(senderFails(1, death, 'freeze', 100_000)).toEqual([]));
});

it.each(['store', 'order', 'run'])('a sender that is late to %s gets the replies of one run', (kind) => {
  expect(lateSender(1, kind)).toEqual([]);
});

it.each([
  ['no way of reading shows half of a transaction', halfRun],
  ['a transaction that was given up is never ordered', lateSenderDies],
  ['a transaction shows only once all its parts are stored', unstoredPart],
  ['all shards run their parts in one order', overtakingRun],
  ['no command overtakes one that waits for a part', waitingRead],
  ['a read of two shards sees one moment', readAroundTransfer],
  ['so does one from borrowed records', borrowedAroundTransfer],
  ['also if a flush follows', (seed: number) => borrowedAroundTransfer(seed, true)],
  ['a watched key does not change between its check and the run', writeSkew],
  ['a watched key does not expire between its check and the run', expiringWatch],
  ['a pipeline takes effect in its order', queuedBeforeStored],
  [
    'so does one that is a transaction',
    (seed: number) => queuedBeforeStored(seed, true, [`INCR ${A}`, `INCR ${B}`]),
  ],
  ['so do commands that are sent one by one', (seed: number) => queuedBeforeStored(seed, false)],
  ['shards do not split under a queued part', partAcrossSplit],
])('%s', (_, scene) => expect(scene(1)).toEqual([]));

const rounds = ({ world }: Across) =>
  world.nodes.reduce((sum, { instance }) => sum + instance!.assembly.registers.held.taken, 0);

it('reads of several shards store nothing while nobody writes their keys', () => {
  const scene = new Across(1);
  scene.ask(scene.first, `MSET ${A} 1 ${B} 2`);
  scene.world.runFor(ROUNDS_MS);
  const before = rounds(scene);
  const reads = [
    `MGET ${B} ${A}none ${A}`,
    `EXISTS ${A} ${B} ${A}`,
    `GET ${A}`,
    `GET ${B}`,
    `LCS ${A} ${B} LEN`,
  ];
  expect(scene.ask(scene.third, ...reads)).toBe('[2 nil 1] 3 1 2 0');
  expect(rounds(scene)).toBe(before);
});

it('pipelines of small reads, and MGET, take no step', () => {
  const scene = new Across(1);
  const { bystander } = scene;
  const own = hashTagOfSlot(topologyOf(bystander).firstLive.indexOf(topologyOf(bystander).self));
  scene.ask(bystander, `MSET ${A} 1 ${own} 2`, `HSET ${B} f 3`, `SET ${B}long ${'x'.repeat(20_000)}`);
  const reads = [`GET ${A}`, `HGETALL ${B}`, `GET ${B}`, `MGET ${own} ${B}none ${A} ${own}`];
  scene.warm(bystander, A, own, `${B}none`);
  const start = vi.spyOn(bystander.instance!.node.forwarder, 'start');
  expect(scene.ask(bystander, ...reads)).toMatch(/^1 \[f 3\] WRONGTYPE .* \[2 nil 1 2\]$/);
  expect(start).not.toHaveBeenCalled();
  expect(scene.ask(bystander, `GET ${A}`, `STRLEN ${B}long`)).toBe('1 20000');
});

it('fifty clients on the same keys all finish, and every reader sees equal counters', () => {
  const scene = new Across(1);
  const { nodes } = scene.world;
  const often = (lines: string[]) => Array.from({ length: 10 }, () => lines).flat();
  const writers = Array.from({ length: 50 }, (_, i) =>
    scene.send(nodes[i % nodes.length], ...often(TRANSFER)),
  );
  const readers = nodes.map((node) => scene.send(node, ...often([`MGET ${A} ${B}`])));
  const digits = nodes.map((node) => scene.send(node, ...often([`LCS ${A} ${B} IDX`])));
  const pairs = [...writers, ...readers].flatMap((replies) => [...replies().matchAll(/\[(\w+) (\w+)\]/g)]);
  expect(pairs).toHaveLength(540);
  expect(pairs.filter(([, a, b]) => a !== b)).toEqual([]);
  for (const replies of digits)
    expect(replies()).toMatch(/^(\[matches \[(\[\[0 (\d)\] \[0 \3\]\])?\] len \d\] ?){10}$/);
  expect(scene.ask(scene.first, `MGET ${A} ${B}`)).toBe('[500 500]');
});

it('while the first shard has no majority, the commands of other shards go on, also in a pipeline', () => {
  const scene = new Across(1, 6);
  const { world } = scene;
  const dead = world.replicasOf(hashTagOfSlot(UNSHARDED_CLUSTER_SHARD)).slice(0, 2);
  const alive = world.nodes.find((node) => !dead.includes(node))!;
  const tags = [2000, 4000, 6000, 8000, 10_000, 12_000, 14_000, 16_000].map((slot) => hashTagOfSlot(slot));
  const [x, y] = tags.filter((tag) => !dead.every((node) => world.replicasOf(tag).includes(node)));
  for (const node of dead) node.crash();
  world.runFor(NOTICED_MS);
  expect(
    scene.ask(
      alive,
      `INCR ${x}`,
      `INCR ${hashTagOfSlot(UNSHARDED_CLUSTER_SHARD)}`,
      `INCR ${y}`,
      `MGET ${x} ${y}`,
    ),
  ).toMatch(/^1 NOQUORUM .* not applied 1 \[1 1\]$/);
  expect(scene.ask(alive, `MSET ${x} 5 ${y} 5`, `MGET ${x} ${y}`)).toMatch(
    /^NOQUORUM .* not applied \[1 1\]$/,
  );
});

it('a number whose part was lost with its disks holds no later transaction up for ever', () => {
  const scene = new Across(1);
  const { first } = scene;
  const shard = topologyOf(first).shardOf(slotOf(B));
  const requests = [['lost', 0, [[shard, 0, 0]]]] as const;
  first.instance!.assembly.transactions.send(UNSHARDED_CLUSTER_SHARD, { kind: 'order', requests }, () => {});
  scene.world.runFor(ROUNDS_MS);
  expect(scene.ask(first, ...TRANSFER)).toBe('OK QUEUED QUEUED [1 1]');
});

it('a leader rests in a new tenure while all its commands wait for a part', () => {
  const scene = new Across(1);
  const { world } = scene;
  const [leader] = world.replicasOf(B);
  const sender = world.nodes.find((node) => !world.replicasOf(B).includes(node))!;
  const release = scene.hold(sender, 'order');
  const transfer = scene.begin(sender, ...TRANSFER);
  const { load } = TransactionPartQueue.prototype;
  let loads = 0;
  const spy = vi.spyOn(TransactionPartQueue.prototype, 'load').mockImplementation(function (
    this: TransactionPartQueue,
    text,
  ) {
    if (++loads > 1000) throw new Error('the leader spins');
    load.call(this, text);
  });
  onTestFinished(() => spy.mockRestore());
  const later = scene.begin(sender, `INCR ${B}`);
  leader
    .instance!.assembly.registers['leaders'].get(topologyOf(leader).shardOf(slotOf(B)))!
    .replicasChanged();
  world.runFor(ROUNDS_MS);
  const last = scene.begin(sender, `INCR ${B}`);
  release();
  expect(`${transfer()} ${later()} ${last()}`).toBe('OK QUEUED QUEUED [1 1] 2 3');
  expect(loads).toBeLessThan(50);
});

it('a snapshot waits for a transaction that has run in part', () => {
  const scene = new Across(1);
  const release = scene.hold(scene.bystander, 'run', B);
  scene.begin(scene.bystander, ...TRANSFER);
  const keys: string[] = [];
  let isRead = false;
  snapshotBetweenTransactions(scene.otherThan(scene.bystander).instance!.assembly, false, (snapshot) => {
    if (typeof snapshot === 'string') throw new Error(snapshot);
    const next = () =>
      snapshot.next((_, some, isLast) => {
        keys.push(...some.map(({ key }) => key));
        isRead = isLast;
        if (!isLast) next();
      });
    next();
  });
  scene.world.runFor(ROUNDS_MS);
  release();
  scene.world.runUntil(() => isRead);
  expect(keys).toEqual(expect.arrayContaining([A, B]));
});

it('a command that needs one slot refuses its whole transaction, and names two keys', () => {
  const scene = new Across(1);
  const replies = scene.ask(
    scene.first,
    'MULTI',
    `SET ${A} 1`,
    `RENAME ${A} ${B}`,
    'EXEC',
    `EXISTS ${A} ${B}`,
  );
  expect(replies).toMatch(/CROSSSLOT .*hash tag.*nothing was applied 0$/);
  expect(replies).toContain(`'${A}' and '${B}'`);
});

it('TS.MADD runs the rules of series in two slots of one shard', () => {
  const scene = new Across(1);
  const C = hashTagOfSlot(slotOf(B) - 1);
  scene.ask(scene.first, ...[`${B}s`, `${C}s`, `${C}d`].map((key) => `TS.CREATE ${key}`));
  scene.ask(scene.first, `TS.CREATERULE ${C}s ${C}d AGGREGATION sum 10`, `TS.MADD ${B}s 1 1 ${C}s 1 1`);
  scene.ask(scene.first, 'MULTI', `SET ${A} 1`, `TS.MADD ${B}s 11 1 ${C}s 11 2`, 'EXEC', `TS.ADD ${C}s 21 3`);
  expect(scene.ask(scene.first, `TS.RANGE ${C}d - +`)).toBe('[[0 1] [10 2]]');
});

it('read-only scripts keep their place in a pipeline at SERIAL, and may read any slot in a transaction', () => {
  const scene = new Across(1);
  const read = `EVAL_RO return(redis.call('get',ARGV[1])) 1 ${A} ${A}`;
  const pipeline = [
    'KV.CONSISTENCY READ SERIAL WRITE SERIAL',
    `SET ${A} 1`,
    read,
    `SET ${A} 2`,
    read,
    `SET ${A} 3`,
  ];
  expect(scene.ask(scene.bystander, ...pipeline)).toBe('OK OK 1 OK 2 OK');
  expect(scene.ask(scene.bystander, `WATCH ${B}`, 'MULTI', read, 'EXEC')).toBe('OK OK QUEUED [3]');
  const foreign = read.replace(`1 ${A}`, `1 ${B}`);
  expect(scene.ask(scene.bystander, 'MULTI', foreign, `GET ${A}`, 'EXEC')).toBe('OK QUEUED QUEUED [3 3]');
});

it('a pop takes from the first key that exists', () => {
  const scene = new Across(1);
  const pop = `LMPOP 3 ${A}high ${B}middle ${A}low LEFT`;
  scene.ask(scene.first, `RPUSH ${A}low 3`, `RPUSH ${B}middle 2`, `RPUSH ${A}high 1`);
  expect(scene.ask(scene.first, pop, pop, pop, pop)).toBe(
    `[${A}high [1]] [${B}middle [2]] [${A}low [3]] nil`,
  );
  expect(scene.ask(scene.first, `LMPOP 3 ${A} ${B} LEFT`)).toBe('ERR syntax error');
});

it('the commands that a client has sent run although it leaves', () => {
  const scene = new Across(1);
  const link = new ClientLink(scene.bystander);
  for (const key of [A, B, `${A}last`]) link.send([['SET', key, '1']], () => {});
  link.close();
  scene.world.runFor(ROUNDS_MS);
  expect(scene.ask(scene.first, `MGET ${A} ${B} ${A}last`)).toBe('[1 1 1]');
});

it('a snapshot waits for a split of the shards', () => {
  const scene = new Across(1);
  const { assembly } = scene.first.instance!;
  const shards = 2 * topologyOf(scene.first).shards;
  assembly.control.cutIntoShards(shards, () => {});
  scene.world.runUntil(() => assembly.shardingChange.holdsClients);
  let result: unknown;
  snapshotBetweenTransactions(assembly, false, (snapshot) => {
    result = snapshot;
  });
  scene.world.runUntil(() => result !== undefined);
  expect([typeof result, topologyOf(scene.first).shards]).toEqual(['object', shards]);
});
