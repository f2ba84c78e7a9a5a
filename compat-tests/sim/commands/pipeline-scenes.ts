import { LENGTH_BYTES } from '../../../cluster/rpc/frame-writer.js';
import { Message } from '../../../cluster/rpc/messages.js';
import { type Report, simulate } from '../simulation.js';
import { messagesOf } from '../world/rough-frames.js';
import { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Reply } from './client-link.js';
import type { StepName } from './pipeline-steps.js';

const SECONDS = 8;
const KEY = 'plate';
const LONG_MS = 3000;

/** A short run of three nodes in which there is nothing but pipelines, and these faults. */
export function playPipelines(seed: number, faults: readonly string[], steps: readonly StepName[]): Report {
  return simulate({
    seed,
    nodes: 3,
    seconds: SECONDS,
    clients: 0,
    troubles: { faults, everyMs: 700 },
    pipelines: { clients: 3, thinkMs: 100, gapMs: 60, steps },
  });
}

/** A client that sets one key twice, at a node that is no replica of it. */
class TwoSets {
  readonly world: SimWorld;
  readonly replicas: readonly string[];
  private readonly link: ClientLink;

  constructor(seed: number) {
    const world = new SimWorld(seed, 4, { servesCommands: true });
    this.world = world;
    world.network.delay = () => 1;
    world.form();
    world.runFor(LONG_MS);
    this.replicas = world.replicasOf(KEY).map(({ address }) => address);
    this.link = new ClientLink(world.nodes.find(({ address }) => !this.replicas.includes(address))!);
  }

  set(value: string, done: () => void = () => {}): void {
    this.link.send([['SET', KEY, value]], done);
  }

  /** Both ends notice, and they do not meet again. */
  breakWithCoordinator(): void {
    const { world, link, replicas } = this;
    world.network.reset(link.node.address, replicas[0]);
    world.runFor(2);
    world.network.cutBoth(link.node.address, replicas[0]);
  }

  /** What is wrong once everything has come to rest. */
  trouble(): string[] {
    let held: Reply = null;
    this.world.runFor(LONG_MS);
    this.link.send([['GET', KEY]], (replies) => {
      [held] = replies;
    });
    this.world.runFor(LONG_MS);
    return held === 'second' ? [] : [`out of order: ${KEY} holds ${held} after it was set to second`];
  }
}

/** Of two writes only the second is answered before the connection with their coordinator breaks. */
export function firstAnswerLost(seed: number): string[] {
  const scene = new TwoSets(seed);
  const { world } = scene;
  world.network.meddle = (frame) =>
    Buffer.concat([...messagesOf(frame)].filter((message) => message[LENGTH_BYTES] !== Message.ForwardReply));
  scene.set('first');
  world.runFor(100);
  world.network.meddle = (frame) => frame;
  scene.set('second');
  world.runFor(100);
  scene.breakWithCoordinator();
  return scene.trouble();
}

/**
 * The connection breaks while the coordinator still asks other replicas for the key. The next one carries out
 * the write, and a later one.
 */
export function firstTryLate(seed: number): string[] {
  const scene = new TwoSets(seed);
  const { world } = scene;
  const [coordinator, ...others] = scene.replicas;
  for (const other of others) world.network.lag(coordinator, other, 150);
  scene.set('first', () => world.queue.defer(() => scene.set('second')));
  world.runFor(5);
  scene.breakWithCoordinator();
  return scene.trouble();
}
