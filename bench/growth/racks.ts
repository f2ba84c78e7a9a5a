// Simulates a large cluster with shards in three racks. Its figures are counts, the same on any machine.
import assert from 'node:assert/strict';
import { Command } from 'commander';
import { SLOTS } from '../../cluster/ring/index.js';
import { ClientLink } from '../../compat-tests/sim/commands/client-link.js';
import { grow } from '../../compat-tests/sim/growth/cut-scenes.js';
import { topologyOf } from '../../compat-tests/sim/shards/scenes.js';
import { messagesOf } from '../../compat-tests/sim/world/rough-frames.js';
import type { SimNode } from '../../compat-tests/sim/world/sim-node.js';
import { SimWorld } from '../../compat-tests/sim/world/sim-world.js';
import { head, row, say } from '../report.js';

const RACKS = 3;
const KEYS_PER_NODE = 48;
const WIRE_MS = 1;
const REST_MS = 3000;

const { nodes: size } = new Command('npm run bench -- racks')
  .description('Simulates a cluster that serves requests, loses a rack and gets a further node.')
  .option('--nodes <n>', 'number of nodes', Number, 50)
  .parse()
  .opts<{ nodes: number }>();

const settings = { sharding: 'consensus', sloppy: 'default', servesCommands: true } as const;
const world = new SimWorld(1, size, { ...settings, repairIntervalSeconds: 0 }, { racks: RACKS });
const keys = Array.from({ length: size * KEYS_PER_NODE }, (_, i) => `key${i}`);
let count = 0;

world.network.delay = () => WIRE_MS;
world.form();
world.runFor(REST_MS);
sendAll('INCR');
world.runFor(REST_MS);

say(head([`${size} nodes, ${topologyOf(world.nodes[0]).shards} shards`, 'result']));
const idle = messagesDuring(() => world.runFor(1000));
say(row(['messages of an idle node in a second', (idle / size).toFixed(0)]));
for (const command of ['INCR', 'GET'] as const) {
  sendAll(command);
  const messages = messagesDuring(() => sendAll(command));
  say(row([`messages for one \`${command}\``, (messages / keys.length).toFixed(2)]));
}
say(row(['from the loss of a rack until every key is written, ms', loseRack().toFixed(0)]));
say(row(["copies that a join moves, of the new node's fair share", join().toFixed(2)]));
assert.deepEqual(world.checker.violations, []);

/** Sends the command for all keys at once, each to its first running replica, and checks every reply. */
function sendAll(command: 'INCR' | 'GET'): void {
  if (command === 'INCR') count++;
  const pipelines = new Map<SimNode, string[][]>();
  for (const key of keys) {
    const node = world.replicasOf(key).find(({ running }) => running)!;
    pipelines.set(node, [...(pipelines.get(node) ?? []), [command, key]]);
  }
  const replies: string[] = [];
  for (const [node, commands] of pipelines)
    new ClientLink(node).send(commands, (all) => replies.push(...all.map(String)));
  assert(world.runUntil(() => replies.length === keys.length));
  assert.deepEqual(new Set(replies), new Set([String(count)]));
}

function messagesDuring(run: () => void): number {
  let messages = 0;
  world.watchers.add((_from, _to, parcel) => {
    if (parcel.kind === 'frame') messages += [...messagesOf(parcel.bytes)].length;
  });
  run();
  world.watchers.clear();
  return messages;
}

/** Cuts a rack's power, and later restores it. Returns the simulated time until all keys were written. */
function loseRack(): number {
  const beganMs = world.queue.now;
  for (const node of world.nodes) if (node.setup.rack === 'r0') node.crash(true);
  sendAll('INCR');
  const tookMs = world.queue.now - beganMs;
  world.form();
  world.runFor(REST_MS);
  sendAll('INCR');
  return tookMs;
}

/** Adds a node. Returns the copies of slots that changed their node, as a part of one node's fair share. */
function join(): number {
  const copies = (): string[] =>
    world.nodes.flatMap((node) =>
      [...topologyOf(node).isReplica].flatMap((holds, slot) => (holds ? `${node.address} ${slot}` : [])),
    );
  const before = new Set(copies());
  grow(world, 1);
  sendAll('INCR');
  return copies().filter((copy) => !before.has(copy)).length / ((RACKS * SLOTS) / world.nodes.length);
}
