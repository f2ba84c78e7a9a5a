import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';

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

function sharded(seed: number): ThreeNodes {
  return new ThreeNodes(seed, { sharding: 'yes', syncMode: 'no', requestTimeoutMs: 10_000 });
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
  while (!first.instance!.assembly.registers.held.isAnyOpen) world.runFor(0.1);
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
