// Programs parse settings, INFO, KV. replies and the command line's output. Their forms stay as 0.25.0
// has them.
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestProcess } from '../harness/process.js';
import { parseReply, type Reply } from '../harness/replies.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

const OLDER = process.env['BUILD_0_25'];

/** The text without its paths, identifiers, numbers, units and padding. */
function formOf(text: string): string {
  return text
    .replace(/(?<![\w/])\/[^\s,:]+/g, 'PATH')
    .replace(/\b[0-9a-f]{8,}\b/g, '0')
    .replace(/-?\d+(\.\d+)*/g, '0')
    .replace(/0 ?([KMGT]i?B?|B|bytes)\b/g, 'SIZE')
    .replace(/ +/g, ' ')
    .trim();
}

/** Rows of a list may come in any order and number. */
function shapeOf(reply: Reply): string {
  if (typeof reply === 'string')
    return /^[\w+/=-]{24,}$/.test(reply) ? 'TOKEN' : JSON.stringify(formOf(reply));
  if (!Array.isArray(reply)) return reply === null ? 'nil' : 'integer';
  const parts = reply.map(shapeOf);
  return `[${reply.every(Array.isArray) ? [...new Set(parts)].sort() : parts}]`;
}

async function settings(node: RingNode): Promise<string[]> {
  const flat = parseReply(await node.command('CONFIG', 'GET', '*')) as string[];
  return flat.flatMap((name, i) => (i % 2 === 0 ? [`${name} ${formOf(flat[i + 1])}`] : []));
}

async function infoFields(node: RingNode): Promise<string[]> {
  const lines = String(parseReply(await node.command('INFO'))).split('\r\n');
  // Whether a node was asked before its cluster had formed is a matter of chance.
  return lines
    .filter((line) => !/^errorstat_(CLUSTERDOWN|NOQUORUM|TRYAGAIN|LOADING)/.test(line))
    .map((line) => line.replace(/:(.*)/, (_, value) => `:${formOf(value)}`));
}

async function output(node: RingNode, line: string): Promise<string[]> {
  const words = line.replace('FILE', join(node.dir, '..', 'backup.rdb')).split(' ');
  const program = new TestProcess(process.execPath, [node.main, ...words, '--port', String(node.port)]);
  return [`exit code ${await program.ended()}`, ...program.output.split('\n').map(formOf)];
}

describe.runIf(OLDER).each([1, 3])('with %i nodes, 0.25.0 and this release', (count) => {
  let clusters: RingCluster[] = [];
  beforeAll(async () => {
    for (const main of [resolve(OLDER!, 'dist/server/main.js'), MAIN]) {
      // The releases have different defaults for this setting.
      const cluster = await RingCluster.start(count, { appendfsync: 'always' }, undefined, main);
      clusters = [...clusters, cluster];
      await becomes(cluster.nodes[0], ['KV.AT', 'ALL', 'SET', 'key', 'value'], /^\+OK/);
    }
  });
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.stop())));

  /**
   * Each form that a node of the older build gives, one of ours gives too. A passing state, such as "slow",
   * is waited out.
   */
  async function expectKept(formsOf: (node: RingNode) => Promise<string[]>, nodes = count): Promise<void> {
    const lost = async (): Promise<string[]> => {
      const [older, ours] = await Promise.all(
        clusters.map(async (cluster) =>
          (await Promise.all(cluster.nodes.slice(0, nodes).map(formsOf))).flat(),
        ),
      );
      const missing = older.filter((form) => !ours.includes(form));
      const added = ours.filter((form) => !older.includes(form)).map((form) => `ours: ${form}`);
      return missing.length === 0 ? [] : [...new Set([...missing, ...added])];
    };
    await expect.poll(lost, { interval: 300 }).toEqual([]);
  }

  it('give the values of settings in the same format', () => expectKept(settings));

  it('give the fields of INFO in the same format', () => expectKept(infoFields));

  it.each([
    'KV.GET key',
    'KV.MGET key none',
    'KV.SIBLINGS key',
    'KV.WHERE key',
    'KV.CONSISTENCY',
    'KV.IMPORT',
    'KV.NODES',
    'KV.HINTS',
    'KV.HOTKEYS',
    'KV.RING',
    'KV.REPAIR STATUS',
    'KV.SHARD CHECK',
    'KV.FOLLOW STATUS',
    'KV.ROLLBACK',
  ])('answer %s in the same format', (line) =>
    expectKept(async (node) => [shapeOf(parseReply(await node.command(...line.split(' '))))]),
  );

  it.each(
    count > 1
      ? ['status', 'ring']
      : ['status', 'health --ready', 'backup FILE', 'import FILE --replace', 'export'],
  )('print `ringkv %s` in the same format', (line) => expectKept((node) => output(node, line), 1));
});
