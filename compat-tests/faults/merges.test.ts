import { afterAll, beforeAll, expect, it } from 'vitest';
import { becomes } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

/** What happens to one key: commands with `$` in its place, separated by commas. */
interface Story {
  readonly before: string;
  /** At the node that is cut off, after the majority has done its part. */
  readonly minority: string;
  readonly majority: string;
  /** After the heal: commands, and their replies without the lengths of texts and lists. */
  readonly after: Readonly<Record<string, string>>;
}

/** A write of the minority keeps the expiry, which the majority has removed. */
function keeping(before: string, minority: string, read: string, reply: string): Story {
  return {
    before: `${before}, EXPIRE $ 1000`,
    majority: 'PERSIST $',
    minority,
    after: { 'TTL $': ':-1', [read]: reply },
  };
}

/** The minority changes the expiry of a lock that the majority has given to another. */
function lock(minority: string, [former, holder] = ['ada', 'bob']): Story {
  const after = { 'KV.AT SERIAL GET $': holder, 'EXPIRETIME $': ':4000000000' };
  return {
    before: `SET $ ${former} NX EX 1000`,
    majority: `DELIFEQ $ ${former}, SET $ ${holder} NX EXAT 4000000000`,
    minority,
    after,
  };
}

const FIELD = 'FIELDS 1 f';
const READ = 'XREADGROUP GROUP g c STREAMS $ >';
const STORIES: readonly Story[] = [
  keeping('HSET $ a 1', 'HSET $ b 1', 'HLEN $', ':2'),
  keeping('RPUSH $ a', 'RPUSH $ b', 'LLEN $', ':2'),
  keeping('SADD $ a', 'SADD $ b', 'SCARD $', ':2'),
  keeping('ZADD $ 1 a', 'ZADD $ 1 b', 'ZCARD $', ':2'),
  keeping('XADD $ * a 1', 'XADD $ * b 1', 'XLEN $', ':2'),
  keeping('INCR $', 'INCR $', 'GET $', '2'),
  keeping('PFADD $ a', 'PFADD $ b', 'PFCOUNT $', ':2'),
  keeping('SET $ a', 'APPEND $ b', 'GET $', 'ab'),
  keeping('SET $ a', 'SETRANGE $ 1 b', 'GET $', 'ab'),
  keeping('SET $ a', 'SETBIT $ 6 1', 'GET $', 'c'),
  keeping('SET $ a', 'BITFIELD $ SET u8 0 98', 'GET $', 'b'),
  keeping('SET $ a', 'SET $ b KEEPTTL', 'GET $', 'b'),
  keeping('SET $ a', 'MSETEX 1 $ b KEEPTTL', 'GET $', 'b'),
  keeping('SET $ 1', 'INCRBYFLOAT $ 0.5', 'GET $', '1.5'),
  keeping('SET $ 1', 'INCREX $ BYFLOAT 0.5', 'GET $', '1.5'),
  { ...keeping('HSET $ a 1', 'HSET $ b 1', 'HLEN $', ':2'), majority: 'DEL $, HSET $ c 1' },
  ...[
    ['ZADD $ 1.5 m', 'ZINCRBY $ 0.25 m', 'ZSCORE $ m'],
    ['HSET $ f 1.5', 'HINCRBYFLOAT $ f 0.25', 'HGET $ f'],
    ['SET $ 1.5', 'INCRBYFLOAT $ 0.25', 'GET $'],
    ['SET $ 1.5', 'INCREX $ BYFLOAT 0.25', 'GET $'],
  ].map(([before, add, read]) => ({
    before,
    majority: `${add}, ${add}`,
    minority: add,
    after: { [read]: '2.25' },
  })),
  lock('EXPIRE $ 2000'),
  lock('PERSIST $'),
  lock('GETEX $ EX 2000'),
  lock('EXPIRE $ 2000', ['11', '22']),
  {
    before: 'HSET $ f ada',
    majority: 'HSET $ f bob',
    minority: `HEXPIRE $ 1000 ${FIELD}`,
    after: { 'HGET $ f': 'bob', [`HTTL $ ${FIELD}`]: ':-1' },
  },
  ...['HINCRBY $ f 1', 'HINCRBYFLOAT $ f 1', `HSETEX $ KEEPTTL ${FIELD} 2`].map((minority) => ({
    before: `HSETEX $ EX 1000 ${FIELD} 1`,
    majority: `HPERSIST $ ${FIELD}`,
    minority,
    after: { 'HGET $ f': '2', [`HTTL $ ${FIELD}`]: ':-1' },
  })),
  {
    before: 'XGROUP CREATE $ g 0 MKSTREAM, XADD $ 1-1 f v',
    majority: `${READ}, XACK $ g 1-1, XDEL $ 1-1`,
    minority: READ,
    after: { 'XPENDING $ g - + 10': '' },
  },
];

let cluster: WiredCluster;

/** The last reply. */
async function run(node: number, lines: string, story: Story): Promise<string> {
  let reply = '';
  for (const line of lines.split(', ')) {
    const argv = line.split(' ').map((word) => (word === '$' ? `key:${STORIES.indexOf(story)}` : word));
    reply = await cluster.nodes[node].command(...argv);
    expect(reply, line).not.toMatch(/^-/);
  }
  return reply.replace(/^[$*]\d+\r\n/gm, '').trim();
}

const atAll = (lines: string): string => lines.replace(/(^|, )(?!KV\.AT)/g, '$1KV.AT ALL ');

beforeAll(async () => {
  cluster = await WiredCluster.start(3, { 'write-quorum': '1', 'read-quorum': '1' });
  const { nodes, wires } = cluster;
  for (const story of STORIES) await run(0, atAll(story.before), story);
  for (const story of STORIES) await run(0, 'KV.AT ALL EXISTS $', story);
  wires.part([0], [1, 2]);
  await becomes(nodes[0], ['KV.NODES'], /(\b(suspect|down)\b.*){2}/s);
  for (const node of nodes.slice(1)) await becomes(node, ['KV.NODES'], /suspect|down/);
  for (const story of STORIES) await run(1, story.majority, story);
  for (const story of STORIES) await run(0, story.minority, story);
  wires.heal();
  for (const node of nodes) await becomes(node, ['KV.NODES'], /(\$2\r\nup\r\n.*){3}/s);
}, 60_000);
afterAll(() => cluster.stop());

it.each(STORIES)('$before; the majority: $majority; the minority: $minority', async (story) => {
  // A read that asks all replicas repairs them.
  await run(1, 'KV.AT ALL EXISTS $', story);
  for (const [line, expected] of Object.entries(story.after))
    expect(await run(1, atAll(line), story), line).toBe(expected);
});
