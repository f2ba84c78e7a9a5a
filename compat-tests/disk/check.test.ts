import { chownSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { damageFiles, databaseOf } from '../harness/damage.js';
import { TestProcess } from '../harness/process.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

let cluster: RingCluster;
let node: RingNode;
beforeEach(async () => {
  cluster = await RingCluster.start(1);
  [node] = cluster.nodes;
});
afterEach(() => cluster.stop());

async function check(): Promise<{ code: number | null; said: string }> {
  const main = resolve('dist/server/main.js');
  const process_ = new TestProcess(process.execPath, [main, 'check', '--dir', node.dir]);
  return { code: await process_.ended(), said: process_.output };
}

const incarnation = (): number => JSON.parse(readFileSync(join(node.dir, 'ringkv.json'), 'utf8')).incarnation;

describe('a log of the database in which a bit has changed while the node was stopped', () => {
  it('fails the check, is reported at the next start, and the node does not vouch for the lost data', async () => {
    const keys = Array.from({ length: 400 }, (_, i) => `key ${i}`);
    // One by one: a record of the log each.
    const writer = await node.connect();
    for (const key of keys) await writer.command('SET', key, 'x'.repeat(500));
    expect(await node.process.stop()).toBe(0);
    const before = incarnation();
    damageFiles(node.dir, /\.log$/, (bytes) => {
      bytes[bytes.length >> 1] ^= 1;
    });
    const { code, said } = await check();
    expect(code).toBe(4);
    expect(said).toMatch(/was damaged \(Corruption: .*\): \d+ bytes of it are lost/);

    await node.start();
    expect(node.process.output).toMatch(/the log of the database in .* are lost.* from a backup/);
    expect(incarnation()).toBe(before + 1);
    const reader = await node.connect();
    const left = (await reader.pipeline(keys.map((key) => ['EXISTS', key]))).filter(
      (one) => one === ':1\r\n',
    );
    expect(left.length).toBeGreaterThan(0);
    expect(left.length).toBeLessThan(keys.length);
    expect(await reader.command('DBSIZE')).toBe(`:${left.length}\r\n`);
    expect(await node.process.stop()).toBe(0);
    expect((await check()).code).toBe(0);
    await node.start();
    expect(node.process.output).not.toContain('are lost');
  });
});

describe('a database of another user', () => {
  it.skipIf(process.geteuid?.() !== 0)(
    'is not opened: its node could not read the files that this would create',
    async () => {
      expect(await node.process.stop()).toBe(0);
      const database = databaseOf(node.dir);
      chownSync(join(database, 'CURRENT'), 65534, 65534);
      const files = readdirSync(database);
      const { code, said } = await check();
      expect(code).toBe(2);
      expect(said).toContain('it belongs to user 65534, not to 0');
      expect(readdirSync(database)).toEqual(files);
    },
  );
});
