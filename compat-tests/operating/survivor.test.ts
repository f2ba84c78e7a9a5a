// @module-tag long
// @module-tag redis
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { bulk } from '../harness/replies.js';
import { becomes, until } from '../harness/waiting.js';
import { sections } from './guide.js';
import { Machines, numbered } from './machines.js';

const [A, B, C] = numbered(1, 2, 3);
const SLOW = { timeout: 240_000 };

async function three(settings = {}): Promise<Machines> {
  const machines = new Machines('of the guide');
  onTestFailed(() => console.error(machines.logs()));
  onTestFinished(() => machines.end());
  Object.assign(machines.settings, settings);
  await machines.start([A, B, C]);
  return machines;
}

const statusOf = async (machines: Machines) => (await machines.run(A, `ringkv status --host ${A}`)).text;

it('the recovery from one survivor works as docs/failover.md describes it', SLOW, async () => {
  const machines = await three();
  expect(await statusOf(machines)).toMatch(/^leader \S+:6379; the cluster can lose 1 more node$/m);
  // After a restart the survivor follows. It has voted for the last writes, but does not learn their outcome.
  await machines.stop([A]);
  await machines.start([A]);
  await machines.dies(C);
  const writer = await machines.connect(B);
  let acked = 0;
  while (acked < 50) expect(await writer.command('INCR', 'counter')).toBe(`:${++acked}\r\n`);
  writer.send('INCR counter\r\n');
  await machines.dies(B);
  expect(await statusOf(machines)).toMatch(/^no majority.*force-new-cluster/ms);
  await expect(machines.run(A, `ringkv backup /var/backups/no.rdb --host ${A}`)).rejects.toThrow(
    '--minority',
  );
  await expect(machines.run(A, 'ringkv force-new-cluster --dir /var/lib/ringkv')).rejects.toThrow('in use');

  const [{ blocks }] = sections(readFileSync('docs/failover.md', 'utf8'));
  const said = (await machines.carryOut(blocks.slice(0, 1))).map(({ text }) => text).join('');
  expect(said).toMatch(/1 keys backed up.*writes that only they had are missing/s);
  expect(readFileSync(join(machines.folder.path, A, 'survivor.rdb'), 'latin1')).toContain('counter');
  const survivor = { command: (...argv: string[]) => machines.command(A, ...argv) };
  await becomes(survivor, ['EXISTS', 'counter'], /^:/);
  expect(await survivor.command('INCR', 'counter')).toMatch(/^:5[12]\r/);
  await survivor.command('SET', 'counter', 'new');

  await (await machines.spawn(B)).says(/belongs to another cluster/);
  expect(await statusOf(machines)).toMatch(/^1 of 1 nodes up/);
  await machines.stop([B]);
  for (const machine of [B, C]) rmSync(machines.dataOf(machine), { recursive: true });
  await machines.carryOut(blocks.slice(1));
  await machines.whole();
  expect(await statusOf(machines)).toMatch(/^3 of 3 nodes up.*unsharded/);
  await machines.dies(A);
  expect(await machines.command(B, 'GETSET', 'counter', 'newer')).toBe(bulk('new'));
});

it('status, page, metrics and the error say who cannot vote, and what to do', SLOW, async () => {
  const machines = await three({ 'http-port': '0', databases: '255' });
  await machines.command(B, 'CONFIG', 'SET', 'notify-keyspace-events', 'Ex');
  const databases = ['0', '15', '16', '17', '254'];
  const inEach = async (machine: string, command: (db: string) => string[]) => {
    const replies = await (await machines.connect(machine)).pipeline(
      databases.flatMap((db) => [['SELECT', db], command(db)]),
    );
    return replies.filter((_, i) => i % 2 === 1);
  };
  await inEach(A, (db) => ['SET', 'key', db]);
  await machines.dies(C);
  await machines.dies(B);
  rmSync(machines.dataOf(B), { recursive: true });
  await machines.spawn(B);
  const told = new RegExp(machines.addressOf(`${B}:6379 cannot vote.*start ${C}:6379, with an empty folder`));
  await machines.until(A, ({ votingTrouble }) => Boolean(votingTrouble));
  expect(await statusOf(machines)).toMatch(told);
  for (const machine of [A, B])
    await expect
      .poll(() => machines.command(machine, 'SET', 'a', '1'))
      .toMatch(new RegExp(`^-NOQUORUM.*${told.source}.*not applied\r`));
  const [, port] = await machines.servers.get(A)!.says(/"port":(\d+),"msg":"HTTP is served/);
  const headers = { authorization: `Basic ${btoa(`:${machines.password}`)}` };
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text();
  await expect.poll(() => get('/ready')).toMatch(told);
  expect(JSON.parse(await get('/cluster')).advice[0]).toMatchObject({
    gravity: 'critical',
    text: expect.stringMatching(told),
  });
  expect(await get('/metrics')).toContain(machines.addressOf(`ringkv_member_votes{member="${B}:6379"} 0`));

  await machines.start([C]);
  await until(async () => /can lose 1 more/.test(await statusOf(machines)));
  // The new disk has got the keys of all databases, and the setting of the node that it replaces.
  await machines.stop([A, C]);
  expect(await inEach(B, () => ['KV.AT', 'ONE', 'GET', 'key'])).toEqual(databases.map(bulk));
  expect(await machines.command(B, 'CONFIG', 'GET', 'notify-keyspace-events')).toContain(bulk('xE'));
});
