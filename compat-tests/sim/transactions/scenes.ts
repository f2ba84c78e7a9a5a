// Directed runs of transactions across shards. Each returns its violations.
import { hashTagOfSlot } from '../../../cluster/ring/index.js';
import { type ForwardedRequest, PeerMessageType } from '../../../cluster/rpc/index.js';
import type { AddressedCrossShardStep } from '../../../server/execution/exec/across-shards/shard-steps.js';
import { ClientLink } from '../commands/client-link.js';
import { Shards, topologyOf } from '../shards/scenes.js';
import { NOTICED_MS, textOf } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

/** Hash tags of two shards, neither of which is the first. */
export const A = hashTagOfSlot(6000);
export const B = hashTagOfSlot(16383);
/** Enough for a few rounds, and too short for a shard to give a part up. */
export const ROUNDS_MS = 100;
const FREE_WITHIN_MS = 2000;

export const TRANSFER = ['MULTI', `INCR ${A}`, `INCR ${B}`, 'EXEC'];

export class Across extends Shards {
  constructor(seed: number, nodes = 4) {
    super(seed, nodes);
    for (const node of this.world.nodes) this.ask(node, `MSET ${A}warm 1 ${B}warm 1`);
  }

  /** Keeps the node's steps of this kind from leaving it. The returned function sends them, in any number. */
  hold(node: SimNode, kind: string, tag?: string): (count?: number) => void {
    const { forwarder } = node.instance!.node;
    const start = forwarder.start.bind(forwarder);
    const shard = tag && topologyOf(node).shardOf(tag === A ? 6000 : 16383);
    const held: ForwardedRequest[] = [];
    let isHolding = true;
    forwarder.start = (request, lanes) => {
      const { addressed } = request as { addressed?: AddressedCrossShardStep };
      const isMeant =
        (addressed?.step.kind ?? 'command') === kind && (shard ?? request.slot) === request.slot;
      if (isHolding && isMeant) held.push(request);
      else start(request, lanes);
    };
    return (count) => {
      isHolding = count !== undefined;
      for (const request of held.splice(0, count ?? held.length)) start(request);
    };
  }

  /** Sends a pipeline, and lets some rounds pass. */
  begin(node: SimNode, ...lines: string[]): () => string {
    const replies = this.send(node, ...lines);
    this.world.runFor(ROUNDS_MS);
    return replies;
  }

  /** Reads the keys for a while, so that their leaders hold leases. */
  warm(node: SimNode, ...keys: string[]): void {
    for (let i = 0; i < 5; i++) for (const key of keys) this.read(node, key, 1);
  }

  /** A node that leads neither of the two shards. */
  get bystander(): SimNode {
    const leaders = [A, B].map((tag) => this.world.replicasOf(tag)[0]);
    return this.world.nodes.find((node) => !leaders.includes(node))!;
  }

  otherThan(node: SimNode): SimNode {
    return this.world.nodes.find((other) => other !== node)!;
  }
}

export const DEATHS = [
  { kind: 'store', tag: B, applied: 'nil' },
  { kind: 'order', applied: 'nil' },
  { kind: 'run', applied: '1' },
  { kind: 'run', tag: B, applied: '1' },
] as const;

/** The sender fails before it has sent some of its steps. */
export function senderFails(
  seed: number,
  death: { kind: string; tag?: string; applied: string },
  how: 'crash' | 'freeze',
  paddingBytes = 1,
): readonly string[] {
  const scene = new Across(seed);
  const { world, bystander: sender } = scene;
  scene.hold(sender, death.kind, death.tag);
  const padding = [A, B].map((tag) => `SET ${tag}padding ${'x'.repeat(paddingBytes)}`);
  scene.begin(sender, ...TRANSFER.toSpliced(1, 0, ...padding));
  sender[how]();
  const diedMs = world.queue.now;
  const reader = scene.otherThan(sender);
  scene.expect('both', scene.ask(reader, `MGET ${A} ${B}`), `[${death.applied} ${death.applied}]`);
  scene.expect('in time', String(world.queue.now - diedMs < FREE_WITHIN_MS), 'true');
  const length = death.applied === 'nil' ? 0 : paddingBytes;
  scene.expect('the padding', scene.ask(reader, `STRLEN ${B}padding`), String(length));
  scene.expect('the next', scene.ask(reader, `MSET ${A} 5 ${B} 5`), 'OK');
  return scene.violations;
}

/** A live sender is so late with a step that the shards go on without it. */
export function lateSender(seed: number, kind: string): readonly string[] {
  const scene = new Across(seed);
  const release = scene.hold(scene.bystander, kind, kind === 'order' ? undefined : B);
  const replies = scene.begin(scene.bystander, ...TRANSFER);
  scene.world.runFor(NOTICED_MS);
  const meanwhile = kind === 'run' ? '[1 1]' : '[nil nil]';
  scene.expect('meanwhile', scene.ask(scene.first, `MGET ${A} ${B}`), meanwhile);
  release();
  scene.expect('the replies', replies(), 'OK QUEUED QUEUED [1 1]');
  scene.expect('both', scene.ask(scene.first, `MGET ${A} ${B}`), '[1 1]');
  return scene.violations;
}

/** The sender asks for the order after its parts were dropped, and dies between its next two steps. */
export function lateSenderDies(seed: number): readonly string[] {
  const scene = new Across(seed);
  const sender = scene.bystander;
  const release = scene.hold(sender, 'order');
  scene.hold(sender, 'run', B);
  scene.begin(sender, ...TRANSFER);
  scene.world.runFor(NOTICED_MS);
  release();
  scene.world.runFor(ROUNDS_MS);
  sender.crash();
  scene.expect('both', scene.ask(scene.otherThan(sender), `MGET ${A} ${B}`), '[1 1]');
  return scene.violations;
}

/** One part has run and is seen. Every way of reading the other key must wait for its part. */
export function halfRun(seed: number): readonly string[] {
  const scene = new Across(seed);
  const { world, bystander } = scene;
  for (const node of world.replicasOf(B)) scene.read(node, B, 200);
  const release = scene.hold(bystander, 'run', B);
  scene.begin(bystander, ...TRANSFER);
  scene.expect('the first key', scene.ask(bystander, `GET ${A}`), '1');
  const reads = [`GET ${B}`, `KV.AT ALL GET ${B}`, `KV.AT SERIAL GET ${B}`, `LCS ${A} ${B}`, `INCRBY ${B} 0`];
  const replies = world.nodes.flatMap((node) => reads.map((read) => [read, scene.send(node, read)] as const));
  world.runFor(ROUNDS_MS);
  scene.expect('another key of the slot', scene.ask(scene.first, `INCR ${B}other`), '1');
  release();
  for (const [read, reply] of replies) scene.expect(read, reply(), '1');
  return scene.violations;
}

/** Nothing of a transaction shows before all its parts are stored. */
export function unstoredPart(seed: number): readonly string[] {
  const scene = new Across(seed);
  scene.hold(scene.bystander, 'store', B);
  scene.begin(scene.bystander, ...TRANSFER);
  const reader = scene.otherThan(scene.bystander);
  scene.expect('both', `${scene.ask(reader, `GET ${A}`)} ${scene.ask(reader, `GET ${B}`)}`, 'nil nil');
  return scene.violations;
}

/** The step that runs a later part reaches one shard first. */
export function overtakingRun(seed: number): readonly string[] {
  const scene = new Across(seed);
  const release = scene.hold(scene.bystander, 'run', B);
  const first = scene.begin(scene.bystander, ...TRANSFER);
  const second = scene.begin(scene.otherThan(scene.bystander), ...TRANSFER);
  release();
  scene.expect('the replies', `${first()} ${second()}`, 'OK QUEUED QUEUED [1 1] OK QUEUED QUEUED [2 2]');
  return scene.violations;
}

/** A read waits for one part. It will miss a second one, and so must miss a write that follows that. */
export function waitingRead(seed: number): readonly string[] {
  const scene = new Across(seed);
  const [sender, other] = [scene.bystander, scene.otherThan(scene.bystander)];
  const release = scene.hold(sender, 'run', B);
  scene.begin(sender, ...TRANSFER);
  const read = scene.begin(other, `MGET ${B} ${B}later`);
  scene.begin(sender, ...TRANSFER);
  scene.expect('the first key', scene.ask(other, `GET ${A}`), '2');
  scene.begin(other, `SET ${B}later 1`);
  release(1);
  scene.expect('the read', read(), '[1 nil]');
  return scene.violations;
}

/** A transaction runs between the looks at two shards. */
export function readAroundTransfer(seed: number): readonly string[] {
  const scene = new Across(seed);
  const release = scene.hold(scene.bystander, 'look', B);
  const read = scene.begin(scene.bystander, `KV.AT SERIAL MGET ${A} ${B}`);
  scene.ask(scene.otherThan(scene.bystander), ...TRANSFER);
  release();
  scene.expect('the read', read(), '[1 1]');
  return scene.violations;
}

/**
 * A transaction runs between the loans of two records. With `isFlushed`, a flush then runs between their
 * confirmations, so that the first key is missing again.
 */
export function borrowedAroundTransfer(seed: number, isFlushed = false): readonly string[] {
  const scene = new Across(seed, 6);
  const { world } = scene;
  const [leaderOfB] = world.replicasOf(B);
  const bystander = world.nodes.find((node) => node !== leaderOfB && !world.replicasOf(A).includes(node))!;
  const writer = scene.otherThan(bystander);
  scene.warm(writer, A, B);
  const { checks } = bystander.instance!.assembly.reads;
  const send = checks['send'].bind(checks);
  const held: Parameters<typeof send>[0][] = [];
  checks['send'] = (question) => {
    const [{ key }] = question.found;
    const isLate = question.type === PeerMessageType.RecordsAsk ? key === B : isFlushed && key === A;
    return isLate ? held.push(question) > 0 : send(question);
  };
  const sendLate = (...lines: string[]): void => {
    scene.warm(writer, A, B);
    scene.ask(writer, ...lines);
    scene.warm(writer, A, B);
    for (const question of held.splice(0)) send(question);
  };
  const read = scene.send(bystander, `MGET ${A} ${B}`);
  sendLate(...TRANSFER);
  if (isFlushed) sendLate('FLUSHALL');
  scene.expect('the read', read(), isFlushed ? '[nil nil]' : '[1 1]');
  return scene.violations;
}

/** Two transactions each watch the key that the other writes, and a plain write meets a watched key. */
export function writeSkew(seed: number): readonly string[] {
  const scene = new Across(seed);
  const [one, other] = [scene.bystander, scene.otherThan(scene.bystander)];
  const watcher = new ClientLink(other);
  watcher.send([['WATCH', B]], () => {});
  scene.world.runFor(ROUNDS_MS);
  const release = scene.hold(one, 'order');
  const first = scene.begin(one, `WATCH ${A}`, 'MULTI', `SET ${B} 1`, 'EXEC');
  let second = '';
  watcher.send([['MULTI'], ['SET', A, '1'], ['EXEC']], (replies) => {
    second = textOf(replies[2]);
  });
  scene.world.runFor(ROUNDS_MS);
  const third = scene.begin(other, 'MULTI', `SET ${A} 2`, `GET ${B}`, 'EXEC');
  release();
  scene.expect('the first', first(), 'OK OK QUEUED [OK]');
  scene.world.runUntil(() => second !== '');
  scene.expect('the second', second, 'nil');
  scene.expect('the third', third(), 'OK QUEUED QUEUED [OK 1]');
  return scene.violations;
}

/** A watched key expires after its check, and before its part runs. */
export function expiringWatch(seed: number): readonly string[] {
  const scene = new Across(seed);
  scene.ask(scene.first, `SET ${A} lock PX ${1.5 * ROUNDS_MS}`);
  const release = scene.hold(scene.bystander, 'order');
  const renewal = scene.begin(scene.bystander, `WATCH ${A}`, 'MULTI', `PERSIST ${A}`, `INCR ${B}`, 'EXEC');
  scene.world.runFor(ROUNDS_MS);
  const read = scene.begin(scene.first, `GET ${A}`);
  release();
  scene.expect('the renewal and the read', `${renewal()} ${read()}`, 'OK OK QUEUED QUEUED [1 1] lock');
  return scene.violations;
}

/**
 * A job is stored and then queued on one connection, and the way to the job's shard is slow. With `more`
 * commands behind them, the two are in a transaction.
 */
export function queuedBeforeStored(
  seed: number,
  isOneChunk = true,
  more: readonly string[] = [],
): readonly string[] {
  const scene = new Across(seed);
  const { world, bystander } = scene;
  const releases = ['command', 'run'].map((kind) => scene.hold(bystander, kind, A));
  const link = new ClientLink(bystander);
  const commands = [`SET ${A}job 1`, `RPUSH ${B}jobs job`, ...more].map((line) => line.split(' '));
  const replies: string[] = [];
  for (const chunk of isOneChunk ? [commands] : commands.map((command) => [command])) {
    link.send(chunk, (some) => replies.push(...some.map(textOf)));
    world.runFor(ROUNDS_MS);
  }
  const worker = scene.otherThan(bystander);
  const isQueued = scene.ask(worker, `LLEN ${B}jobs`) === '1';
  const job = scene.begin(worker, `GET ${A}job`);
  for (const release of releases) release();
  if (isQueued) scene.expect('the job', job(), '1');
  world.runUntil(() => replies.length === commands.length);
  scene.expect('the replies', replies.slice(0, 2).join(' '), 'OK 1');
  return scene.violations;
}

/** The shards split while a sender has left an ordered part behind. */
export function partAcrossSplit(seed: number): readonly string[] {
  const scene = new Across(seed);
  const { world, first } = scene;
  const sender = scene.bystander;
  scene.hold(sender, 'run', B);
  scene.begin(sender, ...TRANSFER);
  // The node stays a live member, but has forgotten its client.
  for (const client of sender.instance!.server!.frontend.server.clients.values()) client.kill();
  world.runFor(ROUNDS_MS);
  first.instance!.assembly.control.cutIntoShards(2 * topologyOf(first).shards, () => {});
  world.runFor(2 * NOTICED_MS);
  scene.expect('both', scene.ask(first, `MGET ${A} ${B}`), '[1 1]');
  return scene.violations;
}
