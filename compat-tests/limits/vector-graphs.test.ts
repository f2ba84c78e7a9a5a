// The graph that a backup, a DUMP or a replica's stream builds for a vector set counts against memory.
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';

/** The graph of so many members takes a little more than 1 MB. */
const MEMBERS = 6500;
const MB = 1 << 20;

let cluster: RingCluster;
let admin: RespConnection;

const booked = (): Promise<number> => admin.figure('ledger_encoding_bytes', 'memory');
const saved = (): Promise<string> => becomes(admin, ['INFO', 'persistence'], /rdb_bgsave_in_progress:0/);

beforeAll(async () => {
  cluster = await RingCluster.start(1, { 'replica-features': 'vectorset' });
  admin = await cluster.nodes[0].connect();
  const add = (i: number): string[] => ['VADD', 'set', 'VALUES', '2', `${i % 97}`, `${i + 1}`, `m${i}`];
  await admin.pipeline(Array.from({ length: MEMBERS }, (_, i) => add(i)));
}, 60_000);
afterAll(() => cluster.stop());

it.each([['BGSAVE'], ['DUMP', 'set']])('%s books the graph while it is built', async (...argv) => {
  const reply = cluster.nodes[0].command(...argv);
  let most = 0;
  let isAnswered = false;
  void reply.then(() => (isAnswered = true));
  for (let isDone = false; !isDone;) {
    const wasAnswered = isAnswered;
    const info = await admin.command('INFO');
    most = Math.max(most, Number(/ledger_encoding_bytes:(\d+)/.exec(info)![1]));
    isDone = wasAnswered && info.includes('rdb_bgsave_in_progress:0');
  }
  expect(await reply).not.toMatch(/^-/);
  expect(most).toBeGreaterThan(MB);
  await settles(booked, (bytes) => bytes === 0);
});

it("a replica's stream books the graph of a set that it sends whole, and ends if that is too large", async () => {
  const replica = connect(cluster.nodes[0].port, '127.0.0.1');
  onTestFinished(() => void replica.destroy());
  let received = '';
  replica.on('data', (bytes) => (received += bytes.toString('latin1')));
  replica.write('PSYNC ? -1\r\n');
  const arrives = (text: string): Promise<unknown> => settles(async () => received.includes(text), Boolean);
  await becomes(admin, ['INFO', 'replication'], /state=online/);
  await admin.command('SET', 'copied', '1');
  await arrives('copied');
  await settles(booked, (bytes) => bytes === 0);
  await admin.command('RENAME', 'set', 'moved');
  let most = 0;
  while (!received.includes('RESTORE')) most = Math.max(most, await booked());
  expect(most).toBeGreaterThan(MB);
  await settles(booked, (bytes) => bytes === 0);
  await admin.command('CONFIG', 'SET', 'max-command-memory', '1mb');
  await admin.command('RENAME', 'moved', 'set');
  await cluster.nodes[0].process.says(/a change cannot be sent \(writing 'set' needs \d+ bytes of memory/);
});

it('a graph beyond max-command-memory fails its backup or DUMP', async () => {
  await admin.command('CONFIG', 'SET', 'max-command-memory', '1mb');
  expect(await admin.command('DUMP', 'set')).toMatch(/^-ERR this needs at least .* max-command-memory/);
  await admin.command('BGSAVE');
  expect(await saved()).toContain('rdb_last_bgsave_status:err');
  await cluster.nodes[0].process.says(/(?<!sent \()writing 'set' needs \d+ bytes of memory/);
  await admin.command('CONFIG', 'SET', 'max-command-memory', 'auto');
  await admin.command('BGSAVE');
  expect(await saved()).toContain('rdb_last_bgsave_status:ok');
});
