import { ClientLink, type Command, errorIn } from '../../commands/client-link.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** For so long clients work before the sickness, and during it, in ms. */
const BEFORE_MS = 1000;
const SPAN_MS = 8000;
/** The manual's promise, in ms. */
const LONGEST_WAIT_MS = 500;
const KEYS = 40;
const THINK_MS = 5;

/** What leaves a node neither up nor down, by name. */
export const SICKNESSES: Readonly<Record<string, (world: SimWorld, node: SimNode) => void>> = {
  'whose wire loses packets': ({ network }, { address }) => network.lose(address, 0.3),
  'whose processor is ten times slower': (world, node) => world.starve(node, SPAN_MS),
  'whose disk is many times slower': (_, { disk }) => {
    disk.slowMs = 150;
  },
  'whose disk stalls for seconds': (_, { disk }) => {
    disk.delay = () => 3000;
  },
};

interface Work {
  readonly perSecond: number;
  readonly trouble: readonly string[];
}

/**
 * What the clients of two nodes notice while the third is sick, in a line for each thing that must not be.
 * The sick node is the one that coordinates the first key.
 */
export function troubleBeside(sickness: string, seed: number, sharding: SimSettings['sharding']): string[] {
  const world = new SimWorld(seed, 3, { sharding, servesCommands: true });
  // The usual networks and disks stall for up to half a second, so the other nodes would be slow too.
  for (const part of [world.network, ...world.nodes.map(({ disk }) => disk)])
    part.delay = () => world.random.between(0.1, 1.5);
  world.form();
  const [sick, ...others] = world.replicasOf('key0');
  const links = others.map((node) => new ClientLink(node));
  workAt(world, links, BEFORE_MS);
  const usual = workAt(world, links, BEFORE_MS);
  SICKNESSES[sickness](world, sick);
  const { perSecond, trouble } = workAt(world, links, SPAN_MS);
  const rates = `clients ran ${perSecond} commands a second instead of ${usual.perSecond}`;
  return [...world.checker.violations, ...trouble, ...(perSecond < usual.perSecond / 2 ? [rates] : [])];
}

/** One command after the other, at each node in turn. */
function workAt(world: SimWorld, links: readonly ClientLink[], spanMs: number): Work {
  const { queue } = world;
  const start = queue.now;
  const trouble: string[] = [];
  let done = 0;
  while (queue.now < start + spanMs) {
    const command = commandOf(done);
    const sentMs = queue.now;
    const text = `${command.join(' ')}, sent after ${Math.round(sentMs - start)} ms,`;
    let isAnswered = false;
    links[done++ % links.length].send([command], (replies) => {
      isAnswered = true;
      const waitedMs = Math.round(queue.now - sentMs);
      if (waitedMs > LONGEST_WAIT_MS) trouble.push(`${text} has waited ${waitedMs} ms`);
      if (errorIn(replies) !== undefined) trouble.push(`${text} has failed: ${errorIn(replies)}`);
    });
    if (!world.runUntil(() => isAnswered)) trouble.push(`${text} has no reply`);
    world.runFor(THINK_MS);
  }
  return { perSecond: Math.round((1000 * done) / spanMs), trouble };
}

function commandOf(i: number): Command {
  const key = `key${i % KEYS}`;
  if (i % 3 === 0) return ['SET', key, `${i}`];
  return i % 3 === 1 ? ['GET', key] : ['SET', `lock.${key}`, `${i}`, i % 2 === 0 ? 'NX' : 'XX'];
}
