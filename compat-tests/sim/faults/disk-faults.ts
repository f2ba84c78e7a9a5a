import { AUTO_GRACE } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import { type Fault, later, runningNode } from './fault.js';

const OLD_BACKUP_MS = 15_000;

/** Faults that fill, slow down, corrupt or lose a disk, or restore it from a backup. */
export const diskFaults: readonly Fault[] = [
  {
    name: 'full disk',
    strike(world) {
      const { address, disk } = world.random.pick(world.nodes);
      disk.full = true;
      world.tell(`the disk of ${address} is full`);
      later(world, 20, 5000, () => {
        disk.full = false;
      });
      return true;
    },
  },
  {
    name: 'slow disk',
    strike(world) {
      const { address, disk } = world.random.pick(world.nodes);
      disk.slowMs = world.random.between(50, 4000);
      world.tell(`the disk of ${address} takes up to ${Math.round(disk.slowMs)} ms`);
      later(world, 200, 10_000, () => {
        disk.slowMs = 0;
      });
      return true;
    },
  },
  {
    name: 'rotten disk',
    strike(world) {
      const node = loser(world);
      if (node === undefined) return false;
      world.tell(`values on the disk of ${node.address} are damaged`);
      node.rot(world.random.between(0, 0.5));
      return true;
    },
  },
  {
    name: 'misreading disk',
    strike(world) {
      const node = loser(world);
      if (node === undefined) return false;
      world.tell(`the disk of ${node.address} gives back damaged values`);
      node.disk.misreads = world.random.between(0.01, 0.5);
      later(world, 200, 5000, () => {
        node.disk.misreads = 0;
      });
      return true;
    },
  },
  {
    name: 'lost disk',
    strike(world) {
      const node = loser(world);
      if (node === undefined) return false;
      node.crash(true);
      world.tell(`${node.address} has lost its disk`);
      node.loseDisk();
      later(world, 100, 12_000, () => node.start());
      return true;
    },
  },
  {
    name: 'backup restored',
    strike(world) {
      const node = runningNode(world);
      if (node === undefined) return false;
      // Restore an old backup if there is one: it may predate tombstones that have since been purged.
      if (world.settings.gcGraceMs === AUTO_GRACE && node.backupAgeMs > OLD_BACKUP_MS) restore(world, node);
      if (!node.running) return true;
      world.tell(`the data folder of ${node.address} is copied`);
      node.takeBackup();
      later(world, 1000, 60_000, () => restore(world, node));
      return true;
    },
  },
];

/** Faults that damage the commit log, on nodes that have one. */
export const logFaults: readonly Fault[] = [
  {
    name: 'rotten log',
    strike(world) {
      const node = loser(world);
      if (node === undefined) return false;
      node.crash(world.random.chance(0.5));
      world.tell(`the log of ${node.address} is damaged`);
      node.rotLog();
      later(world, 100, 5000, () => node.start());
      return true;
    },
  },
];

function loser(world: SimWorld): SimNode | undefined {
  const node = runningNode(world);
  return node !== undefined && world.mayForget(node, 'disk') ? node : undefined;
}

/**
 * Restores the node's data folder from its backup, unless the cluster promises nothing for that case:
 * - Paxos votes matter and the backup was taken since the node's last start. The node would not notice its
 *   lost votes, and must be started with an empty folder instead.
 * - The backup is older than a grace period that the operator has set. The node would not wait long for the
 *   replicas that know what was deleted since.
 */
function restore(world: SimWorld, node: SimNode): void {
  const { gcGraceMs } = world.settings;
  if (gcGraceMs !== AUTO_GRACE && node.backupAgeMs >= gcGraceMs) return;
  if (world.votesMatter && node.backupOfThisProcess) return;
  if (world.calm || !node.running || !world.mayForget(node, 'disk')) return;
  node.crash(true);
  world.tell(`the data folder of ${node.address} is put back to what it was when it was copied`);
  node.restoreBackup();
  later(world, 100, 5000, () => node.start());
}
