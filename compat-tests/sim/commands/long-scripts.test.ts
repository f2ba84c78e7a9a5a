import { describe, expect, it } from 'vitest';
import {
  besideWriters,
  brokenLink,
  busyAndKilled,
  computedKeys,
  connectionsTakeTurns,
  declinedOnce,
  firstStepOfLeader,
  flushInTheMiddle,
  lateAtOldLeader,
  leaderFails,
  leftAtSlowLeader,
  plainWriteElsewhere,
  readsWithFullDisks,
  renewedUnderReaders,
} from './long-script-scenes.js';

const SEEDS = [1, 2];

describe.each(['unsharded', 'sharded'] as const)('a long script in a cluster that is %s', (mode) => {
  it.each(SEEDS)('runs once beside writers of its keys (seed %i)', (seed) => {
    expect(besideWriters(mode)(seed)).toEqual([]);
  });

  it.each(['dies', 'is cut off', 'has a rival'] as const)('takes effect once if its leader %s', (outage) => {
    for (const seed of SEEDS) expect(leaderFails(outage, mode)(seed)).toEqual([]);
  });

  it('reads the keys that it computes in place', () => {
    expect(computedKeys(mode)(1)).toEqual([]);
  });
});

it.each(SEEDS)('a long script takes effect once if its leader hands over (seed %i)', (seed) => {
  expect(leaderFails('hands over')(seed)).toEqual([]);
});

it.each(['unsharded', 'sharded', 'cut into shards'] as const)(
  'a long script that was declined once finds its way to the leader, in a cluster that is %s',
  (mode) => {
    for (const sender of ['next', 'last'] as const) expect(declinedOnce(mode, sender)(1), sender).toEqual([]);
  },
);

it.each(['unsharded', 'sharded', 'cut into shards'] as const)(
  'a long script ends beside a writer across a broken link, in a cluster that is %s',
  (mode) => {
    expect(brokenLink(mode, 'leader', 'next')(1)).toEqual([]);
    expect(brokenLink(mode, 'next', 'last')(1)).toEqual([]);
  },
);

it.each([
  ['a long script that reaches the last leader finds its way to the next', lateAtOldLeader],
  ['a long script of a slow leader finds its way to the next', leftAtSlowLeader],
  ['a flush leaves all writes of a long script or none', flushInTheMiddle],
  ['a plain write at another node is kept beside those of a long script', plainWriteElsewhere],
  ['a long script causes BUSY late, and can be killed from any node', busyAndKilled],
  ['a long script reads while the disks are full', readsWithFullDisks],
  ['no reader finds a key expired that a long script renews', renewedUnderReaders],
  ['a new leader catches up beside a long script', firstStepOfLeader],
  ['connections take turns in the rounds', connectionsTakeTurns],
])('%s', (_, scene) => {
  expect(scene(1)).toEqual([]);
});
