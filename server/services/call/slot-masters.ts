import type { MemberView } from '../../../cluster/membership/index.js';
import { mastersOf, SLOTS, type Topology } from '../../../cluster/ring/index.js';
import type { Settings } from '../../settings/config/index.js';
import { type ClusterNode, clusterNode } from './cluster-node.js';

/** The time allowed for all nodes to learn that a slot has another master, in ms. */
export const NEWS_MS = 1000;
/** The most losses of slots that are remembered. A scan that has outlasted more covers all slots. */
const KEPT_LOSSES = 31;

interface SlotMastersHost {
  readonly settings: Settings;
  topology(): Topology | null;
  memberViews(): readonly MemberView[];
  preciseNow(): number;
}

/** A change by which this node ceased to be the master of some slots, or another master of all. */
interface Loss {
  readonly atMs: number;
  /** The value of `own` before the change. */
  readonly before: Uint8Array;
  /** By slot, 1 if its master has vanished from the map. It is undefined if none has. */
  readonly orphans: Uint8Array | undefined;
}

/** Knows which node and port cluster clients are told for each slot, and which slots this node had lately. */
export class SlotMasters {
  /** Counts every `Loss`. */
  losses = 0;
  /** The number of changes by which this node has lost or gained slots. */
  changes = 0;
  /** A starting node takes slots for its own until it has met the others, about then. */
  settledMs = 0;
  private readonly recent: Loss[] = [];
  private topology: Topology | null = null;
  private version = 0;
  private hasPorts = false;
  private hasMetAll = false;
  private masters: Uint16Array = new Uint16Array(0);
  private ownSlots = new Uint8Array(SLOTS);

  constructor(
    private readonly host: SlotMastersHost,
    /** Counts the starts of this node's data folder. */
    readonly startNumber: number,
  ) {}

  /** Whether all members have a `cluster-client-port`, so that cluster clients are sent there. */
  get namesPorts(): boolean {
    this.follow();
    return this.hasPorts;
  }

  /** Whether clients must wait, because this node would tell them wrong masters or ports. */
  get isStarting(): boolean {
    if (this.hasMetAll || this.host.settings.values.clusterClientPort < 0) return false;
    this.refresh();
    const { topology, host } = this;
    if (topology === null) return false;
    const views = host.memberViews();
    const isMet = (peer: number): boolean => topology.alive[peer] === 1 && views[peer]?.facts !== undefined;
    this.hasMetAll = host.preciseNow() >= this.settledMs || topology.peers.every(isMet);
    return !this.hasMetAll;
  }

  /** The member number of each slot's master. It is empty while the cluster is forming. */
  get bySlot(): Uint16Array {
    this.follow();
    return this.masters;
  }

  /** By slot, 1 if this node is its master. The array is replaced when that changes. */
  get own(): Uint8Array {
    this.follow();
    return this.ownSlots;
  }

  /**
   * Whether this node is the slot's master, or was a moment ago. The new master may not know yet, and two
   * nodes that redirect to each other use up a client's tries within milliseconds.
   */
  serves(slot: number): boolean {
    if (this.own[slot] === 1) return true;
    const since = Math.max(this.host.preciseNow() - NEWS_MS, this.settledMs);
    return this.recent.some(({ atMs, before }) => atMs > since && before[slot] === 1);
  }

  /** Returns the number of losses after this time, as far as they are remembered. */
  lossesSince(ms: number): number {
    this.follow();
    return this.recent.length - 1 - this.recent.findLastIndex(({ atMs }) => atMs <= ms);
  }

  /** Returns `own` with the slots of the last `count` losses, or undefined if they are not remembered. */
  withLost(count: number, withOrphans = true): Uint8Array | undefined {
    if (count === 0) return this.own;
    if (count > this.recent.length) return undefined;
    const slots = this.own.slice();
    for (const { before, orphans } of this.recent.slice(-count))
      for (let slot = 0; slot < SLOTS; slot++)
        slots[slot] |= before[slot] | (withOrphans ? (orphans?.[slot] ?? 0) : 0);
    return slots;
  }

  /** Returns in how many of the last `count` losses a master has vanished. */
  vanishedIn(count: number): number {
    return count === 0 ? 0 : this.recent.slice(-count).filter(({ orphans }) => orphans !== undefined).length;
  }

  /** Describes a member with the port that cluster clients are to use. */
  nodeOf(member: number, view: MemberView | undefined, via: string): ClusterNode {
    const node = clusterNode(this.host.topology()!.members[member], view, via);
    return this.namesPorts ? { ...node, port: view?.facts?.clusterClientPort ?? node.port } : node;
  }

  /** Takes in the members' ports, which arrive by gossip and change no topology. */
  refresh(): void {
    this.follow();
    if (this.topology !== null && this.hasPorts !== this.haveAllPorts(this.topology))
      this.take(this.topology);
  }

  private follow(): void {
    const topology = this.host.topology();
    if (topology === null || (topology === this.topology && topology.membershipVersion === this.version))
      return;
    if (this.topology === null) this.settledMs = this.host.preciseNow() + NEWS_MS;
    this.take(topology);
  }

  private take(topology: Topology): void {
    [this.topology, this.version] = [topology, topology.membershipVersion];
    this.hasPorts = this.haveAllPorts(topology);
    const masters = mastersOf(topology, this.hasPorts);
    const orphans = this.hasPorts ? orphansOf(this.masters, masters, topology.self) : undefined;
    this.masters = masters.slice();
    const [before, own] = [this.ownSlots, new Uint8Array(SLOTS)];
    let [hasLost, hasGained] = [false, false];
    for (let slot = 0; slot < SLOTS; slot++) {
      if (masters[slot] === topology.self) own[slot] = 1;
      hasLost ||= own[slot] < before[slot];
      hasGained ||= own[slot] > before[slot];
    }
    this.ownSlots = own;
    if (hasLost || hasGained) this.changes++;
    if (!hasLost && orphans === undefined) return;
    this.losses++;
    if (this.recent.push({ atMs: this.host.preciseNow(), before, orphans }) > KEPT_LOSSES)
      this.recent.shift();
  }

  private haveAllPorts({ peers }: Topology): boolean {
    if (this.host.settings.values.clusterClientPort < 0) return false;
    const views = this.host.memberViews();
    // A member of which nothing is known is down or has just come. It must not move all clients to other
    // ports.
    return peers.every((peer) => {
      const facts = views[peer]?.facts;
      return facts === undefined || facts.clusterClientPort !== undefined;
    });
  }
}

/**
 * Marks the slots whose master has none left. That concerns only the nodes that are masters before and after.
 */
function orphansOf(before: Uint16Array, after: Uint16Array, self: number): Uint8Array | undefined {
  const staying = new Set(after);
  if (!staying.has(self) || !before.includes(self)) return undefined;
  const orphans = Uint8Array.from(before, (master) => Number(!staying.has(master)));
  return orphans.includes(1) ? orphans : undefined;
}
