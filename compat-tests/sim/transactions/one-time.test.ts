import { describe, expect, it } from 'vitest';
import { ClientLink } from '../commands/client-link.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { A, Across, B, ROUNDS_MS } from './scenes.js';

const SOON_MS = 1.5 * ROUNDS_MS;
const multi = (...lines: string[]): string[] => ['MULTI', ...lines, 'EXEC'];
const outcomeOf = (replies: string): string => replies.replace(/^OK( QUEUED)* /, '');

function setUp() {
  const scene = new Across(1);
  const sender = scene.bystander;
  return { scene, world: scene.world, sender, other: scene.otherThan(sender) };
}

describe('a read of two shards does not show an expired value beside a later write', () => {
  it.each([
    ['a key', [`SET ${A} lease PX ${SOON_MS}`], `GET ${A}`],
    ['a field', [`HSET ${A} f lease g 1`, `HPEXPIRE ${A} ${SOON_MS} FIELDS 1 f`], `HGET ${A} f`],
    [
      'a second field',
      [`HSET ${A} e 1 f lease g 1`, `HPEXPIRE ${A} 1 FIELDS 1 e`, `HPEXPIRE ${A} ${SOON_MS} FIELDS 1 f`],
      `HGET ${A} f`,
    ],
  ])('of %s, in two looks', (_, writes, get) => {
    const { scene, sender, other } = setUp();
    scene.ask(other, `SET ${B} old`, ...writes);
    const release = scene.hold(sender, 'look', B);
    const read = scene.begin(sender, ...multi(get, `GET ${B}`));
    scene.world.runFor(ROUNDS_MS);
    expect(scene.ask(other, get, `SET ${B} new`)).toBe('nil OK');
    release();
    expect(outcomeOf(read())).toBe('[nil new]');
  });

  it('in a quorum read', () => {
    const { scene, sender, other } = setUp();
    scene.ask(other, `SET ${B} old`, `SET ${A} lease PX ${SOON_MS}`);
    const release = scene.hold(sender, 'look');
    const read = scene.begin(sender, `LCS ${A} ${B}`);
    scene.world.runFor(ROUNDS_MS);
    expect(scene.ask(other, `GET ${A}`, `SET ${B} lease`)).toBe('nil OK');
    release();
    expect(read()).not.toContain('lease');
  });
});

describe('a transaction across shards has one time', () => {
  const writes = [
    [`MSETEX 2 ${A} 1 ${B} 1 PX 90000`],
    [`MSETEX 2 ${A} 1 ${B} 1 NX PX 90000`],
    multi(`SET ${A} 1 EX 90`, `SET ${B} 1`, `EXPIRE ${B} 90`),
    multi('FLUSHALL', `SET ${A} 1 EX 90`, `EVAL return(redis.call('setex',KEYS[1],90,1)) 1 ${B}`),
  ];
  const expectOneExpiry = (scene: Across, node: Across['first']): void => {
    const [a, b] = [A, B].map((key) => Number(scene.ask(node, `PEXPIRETIME ${key}`)));
    expect(a).toBeGreaterThan(0);
    expect(b).toBe(a);
  };

  describe.each(['store', 'run'])('for relative expiries, if one shard is late to %s', (kind) => {
    it.each(writes.map((lines) => [lines]))('%j', (lines) => {
      const { scene, sender, other } = setUp();
      const release = scene.hold(sender, kind, B);
      const replies = scene.begin(sender, ...lines);
      release();
      replies();
      expectOneExpiry(scene, other);
    });
  });

  it('also if a shard runs its part without the sender', () => {
    const { scene, world, sender, other } = setUp();
    scene.hold(sender, 'run', B);
    scene.begin(sender, ...writes[0]);
    sender.crash();
    world.runFor(NOTICED_MS);
    expectOneExpiry(scene, other);
  });

  it('for keys that expire between the runs of its parts', () => {
    const { scene, world, sender, other } = setUp();
    scene.ask(other, `MSETEX 2 ${A} 1 ${B} 1 PX ${SOON_MS}`);
    const release = scene.hold(sender, 'run', B);
    const replies = scene.begin(sender, ...multi(`PERSIST ${A}`, `PERSIST ${B}`));
    world.runFor(2 * ROUNDS_MS);
    const read = scene.begin(other, `GET ${B}`);
    release();
    expect([outcomeOf(replies()), read()]).toEqual(['[1 1]', '1']);
  });

  it('keeps the readers of a key that it reads waiting, if that is about to expire', () => {
    const { scene, world, sender, other } = setUp();
    scene.ask(other, `SET ${B} lease PX ${SOON_MS}`);
    const release = scene.hold(sender, 'run', B);
    const replies = scene.begin(sender, ...multi(`INCR ${A}`, `GET ${B}`));
    world.runFor(ROUNDS_MS);
    let isAnswered = false;
    new ClientLink(other).send([['GET', B]], () => {
      isAnswered = true;
    });
    world.runFor(ROUNDS_MS);
    expect(isAnswered).toBe(false);
    release();
    expect(outcomeOf(replies())).toBe('[1 lease]');
  });

  it('but revives no key that a reader ahead of it has found expired', () => {
    const { scene, world, sender, other } = setUp();
    scene.ask(other, `SET ${B} lease PX ${3.5 * ROUNDS_MS}`);
    const release = scene.hold(sender, 'run', B);
    scene.begin(sender, ...multi(`INCR ${A}`, `APPEND ${B} !`));
    const read = scene.begin(other, `KV.AT SERIAL GET ${B}`);
    const renewal = scene.begin(sender, ...multi(`INCR ${A}`, `PERSIST ${B}`));
    world.runFor(ROUNDS_MS);
    release(1);
    expect(read()).toBe('nil');
    release();
    expect([outcomeOf(renewal()), scene.ask(other, `GET ${B}`)]).toEqual(['[2 0]', 'nil']);
  });

  it('nor one that a walk ahead of it has', () => {
    const { scene, world, sender, other } = setUp();
    scene.ask(other, `SET ${B} lease PX ${2.5 * ROUNDS_MS}`);
    const release = scene.hold(sender, 'run', B);
    const walk = scene.begin(sender, ...multi(`INCR ${A}`, `KEYS ${B}`));
    const renewal = scene.begin(other, ...multi(`INCR ${A}`, `PERSIST ${B}`));
    world.runFor(ROUNDS_MS);
    release();
    expect([outcomeOf(walk()), outcomeOf(renewal())]).toEqual(['[1 []]', '[2 0]']);
  });

  it('and so has a pipeline that runs as one', () => {
    const { scene, world, sender, other } = setUp();
    scene.ask(other, `SET ${A} lease PX ${1.5 * ROUNDS_MS}`, `SET ${B} lease PX ${1.5 * ROUNDS_MS}`);
    const release = scene.hold(sender, 'run', B);
    // With fewer writes, the pipeline would be no transaction.
    const writes = [A, B, A, B].map((tag) => `DEL ${tag}none`);
    const pipeline = scene.begin(sender, `GET ${B}`, ...writes, `GET ${A}`);
    world.runFor(ROUNDS_MS);
    release();
    expect(pipeline()).toBe('lease 0 0 0 0 lease');
  });
});

describe('a MULTI across shards is refused whole if its script walks', () => {
  it.each([
    [`SET ${A} 1`, `EVAL return(redis.call('dbsize')) 1 ${A}`, `SET ${B} 1`],
    [`SET ${B} 1`, `EVAL return(redis.pcall('keys','*')) 1 ${A}`],
    [`SET ${A} 1`, `SET ${B} 1`, `EVAL return(redis.call('scan',0)) 0`],
    [`SET ${A} 1`, `SET ${B} 1`, `EVAL_RO return(redis.call('randomkey')) 2 ${A} ${B}`],
    ['FLUSHALL', `EVAL return(redis.call('dbsize')) 0`, `SET ${A} 1`],
  ])('%s, %s', (...lines) => {
    const { scene, sender } = setUp();
    expect(scene.ask(sender, ...multi(...lines))).toContain('a script in a MULTI across shards cannot call');
    expect(scene.ask(sender, `MGET ${A} ${B} ${A}warm`)).toBe('[nil nil 1]');
  });

  it('but not a MULTI of one slot, or a lone script', () => {
    const { scene, sender } = setUp();
    const size = Number(scene.ask(sender, 'DBSIZE')) + 1;
    const count = `EVAL return(redis.call('dbsize')) 1 ${A}`;
    expect(outcomeOf(scene.ask(sender, ...multi(`SET ${A} 1`, count)))).toBe(`[OK ${size}]`);
    expect(scene.ask(sender, `EVAL_RO return(redis.call('dbsize')) 2 ${A} ${B}`)).toBe(String(size));
  });
});
