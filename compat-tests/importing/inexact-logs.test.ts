// What the files, streams and dumps of Redis's modules leave out, and how imports and exports make up for it.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { encode } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { parseReply } from '../harness/replies.js';
import { RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { key, rdbFile } from '../saved/bytes.js';
import { moduleData, moduleDump, type Part } from '../saved/modules.js';
import { mockSource } from './mock-source.js';
import { ran, succeeded } from './ringkv.js';

const folder = temporaryFolder();
/** Holds the data of the mock source. */
let data: RingNode;
let dataRing: RingCluster;

beforeAll(async () => {
  dataRing = await RingCluster.start(1);
  [data] = dataRing.nodes;
});
afterAll(async () => {
  await dataRing.stop();
  folder.remove();
});

async function run(node: RingNode, ...lines: string[]): Promise<unknown[]> {
  const replies: unknown[] = [];
  for (const line of lines) {
    const reply = await node.command(...line.split(' '));
    expect(reply, line).not.toMatch(/^-/);
    replies.push(parseReply(reply));
  }
  return replies;
}

const logOf = (...lines: string[]): Buffer =>
  Buffer.concat(['SELECT 0', ...lines].map((line) => Buffer.from(encode(line.split(' ')))));

function fileOf(content: Buffer): string {
  const path = join(folder.path, 'input');
  writeFileSync(path, content);
  return path;
}

describe.each(['one node', 'three nodes', 'three sharded nodes'] as const)('%s', (layout) => {
  let ring: RingCluster;
  let node: RingNode;

  beforeAll(async () => {
    ring = await startAs(layout);
    node = ring.nodes.at(-1)!;
  });
  beforeEach(async () => {
    await run(node, 'KV.FOLLOW END', 'FLUSHALL');
    await run(data, 'FLUSHALL');
  });
  afterAll(() => ring.stop());

  const following = (...lines: string[]) => mockSource(rdbFile(9), logOf(...lines), node, data);

  it('a switch fetches the values that the stream has not told, also without the importer', async () => {
    const rule = ['TS.CREATE {a}sums', 'TS.CREATE {a}n', 'TS.CREATERULE {a}n {a}sums AGGREGATION sum 100'];
    const end = ['RENAME {a}n {a}hits', 'PEXPIREAT {a}hits 4000000000000', 'TOPK.RESERVE top 2', 'SET end 1'];
    await run(data, ...rule, ...[5, 150, 160].map((time) => `TS.INCRBY {a}n 1 TIMESTAMP ${time}`), ...end);
    // The other item stands for another draw, and the header is all that Redis tells of a loaded filter.
    await run(data, 'TOPK.ADD top theirs', 'CF.ADD seen item');
    const [[, header]] = (await run(data, 'CF.SCANDUMP seen 0')) as string[][];
    const lines = [...rule, ...Array(3).fill('TS.INCRBY {a}n 1'), ...end, 'TOPK.ADD top ours'];
    const log = Buffer.concat([Buffer.from(encode(['CF.LOADCHUNK', 'seen', '1', header])), logOf(...lines)]);
    const move = await mockSource(rdbFile(9), log, node, data);
    const importer = await move.follow();
    await becomes(node, ['EXISTS', 'end'], /^:1/);
    await becomes(node, ['TOPK.LIST', 'top'], /ours/);
    await importer.stop('SIGKILL');
    expect(await move.ends(0, 'switch')).toContain('4 keys were fetched again');
    const reads = [
      ...['TS.ADD {a}hits 200 0', 'TS.RANGE {a}hits - +', 'TS.RANGE {a}sums - +', 'PEXPIRETIME {a}hits'],
      ...['TOPK.LIST top', 'CF.EXISTS seen item'],
    ];
    expect(await run(node, ...reads)).toEqual(await run(data, ...reads));
  });

  it('a sample that the target refuses in TS.MADD stops the import, with nothing of it applied', async () => {
    const move = await following('TS.CREATE s', 'TS.MADD s 1 1 s 1 2', 'SET later 1');
    expect(await move.ends(1, 'import', '--follow')).toMatch(/cannot be applied: .*DUPLICATE_POLICY/);
    expect(await node.command('TS.GET', 's')).not.toContain(':1');
  });

  it('an export keeps the rules, and their unfinished buckets', async () => {
    const names = ['sum', 'max', 'avg', 'twa', 'count'].map((name) => `{a}${name}`);
    const create = (name: string): string[] => [
      `TS.CREATE ${name}`,
      `TS.CREATERULE {a}s ${name} AGGREGATION ${name.slice(3)} 100 7`,
    ];
    // The rules for `count` and `min` are younger than their bucket.
    await run(data, 'TS.CREATE {a}s', ...names.slice(0, 4).flatMap(create), 'TS.MADD {a}s 10 9 {a}s 110 5');
    await run(data, ...create(names[4]), 'TS.ADD {a}s 120 2', ...create('{a}min'));
    const lines = `(ringkv export --no-users --port ${data.port}) | redis-cli -p ${node.port} --pipe`;
    expect(await succeeded(lines)).toContain('errors: 0');
    const reads = [...names, '{a}min'].map((name) => `TS.RANGE ${name} - +`);
    const later = ['TS.MADD {a}s 130 4 {a}s 300 1', ...reads];
    expect(await run(node, ...later)).toEqual(await run(data, ...later));
  });
});

describe('one node with other settings', () => {
  let ring: RingCluster;
  let node: RingNode;

  beforeAll(async () => {
    ring = await RingCluster.start(1, { 'ts-duplicate-policy': 'last' });
    [node] = ring.nodes;
  });
  beforeEach(async () => {
    await run(node, 'KV.FOLLOW END', 'FLUSHALL');
    await run(data, 'FLUSHALL');
  });
  afterAll(() => ring.stop());

  const imported = (content: Buffer) => ran(`ringkv import ${fileOf(content)} --port ${node.port}`);

  it('gives its duplicate policy to a series of Redis 7 that has none', async () => {
    const saved = (policy: number): string =>
      moduleData('series', 7, ['s', 0, 48, 1, 0, [0], 0, policy, 0, 0, 0, 0]);
    await imported(rdbFile(9, key(7, 'none', saved(0)), key(7, 'own', saved(1))));
    await node.command('RESTORE', 'restored', '0', moduleDump(saved(0)));
    const infos = await run(node, 'TS.INFO none', 'TS.INFO restored', 'TS.INFO own');
    expect(infos.map((info) => /duplicatePolicy,\W?(\w+)/.exec(`${info}`)![1])).toEqual([
      'last',
      'last',
      'block',
    ]);
  });

  it.each([false, true])(
    'goes on with a rule of RedisTimeSeries 1.2 (destination first: %s)',
    async (isFirst) => {
      const saved = (name: string, ...rest: Part[]): string =>
        key(7, name, moduleData('series', 1, [name, 0, 256, 0, 0, ...rest]));
      const keys = [saved('s', 1, 'd', 100, 3, 0, [5], 1, 10, [5]), saved('d', 0, 0)];
      const file = rdbFile(9, ...(isFirst ? keys.reverse() : keys));
      expect((await imported(Buffer.concat([file, logOf('TS.ADD s 110 7')]))).code).toBe(0);
      const [, sums] = await run(node, 'TS.ADD s 210 1', 'TS.RANGE d - +');
      expect(`${sums}`.replaceAll('+', '')).toBe('0,5,100,7');
    },
  );

  it('wraps the counters of a logged CMS.MERGE, as the RedisBloom that logged it has', async () => {
    const merge = 'CMS.MERGE c 1 c WEIGHTS 2';
    await imported(logOf('CMS.INITBYDIM c 10 2', 'CMS.INCRBY c x 3000000000', merge));
    expect(await run(node, 'CMS.QUERY c x')).toEqual([[6e9 % 2 ** 32]]);
    expect(await node.command(...`${merge}0`.split(' '))).toContain('overflow');
  });

  it('refuses to follow a Redis whose commands would create other series', async () => {
    const move = await mockSource(rdbFile(9), logOf(), node, data);
    expect(await move.ends(1, 'import', '--follow')).toMatch(
      /source's settings: ts-duplicate-policy "block"$/m,
    );
  });

  it.each([
    ['goes on after a variance that Redis has rounded otherwise', 'out 0 0.015625', 0],
    ['refuses another variance', 'out 0 2', 1],
    ['refuses a sample that differs in its last digits', 'raw 1 100000.10001', 1],
  ])('a switch %s', async (_, sample, code) => {
    await run(data, 'CONFIG SET ts-duplicate-policy last');
    onTestFinished(() => run(data, 'CONFIG SET ts-duplicate-policy block').then());
    const lines = [
      ...['TS.CREATE raw', 'TS.CREATE out', 'TS.CREATERULE raw out AGGREGATION var.p 100'],
      'TS.MADD raw 1 100000.1 raw 2 100000.2 raw 3 100000.4 raw 100 1',
    ];
    await run(data, ...lines, `TS.ADD ${sample}`);
    const move = await mockSource(rdbFile(9), logOf(...lines), node, data);
    await move.follow();
    expect(await move.ends(code, 'switch')).toMatch(code === 0 ? /switch now/ : /differs/);
  });
});
