import { expect } from 'vitest';
import { SLOTS } from '../../../../storage/records/key-layout.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** Nothing is repaired before somebody says so. */
export const MANUAL: Partial<SimSettings> = { repairIntervalSeconds: 0 };
/** A round takes this long at most, however much chance is against it. */
export const REPAIR_ROUND_WAIT_MS = 300_000;

export function formed(seed: number, nodes: number, settings: Partial<SimSettings> = MANUAL): SimWorld {
  const world = new SimWorld(seed, nodes, settings);
  world.form();
  return world;
}

/** Repairs everything from one node and waits for it; why it failed, if it did. */
export function repair(world: SimWorld, node: SimNode): readonly string[] {
  let ended: readonly string[] | undefined;
  expect(
    node.instance!.assembly.repair.repair(null, (failures) => {
      ended = failures;
    }),
  ).toBe(true);
  expect(world.runUntil(() => ended !== undefined, REPAIR_ROUND_WAIT_MS)).toBe(true);
  return ended!;
}

/** Slots whose replicas do not all have the same tree. */
export function differingSlots(world: SimWorld): number[] {
  const { topology } = world.nodes[0].instance!.node;
  const instanceAt = (member: number) =>
    world.nodes.find((node) => node.address === topology.members[member].busAddress)!.instance!;
  const differing: number[] = [];
  for (let slot = 0; slot < SLOTS; slot++) {
    const sums = [...topology.replicas(slot)].map((member) => {
      const { trees } = instanceAt(member).assembly.records;
      return `${trees.slotA(slot)} ${trees.slotB(slot)}`;
    });
    if (new Set(sums).size > 1) differing.push(slot);
  }
  return differing;
}

export function bytesOf(node: SimNode): number {
  return node
    .instance!.assembly.repair.figures()
    .reduce((sum, one) => sum + one.bytesSent + one.bytesReceived, 0);
}

export function figuresOf(node: SimNode) {
  const all = node.instance!.assembly.repair.figures();
  return {
    sent: all.reduce((sum, one) => sum + one.keysSent, 0),
    received: all.reduce((sum, one) => sum + one.keysReceived, 0),
  };
}
