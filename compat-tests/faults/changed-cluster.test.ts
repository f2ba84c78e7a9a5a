// @module-tag long
// @module-tag redis

import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { families, NOT_ON_CLUSTERS } from '../cases/index.js';
import { differences } from '../cases/run.js';
import { type Script, stepsOf } from '../cases/script.js';
import { scriptCases } from '../cases/scripts.js';
import { compare, report, type Servers } from '../differential/compare.js';
import { sequenceOf } from '../differential/generator.js';
import { IS_LONG } from '../harness/long.js';
import { RedisServer } from '../harness/servers.js';
import { Machines, numbered } from '../operating/machines.js';
import { Workload } from '../workload/workload.js';

/** Random sequences for each node. */
const SEQUENCES = 40;

/** Written cases of each family, and their steps at most. */
const CASES = 3;
const STEPS = 40;

/**
 * Short, and with no answer that depends on how fast it is played. The random sequences ask for times, and
 * are sent at once.
 */
function isTaken([title, script]: readonly [string, Script]): boolean {
  const steps = stepsOf(script);
  const asksForTime = steps.some(({ argv }) => /^p?(ttl|expiretime)$/i.test(argv[0]));
  return steps.length <= STEPS && !asksForTime && !NOT_ON_CLUSTERS.has(title);
}

it('after one node was replaced, one added and one has left, every command family answers as Redis does', {
  timeout: 1_200_000,
}, async () => {
  const machines = new Machines();
  onTestFinished(() => machines.end());
  onTestFailed(() => console.error(machines.logs()));
  await machines.start(numbered(1, 2, 3));
  // operating.test.ts makes the same changes under the workload in every run.
  const workload = IS_LONG ? await Workload.start(machines, { benchmark: true }) : undefined;
  onTestFinished(() => workload?.end());
  const change = (carryOut: () => Promise<void>): Promise<void> => workload?.through(carryOut) ?? carryOut();
  const dies = (): Promise<void> => machines.dies('10.0.0.3');

  await change(async () => {
    await (workload?.despite(dies) ?? dies());
    await machines.run('10.0.0.6', 'ringkv replace 10.0.0.3:16379 --config /etc/ringkv.conf');
    expect(await machines.members()).toEqual(numbered(1, 2, 6));
  });
  await change(async () => {
    await machines.run('10.0.0.4', 'ringkv server --config /etc/ringkv.conf');
    expect(await machines.members()).toEqual(numbered(1, 2, 4, 6));
  });
  await change(async () => {
    await machines.run('10.0.0.1', 'ringkv leave --host 10.0.0.1');
    expect(await machines.ended('10.0.0.1')).toBe(0);
    expect(await machines.members()).toEqual(numbered(2, 4, 6));
  });
  await workload?.end();

  const redis = await RedisServer.start('--databases', '16');
  onTestFinished(() => redis.stop());
  const compared: string[] = [];
  // Commands about the whole database ask one replica of each slot.
  for (const machine of machines.running())
    expect(await machines.command(machine, 'CONFIG', 'SET', 'write-quorum', 'all')).toBe('+OK\r\n');
  for (const [i, machine] of machines.running().entries()) {
    compared.push(`${machine}: ${await answersAsRedis(redis, () => machines.connect(machine), i)}`);
  }
  console.info([workload?.figures() ?? 'without load', ...compared].join('\n'));
});

/** Written cases of all families, and random commands. Says how much was compared. */
async function answersAsRedis(redis: RedisServer, ringkv: Servers['ringkv'], node: number): Promise<string> {
  const resp = node % 2 === 0 ? 2 : 3;
  const servers: Servers = { redis: () => redis.connect(), ringkv, resp, refusesCrossSlot: true };
  const cases = Object.values({ ...families, scriptCases }).flatMap((family) =>
    Object.entries(family).filter(isTaken).slice(0, CASES),
  );
  for (const [title, script] of cases) expect(await differences(script, servers), title).toEqual([]);
  let commands = 0;
  for (let seed = node * SEQUENCES; seed < (node + 1) * SEQUENCES; seed++) {
    const sequence = sequenceOf(seed, { oneSlot: true, layout: 'three sharded nodes', keyspace: true });
    const { kind } = await compare(sequence.commands, servers);
    if (kind === 'different') expect.fail(await report(sequence, servers));
    if (kind === 'same') commands += sequence.commands.length;
  }
  expect(commands).toBeGreaterThan(SEQUENCES * 10);
  return `${cases.length} written cases and ${commands} random commands in RESP${resp} answered as by Redis`;
}
