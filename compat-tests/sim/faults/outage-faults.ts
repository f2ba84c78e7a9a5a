import { majority } from '../../../cluster/ring/levels.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import { type Fault, later } from './fault.js';
import { inRound } from './round-faults.js';

const SHORTEST_MS = 50;
const LONGEST_MS = 9000;
const LOOK_MS = 100;
/**
 * An outage ends after all nodes have seen each other for this long, in ms, not counting time in which a node
 * is busy.
 */
const REJOINED_MS = 500;

type Harm = (node: SimNode, world: SimWorld) => void;

/**
 * Faults that tell the `ServiceWatch` which nodes' clients may get errors. One outage ends before the next
 * begins.
 */
export const outageFaults: readonly Fault[] = [
  outage('minority dies', (node) => node.crash()),
  outage('minority loses power', (node, world) => node.crash(world.mayForget(node))),
  outage('minority restarts', (node) => node.stop()),
  outage('minority freezes', (node) => node.freeze()),
  outage('minority is cut off', isolate),
  outage('all are cut off', isolate, ({ nodes }) => [...nodes]),
];

/**
 * Creates an outage fault. It strikes either at once, or during a Paxos round with the proposer or an
 * acceptor as its first victim.
 */
function outage(name: string, harm: Harm, victimsOf: typeof minorityWith = minorityWith): Fault {
  const begin = (world: SimWorld, first: SimNode): void => {
    if (!mayBegin(world) || !world.nodes.includes(first)) return;
    const victims = victimsOf(world, first);
    const record = world.service.beginOutage(victims.map(({ address }) => address));
    world.tell(`${name}: ${record.addresses.join(' ')}`);
    for (const node of victims) harm(node, world);
    later(world, SHORTEST_MS, LONGEST_MS, () => {
      restore(world, victims);
      whenRejoined(world, world.service.idleMs, () => {
        world.tell('the outage is over');
        record.until = world.queue.now;
      });
    });
  };
  return {
    name,
    strike(world) {
      if (!mayBegin(world)) return false;
      const role = world.random.pick(['proposer', 'acceptor', 'any'] as const);
      if (role !== 'any') return inRound(world, (round) => begin(world, round[role]));
      begin(world, world.random.pick(world.nodes));
      return true;
    },
  };
}

function mayBegin(world: SimWorld): boolean {
  return !world.calm && spare(world) > 0 && isHealthy(world) && !world.service.hadOutage(world.queue.now);
}

function isHealthy({ whole, nodes }: SimWorld): boolean {
  return whole && nodes.every(({ instance }) => instance!.assembly.voteRecovery.complete);
}

/**
 * Returns how many nodes may fail while every key keeps a majority, both before and after a running ring
 * change.
 */
function spare({ rings, settings }: SimWorld): number {
  const { current, other } = rings.latest!;
  const replicas = Math.min(settings.replicas, current.length, (other ?? current).length);
  return replicas - majority(replicas);
}

function minorityWith(world: SimWorld, first: SimNode): readonly SimNode[] {
  const others = world.random.shuffled(world.nodes.filter((node) => node !== first));
  return [first, ...others.slice(0, world.random.below(spare(world)))];
}

function isolate(node: SimNode, { nodes, network }: SimWorld): void {
  for (const other of nodes) if (other !== node) network.cutBoth(node.address, other.address);
}

function restore(world: SimWorld, victims: readonly SimNode[]): void {
  world.tell('the cause of the outage ends');
  world.network.healAll();
  for (const node of victims) {
    node.thaw();
    node.start();
  }
}

function whenRejoined(world: SimWorld, healthySince: number, done: () => void): void {
  const { idleMs } = world.service;
  const since = isHealthy(world) ? healthySince : idleMs;
  if (idleMs - since >= REJOINED_MS) done();
  else world.queue.after(LOOK_MS, () => whenRejoined(world, since, done));
}
