// Directed runs of transactions whose reads need several shards. Each returns its violations.
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { holdReads, steady } from '../walks/moment-scenes.js';
import type { Scene } from '../walks/scenes.js';
import { A, Across, B, ROUNDS_MS } from './scenes.js';

const exec = (replies: string): string => replies.replace(/^OK( QUEUED)* /, '');

/** Another client writes after the walks of a transaction are ordered, and before they run. */
export const writeBesideWalks: Scene = (seed) => {
  const scene = steady(seed);
  const release = scene.hold(scene.bystander, 'run', B);
  const replies = scene.begin(scene.bystander, 'MULTI', 'KEYS *new', `SET ${A}own 1`, 'DBSIZE', 'EXEC');
  const writes = scene.begin(scene.otherThan(scene.bystander), `SET ${A}new 1`, 'UNWATCH', `SET ${B}new 1`);
  release();
  scene.expect('the replies', `${exec(replies())} ${writes()}`, '[[] OK 4] OK OK OK');
  return scene.violations;
};

const FOLLOW = `EVAL_RO return(redis.call('get',redis.call('get',redis.call('get',KEYS[1])))) 1 ${A}link`;

/** A script follows a link into another shard, and the link is changed after the script's trial. */
export const movedLink: Scene = (seed) => {
  const scene = new Across(seed);
  scene.ask(scene.first, `MSET ${A}link ${B}one ${B}one ${A}end ${A}end 1 ${B}two 2`);
  const release = scene.hold(scene.bystander, 'order');
  const replies = scene.begin(scene.bystander, 'MULTI', `INCR ${B}`, FOLLOW, 'EXEC');
  scene.world.runFor(ROUNDS_MS);
  const other = scene.otherThan(scene.bystander);
  const move = scene.begin(other, 'MULTI', `SET ${A}link ${B}two`, `GET ${B}`, 'EXEC');
  release();
  scene.expect('the replies', `${exec(replies())} ${exec(move())}`, '[1 1] [OK 1]');
  return scene.violations;
};

/** Whether a key exists depends on a draw, and then decides about a write in another shard. */
export const conditionAfterChance =
  (by: 'math.random' | 'SPOP' | 'TIME'): Scene =>
  (seed) => {
    const scene = new Across(seed);
    const draw = by === 'TIME' ? "redis.call('time')[2]/1000%11<5" : 'math.random()<0.5';
    const toss =
      by === 'SPOP'
        ? [`SADD ${A} x y`, `SPOP ${A}`, `SREM ${A} x`]
        : [`EVAL if(${draw})then(redis.call)('set',KEYS[1],1)end 1 ${A}`];
    const outcomes = new Set<string>();
    for (let i = 0; i < 24; i++) {
      const commands = [`DEL ${A} ${B}`, ...toss, `EXISTS ${A}`, `MSETNX ${A} 2 ${B} 2`, `GET ${B}`];
      outcomes.add(
        scene
          .ask(scene.bystander, 'MULTI', ...commands, 'EXEC')
          .split(' ')
          .slice(-3)
          .join(' '),
      );
    }
    scene.expect('the outcomes', [...outcomes].sort().join(), '0 1 2],1 0 nil]');
    return scene.violations;
  };

/** A script that declares no key writes a key which its transaction otherwise only reads. */
export const keylessScript: Scene = (seed) => {
  const scene = new Across(seed);
  const release = scene.hold(scene.bystander, 'run', B);
  const script = `EVAL return(redis.call('incr',ARGV[1])) 0 ${B}`;
  const replies = scene.begin(scene.bystander, 'MULTI', `INCR ${A}`, `GET ${B}`, script, 'EXEC');
  const reader = scene.otherThan(scene.bystander);
  scene.expect('the first key', scene.ask(reader, `GET ${A}`), '1');
  const read = scene.begin(reader, `GET ${B}`);
  release();
  scene.expect('the replies', `${exec(replies())} ${read()}`, '[1 nil 1] 1');
  return scene.violations;
};

/** A write has waited for a part that is dropped in the middle of a later transaction's walks. */
export const waiterAmongWalks: Scene = (seed) => {
  const scene = steady(seed);
  const { world, bystander } = scene;
  const other = scene.otherThan(bystander);
  scene.hold(bystander, 'order');
  scene.begin(bystander, `MSET ${A}new 1 ${B}new 1`);
  const write = scene.begin(other, `SET ${B}new 2`);
  const release = holdReads(world.replicasOf(B)[0]);
  const replies = scene.begin(other, 'MULTI', `GET ${B}`, 'DBSIZE', 'KEYS *new', 'EXEC');
  release(1);
  world.runUntil(() => world.replicasOf(B)[0].instance!.assembly.transactions.recovery.counters.dropped > 0);
  world.runFor(ROUNDS_MS);
  release();
  scene.expect('the replies', `${exec(replies())} ${write()}`, '[nil 3 []] OK');
  return scene.violations;
};

/** A long read-only script ends while a part with its key waits to walk on the same node. */
export const longReaderBesideWalk: Scene = (seed) => {
  const scene = steady(seed);
  const { world, bystander } = scene;
  const leader = world.replicasOf(B)[0];
  const counts = Array.from({ length: 6 }, (_, i) => `redis.call('keys','${i}');`).join('');
  const release = holdReads(leader);
  const read = scene.begin(leader, `EVAL_RO ${counts}return(redis.call('get',KEYS[1])) 1 ${B}`);
  for (let i = 0; i < 20 && leader.instance!.node.coordinator.holds.current === null; i++) {
    release(1);
    world.runFor(ROUNDS_MS);
  }
  const replies = scene.begin(bystander, 'MULTI', `SET ${B} 1`, 'DBSIZE', 'EXEC');
  const sentMs = world.queue.now;
  release();
  scene.expect('the replies', `${exec(replies())} ${read()}`, '[OK 4] 1');
  scene.expect('in time', String(world.queue.now - sentMs < NOTICED_MS), 'true');
  return scene.violations;
};
