import { setTimeout as pause } from 'node:timers/promises';
import { slotOf } from '../../cluster/ring/slot.js';
import { parseReply } from '../differential/reply-tree.js';
import type { RespConnection } from './connection.js';
import type { RingNode } from './servers.js';
import type { SmartClient } from './smart-clients.js';
import { settles } from './waiting.js';

export const KEYS: readonly string[] = Array.from({ length: 200 }, (_, i) => `key:${i}`);
/** "Within a second or two", and what a busy machine adds. */
export const SOON_MS = 6000;
/** Slots take a while to move. */
export const MOVE_MS = 90_000;
/** Asking every node for `INFO` more often would slow the change that is awaited. */
const RING_LOOK_MS = 200;

export async function asked<T>(node: RingNode, ask: (connection: RespConnection) => Promise<T>): Promise<T> {
  const connection = await node.connect();
  const answer = await ask(connection);
  connection.close();
  return answer;
}

/** By slot: the port of its coordinator, as this node sees it. */
export async function coordinators(node: Pick<RingNode, 'command'>): Promise<number[]> {
  const slots = parseReply(await node.command('CLUSTER', 'SLOTS'));
  const ports: number[] = [];
  for (const { elements } of slots.elements) {
    const [start, end, master] = elements;
    for (let slot = Number(start.text); slot <= Number(end.text); slot++)
      ports[slot] = Number(master.elements[1].text);
  }
  return ports;
}

/**
 * The leader of an unsharded cluster whose nodes are all up; in a sharded one, the coordinator of the key.
 */
export async function leaderOf(nodes: readonly RingNode[], key = 'key'): Promise<RingNode> {
  return (await replicasOf(nodes, key))[0];
}

/** The replicas of a key as the first node sees them, with the leader first. */
export async function replicasOf(nodes: readonly RingNode[], key: string): Promise<RingNode[]> {
  const [, replicas] = parseReply(await nodes[0].command('KV.WHERE', key)).elements;
  return replicas.elements.map(({ text }) => nodes.find(({ port }) => text.endsWith(`:${port}`))!);
}

/** The fields of the sections `ring` and `ringkv` of a node's `INFO`. */
export async function ringFields(node: RingNode): Promise<Record<string, string>> {
  const lines = (await node.command('INFO', 'ring', 'ringkv')).matchAll(/^(\w+):(.*)\r$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
}

/** Waits until these nodes are all the members of one stable ring, and see each other. Returns its epoch. */
export async function stableRing(nodes: readonly RingNode[], patienceMs = MOVE_MS): Promise<string> {
  const viewOf = async (node: RingNode): Promise<string[]> => {
    const { ring_epoch, ring_phase, members_up, members } = await ringFields(node);
    return [ring_epoch, `${ring_phase}, ${members_up} of ${members}`];
  };
  const wanted = `stable, ${nodes.length} of ${nodes.length}`;
  const [[epoch]] = await settles(
    () => pause(RING_LOOK_MS).then(() => Promise.all(nodes.map(viewOf))),
    (views) => views.every(([epoch, state]) => epoch === views[0][0] && state === wanted),
    patienceMs,
    `every node says ${wanted}`,
  );
  return epoch;
}

/**
 * Waits until no node sees a member that is filling. The nodes of a new cluster serve at once, but all count
 * as filling for a second or two. Meanwhile none stands in for another's damaged disk.
 */
export function allAreFull(nodes: readonly RingNode[]): Promise<void> {
  return until('no member is filling', async () => {
    const lists = await Promise.all(nodes.map((node) => node.command('KV.NODES')));
    return lists.every((list) => !list.includes('filling\r\n:1'));
  });
}

/** The same nodes, with that leader first. */
export async function leaderFirst(nodes: readonly RingNode[]): Promise<RingNode[]> {
  const leader = await leaderOf(nodes);
  return [leader, ...nodes.filter((node) => node !== leader)];
}

/** The client sends these keys where this node says they belong. */
export async function routesAs(client: SmartClient, node: RingNode): Promise<boolean> {
  const ports = await coordinators(node);
  return KEYS.every((key) => client.masterOf(slotOf(key)) === ports[slotOf(key)]);
}

/** Waits until it holds; rejects when it takes longer than it may. */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  patienceMs = SOON_MS,
): Promise<void> {
  await settles(holds, Boolean, patienceMs, what);
}

/** Waits until all followers could continue the leader's stream of changes. */
export function hasSuccessors(nodes: readonly RingNode[]): Promise<void> {
  return until('all followers have mirrors', async () => {
    const infos = await Promise.all(nodes.map((node) => node.command('INFO', 'replication')));
    const counts = infos.flatMap((info) => /psync_successors:(\d+)/.exec(info)?.[1] ?? []);
    return counts.length > 0 && counts.every((count) => count === '2');
  });
}
