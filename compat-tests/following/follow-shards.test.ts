// @module-tag redis
// Redis, a second site and Redis's own tools follow a cluster with shards.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { hasSuccessors, KEYS, stableRing } from '../harness/cluster-sight.js';
import { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { waysFromRedis } from '../operating/moving-in.js';
import { commandsIn, Followed } from './followed.js';

const writes = (round: number): string[][] => [
  ...KEYS.slice(0, 12).flatMap((key) =>
    commandsIn(`RPUSH list${key} ${round}; HINCRBY hash${key} f 1; XADD stream${key} * f ${round}
      XGROUP CREATE stream${key} g${round} 0; SET gone${key} 1 PX 50; SELECT 3; INCR ${key}; SELECT 0`),
  ),
  ['SET', `long${round}`, 'x'.repeat(1_200_000)],
  ['SADD', 'large', ...Array.from({ length: 3000 }, (_, i) => `${round} ${i}`)],
];

it('Redis and a second site stay equal through a death, a return and a join, with one copy', {
  timeout: 180_000,
}, async () => {
  const followed = new Followed({ layout: 'three sharded nodes', programs: ['redis-server', 'ringkv'] });
  onTestFinished(() => followed.stop());
  await followed.start({});
  const { cluster, node, replicas } = followed;
  const [, victim] = cluster.nodes;
  await hasSuccessors(cluster.nodes);
  const events = [
    () => followed.play(commandsIn('SELECT 3; FLUSHDB')),
    () => victim.process.stop('SIGKILL'),
    () => victim.start().then(() => hasSuccessors(cluster.nodes)),
    async () => stableRing([...cluster.nodes, await cluster.join()]),
  ];
  for (const [round, event] of events.entries()) {
    await Promise.all([followed.play(writes(round)), event()]);
    await followed.caughtUp();
  }
  await followed.mustBeEqual('all writes');
  for (const { process } of replicas)
    expect(process.output.match(/Full resync|keys copied/g), process.output).toHaveLength(1);
  const move = Move.of(node, replicas[1].server);
  onTestFinished(() => move.stop());
  expect(await move.ends(0, 'switch')).toContain('switch now');
});

function started(line: string, dir: string): TestProcess {
  const program = new TestProcess('sh', ['-c', line.replace(/^redis-server/, 'exec $&')], {}, dir);
  onTestFinished(async () => void (await program.stop('SIGKILL')));
  return program;
}

async function run(line: string, dir: string): Promise<string> {
  const program = started(line, dir);
  expect(await program.ended(), program.output).toBe(0);
  return program.output;
}

it('each master gives its own keys, to `--cluster backup` and on the way back to a Redis Cluster', {
  tags: ['long'],
  timeout: 120_000,
}, async () => {
  const cluster = await startAs('three sharded nodes', { 'cluster-client-port': '0' });
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  const machines = await Promise.all(
    cluster.nodes.map(async (one) => {
      const [{ port: ours }, [port, bus], folder] = [
        await one.asMaster(),
        await freePorts(2),
        temporaryFolder(),
      ];
      onTestFinished(folder.remove);
      const command = (...argv: string[]) => RespConnection.once(port, argv);
      return { ours, port, bus, dir: folder.path, command };
    }),
  );
  const [first] = machines;
  await node.command('MSET', ...KEYS.flatMap((key) => [key, 'old']));

  for (const tool of [
    `backup --follow history --port ${first.ours}`,
    `import redis://127.0.0.1:${first.ours} --merge --port ${node.port}`,
  ]) {
    const refused = started(`exec ${process.execPath} ${MAIN} ${tool}`, first.dir);
    expect([await refused.ended(), refused.output]).toEqual([1, expect.stringContaining('ordinary port')]);
  }
  await run(`redis-cli --cluster backup 127.0.0.1:${first.ours} .`, first.dir);
  const files = readdirSync(first.dir).filter((name) => name.endsWith('.rdb'));
  const checks = await Promise.all(
    files.map((name) => run(`redis-check-rdb ${join(first.dir, name)}`, first.dir)),
  );
  const counts = checks.map((said) => Number(/(\d+) keys read/.exec(said)![1]));
  expect([counts.length, counts.reduce((sum, one) => sum + one)]).toEqual([3, KEYS.length]);

  const carryOut = async (line: string, { ours, port, bus, dir, command }: typeof first) => {
    const redis = line.includes('meet') ? `127.0.0.1 ${first.port} ${first.bus}` : '';
    const words: Record<string, unknown> = { 7379: ours, 7000: port, '10.0.0.1 7000': redis };
    const here = line.replace(/10.0.0.1 7000|7379|7000/g, (word) => String(words[word]));
    if (!line.startsWith('redis-server')) return run(here, dir);
    await started(`${here} --bind 127.0.0.1 --cluster-port ${bus}`, dir).says(/Ready to accept/);
    return line.includes('replicaof') && becomes({ command }, ['INFO', 'replication'], /link_status:up/);
  };
  for (const [i, line] of waysFromRedis('back-to-redis').get('To a Redis Cluster')!.entries()) {
    await Promise.all(machines.map((machine) => carryOut(line, machine)));
    if (i === 0) await node.command('MSET', ...KEYS.slice(100).flatMap((key) => [key, 'new']));
  }
  for (const machine of machines) await becomes(machine, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  const client = new Cluster([{ host: '127.0.0.1', port: first.port }]);
  onTestFinished(() => client.disconnect());
  expect(await Promise.all(KEYS.map((key) => client.get(key)))).toEqual(
    KEYS.map((_, i) => (i < 100 ? 'old' : 'new')),
  );
});
