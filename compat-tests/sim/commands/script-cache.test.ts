import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { cluster, send } from '../scenarios/modes.test-support.js';

const BODY = "return redis.call('incr', KEYS[1])";
const EVAL = ['EVAL', BODY, '1', 'n'];
const EVALSHA = ['EVALSHA', createHash('sha1').update(BODY).digest('hex'), '1', 'n'];
const inMulti = (command: string[]) => [['MULTI'], command, ['EXEC']];

// Bull's addBulk ignores the errors within its transaction, so NOSCRIPT would lose its jobs silently.
describe.each([
  ['auto', 1],
  ['auto', 2],
  ['dynamo', 2],
] as const)('with sharding %s, a client of replica %i', (sharding, index) => {
  function formed() {
    const world = cluster(1, 3, { sharding });
    world.runFor(3000);
    const { [0]: leader, [index]: node } = world.replicasOf('n');
    return { world, leader, node };
  }

  it.each([
    ['EVAL', [EVAL]],
    ['EVAL in a transaction', inMulti(EVAL)],
  ])("finds the script of its %s after the leader's death", (_, commands) => {
    const { world, leader, node } = formed();
    send(world, node, ...commands);
    leader.crash();
    expect(send(world, node, ...inMulti(EVALSHA)).at(-1)).toEqual([2]);
  });

  it("finds a script that it has run by its SHA-1 after the leader's death", () => {
    const { world, leader, node } = formed();
    send(world, leader, EVAL);
    send(world, node, EVALSHA);
    leader.crash();
    expect(send(world, node, EVALSHA)).toEqual([3]);
  });

  it('finds a script that only its node has while that node stops', () => {
    const { world, node } = formed();
    // A script without keys runs on the client's node, so no other node learns it.
    const body = `if #KEYS > 0 then ${BODY} end`;
    const known = ['EVALSHA', createHash('sha1').update(body).digest('hex'), '1', 'n'];
    send(world, node, ['EVAL', body, '0']);
    node.instance!.assembly.retire(() => {});
    expect(String(send(world, node, EVALSHA, known, known))).toMatch(/NOSCRIPT.*,1,2$/);
  });

  it('finds no script after SCRIPT FLUSH', () => {
    const { world, leader, node } = formed();
    send(world, leader, EVAL);
    expect(String(send(world, node, EVALSHA, ['SCRIPT', 'FLUSH'], EVALSHA))).toMatch(/^2,OK,.*NOSCRIPT/);
  });
});

it('the next leader runs the scripts of a stopping leader at once and in order', () => {
  const world = cluster(1, 3, { sharding: 'auto' });
  world.runFor(3000);
  const [leader] = world.replicasOf('n');
  send(world, leader, EVAL);
  leader.instance!.assembly.retire(() => {});
  const since = world.queue.now;
  expect(send(world, leader, EVALSHA, EVALSHA, EVALSHA)).toEqual([2, 3, 4]);
  expect(world.queue.now - since).toBeLessThan(1000);
});
