// @module-tag long
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { allAreFull } from '../harness/cluster-sight.js';
import { damageFiles, emptyLog } from '../harness/damage.js';
import { TestProcess } from '../harness/process.js';
import { parseReply } from '../harness/replies.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';

const KEYS = Array.from({ length: 1000 }, (_, i) => `key:${i}`);

/** The first node's table has a row whose name lies behind all records. */
async function withDamagedName(count: number) {
  const cluster = await RingCluster.start(count);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  // RocksDB cannot compress these values, so the names stand in the file as they are.
  const valueFor = (key: string) =>
    createHash('shake128', { outputLength: 500 }).update(key).digest('binary');
  const pairs = KEYS.flatMap((key) => [key, valueFor(key)]);
  expect(await node.command('KV.AT', 'ALL', 'MSET', ...pairs)).toBe('+OK\r\n');
  await allAreFull(cluster.nodes);
  await node.process.stop();
  await emptyLog(node.dir);
  damageFiles(node.dir, /\.sst$/, (bytes) => {
    const rows = [...bytes.latin1Slice().matchAll(/(?<=\0...)d..\0....key:/gs)];
    if (rows.length > 0) bytes[rows[rows.length >> 2].index] ^= 1;
  });
  await node.start();
  await node.serves();
  return { cluster, node, file: join(node.dir, '..', 'backup.rdb') };
}

async function run({ port }: RingNode, ...words: string[]) {
  const program = new TestProcess(process.execPath, [MAIN, ...words, '--port', String(port)]);
  return { code: await program.ended(), output: program.output };
}

it.runIf(process.platform === 'linux')('walks of a single node report a damaged table', async () => {
  const { node, file } = await withDamagedName(1);
  const failed = { code: 1, output: expect.stringContaining('checksum mismatch') };
  expect(await run(node, 'backup', file)).toEqual(failed);
  expect(existsSync(file)).toBe(false);
  expect(await run(node, 'export')).toEqual(failed);
  expect(await node.command('KEYS', '*')).toMatch(/^-ERR .*checksum mismatch/);
  await node.process.says(/is damaged/);
});

it.runIf(process.platform === 'linux')('walks of a cluster go on at other replicas', async () => {
  const { node, file } = await withDamagedName(3);
  expect(await run(node, 'backup', file)).toEqual({ code: 0, output: expect.stringContaining('1000 keys') });
  expect(parseReply(await node.command('KEYS', '*'))).toHaveLength(KEYS.length);
  expect(new Set((await run(node, 'export')).output.match(/^key:\d+/gm)).size).toBe(KEYS.length);
  await node.process.says(/is damaged/);
  expect(node.process.running).toBe(true);
});
