import { UNSHARDED_CLUSTER_SHARD } from '../../../cluster/ring/index.js';
import { grow } from '../growth/cut-scenes.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { ClientLink, type Command, errorIn, type Reply } from './client-link.js';
import { LONG_SCRIPT } from './long-scripts.js';

/** A directed scenario. It returns the violations that it found. */
type Scene = (seed: number) => readonly string[];
export type Mode = 'unsharded' | 'sharded' | 'cut into shards';
type Place = 'leader' | 'next' | 'last';
export type Outage = 'dies' | 'hands over' | 'is cut off' | 'has a rival';

/** The commands of a long script. It runs for about two seconds. */
const CALLS = 100;
/** A time in ms after which a long script has touched its first keys, and is far from its end. */
const BEGUN_MS = 400;
/** A time in ms that is enough for a few runs of a long script. */
const SCRIPT_WAIT_MS = 20_000;
/** The longest time in ms that a client may wait for a key that no script holds: a few rounds. */
const PROMPT_MS = 30;
/** On a busy machine a node works and waits in turn, for `STARVED_MS` in all. */
const SHARE = { worksMs: 10, waitsMs: 90 };
const STARVED_MS = 3000;

const times = <T>(count: number, item: T): T[] => Array<T>(count).fill(item);
/** A long script that declares `{t}declared`, and computes all other keys. */
const longScript = (lines: readonly string[]): Command => ['EVAL', LONG_SCRIPT, '1', '{t}declared', ...lines];
const COUNTING = longScript(times(CALLS, 'INCR {t}n'));

const SHARDING = { unsharded: 'auto', sharded: 'dynamo', 'cut into shards': 'consensus' } as const;

/** Three nodes in the order in which they lead the slot of `{t}`. */
class Stage extends ThreeNodes {
  readonly leader: SimNode;
  readonly next: SimNode;
  readonly last: SimNode;

  constructor(seed: number, mode: Mode = 'unsharded', cacheBytes = 64 << 20, nodes = 3) {
    super(seed, { sharding: SHARDING[mode], cacheBytes, replicas: mode === 'unsharded' ? nodes : 3 });
    if (nodes > 3) grow(this.world, nodes - 3);
    [this.leader, this.next, this.last] =
      mode === 'unsharded' ? [this.first, this.second, this.third] : this.world.replicasOf('{t}');
  }

  /** Sends a pipeline. The returned function waits for its replies, but not for ever. */
  begin(node: SimNode, ...commands: Command[]): (withinMs?: number) => readonly Reply[] {
    let replies: readonly Reply[] | undefined;
    new ClientLink(node).send(commands, (all) => {
      replies = all;
    });
    return (withinMs = SCRIPT_WAIT_MS) => {
      for (let ms = 0; replies === undefined && ms < withinMs; ms++) this.world.runFor(1);
      return replies ?? [new Error('no answer')];
    };
  }

  /** Starts a client that repeats a command. The returned function stops it, and tells how it has fared. */
  repeat(
    node: SimNode,
    line: string,
    pauseMs = 20,
  ): () => { replies: number; errors: string; longestMs: number } {
    const { queue } = this.world;
    const link = new ClientLink(node);
    const fared = { replies: 0, errors: '', longestMs: 0 };
    let state: 'on' | 'ending' | 'over' = 'on';
    const ask = (): void => {
      const askedAt = queue.now;
      link.send([line.split(' ')], ([reply]) => {
        fared.errors ||= errorIn(reply) ?? '';
        fared.replies++;
        fared.longestMs = Math.max(fared.longestMs, queue.now - askedAt);
        if (state === 'on') queue.after(pauseMs, ask);
        else state = 'over';
      });
    };
    ask();
    return () => {
      state = 'ending';
      this.world.runUntil(() => state !== 'ending');
      return fared;
    };
  }

  /** Checks that nothing came between the increments of `COUNTING`. */
  expectCounted(reply: Reply): void {
    const counts = Array.isArray(reply) ? reply : [];
    const isWhole = counts.length === CALLS && counts.every((count, i) => count === counts[0] + i);
    this.expect('the increments of the script', isWhole ? 'in a row' : String(reply), 'in a row');
  }

  /** Checks that a `COUNTING` under way ends, although a client of `leader` writes its key now and then. */
  expectEndBeside(leader: SimNode, script: () => readonly Reply[]): readonly string[] {
    const writer = this.repeat(leader, 'KV.AT SERIAL INCRBY {t}n 0', BEGUN_MS);
    this.expectCounted(script()[0]);
    this.expect("the writer's errors", writer().errors, '');
    this.expect('the count', this.ask(leader, 'GET {t}n'), String(CALLS));
    return this.violations;
  }

  breakLink(one: SimNode, other: SimNode): void {
    this.world.network.reset(one.address, other.address);
    this.world.network.cutBoth(one.address, other.address);
  }

  sum(of: (instance: NonNullable<SimNode['instance']>) => number): number {
    return this.world.nodes.reduce((sum, { instance }) => sum + (instance ? of(instance) : 0), 0);
  }
}

/** A long script runs once beside a writer of its key. Readers, and writers of other keys, do not wait. */
export function besideWriters(mode: Mode): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { world, leader, next, last } = stage;
    const writer = stage.repeat(next, 'INCR {t}n');
    const others = [stage.repeat(leader, 'INCR {t}other'), stage.repeat(next, 'MGET {t}n {t}other')];
    world.runFor(BEGUN_MS);
    const [counted, after] = stage.begin(last, COUNTING, ['GETSET', '{t}declared', 'x'])();
    stage.expectCounted(counted);
    stage.expect('the command behind the script', String(after), 'null');
    const { replies, errors } = writer();
    stage.expect("the errors of the key's writer", errors, '');
    stage.expect('the count', stage.ask(last, 'GET {t}n'), String(CALLS + replies));
    stage.expect(
      'the commands that scripts ran',
      String(stage.sum(({ server }) => server!.scriptCalls)),
      `${CALLS}`,
    );
    for (const { errors, longestMs } of others.map((stop) => stop()))
      stage.expect('another client', errors || (longestMs > PROMPT_MS ? `waited ${longestMs} ms` : ''), '');
    return stage.violations;
  };
}

/** The leader fails in the middle of a long script, which takes effect once and as a whole. */
export function leaderFails(outage: Outage, mode: Mode = 'unsharded'): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { world, leader, next, last } = stage;
    const script = stage.begin(outage === 'has a rival' ? leader : last, COUNTING);
    world.runFor(BEGUN_MS);
    if (outage === 'dies') leader.crash(true);
    else if (outage === 'hands over') stage.putFirst(next);
    else if (outage === 'is cut off') stage.isolate(leader);
    else world.network.reset(leader.address, next.address);
    if (outage === 'has a rival') world.network.cutBoth(leader.address, next.address);
    const write = stage.begin(next, ['EVAL', "return redis.call('INCRBY', KEYS[1], 1000)", '1', '{t}n']);
    const [counted] = script();
    stage.expectCounted(counted);
    const isFirst = Array.isArray(counted) && counted[0] === 1;
    stage.expect('the other write', String(write()), `${isFirst ? CALLS + 1000 : 1000}`);
    world.healFaults();
    world.runFor(NOTICED_MS);
    for (const node of world.nodes) stage.expect('the count', stage.ask(node, 'GET {t}n'), `${CALLS + 1000}`);
    return stage.violations;
  };
}

/** A long script reaches a node just after the lead has left it. */
export const lateAtOldLeader: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, leader, next, last } = stage;
  world.network.lag(last.address, leader.address, PROMPT_MS);
  const script = stage.begin(last, COUNTING);
  world.runFor(1);
  stage.putFirst(next);
  return stage.expectEndBeside(next, script);
};

/** In Dynamo mode a lone script of the leader's own client is no step. That leader becomes slow. */
export const leftAtSlowLeader: Scene = (seed) => {
  const stage = new Stage(seed, 'sharded');
  const { world, leader, next, last } = stage;
  const script = stage.begin(leader, COUNTING);
  world.runFor(PROMPT_MS);
  for (const { address } of [next, last]) world.network.lag(leader.address, address, BEGUN_MS);
  return stage.expectEndBeside(next, script);
};

/** The leader gets a tenth of a processor. That makes it slow only once no script explains it. */
export function onBusyMachine(mode: Mode): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { world, leader, next, last } = stage;
    const runStarved = (ms: number): void => {
      for (const end = world.queue.now + ms; world.queue.now < end;) {
        leader.work(SHARE.worksMs);
        world.runFor(SHARE.worksMs + 1);
        leader.freeze();
        world.runFor(SHARE.waitsMs);
        leader.thaw();
      }
    };
    const isAnySlow = (): string => String(last.instance!.node.topology.anySlow);
    const writer = stage.repeat(next, 'INCR {t}other');
    const script = stage.begin(last, COUNTING);
    world.runFor(BEGUN_MS);
    runStarved(STARVED_MS);
    stage.expect('a slow member during the script', isAnySlow(), 'false');
    stage.expectCounted(script()[0]);
    const calls = stage.sum(({ server }) => server!.scriptCalls);
    stage.expect('the commands that scripts ran', String(calls), `${CALLS}`);
    runStarved(STARVED_MS);
    stage.expect('a slow member after the script', isAnySlow(), 'true');
    writer();
    return stage.violations;
  };
}

/** The leader declines a long script once, as after a hiccup of its disk, and stays the leader. */
export function declinedOnce(mode: Mode, sender: 'next' | 'last'): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { node } = stage.leader.instance!;
    const { takeForwarded } = node;
    node.takeForwarded = (_, call) => {
      node.takeForwarded = takeForwarded;
      call.decline();
    };
    return stage.expectEndBeside(stage.leader, stage.begin(stage[sender], COUNTING));
  };
}

/** The ends of a broken link use different leaders. Only among shards do they give way to a third. */
export function brokenLink(mode: Mode, sender: Place, writer: Place): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { world, leader, next, last } = stage;
    // The members are listed as `last` numbers them, itself first.
    const expectSlow = (when: string, due: string): void =>
      stage.expect(`the slow members ${when}`, last.instance!.node.topology.slow.join(''), due);
    stage.begin(leader, longScript(times(CALLS, 'INCR {t}earlier')))();
    for (const isLong of [false, true]) {
      stage.breakLink(leader, next);
      world.runFor(NOTICED_MS);
      if (isLong) stage.expectEndBeside(stage[writer], stage.begin(stage[sender], COUNTING));
      else for (const node of [next, leader, next]) stage.ask(node, 'KV.AT SERIAL INCR {t}short');
      world.runFor(BEGUN_MS);
      expectSlow('during the cut', mode === 'cut into shards' ? '011' : '000');
      world.network.healAll();
      world.runFor(SCRIPT_WAIT_MS);
      expectSlow('after the cut', '000');
    }
    return stage.violations;
  };
}

/**
 * Each node that reaches a majority of the replicas sends a long script, while all of them write its key.
 * `links` names the broken links as in `0-1 2-3`. The replicas come first, in the order in which they lead.
 */
export function brokenLinks(mode: Mode, nodes: number, links: string, writerPauseMs = BEGUN_MS): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode, undefined, nodes);
    const { world } = stage;
    const replicas = world.lineOf('{t}');
    const inLine = [...new Set([...replicas, ...world.nodes])];
    for (const link of links.split(' ')) {
      const [one, other] = link.split('-').map((place) => inLine[Number(place)]);
      stage.breakLink(one, other);
    }
    world.runFor(NOTICED_MS);
    const reachesMajority = ({ address }: SimNode): boolean =>
      2 * replicas.filter((one) => !world.network.isCut(address, one.address)).length > replicas.length;
    const served = inLine.filter(
      (node) =>
        reachesMajority(node) &&
        replicas.some((one) => reachesMajority(one) && !world.network.isCut(node.address, one.address)),
    );
    const writers = served.map((node) => stage.repeat(node, 'KV.AT SERIAL INCRBY {t}n 0', writerPauseMs));
    const scripts = served.map((node) => stage.begin(node, COUNTING));
    for (const script of scripts) stage.expectCounted(script(served.length * SCRIPT_WAIT_MS)[0]);
    for (const stop of writers) stage.expect("a writer's errors", stop().errors, '');
    for (const node of served)
      stage.expect('the count', stage.ask(node, 'KV.AT SERIAL GET {t}n'), String(served.length * CALLS));
    return stage.violations;
  };
}

/** A script that its rival waits for never ends. The rival's clients must not wait much longer. */
export function claimantFails(outage: 'dies' | 'has a slow disk' | 'loses its majority'): Scene {
  return (seed) => {
    const stage = new Stage(seed);
    const { world, leader, next, last } = stage;
    stage.breakLink(leader, next);
    world.runFor(NOTICED_MS);
    const writer = stage.repeat(next, 'INCR {t}other');
    stage.begin(leader, longScript(times(10 * CALLS, 'INCR {t}n')));
    const isWaiting = (): boolean =>
      next.instance!.assembly.gossip.scriptClaims.mustWait(UNSHARDED_CLUSTER_SHARD);
    stage.expect('the rival waits', String(world.runUntil(isWaiting)), 'true');
    // The wait is longer than `request-timeout`.
    world.runFor(NOTICED_MS);
    if (outage === 'dies') leader.crash(true);
    else if (outage === 'has a slow disk') leader.instance!.assembly.slowMembers.diskLags();
    else stage.breakLink(leader, last);
    stage.expect('the wait ends', String(world.runUntil(() => !isWaiting(), NOTICED_MS)), 'true');
    stage.expect("the errors of the rival's client", writer().errors, '');
    return stage.violations;
  };
}

/** A flush that is a step waits for a long script. Any other does not, and the script starts again. */
export function flushInTheMiddle(mode: Mode): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode);
    const { world, next, last } = stage;
    const isStep = mode === 'unsharded';
    stage.ask(last, 'SET {t}n 1000');
    const script = stage.begin(last, longScript(['SET {t}early 1', ...times(CALLS, 'INCR {t}n')]));
    world.runFor(BEGUN_MS);
    const askedAt = world.queue.now;
    stage.expect('the flush', stage.ask(next, 'FLUSHALL'), 'OK');
    stage.expect('the flush waited', String(world.queue.now - askedAt > BEGUN_MS), String(isStep));
    script();
    const due = isStep ? '[nil nil]' : `[1 ${CALLS}]`;
    stage.expect('the keys of the script', stage.ask(last, 'MGET {t}early {t}n'), due);
    return stage.violations;
  };
}

/** No reader finds a key or a field expired whose life a long script is about to extend. */
export const renewedUnderReaders: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, last } = stage;
  const life = ['PEXPIRE {t}lock MS', 'HPEXPIRE {t}hash MS FIELDS 1 f'];
  const lasting = (ms: number): string[] => life.map((line) => line.replace('MS', `${ms}`));
  stage.ask(last, 'SET {t}lock mine', 'HSET {t}hash f mine g 1', ...lasting(BEGUN_MS));
  stage.begin(last, longScript([...times(3 * CALLS, 'EXISTS {t}lock {t}hash'), ...lasting(SCRIPT_WAIT_MS)]));
  const reads: (() => string)[] = [];
  // The second reads come after the followers have swept the key.
  for (const ms of [2 * BEGUN_MS, NOTICED_MS]) {
    world.runFor(ms);
    for (const node of world.nodes)
      reads.push(stage.send(node, 'GET {t}lock'), stage.send(node, 'HGET {t}hash f'));
  }
  for (const read of reads) stage.expect('a read during the script', read(), 'mine');
  world.runFor(SCRIPT_WAIT_MS);
  for (const node of world.nodes)
    stage.expect('a read after the expiry', stage.ask(node, 'GET {t}lock'), 'nil');
  return stage.violations;
};

/** A plain write that another node has coordinated during a long script becomes a sibling. */
export const plainWriteElsewhere: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, leader, next } = stage;
  const script = stage.begin(leader, longScript(times(4 * CALLS, 'SADD {t}set ours')));
  world.runFor(BEGUN_MS);
  world.network.reset(leader.address, next.address);
  world.network.cutBoth(leader.address, next.address);
  world.runFor(NOTICED_MS);
  stage.expect('the plain write', stage.ask(next, 'KV.AT ONE SADD {t}set theirs'), '1');
  world.healFaults();
  stage.expect('the script', errorIn(script()) ?? '', '');
  world.runFor(NOTICED_MS);
  for (const node of world.nodes) stage.expect('the set', stage.ask(node, 'KV.AT ONE SCARD {t}set'), '2');
  return stage.violations;
};

/** While no majority can store a vote, a long script still reads (seed 160 of `--steps`). */
export const readsWithFullDisks: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, leader, next, last } = stage;
  stage.ask(last, 'MSET {t}a 1 {t}b 2 {t}c 3');
  for (const { disk } of [leader, next]) disk.full = true;
  stage.ask(last, 'SET refused 1');
  world.runFor(NOTICED_MS);
  const [, ...rest] = longScript([...times(5, 'GET {t}a'), 'GET {t}b', 'GET {t}c']);
  stage.expect('the script', String(stage.begin(last, ['EVAL_RO', ...rest])()), '1,1,1,1,1,2,3');
  return stage.violations;
};

/**
 * BUSY comes only after as much work as Redis does within the threshold, and on the client's node. A killed
 * script leaves nothing.
 */
export const busyAndKilled: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, next, last } = stage;
  // The commands of `COUNTING` seem to take a minute.
  for (const node of world.nodes) stage.ask(node, 'CONFIG SET busy-reply-threshold 10000');
  const bystander = stage.repeat(last, 'PING');
  stage.expectCounted(stage.begin(last, COUNTING)()[0]);
  stage.expect('another client of its node', bystander().errors, '');
  const endless = stage.begin(last, longScript(times(100 * CALLS, 'INCR {t}n')));
  world.runFor(BEGUN_MS);
  stage.expect('a writer of its key', stage.ask(next, 'INCR {t}n').slice(0, 4), 'BUSY');
  world.runFor(BEGUN_MS);
  stage.expect('a client of its node', stage.ask(last, 'GET other').slice(0, 4), 'BUSY');
  stage.expect('a client of another node', stage.ask(next, 'GET {t}n', 'SCRIPT KILL'), `${CALLS} OK`);
  stage.expect('the script', String(errorIn(endless())).slice(0, 17), 'ERR Script killed');
  stage.expect('the count', stage.ask(last, 'INCR {t}n'), `${CALLS + 1}`);
  return stage.violations;
};

const ADD = `local id = redis.call('incr', KEYS[1])
  return {redis.call('append', '{t}job' .. id, ARGV[1])}`;

/** Pipelined scripts share their rounds, although each computes a key that is only on the disk. */
export function computedKeys(mode: Mode): Scene {
  return (seed) => {
    const stage = new Stage(seed, mode, 0);
    const jobs = Array.from({ length: 500 }, (_, i) => [`{t}job${i + 1}`, 'x']);
    stage.begin(stage.last, ['MSET', ...jobs.flat()])();
    stage.world.runFor(NOTICED_MS);
    const rounds = (): number => stage.sum(({ assembly }) => assembly.registers.counters.proposals) / 2;
    const before = rounds();
    const replies = stage.begin(stage.last, ...times(jobs.length, ['EVAL', ADD, '1', '{t}id', 'y']))();
    stage.expect('the replies', [...new Set(replies.map(String))].join(), '2');
    stage.expect('the rounds', rounds() - before > 20 ? `${rounds() - before}` : 'few', 'few');
    return stage.violations;
  };
}

/** A new leader whose only step is a long script catches up, and does not ask a majority for each key. */
export const firstStepOfLeader: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, leader, next, last } = stage;
  const script = stage.begin(last, longScript(times(CALLS, '').map((_, i) => `INCR {t}new${i}`)));
  world.runFor(BEGUN_MS);
  leader.crash(true);
  stage.expect('the replies', String(script()), String(times(CALLS, 1)));
  const { asks } = next.instance!.assembly.registers.counters;
  stage.expect('the questions to a majority', asks > CALLS / 2 ? `${asks}` : 'few', 'few');
  return stage.violations;
};

/** Beside a pipeline that fills many rounds, another client's write waits for a round or two. */
export const connectionsTakeTurns: Scene = (seed) => {
  const stage = new Stage(seed);
  const { world, leader, last } = stage;
  for (const { disk } of world.nodes) disk.delay = () => 5;
  const rounds = (): number => leader.instance!.assembly.registers.counters.proposals / 2;
  const pipeline = stage.begin(last, ...times(600, ['EVAL', ADD, '1', '{t}id', 'y'.repeat(20_000)]));
  const begun = rounds();
  world.runUntil(() => rounds() > begun);
  const before = rounds();
  stage.ask(last, 'SET unrelated 1');
  stage.expect(
    'the rounds that a write waited',
    rounds() - before > 3 ? `${rounds() - before}` : 'few',
    'few',
  );
  stage.expect('the pipeline', errorIn(pipeline()) ?? stage.ask(last, 'GET {t}id'), '600');
  stage.expect('the pipeline was long', String(rounds() - before > 8), 'true');
  return stage.violations;
};
