import { isUnreadable } from '../../storage/engine/index.js';
import { SLOTS } from '../../storage/values/index.js';
import type { Log } from '../environment.js';
import type { MemberFacts } from '../membership/index.js';
import type { Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';

/** What others say of themselves is looked at so often, and whether this node is whole, ms. */
const LOOK_EVERY_MS = 1000;

export interface FillingWorld {
  readonly topology: () => Topology;
  readonly log: Log;
  /** The disk is not known to have what it once had: it is new, or was set back to a backup. */
  readonly isNew: boolean;
  /** This node has made up for all it may have lost: see `consensus/recovery/vote-recovery.ts`. */
  readonly isWhole: () => boolean;
  /** The identity under which the peer has greeted, 32 hex digits. */
  readonly idOf: (peer: PeerId) => string | undefined;
  readonly factsOf: (peer: PeerId) => MemberFacts | undefined;
}

/**
 * Whose disk is new and has yet to get what is theirs, or can be read only in parts. Such a member is a replica like any other: it takes writes, and is
 * one of a quorum. But what a single replica is asked, walks of the keyspace and reads at ONE, others answer as long as one of them is up.
 *
 * This node is whole when all live replicas of each of its slots were compared with it, and among them one that is not filling itself, or all
 * there are. Where all replicas are new nobody has anything to wait for: each answers as well as the next.
 *
 * What is known of others is hearsay (`MemberFacts.filling`). Of one whose predecessor alone was heard of the worst is assumed; and who is asked
 * by one that has not heard yet, says so itself (`keyspace.ts`).
 */
export class Filling {
  /** Filling has ended for want of a source: all replicas of a slot were new. */
  onAllLost: () => void = () => {};
  private filling: boolean;
  /** Tables of the database are damaged, and do not mend while this process runs: walks over them end there. */
  private damaged = false;
  private isFormed = false;
  /** With whom this node was compared; true: with one that was not filling itself. */
  private readonly sources = new Map<PeerId, boolean>();
  private lookAt = 0;

  constructor(private readonly world: FillingWorld) {
    this.filling = world.isNew;
  }

  get isFilling(): boolean {
    return this.filling || this.damaged;
  }

  /** Rows could not be walked over. If it is for good, others are asked from now on, as long as one of them is up that has everything. */
  unreadable(error: Error): void {
    if (!isUnreadable(error)) return;
    this.damaged = true;
    if (this.isFormed) this.tellOfSelf();
  }

  formed(): void {
    this.isFormed = true;
    this.tellOfSelf();
    for (const peer of this.world.topology().peers) this.hear(peer);
  }

  /** Others may be replicas of this node's slots now. */
  ringChanged(): void {
    this.sources.clear();
    for (const peer of this.world.topology().peers) this.hear(peer);
  }

  peerUp(peer: PeerId): void {
    this.hear(peer);
  }

  tick(_: number, elapsedMs: number): void {
    if (elapsedMs < this.lookAt) return;
    this.lookAt = elapsedMs + LOOK_EVERY_MS;
    for (const peer of this.world.topology().peers) this.hear(peer);
    this.look();
  }

  /** All that this node shares with the peer was compared, and is equal. */
  compared(peer: PeerId): void {
    if (!this.filling) return;
    const isFull = this.world.topology().filling[peer] === 0;
    this.sources.set(peer, isFull || this.sources.get(peer) === true);
    this.look();
  }

  private hear(peer: PeerId): void {
    const { topology, factsOf, idOf } = this.world;
    const facts = factsOf(peer);
    topology().setFilling(peer, facts !== undefined && (facts.filling === true || facts.id !== idOf(peer)));
  }

  private look(): void {
    if (!this.filling || !(this.world.isWhole() || this.hasAll())) return;
    if (this.lacksSource()) this.onAllLost();
    this.filling = false;
    this.tellOfSelf();
    this.world.log.info({}, 'this node has what the other replicas have');
  }

  private tellOfSelf(): void {
    const topology = this.world.topology();
    topology.setFilling(topology.self, this.isFilling);
  }

  private lacksSource(): boolean {
    const topology = this.world.topology();
    const { self, alive, filling, isReplica, alone } = topology;
    const isNew = (replica: PeerId): boolean =>
      replica === self ||
      (alive[replica] === 1 && filling[replica] === 1 && this.sources.get(replica) !== true);
    for (let slot = 0; slot < SLOTS && !alone; slot++)
      if (isReplica[slot] === 1 && topology.replicas(slot).every(isNew)) return true;
    return false;
  }

  private hasAll(): boolean {
    if (this.sources.size === 0) return false;
    const topology = this.world.topology();
    for (let slot = 0; slot < SLOTS; slot++)
      if (topology.isReplica[slot] === 1 && !this.has(topology, slot)) return false;
    return true;
  }

  private has(topology: Topology, slot: number): boolean {
    const { self, alive } = topology;
    let others = 0;
    let compared = 0;
    let isFull = false;
    for (const replica of topology.replicas(slot)) {
      if (replica === self) continue;
      others++;
      const source = this.sources.get(replica);
      if (source === undefined && alive[replica] === 1) return false;
      if (source !== undefined) compared++;
      if (source === true) isFull = true;
    }
    return isFull || compared === others;
  }
}
