import { describe, expect, it } from 'vitest';
import type { Transport } from '../../../cluster/rpc/index.js';
import { simulate } from '../simulation.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import * as crashes from './crash-scenes.js';
import { POP_NAMES } from './pop-kinds.js';
import { servicePlan, shardServicePlan } from './service-plan.js';
import * as scenes from './service-scenes.js';

describe('a leader is replaced', () => {
  it.each([
    ['when it freezes', scenes.leaderFreezes],
    ['after hang-timeout when its main thread hangs', scenes.leaderHangs],
    ['when it freezes in a long task', scenes.busyLeaderFreezes],
    ['when it loses power in a long task', scenes.busyLeaderLosesPower],
    ['when it is cut off in a long task', scenes.busyLeaderIsCutOff],
  ])('%s', (_, scene) => expect(scene(1)).toEqual([]));
});

describe('a step', () => {
  it.each([
    ['is given up after its work has ended two leaders', crashes.stepKillsLeaders],
    ['outlives two busy leaders that die together', crashes.leadersDieTogether],
    ['outlives two leaders that die in tasks that began before it', crashes.secondLeaderLingers],
    ['outlives two leaders that were busy before it came', crashes.leadersWereBusy],
    ['waits for a slow leader that is busy', crashes.slowLeaderIsBusy],
  ])('%s', (_, scene) => expect(scene(1)).toEqual([]));
});

it.each(POP_NAMES)('%s gets its element after a loss of the majority', (name) => {
  expect(scenes.majorityLostDuring(name)(1)).toEqual([]);
});

it.each([
  ['a heavy command runs once, and fails nobody', scenes.heavyCommand],
  ['a step gets its reply when a rival has its proposal chosen', scenes.chosenByRival],
  ['a node waits for a busy one that it cannot hear', scenes.busyOutOfReach],
  ['a WATCH that waited at a paused leader is sent again', scenes.queuedAtPausedLeader('WATCH n', 'OK')],
  ['a step that waited at a paused leader is sent again', scenes.queuedAtPausedLeader('INCR m', '1')],
  ['a vote on the users waits for a busy member', scenes.voterIsBusy],
  ['a pop whose outcome cannot be known ends its connection', scenes.outcomeNeverKnown],
  ['XREADGROUP does not begin to wait for a client that has gone', scenes.readerGoes],
  ['a read after a claim in doubt is final, though the leader was busy', scenes.senderGivesUp],
  ['a read after a claim in doubt is final, though a split held the claim back', scenes.firstForwardIsLate],
])('%s', (_, scene) => expect(scene(1)).toEqual([]));

it.each([true, false])('clients of a live majority get no error (unsharded: %s)', (unsharded) => {
  const { violations, popped, world } = simulate(servicePlan({ seed: 1, nodes: 3, minutes: 0.4, unsharded }));
  expect(violations).toEqual([]);
  expect(popped).toBeGreaterThan(0);
  expect(world.service.judged).toBeGreaterThan(50);
});

it('clients of a live majority get no error from a cluster with shards', () => {
  const { violations, popped, world } = simulate(shardServicePlan({ seed: 1, nodes: 4, minutes: 0.3 }));
  expect(violations).toEqual([]);
  expect(world.rings.latest!.shards).toBeGreaterThan(1);
  expect(popped).toBeGreaterThan(0);
  expect(world.service.judged).toBeGreaterThan(50);
});

it('a busy member shows signs of life to a node that waits to join', () => {
  const { world, first } = new ThreeNodes(1, { sharding: 'no' });
  const newcomer = world.addNode({ seeds: [first.address] });
  newcomer.start();
  world.runFor(NOTICED_MS);
  const { node } = newcomer.instance!;
  const { transport } = newcomer as unknown as { transport: Transport };
  const signs = () => transport.signsOf(node.members.peerOf(first.address)!);
  first.work(3 * NOTICED_MS);
  world.runFor(NOTICED_MS);
  const before = signs();
  world.runFor(NOTICED_MS);
  expect(node.ready).toBe(false);
  expect(signs()).toBeGreaterThan(before);
});

it.each([
  ['takes the answer of a stranger with a newer ring', 1, [true]],
  ['ignores the answer of any other stranger', 0, []],
])('a member %s', (_, ahead, due) => {
  const { world, first } = new ThreeNodes(1);
  const { members, calls, topology } = first.instance!.node;
  const stranger = topology.peers[0];
  members.isMember = (peer) => peer !== stranger;
  Object.assign(members.greetings[stranger]!, { epoch: topology.epoch + ahead });
  const answers: boolean[] = [];
  calls.ping(stranger, (isAnswered) => answers.push(isAnswered));
  world.runFor(50);
  expect(answers).toEqual(due);
});
