// @module-tag redis
// A counter of daily visitors: a bitmap of the users who were active, and a HyperLogLog of all who came.

import { rmSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { leaderFirst, stableRing } from '../harness/cluster-sight.js';
import type { RespConnection } from '../harness/connection.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

/** Users' numbers reach this far, so a day's bitmap has a megabyte and is stored in chunks. */
const USERS = 8_000_000;
const VISITS = 40;

const many = <One>(length: number, make: (i: number) => One): One[] =>
  Array.from({ length }, (_, i) => make(i));

/** Some users come on several days. The even days have enough guests for the dense encoding. */
function visitsOn(day: number, hour: number): string[][] {
  const visits = many(VISITS, (i) => {
    const user = ((i + 10 * day + 30 * hour) * 2_654_435_761) % USERS;
    const guests = many(day % 2 === 0 ? 60 : 1, (n) => `guest ${day} ${hour} ${i} ${n}`);
    return [
      ['SETBIT', `active:${day}`, String(user), '1'],
      ['SETBIT', `staff:${day}`, String(user % 160_000), '1'],
      ['PFADD', `visitors:${day}`, String(user), ...guests],
      ...(i === VISITS / 2 ? reportOn(day) : []),
    ];
  });
  return [...visits.flat(), ['PEXPIREAT', `visitors:${day}`, '4102444800000']];
}

const upTo = (day: number, name: string): string[] => many(day + 1, (i) => `${name}:${i}`);

function reportOn(day: number): string[][] {
  return [
    ['BITCOUNT', `active:${day}`],
    ['BITCOUNT', `active:${day}`, '1234567', '-7654', 'BIT'],
    ['BITCOUNT', `staff:${day}`],
    ['BITPOS', `active:${day}`, '1', '300000'],
    ['PFCOUNT', `visitors:${day}`],
    ['PFCOUNT', ...upTo(day, 'visitors')],
  ];
}

function summingUp(day: number): string[][] {
  return [
    ['BITOP', 'OR', 'active:ever', ...upTo(day, 'active')],
    ['BITOP', 'AND', 'active:always', ...upTo(day, 'active')],
    ['PFMERGE', 'visitors:ever', `visitors:${day}`],
    [
      'EVAL',
      "return redis.call('BITCOUNT', KEYS[1]) + redis.call('PFCOUNT', KEYS[2])",
      '2',
      'active:ever',
      'visitors:ever',
    ],
  ];
}

/** Redis caches its estimate in the first 16 bytes of a HyperLogLog, so those are left out. */
function everythingUpTo(day: number): string[][] {
  return [
    ...many(day + 1, reportOn).flat(),
    ...['active:ever', 'active:always', ...upTo(day, 'staff')].map((key) => ['GET', key]),
    ...['visitors:ever', ...upTo(day, 'visitors')].flatMap((key) => [
      ['GETRANGE', key, '16', '-1'],
      ['PFCOUNT', key],
      ['PEXPIRETIME', key],
    ]),
  ];
}

it('a counter of daily visitors gives the answers of Redis through a failover and a refill', async () => {
  const [redis, cluster] = await Promise.all([RedisServer.start(), RingCluster.start(3)]);
  onTestFinished(() => redis.stop());
  onTestFinished(() => cluster.stop());
  const [leader, follower, third] = await leaderFirst(cluster.nodes);
  const [judge, app] = await Promise.all([redis.connect(), follower.connect()]);
  const alike = async (commands: string[][], through: RespConnection = app): Promise<void> => {
    const [got, due] = await Promise.all([through.pipeline(commands), judge.pipeline(commands)]);
    const wrong = commands.flatMap((argv, i) =>
      got[i] === due[i] ? [] : `${argv.slice(0, 4)}: ${got[i].slice(0, 80)} for ${due[i].slice(0, 80)}`,
    );
    expect(wrong).toEqual([]);
  };
  await alike([...visitsOn(0, 0), ...summingUp(0), ...visitsOn(1, 0)]);

  // The leader dies while visits are under way. A SETBIT or PFADD that ran twice would answer differently.
  const [first, ...rest] = visitsOn(1, 1);
  await Promise.all([alike([first]).then(() => leader.process.stop('SIGKILL')), alike(rest)]);
  await alike([...summingUp(1), ...everythingUpTo(1)]);

  rmSync(leader.dir, { recursive: true });
  await Promise.all([leader.start(), alike(visitsOn(2, 0))]);
  await alike([...visitsOn(2, 1), ...summingUp(2)]);
  await leader.process.says(/has finished catching up/);
  await stableRing(cluster.nodes);

  // The refilled node has to vote for these writes, and at last answers from its own disk.
  await third.process.stop('SIGKILL');
  await alike([...visitsOn(2, 2), ...summingUp(2), ...everythingUpTo(2)]);
  const refilled = await leader.connect();
  await alike(everythingUpTo(2), refilled);
  await follower.process.stop('SIGKILL');
  await refilled.command('KV.CONSISTENCY', 'READ', 'ONE');
  await alike(everythingUpTo(2), refilled);
  for (const connection of [judge, app, refilled]) connection.close();
});
