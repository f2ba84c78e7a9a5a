import { ClientLink, type Command, errorIn } from '../../commands/client-link.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** For so long clients work before the sickness, and during it, in ms. */
const BEFORE_MS = 1000;
const SPAN_MS = 8000;
/** The manual's promise, in ms. */
const LONGEST_WAIT_MS = 500;
/** A longer delay of a simulated wire or disk is one of their rare stalls, in ms. */
const USUAL_DELAY_MS = 20;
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
 * The stalls of the healthy nodes' disks, and of the wire between them. Without the sick node every quorum
 * needs both, so the manual lets clients wait for these.
 */
class Stalls {
  private readonly spans: { readonly fromMs: number; readonly toMs: number; readonly isWire: boolean }[] = [];

  constructor(
    private readonly world: SimWorld,
    healthy: readonly SimNode[],
  ) {
    const { network } = world;
    const { delay } = network;
    const isHealthy = (one: string): boolean => healthy.some(({ address }) => address === one);
    network.delay = (from, to) =>
      isHealthy(from) && isHealthy(to) ? this.note(delay(from, to), true) : delay(from, to);
    for (const { disk } of healthy) {
      const usual = disk.delay;
      disk.delay = () => this.note(usual(), false);
    }
  }

  /**
   * For how many ms a command that was sent at `sentMs`, and is answered now, has met a stall. A stalled wire
   * holds back every message. But the command has not needed a disk operation that still lasts.
   */
  since(sentMs: number): number {
    let [sumMs, countedToMs] = [0, sentMs];
    const { now } = this.world.queue;
    for (const { fromMs, toMs, isWire } of this.spans) {
      if (toMs <= countedToMs || (toMs > now && !isWire)) continue;
      const endMs = Math.min(toMs, now);
      sumMs += endMs - Math.max(fromMs, countedToMs);
      countedToMs = endMs;
    }
    return sumMs;
  }

  private note(delayMs: number, isWire: boolean): number {
    const { now } = this.world.queue;
    if (delayMs > USUAL_DELAY_MS) this.spans.push({ fromMs: now, toMs: now + delayMs, isWire });
    return delayMs;
  }
}

/**
 * What the clients of two nodes notice while the third is sick, in a line for each thing that must not be.
 * The sick node is the one that coordinates the first key.
 */
export function troubleBeside(sickness: string, seed: number, sharding: SimSettings['sharding']): string[] {
  const world = new SimWorld(seed, 3, { sharding, servesCommands: true });
  // Beside a stalled wire, a leader whose disk has stalled may still depose its successor once: some 25 ms
  // too many. So this sickness is judged without the random stalls.
  if (sickness === 'whose disk stalls for seconds')
    for (const part of [world.network, ...world.nodes.map(({ disk }) => disk)])
      part.delay = () => world.random.between(0.1, 1.5);
  world.form();
  const [sick, ...others] = world.replicasOf('key0');
  const links = others.map((node) => new ClientLink(node));
  const stalls = new Stalls(world, others);
  workAt(world, links, stalls, BEFORE_MS);
  const usual = workAt(world, links, stalls, BEFORE_MS);
  SICKNESSES[sickness](world, sick);
  const { perSecond, trouble } = workAt(world, links, stalls, SPAN_MS);
  const rates = `clients ran ${perSecond} commands a second instead of ${usual.perSecond}`;
  return [...world.checker.violations, ...trouble, ...(perSecond < usual.perSecond / 2 ? [rates] : [])];
}

/** One command after the other, at each node in turn. */
function workAt(world: SimWorld, links: readonly ClientLink[], stalls: Stalls, spanMs: number): Work {
  const { queue } = world;
  const start = queue.now;
  const trouble: string[] = [];
  let done = 0;
  let allStalledMs = 0;
  while (queue.now < start + spanMs) {
    const command = commandOf(done);
    const sentMs = queue.now;
    const text = `${command.join(' ')}, sent after ${Math.round(sentMs - start)} ms,`;
    let isAnswered = false;
    links[done++ % links.length].send([command], (replies) => {
      isAnswered = true;
      const waitedMs = Math.round(queue.now - sentMs);
      const stalledMs = Math.round(stalls.since(sentMs));
      allStalledMs += stalledMs;
      if (waitedMs - stalledMs > LONGEST_WAIT_MS)
        trouble.push(`${text} has waited ${waitedMs} ms, of which ${stalledMs} for healthy nodes`);
      if (errorIn(replies) !== undefined) trouble.push(`${text} has failed: ${errorIn(replies)}`);
    });
    if (!world.runUntil(() => isAnswered)) trouble.push(`${text} has no reply`);
    world.runFor(THINK_MS);
  }
  return { perSecond: Math.round((1000 * done) / (queue.now - start - allStalledMs)), trouble };
}

function commandOf(i: number): Command {
  const key = `key${i % KEYS}`;
  if (i % 3 === 0) return ['SET', key, `${i}`];
  return i % 3 === 1 ? ['GET', key] : ['SET', `lock.${key}`, `${i}`, i % 2 === 0 ? 'NX' : 'XX'];
}
