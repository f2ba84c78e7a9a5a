import { describe, expect, it } from 'vitest';
import { ClientLink, type Command, type Reply } from '../commands/client-link.js';
import { SCRIPT } from '../commands/long-scripts.js';
import { cluster, send } from '../scenarios/modes.test-support.js';
import type { SimWorld } from '../world/sim-world.js';

/** A read begins so many ms after the start of its try, and the write `DISK_MS` after it. */
const OFFSETS = Array.from({ length: 24 }, (_, i) => i);
const DISK_MS = 10;
const queued = (...commands: Command[]): Command[] => [['MULTI'], ...commands, ['EXEC']];
const peek = (declared: string[], a: string, b: string): Command => [
  'EVAL_RO',
  SCRIPT,
  `${declared.length}`,
  ...declared,
  `MGET ${a} ${b}`,
];

/** The last reply has the values of both keys. */
type Read = (a: string, b: string) => Command[];

const READS: readonly (readonly [string, Read])[] = [
  ['MGET', (a, b) => [['MGET', a, b]]],
  ['a transaction', (a, b) => queued(['GET', a], ['GET', b])],
  ['a read-only script', (a, b) => [peek([a, b], a, b)]],
  ['a read-only script that declares no key', (a, b) => [peek([], a, b)]],
  ['a queued read-only script', (a, b) => queued(peek([a], a, b))],
  ['a queued read-only script that declares no key', (a, b) => queued(peek([], a, b))],
];

/**
 * A single node that has pairs of keys on its disk, and nothing in its cache. A newcomer copies for longer
 * than a test takes.
 */
function coldNode(): SimWorld {
  const world = cluster(1, 1, { sharding: 'auto', streamThrottle: 1 });
  send(world, world.nodes[0], ...OFFSETS.map((i) => ['MSET', `a${i}`, 'old', `b${i}`, 'old']));
  world.runFor(1000);
  world.nodes[0].crash();
  world.form();
  return world;
}

/**
 * The last node reads each pair while the first writes it. One key comes from the cache and the other from
 * the disk.
 */
function pairsSeen(world: SimWorld, read: Read): string[] {
  const [writer, reader] = [world.nodes[0], world.nodes.at(-1)!];
  for (const { disk } of world.nodes) disk.delay = () => DISK_MS;
  const seen = OFFSETS.map((i) => {
    const [a, b] = [`a${i}`, `b${i}`];
    send(world, writer, ['SET', a, 'old']);
    let replies: readonly Reply[] = [];
    world.queue.after(i, () =>
      new ClientLink(reader).send(read(a, b), (all) => {
        replies = all;
      }),
    );
    world.runFor(DISK_MS);
    const write = ['MSET', a, 'new', b, 'new'];
    send(world, writer, ...(i % 2 === 0 ? [write] : queued(write)));
    world.runUntil(() => replies.length > 0);
    return String(replies.at(-1));
  });
  return [...new Set(seen)].sort();
}

describe('no half of a write is seen', () => {
  it.each(READS)('through a newcomer that is no replica yet, while a single node grows, by %s', (_, read) => {
    const world = coldNode();
    world.addNode().start();
    world.runUntil(() => world.whole);
    expect(pairsSeen(world, read)).toEqual(['new,new', 'old,old']);
    expect(world.rings.latest!.phase).toBe('copying');
  });
});

it.each(['auto', 'dynamo'] as const)(
  'with sharding %s, a queued script that declares no key runs on a replica of the key that it reaches',
  (sharding) => {
    const world = cluster(1, sharding === 'dynamo' ? 5 : 1, { sharding, streamThrottle: 1 });
    send(world, world.nodes[0], ['SET', 'n', '0']);
    if (sharding === 'auto') world.addNode().start();
    world.runUntil(() => world.whole);
    const count = queued(['EVAL', SCRIPT, '0', 'INCR n']);
    const replies = world.nodes.map((node) => send(world, node, ...count).at(-1));
    expect(replies).toEqual(world.nodes.map((_, i) => [[i + 1]]));
  },
);
