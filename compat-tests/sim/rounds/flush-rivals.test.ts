// A flush erases the dots of clients' keys, so the chain key must decide between rival leaders: see
// cluster/consensus/README.md.
import { describe, expect, it } from 'vitest';
import { FlushQuery } from '../../../cluster/flush/wire.js';
import { COMMANDS_DB, SECOND_DB } from '../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

/** A key of slot 0, in whose order `ThreeNodes` names the nodes. */
const KEY = '{06S}key';
const SWAP = `SET ${KEY} taken IFEQ free`;
/** Long enough for a chosen proposal's data rows to be written, ms. */
const STORED_MS = 200;
/** Long enough for a message to be passed on, ms. */
const PASSED_ON_MS = 10;

const serial = (line: string): string => `KV.AT SERIAL ${line}`;
const holdsProposal = ({ instance }: SimNode): boolean => instance!.assembly.registers.held.isAnyOpen;

/** Advances in steps that are much shorter than the way of a message. */
function until({ world }: ThreeNodes, isReached: () => boolean): void {
  const end = world.queue.now + NOTICED_MS;
  while (!isReached() && world.queue.now < end) world.runFor(0.1);
  expect(isReached()).toBe(true);
}

/** Fails the node's writes until the returned function is called. Unlike `disk.full`, it keeps none. */
function refuseWrites({ instance }: SimNode): () => void {
  const { engine } = instance!.store;
  const batch = engine.batch.bind(engine);
  engine.batch = () =>
    Object.assign(batch(), {
      write: (_: boolean, done: (error: Error) => void) => done(new Error('No space left')),
    });
  return () => void Reflect.deleteProperty(engine, 'batch');
}

/** The first and the second node do not hear each other, so both lead. */
function withTwoLeaders(value?: string): ThreeNodes {
  const scene = new ThreeNodes(1, { sharding: 'dynamo', sloppy: 'default', requestTimeoutMs: 10_000 });
  scene.world.network.cutBoth(scene.first.address, scene.second.address);
  scene.world.runFor(NOTICED_MS);
  if (value !== undefined) scene.ask(scene.first, serial(`SET ${KEY} ${value}`));
  return scene;
}

describe.each([
  ['with a flush', true],
  ['without a flush', false],
])('%s', (_, isFlushed) => {
  function flushUntilHeard(scene: ThreeNodes, { instance }: SimNode): void {
    if (!isFlushed) return;
    scene.send(scene.second, 'FLUSHDB');
    until(scene, () => instance!.store.flushedUpTo(COMMANDS_DB) > 0);
  }

  it('a leader does not swap a value that a rival has replaced', () => {
    const scene = withTwoLeaders('free');
    expect(scene.ask(scene.second, SWAP)).toBe('OK');
    flushUntilHeard(scene, scene.third);
    expect(scene.ask(scene.first, SWAP)).toBe('nil');
  });

  function beatenSwap(sender: 'first' | 'third', hearer: 'first' | 'third'): string {
    const scene = withTwoLeaders('free');
    const { world, first, second, third } = scene;
    const reply = scene.send(scene[sender], SWAP);
    until(scene, () => holdsProposal(first));
    world.network.cut(first.address, third.address);
    expect(scene.ask(second, SWAP)).toBe('OK');
    flushUntilHeard(scene, scene[hearer]);
    world.network.mend(first.address, third.address);
    return reply();
  }

  it('a beaten leader does not acknowledge its own swap', () => {
    expect(beatenSwap('first', 'third')).toBe('nil');
  });

  it('a beaten leader does not acknowledge a forwarded swap', () => {
    expect(beatenSwap('third', 'first')).toBe('nil');
  });

  it('a leader does not repeat an increment that a rival has completed and overwritten', () => {
    const scene = withTwoLeaders();
    const { world, first, second, third } = scene;
    const reply = scene.send(first, serial(`INCR ${KEY}`));
    until(scene, () => holdsProposal(third));
    world.network.cut(third.address, first.address);
    expect(scene.ask(second, serial(`GET ${KEY}`))).toBe('1');
    flushUntilHeard(scene, third);
    expect(scene.ask(second, serial(`SET ${KEY} 10`))).toBe('OK');
    world.network.mend(first.address, second.address);
    world.network.mend(second.address, first.address);
    expect(reply()).toBe('1');
    expect(scene.ask(second, serial(`GET ${KEY}`))).toBe('10');
  });

  it('a follower that gets no hint keeps an acknowledged write to two databases', () => {
    const scene = new ThreeNodes(1, { maxHintsBytes: 0 });
    const { world, first, second, third } = scene;
    const select = `SELECT ${SECOND_DB}`;
    third.crash();
    world.runFor(NOTICED_MS);
    const reply = scene.send(first, 'MULTI', `SET ${KEY} old`, select, `SET ${KEY} kept`, 'EXEC');
    until(scene, () => holdsProposal(second));
    world.network.cut(first.address, second.address);
    expect(reply()).toContain('[OK OK OK]');
    second.crash();
    world.runFor(STORED_MS);
    // Under its old writer name, the leader's next version would prove the proposal chosen.
    first.crash();
    world.network.healAll();
    for (const node of [first, second]) node.start();
    const hasPeer = ({ instance }: SimNode): boolean =>
      instance?.node.ready === true && instance.node.topology.liveReplicas(0) === 2;
    until(scene, () => [first, second].every(hasPeer));
    flushUntilHeard(scene, first);
    expect(scene.ask(first, `SET ${KEY} new`)).toBe('OK');
    until(scene, () => !holdsProposal(second));
    first.crash();
    third.start();
    world.runFor(2 * NOTICED_MS);
    expect(scene.ask(second, select, serial(`GET ${KEY}`))).toBe('OK kept');
  });
});

it('a node confirms a flush mark only once it is stored, however often the mark arrives', () => {
  const scene = new ThreeNodes(1);
  const { node } = scene.first.instance!;
  const marks = JSON.stringify([node.hlc.highest + 1]);
  const tell = (): string | null | undefined => {
    let answer: string | null | undefined;
    node.query(node.topology.peers[0], FlushQuery.Marks, marks, (given) => {
      answer = given;
    });
    scene.world.runFor(STORED_MS);
    return answer;
  };
  const mends = [scene.second, scene.third].map(refuseWrites);
  expect([tell(), tell()]).toEqual(['0', '0']);
  for (const mend of mends) mend();
  expect(tell()).toBe('1');
});

it.each(['auto', 'consensus', 'dynamo'] as const)(
  'with sharding %s, a disk that has refused a flush mark stores no later vote without it',
  (sharding) => {
    const scene = new ThreeNodes(1, { sharding, sloppy: 'default' });
    const { world, first, second, third } = scene;
    const { store } = third.instance!;
    const hasOldRow = (): boolean => third.disk.dataRows().some(({ key }) => key.includes('{06S}old'));
    scene.ask(first, 'KV.AT ALL SET {06S}old 1');
    world.runFor(NOTICED_MS);
    const mend = refuseWrites(third);
    scene.send(first, 'FLUSHDB');
    until(scene, () => store.writeError !== null && store.flushedUpTo(COMMANDS_DB) > 0);
    // Each peer passes the mark on once, and then not for a second.
    world.runFor(PASSED_ON_MS);
    const mark = store.flushedUpTo(COMMANDS_DB);
    expect(mark).toBeGreaterThan(0);
    mend();
    world.network.cut(second.address, first.address);
    expect(scene.ask(first, serial(`SET ${KEY} new`))).toBe('OK');
    scene.isolate(third);
    third.crash();
    expect(hasOldRow()).toBe(true);
    third.start();
    until(scene, () => third.instance?.node.ready === true);
    expect(third.instance!.store.flushedUpTo(COMMANDS_DB)).toBe(mark);
    world.runFor(NOTICED_MS);
    expect(hasOldRow()).toBe(false);
  },
);
