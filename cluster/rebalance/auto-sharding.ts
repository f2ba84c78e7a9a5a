import type { Clock, Log } from '../environment.js';
import { membersToBe, replicasToBe, type Sharding, type Topology } from '../ring/index.js';
import type { CrossSlotUses } from './cross-slot-uses.js';
import type { RingControl } from './ring-control.js';

/** A try that is taken back has held clients for nothing: the pause before the next doubles from so long to so long, ms. */
const FIRST_PAUSE_MS = 5000;
const LONGEST_PAUSE_MS = 300_000;
/** Uses that an objection names. */
const NAMED_USES = 3;

const SHARDS_FIRST = 'the cluster is sharded first';

export interface AutoShardingWorld {
  readonly topology: () => Topology;
  readonly clock: Clock;
  readonly log: Log;
  readonly control: Pick<RingControl, 'regroup'>;
  readonly uses: Pick<CrossSlotUses, 'all' | 'tick'>;
  /** Names of the members, and of the nodes that want to join, whose setting `sharding` is this. */
  readonly whoWants: (sharding: Sharding) => readonly string[];
}

/**
 * Shards an unsharded cluster for a node that would be one member more than there are replicas.
 *
 * Promise: not if a client has done what a sharded cluster refuses, up to the moment in which clients are held.
 */
export class AutoSharding {
  private isAsking = false;
  /** The mode is changing since this node has asked for it. */
  private isOwnChange = false;
  private pauseMs = FIRST_PAUSE_MS;
  private notBeforeMs = 0;
  private failure: string | null = null;

  constructor(private readonly world: AutoShardingWorld) {}

  /** Why no further node can join unless an operator shards the cluster; null: one can. */
  get objection(): string | null {
    if (!this.isFull) return null;
    const { uses, whoWants } = this.world;
    const rule = `a cluster of more than ${this.replicas} members is sharded`;
    if (uses.all.length > 0) {
      const named = uses.all.slice(0, NAMED_USES).map(({ command, keys }) => `${command} on ${keys}`);
      const more = uses.all.length > NAMED_USES ? '; and more' : '';
      return `clients use keys of several slots together (${named.join('; ')}${more}), and ${rule}, which refuses that: see ringkv shard --check`;
    }
    const against = whoWants('no');
    if (against.length === 0) return null;
    return `setting sharding is no on ${against.join(', ')}, and ${rule}: ringkv shard overrules the setting`;
  }

  /** The change of the mode that is under way must not go through. */
  get vetoes(): boolean {
    if (!this.isOwnChange) return false;
    this.world.uses.tick();
    return this.world.uses.all.length > 0;
  }

  /** Why the node of that name has to wait; null: it may join. The cluster begins to shard itself, if it has to and may. */
  makeRoom(name: string): string | null {
    const { topology, clock } = this.world;
    const { ring } = topology();
    if (!this.isFull || membersToBe(ring).some((member) => member.name === name)) return null;
    const { objection } = this;
    if (objection !== null) return objection;
    if (ring.phase === 'stable' && !this.isAsking && clock.elapsed() >= this.notBeforeMs) this.begin(name);
    return this.failure === null ? SHARDS_FIRST : `${SHARDS_FIRST}, but ${this.failure}`;
  }

  ringChanged({ ring }: Topology): void {
    if (!ring.regrouping && !this.isAsking) this.isOwnChange = false;
    if (!ring.unsharded) this.pauseMs = FIRST_PAUSE_MS;
  }

  private get isFull(): boolean {
    const { ring, unsharded } = this.world.topology();
    return unsharded && membersToBe(ring).length >= this.replicas;
  }

  private get replicas(): number {
    const { ring, factors } = this.world.topology();
    return replicasToBe(ring, factors[0]);
  }

  private begin(name: string): void {
    const { control, clock, log } = this.world;
    this.isAsking = true;
    this.isOwnChange = true;
    control.regroup(false, (failure) => {
      this.isAsking = false;
      this.failure = failure;
      if (failure !== null) return this.ringChanged(this.world.topology());
      log.info({ node: name }, 'the cluster shards itself, so that a further node can join');
      this.notBeforeMs = clock.elapsed() + this.pauseMs;
      this.pauseMs = Math.min(2 * this.pauseMs, LONGEST_PAUSE_MS);
    });
  }
}
