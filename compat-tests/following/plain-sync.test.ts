// @module-tag redis
// Tools that send SYNC, or PSYNC without `REPLCONF capa eof`.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import { TestProcess } from '../harness/process.js';
import { RedisServer, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const folder = temporaryFolder();
let ring: RingCluster;
let follower: RingNode;
let redis: RedisServer;
beforeAll(async () => {
  ring = await RingCluster.start(3, { sharding: 'auto', 'cluster-client-port': '0' });
  redis = await RedisServer.start('--repl-diskless-sync-delay', '0');
  [, follower] = await leaderFirst(ring.nodes);
  for (const server of [redis, follower])
    await server.command('MSET', 'long', randomBytes(1 << 20).toString('hex'), 'later', 'not yet');
});
afterAll(() => Promise.all([ring?.stop(), redis?.stop()]).then(folder.remove));

function ask({ port }: { port: number }, line: string) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const got = { text: '' };
  socket.on('data', (bytes) => {
    got.text += bytes.toString('latin1');
  });
  socket.write(`${line}\r\n`);
  return got;
}

it.each([
  ['PSYNC ? -1', /^\n*\+FULLRESYNC \w{40} \d+\r\n\n*\$(\d+)\r\n/],
  ['SYNC', /^\n*\$(\d+)\r\n/],
])('%s gets a snapshot with its length, and then the writes, as from Redis', async (line, head) => {
  for (const server of [redis, follower]) {
    const got = ask(server, line);
    await until(() => head.test(got.text));
    const [{ length: start }, length] = head.exec(got.text)!;
    const end = start + Number(length);
    await server.command('SET', 'later', line);
    await until(() => got.text.includes(`later\r\n$${line.length}\r\n${line}\r\n`, end));
    expect(got.text[end]).toBe('*');
    const path = join(folder.path, 'sent');
    writeFileSync(path, got.text.slice(start, end), 'latin1');
    expect(String(execFileSync('redis-check-rdb', [path]))).toContain('2 keys read');
  }
});

it('redis-cli --replica gets the writes, and counts as having acknowledged them', async () => {
  const tool = new TestProcess('stdbuf', ['-oL', 'redis-cli', '-p', `${follower.port}`, '--replica']);
  onTestFinished(async () => void (await tool.stop('SIGKILL')));
  await tool.says(/Logging commands/);
  await follower.command('SET', 'later', 'printed');
  await tool.says(/"SET","later","printed"/);
  await becomes(follower, ['INFO', 'replication'], /psync_replicas:1\r\npsync_lag_bytes:0\r/);
});

it('redis-cli --cluster backup gets all keys from the one master on the port for cluster clients', async () => {
  const [, port] = await follower.process.says(/"port":(\d+)[^\n]*cluster clients are served/);
  const tool = new TestProcess('redis-cli', ['--cluster', 'backup', `127.0.0.1:${port}`, folder.path]);
  expect(await tool.ended(), tool.output).toBe(0);
  const files = readdirSync(folder.path).filter((name) => name.endsWith('.rdb'));
  expect(files).toHaveLength(1);
  expect(String(execFileSync('redis-check-rdb', [join(folder.path, files[0])]))).toContain('2 keys read');
  const refused = ask({ port: Number(port) }, 'PSYNC ? -1');
  await until(() => refused.text.includes('ordinary port'));
});

it("a snapshot's failure comes in place of its length", async () => {
  await follower.command('JSON.SET', 'document', '$', '1');
  onTestFinished(async () => void (await follower.command('DEL', 'document')));
  const [replica, tool] = [ask(follower, 'PSYNC ? -1'), ask(follower, 'SYNC')];
  await until(() => /^-ERR .*add json to/m.test(replica.text) && tool.text.includes('document'));
});
