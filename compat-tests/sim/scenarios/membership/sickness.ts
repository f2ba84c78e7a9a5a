import { SERIAL } from '../../../../cluster/ring/levels.js';
import type { Request } from '../../world/sim-call.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** For so long clients work before and during the sickness, ms. */
const SPAN_MS = 8000;
const KEYS = 40;
const THINK_MS = 5;

/** What leaves a node neither up nor down, by name. */
export const SICKNESSES: Readonly<Record<string, (world: SimWorld, node: SimNode) => void>> = {
  'whose wire loses packets': ({ network }, { address }) => network.lose(address, 0.3),
  'whose processor is ten times slower': (world, node) => world.starve(node, SPAN_MS),
  'whose disk is many times slower': (_, { disk }) => {
    disk.slowMs = 150;
  },
};

interface Work {
  readonly done: number;
  readonly longestMs: number;
}

/**
 * What the clients of two nodes notice while the third is sick, in a line for each thing that must not be.
 */
export function troubleBeside(sickness: string, seed: number): string[] {
  const world = new SimWorld(seed, 3);
  world.form();
  const [sick, ...others] = world.nodes;
  workAt(world, others);
  const usual = workAt(world, others);
  SICKNESSES[sickness](world, sick);
  const { done, longestMs } = workAt(world, others);
  const trouble = [...world.checker.violations];
  if (longestMs > 1000) trouble.push(`a client of a healthy node has waited ${Math.round(longestMs)} ms`);
  if (done < usual.done / 2) trouble.push(`clients did ${done} things in the time of ${usual.done}`);
  return trouble;
}

/** One thing after the other, at each node in turn. */
function workAt(world: SimWorld, nodes: readonly SimNode[]): Work {
  const end = world.queue.now + SPAN_MS;
  let done = 0;
  let longestMs = 0;
  for (let i = 0; world.queue.now < end; i++) {
    const begin = world.queue.now;
    const { failure } = world.ask(nodes[i % nodes.length], requestOf(i));
    longestMs = Math.max(longestMs, world.queue.now - begin);
    if (failure === null) done++;
    world.runFor(THINK_MS);
  }
  return { done, longestMs };
}

function requestOf(i: number): Partial<Request> & Pick<Request, 'kind' | 'keys'> {
  const key = `key${i % KEYS}`;
  const value = `${i}`;
  if (i % 3 === 0) return { kind: 'set', keys: [key], value };
  if (i % 3 === 1) return { kind: 'get', keys: [key] };
  return { kind: 'step', keys: [`step.${key}`], step: { do: 'set', value }, level: SERIAL };
}
