import { shardBySlot } from '../growth/cut-scenes.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

/** Scenes in the register of one slot of a sharded cluster. Each returns what went wrong in it. */
type Scene = (seed: number) => readonly string[];

/** Keys of slot 0, in whose order `ThreeNodes` names the nodes. */
const KEY = '{06S}key';
const COPY = '{06S}copy';
/** Longer than a round, and shorter than it takes to see that a node is gone, ms. */
const ROUND_MS = 50;
/** By then an acceptor has told its records and has voted, and has yet to hear of the outcome, ms. */
const ACCEPTED_MS = 4;
/** Long enough for a proposal to be sent again, ms. */
const SLOW_DISK_MS = 1500;

const serial = (line: string): string => `KV.AT SERIAL ${line}`;
/** Takes a lock, which only one client may get. */
const LOCK = serial(`SET ${KEY} taken NX`);

function sharded(seed: number): ThreeNodes {
  return new ThreeNodes(seed, { sharding: 'dynamo', syncMode: 'no', requestTimeoutMs: 10_000 });
}

/** The third node is down, and the other two have the old value. */
function withoutThird(seed: number): ThreeNodes {
  const scene = sharded(seed);
  scene.third.crash();
  scene.world.runFor(NOTICED_MS);
  scene.ask(scene.first, serial(`SET ${KEY} old`));
  scene.world.runFor(NOTICED_MS);
  return scene;
}

/** The first and the second node do not hear each other, so both lead. The third is the acceptor of both. */
function withTwoLeaders(scene: ThreeNodes): ThreeNodes {
  scene.world.network.cutBoth(scene.first.address, scene.second.address);
  scene.world.runFor(NOTICED_MS);
  return scene;
}

/** Runs until the node holds a proposal whose outcome it does not know. */
function untilAccepted({ world }: ThreeNodes, node: SimNode): void {
  while (!node.instance!.assembly.registers.held.isAnyOpen) world.runFor(0.1);
}

/** Exactly one of these replies to `LOCK` must grant it. */
function oneWinner(scene: ThreeNodes, ...replies: string[]): readonly string[] {
  const winners = replies.filter((reply) => reply === 'OK');
  scene.expect(`the winners of the lock (${replies.join(', ')})`, String(winners.length), '1');
  return scene.violations;
}

/** The first node is gone, and the second is the only one that can know of the new value. */
function readWithoutFirst(scene: ThreeNodes): readonly string[] {
  const { world, first, second, third } = scene;
  first.crash(true);
  second.crash(true);
  second.disk.delay = () => 1;
  second.start();
  third.start();
  world.runFor(2 * NOTICED_MS);
  scene.expect('the acknowledged write', scene.ask(second, serial(`GET ${KEY}`)), 'new');
  return scene.violations;
}

/** Two nodes do not hear each other, so two lead. The first has yet to learn what the other has written. */
export const deposedLeaderReads: Scene = (seed) => {
  const scene = sharded(seed);
  const { world, first, second, third } = scene;
  world.network.cutBoth(first.address, third.address);
  world.runFor(NOTICED_MS);
  scene.ask(first, serial(`SET ${KEY} old`));
  world.network.lag(second.address, first.address, 3 * ROUND_MS);
  scene.expect('the write of the other side', scene.ask(third, serial(`SET ${KEY} new`)), 'OK');
  scene.expect('the read after it', scene.ask(first, serial(`GET ${KEY}`)), 'new');
  return scene.violations;
};

/** The leader proposes a copy, which no other node gets. It is back when the source has changed. */
export const sourceChanges: Scene = (seed) => {
  const scene = sharded(seed);
  const { world, first, second } = scene;
  const read = serial(`MGET ${KEY} ${COPY}`);
  scene.ask(first, serial(`MSET ${KEY} old ${COPY} none`));
  scene.send(first, serial(`COPY ${KEY} ${COPY} REPLACE`));
  untilAccepted(scene, first);
  scene.isolate(first);
  world.runFor(ROUND_MS);
  first.crash(true);
  world.runFor(NOTICED_MS);
  scene.expect('the next leader', scene.ask(second, serial(`SET ${KEY} new`), read), 'OK [new none]');
  world.healFaults();
  world.runFor(2 * NOTICED_MS);
  scene.expect('the keys after the heal', scene.ask(first, read), '[new none]');
  return scene.violations;
};

/**
 * An acceptor's disk is so slow that the proposal comes again. The acceptor loses power as soon as the client
 * has its reply.
 */
export const proposalSentAgain: Scene = (seed) => {
  const scene = withoutThird(seed);
  scene.second.disk.delay = () => SLOW_DISK_MS;
  scene.expect('the write', scene.ask(scene.first, serial(`SET ${KEY} new`)), 'OK');
  return readWithoutFirst(scene);
};

/**
 * An acceptor's disk is full when the data rows of a chosen proposal are due. It has room again for a while
 * before the process dies.
 */
export const dataRowsRefused: Scene = (seed) => {
  const scene = withoutThird(seed);
  const { world, first, second } = scene;
  const reply = scene.send(first, serial(`SET ${KEY} new`));
  world.runFor(ACCEPTED_MS);
  second.disk.full = true;
  scene.expect('the write', reply(), 'OK');
  world.runUntil(() => second.instance!.store.writeError !== null, NOTICED_MS);
  first.crash(true);
  second.disk.full = false;
  world.runFor(world.random.between(0, NOTICED_MS));
  second.crash();
  return readWithoutFirst(scene);
};

/** An acceptor restarts before it hears that the proposal was chosen, so its data rows lack the write. */
export const restartBeforeOutcome: Scene = (seed) => {
  const scene = withoutThird(seed);
  const { world, first, second } = scene;
  const reply = scene.send(first, serial(`SET ${KEY} new`));
  untilAccepted(scene, second);
  world.network.cut(first.address, second.address);
  scene.expect('the write', reply(), 'OK');
  return readWithoutFirst(scene);
};

/** The leader is cut off before its proposal reaches anybody. The others grant the same lock. */
export const proposalReachesNobody: Scene = (seed) => {
  const scene = sharded(seed);
  const { world, first, second } = scene;
  const reply = scene.send(first, LOCK);
  untilAccepted(scene, first);
  scene.isolate(first);
  world.runFor(NOTICED_MS);
  return oneWinner(scene, scene.ask(second, LOCK), reply());
};

/** Two leaders begin at the same moment in an unused register, so their ballots have the same round. */
export const leadersInStep: Scene = (seed) => {
  const scene = withTwoLeaders(sharded(seed));
  const reply = scene.send(scene.first, LOCK);
  return oneWinner(scene, scene.ask(scene.second, LOCK), reply());
};

/** One leader's proposal reaches the acceptor after the other leader has granted the same lock. */
export const proposalOvertaken: Scene = (seed) => {
  const scene = withTwoLeaders(sharded(seed));
  const { world, first, second, third } = scene;
  const reply = scene.send(first, LOCK);
  untilAccepted(scene, first);
  world.network.cut(first.address, third.address);
  const rival = scene.ask(second, LOCK);
  world.network.mend(first.address, third.address);
  return oneWinner(scene, rival, reply());
};

/** As in `proposalOvertaken`, but a flush erases the rival's write before the beaten leader has read it. */
export const overtakenAndFlushed: Scene = (seed) => {
  const scene = withTwoLeaders(sharded(seed));
  const { world, first, second, third } = scene;
  // Unlike a lock, this cannot succeed once more after the flush.
  const swap = serial(`SET ${KEY} taken IFEQ free`);
  scene.ask(first, serial(`SET ${KEY} free`));
  const reply = scene.send(first, swap);
  untilAccepted(scene, first);
  world.network.cut(first.address, third.address);
  const rival = scene.ask(second, swap);
  const flushed = scene.send(third, 'FLUSHALL');
  world.runFor(ROUND_MS);
  world.network.mend(first.address, third.address);
  scene.expect('the flush', flushed(), 'OK');
  return oneWinner(scene, rival, reply());
};

/**
 * A leader misses its rival's write of a key that it has cached, and wins the register back for another key.
 * The ring has `serialWrites`, because otherwise a leader reads from a majority before every operation.
 */
export const leaderReturns: Scene = (seed) => {
  const scene = new ThreeNodes(seed, { sloppy: false });
  shardBySlot(scene.world);
  const { first, second } = withTwoLeaders(scene);
  const count = serial(`INCR ${KEY}`);
  scene.expect('the first count', scene.ask(first, count), '1');
  scene.expect('the count of the other side', scene.ask(second, count), '2');
  scene.expect('the other key', scene.ask(first, serial(`GET ${COPY}`)), 'nil');
  scene.expect('the count after the return', scene.ask(first, count), '3');
  return scene.violations;
};

/** One of the two nodes that granted a lock loses its disk, and is left with the node that missed it. */
export const voterLosesDisk: Scene = (seed) => {
  const scene = sharded(seed);
  const { world, first, second, third } = scene;
  scene.isolate(third);
  world.runFor(NOTICED_MS);
  const granted = scene.ask(first, LOCK);
  first.crash();
  first.loseDisk();
  // It must meet both other nodes to be a member again.
  world.network.healAll();
  world.network.cutBoth(second.address, third.address);
  first.start();
  world.runUntil(() => first.instance?.node.ready === true);
  scene.isolate(second);
  world.runFor(NOTICED_MS);
  return oneWinner(scene, granted, scene.ask(third, LOCK));
};
