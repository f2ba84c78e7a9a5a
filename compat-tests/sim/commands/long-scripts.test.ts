import { describe, expect, it } from 'vitest';
import {
  besideWriters,
  brokenLink,
  brokenLinks,
  busyAndKilled,
  claimantFails,
  computedKeys,
  connectionsTakeTurns,
  declinedOnce,
  firstStepOfLeader,
  flushInTheMiddle,
  lateAtOldLeader,
  leaderFails,
  leftAtSlowLeader,
  onBusyMachine,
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

  it('keeps all its writes behind a flush, or none', () => {
    expect(flushInTheMiddle(mode)(1)).toEqual([]);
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

it.each(['unsharded', 'sharded', 'cut into shards'] as const)(
  'a long script on a busy machine does not make its node slow, in a cluster that is %s',
  (mode) => {
    for (const seed of SEEDS) expect(onBusyMachine(mode)(seed)).toEqual([]);
  },
);

it('long scripts end on five nodes of which none reaches all others', () => {
  expect(brokenLinks('unsharded', 5, '0-1 2-3 2-4')(1)).toEqual([]);
});

it.each([
  ['unsharded', 6, '0-1 2-3 4-5'],
  ['sharded', 5, '0-1 2-3 2-4'],
  ['cut into shards', 6, '0-3 1-4 2-5'],
] as const)(
  'long scripts end in a cluster that is %s, of %i nodes without the links %s',
  { tags: ['long'] },
  (mode, nodes, links) => {
    expect(brokenLinks(mode, nodes, links)(1)).toEqual([]);
  },
);

it.each(['dies', 'has a slow disk', 'loses its majority'] as const)(
  'a rival stops waiting for a long script whose leader %s',
  (outage) => expect(claimantFails(outage)(1)).toEqual([]),
);

it.each([
  ['a long script that reaches the last leader finds its way to the next', lateAtOldLeader],
  ['a long script of a slow leader finds its way to the next', leftAtSlowLeader],
  ['a plain write at another node is kept beside those of a long script', plainWriteElsewhere],
  ['a long script causes BUSY late, and can be killed from any node', busyAndKilled],
  ['a long script reads while the disks are full', readsWithFullDisks],
  ['no reader finds a key expired that a long script renews', renewedUnderReaders],
  ['a new leader catches up beside a long script', firstStepOfLeader],
  ['connections take turns in the rounds', connectionsTakeTurns],
])('%s', (_, scene) => {
  expect(scene(1)).toEqual([]);
});
