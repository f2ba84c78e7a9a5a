// The rows of a search index on a real disk, under the commands that change records in unusual ways.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';

const MANY_FIELDS = Array.from({ length: 3000 }, (_, i) => `field${i} value${i}`).join(' ');
const PATIENCE = { timeout: 30_000 };

function testsOn(count: number): void {
  let cluster: RingCluster;
  let client: RespConnection;

  async function run(...lines: string[]): Promise<void> {
    const replies = await client.pipeline(lines.map((line) => line.split(' ')));
    expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
  }

  /** Returns the total, and then the keys. */
  async function found(index: string, query: string): Promise<string> {
    const reply = await client.command('FT.SEARCH', index, query, 'NOCONTENT', 'DIALECT', '2');
    return reply
      .split('\r\n')
      .filter((line) => /^[^*$]/.test(line))
      .join(' ');
  }

  async function documents(index: string): Promise<number> {
    return Number(/num_docs\r\n(?::|\$\d+\r\n)(\d+)/.exec(await client.command('FT.INFO', index))![1]);
  }

  beforeAll(async () => {
    cluster = await RingCluster.start(count);
    client = await cluster.nodes[0].connect();
    await run(
      ...['h', 'x', 'e'].map(
        (name) => `FT.CREATE ${name} PREFIX 1 ${name}: SCHEMA t TAG INDEXMISSING n NUMERIC a TEXT`,
      ),
      'FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC',
    );
  });

  afterAll(async () => {
    client.close();
    await cluster.stop();
  });

  it('a large hash is found after an increment, a rename and a copy, and not once it is a string', async () => {
    await run(`HSET outside t large n 1 ${MANY_FIELDS}`, 'RENAME outside h:a', 'HINCRBY h:a n 4');
    expect(await found('h', '@n:[5 5]')).toBe(':1 h:a');
    await run('RENAME h:a h:b', 'COPY h:b h:c', 'COPY h:b h:d', 'COPY h:b h:e', 'SET h:d x', 'MOVE h:e 1');
    expect(await found('h', '@t:{large}')).toBe(':2 h:b h:c');
    expect(await documents('h')).toBe(2);
    expect(await client.command('FT.SEARCH', 'h', '@n:[5 5]')).toContain('value2999');
  });

  it('a long JSON document is found after an edit and a rename', async () => {
    await run(`JSON.SET j:a $ {"pad":"${'p'.repeat(700_000)}","n":1}`, 'JSON.NUMINCRBY j:a $.n 1');
    await run('RENAME j:a j:b');
    expect([await found('j', '@n:[2 2]'), await documents('j')]).toEqual([':1 j:b', 1]);
  });

  it('a text of over 4 MB is found', async () => {
    await run(`HSET h:long t long a ${`${'x'.repeat(99)},`.repeat(45_000)}needle`);
    expect([await found('h', 'needle @t:{long}'), await found('h', 'thread')]).toEqual([':1 h:long', ':0']);
    await run('DEL h:long');
  });

  it('keys and fields leave the index when they expire', async () => {
    await run('HSET x:a t soon n 1', 'HSET x:b t soon n 2', 'PEXPIRE x:a 1', 'HPEXPIRE x:b 1 FIELDS 1 t');
    await expect.poll(() => found('x', 'ismissing(@t)'), PATIENCE).toBe(':1 x:b');
    expect([await found('x', '@t:{soon}'), await found('x', '*')]).toEqual([':0', ':1 x:b']);
    await expect.poll(() => documents('x'), PATIENCE).toBe(1);
  });

  it('evicted keys leave the index', async () => {
    await run(
      'DEL h:b h:c j:b',
      ...Array.from({ length: 200 }, (_, i) => `HSET e:${i} t kept pad ${'p'.repeat(10_000)}`),
    );
    for (const node of cluster.nodes)
      await node.command('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-random', 'maxmemory', '1mb');
    const agree = async (): Promise<boolean> => {
      const keys = Number.parseInt((await client.command('KEYS', 'e:*')).slice(1), 10);
      return (
        keys < 120 &&
        keys === (await documents('e')) &&
        (await found('e', '@t:{kept}')).startsWith(`:${keys} `)
      );
    };
    await expect.poll(agree, PATIENCE).toBe(true);
  });
}

describe('on one node', { tags: ['long'] }, () => testsOn(1));
describe('on three nodes', () => testsOn(3));
