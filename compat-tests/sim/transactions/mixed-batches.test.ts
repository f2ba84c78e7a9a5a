import { afterEach, expect, it, vi } from 'vitest';
import type { RecordLoan } from '../../../cluster/consensus/index.js';
import { ClusterLevel, hashTagOfSlot, slotOf } from '../../../cluster/ring/index.js';
import { BorrowedReads } from '../../../server/execution/exec/across-shards/mixed-batch.js';
import { andIfLong } from '../../harness/long.js';
import { ClientLink } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { topologyOf } from '../shards/scenes.js';
import { textOf } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import {
  expiryAfterConfirmation,
  expiryBetweenStores,
  overtakenAfterConfirmation,
  READ,
  sceneOfBatch,
  searchAfterConfirmation,
  WRITES,
  walkAfterConfirmation,
  writtenAfterLoan,
} from './mixed-batch-scenes.js';
import { A, B, ROUNDS_MS } from './scenes.js';
import { sharedConnections } from './shared-connections.js';

afterEach(() => vi.restoreAllMocks());

/** Returns a function that lists the shards to which the node has sent steps of a kind since. */
function stepsOf(node: SimNode) {
  const send = vi.spyOn(node.instance!.assembly.transactions, 'send');
  return (kind: string) => send.mock.calls.filter(([, step]) => step.kind === kind).map(([shard]) => shard);
}

it.each(andIfLong([1, 2], [3, 4, 5, 6, 7, 8]))('seed %i: shared connections keep their order', (seed) => {
  const answers = vi.spyOn(BorrowedReads.prototype, 'answer');
  expect(sharedConnections(seed)).toEqual([]);
  expect(answers).toHaveBeenCalled();
});

it.each([
  ['a read sees a write that came between its loan and the storing', writtenAfterLoan],
  ['no transaction overtakes a batch whose reads are confirmed', overtakenAfterConfirmation],
  ['nor does a walk', walkAfterConfirmation],
  ['nor does a search', searchAfterConfirmation],
  ['nor does an expiry', expiryAfterConfirmation],
  ['no key expires between the storing of its parts', expiryBetweenStores],
])('%s', (_, scene) => expect(scene(1)).toEqual([]));

it('a shard that a batch only reads gets no part, unless its value is too long to lend', () => {
  const { scene, sender } = sceneOfBatch(1);
  const own = hashTagOfSlot(topologyOf(sender).firstLive.indexOf(topologyOf(sender).self));
  const far = hashTagOfSlot(13_000);
  scene.ask(sender, `MSET ${READ} r ${own} o ${far} ${'x'.repeat(20_000)}`);
  scene.warm(sender, READ, own, far);
  const shardsWith = stepsOf(sender);
  const reads = [`GET ${A}`, `MGET ${own} ${READ}none ${READ}`, `STRLEN ${far}`, `HGET ${READ} f`];
  expect(scene.ask(sender, ...reads, ...WRITES, ...reads)).toMatch(
    /^nil \[o nil r\] 20000 WRONGTYPE .* 1 1 1 1 1 \[o nil r\] 20000 WRONGTYPE /,
  );
  expect(shardsWith('store')).toEqual([6000, 13_000, 16_383].map((slot) => topologyOf(sender).shardOf(slot)));
});

it('every shard of a batch gets a part while a member does not know guards against walks', () => {
  const { scene, sender } = sceneOfBatch(1);
  topologyOf(sender).clusterLevel = ClusterLevel.WalkGuards - 1;
  const shardsWith = stepsOf(sender);
  expect(scene.ask(sender, ...WRITES, `GET ${READ}`)).toBe('1 1 1 1 nil');
  expect(shardsWith('store')).toHaveLength(3);
});

it.each([
  [WRITES.slice(1), '1 1 1'],
  [[`GET ${B}`, `GET ${A}`, `INCR ${A}`, `MGET ${A} ${B}`, `INCR ${B}`, `GET ${A}`], 'nil nil 1 [1 nil] 1 1'],
])('a few writes need no transaction: %s', (batch, replies) => {
  const { scene, sender } = sceneOfBatch(1);
  const shardsWith = stepsOf(sender);
  expect(scene.ask(sender, ...batch)).toBe(replies);
  expect(shardsWith('store')).toEqual([]);
});

it('a connection seldom borrows while others keep using its keys, and does so again afterwards', () => {
  const { scene, sender, other } = sceneOfBatch(1);
  const link = new ClientLink(sender);
  const send = () => {
    const replies: string[] = [];
    // Keeps the lease.
    scene.ask(sender, `GET ${READ}`);
    link.send(
      [...WRITES, `GET ${READ}`].map((line) => line.split(' ')),
      (all) => replies.push(...all.map(textOf)),
    );
    scene.world.runUntil(() => replies.length > 0);
    expect(replies.join(' ')).toMatch(/^(\d+ ){4}nil$/);
  };
  const loans = vi.spyOn(sender.instance!.assembly.reads.borrowed, 'borrow');
  const release = scene.hold(other, 'order');
  scene.begin(other, 'MULTI', `INCR ${A}`, `INCR ${B}`, 'EXEC');
  for (let i = 0; i < 12; i++) send();
  expect(loans).toHaveBeenCalledTimes(4);
  release();
  scene.world.runFor(ROUNDS_MS);
  for (let i = 0; i < 10; i++) send();
  expect(loans).toHaveBeenCalledTimes(4 + 7);
});

it('a node holds at most 8 MB of borrowed records', () => {
  const { scene, sender } = sceneOfBatch(1);
  scene.ask(sender, `SET ${READ} ${'x'.repeat(15_000)}`);
  const keys = Array(66).fill({ db: COMMANDS_DB, slot: slotOf(READ), key: READ });
  const borrow = () => {
    const loans: (RecordLoan | undefined)[] = [];
    scene.warm(sender, READ);
    sender.instance!.assembly.reads.borrowed.borrow(keys, (loan) => loans.push(loan));
    scene.world.runUntil(() => loans.length > 0);
    return loans[0];
  };
  const loans = Array.from({ length: 9 }, borrow);
  expect(loans.map((loan) => loan?.has(65))).toEqual([...Array(8).fill(true), undefined]);
  loans[0]!.end();
  expect(borrow()!.has(65)).toBe(true);
});
