import type { Clock, Log } from '../environment.js';
import { ClusterLevel, membersToBe, replicasToBe, type Sharding, type Topology } from '../ring/index.js';
import type { CrossSlotUses } from './cross-slot-uses.js';
import type { RingControl } from './ring-control.js';

/**
 * The first pause between attempts to shard, in ms. It doubles up to `LONGEST_PAUSE_MS`, because every
 * attempt that is rolled back has delayed clients for nothing.
 */
const FIRST_PAUSE_MS = 5000;
const LONGEST_PAUSE_MS = 300_000;
/** The maximum number of cross-slot uses that the refusal message lists. */
const NAMED_USES = 3;

const SHARDS_FIRST =
  'the cluster is switching to sharded mode to make room for this node, which then joins by itself';
const OLD_MEMBERS =
  'a member runs a version before 0.23.0, so the sharded cluster syncs writes as appendfsync says, and only conditional writes, scripts and level SERIAL are linearizable: set appendfsync always, and use level SERIAL for queues and counters';

export interface AutoShardingWorld {
  readonly topology: () => Topology;
  readonly clock: Clock;
  readonly log: Log;
  readonly control: Pick<RingControl, 'regroup' | 'shardingObjection'>;
  readonly uses: Pick<CrossSlotUses, 'all' | 'tick'>;
  /**
   * Returns the names of the members and joining nodes whose `sharding` setting has this value. It finds none
   * for `yes`, which nodes do not report.
   */
  readonly whoWants: (sharding: Sharding) => readonly string[];
}

/**
 * Shards an unsharded cluster when a joining node would make the members outnumber the replicas.
 *
 * The cluster stays unsharded if any client has used keys in a way that a sharded cluster refuses. This
 * covers all uses up to the moment when clients are paused for the change.
 */
export class AutoSharding {
  private isAsking = false;
  /** True while the sharding change in progress is one that this node requested automatically. */
  private isOwnChange = false;
  private pauseMs = FIRST_PAUSE_MS;
  private notBeforeMs = 0;
  private failure: string | null = null;

  constructor(private readonly world: AutoShardingWorld) {}

  /**
   * The reason why no further node can join until an operator shards the cluster. It is null if there is room
   * for another node, or the cluster may shard itself.
   */
  get objection(): string | null {
    if (!this.isFull) return null;
    const { uses, whoWants, control } = this.world;
    const rule = `a cluster of more than ${this.replicas} members is sharded`;
    if (control.shardingObjection !== null) return `${rule}, but ${control.shardingObjection}`;
    if (uses.all.length > 0) {
      const named = uses.all.slice(0, NAMED_USES).map(({ command, keys }) => `${command} on ${keys}`);
      const more = uses.all.length > NAMED_USES ? '; and more' : '';
      return `clients use keys of several slots together (${named.join('; ')}${more}), and ${rule}, which refuses that: see ringkv shard --check`;
    }
    const against = whoWants('no');
    if (against.length === 0) return null;
    return `setting sharding is no on ${against.join(', ')}, and ${rule}: ringkv shard overrules the setting`;
  }

  /**
   * True if the sharding in progress must be rolled back. A new search index stops any sharding, and a use of
   * keys of several slots together stops an automatic one.
   */
  get vetoes(): boolean {
    if (this.world.control.shardingObjection !== null) return true;
    if (!this.isOwnChange) return false;
    this.world.uses.tick();
    return this.world.uses.all.length > 0;
  }

  /**
   * Returns the reason why the named node must wait before joining, or null if it can join. Starts sharding
   * the cluster if that is necessary and allowed.
   */
  makeRoom(name: string): string | null {
    const { topology, clock } = this.world;
    const { ring } = topology();
    if (!this.isFull || membersToBe(ring).some((member) => member.name === name)) return null;
    const { objection } = this;
    if (objection !== null) return objection;
    if (ring.phase === 'stable' && !this.isAsking && clock.elapsed() >= this.notBeforeMs) this.begin(name);
    return this.failure === null
      ? SHARDS_FIRST
      : `the cluster must switch to sharded mode to make room for this node, and retries by itself; the last attempt ended with: ${this.failure}`;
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
    const keepsPromises = this.world.topology().clusterLevel >= ClusterLevel.SerialWrites;
    const decided = (failure: string | null): void => {
      this.isAsking = false;
      this.failure = failure;
      if (failure !== null) return this.ringChanged(this.world.topology());
      log.info(
        { node: name },
        'the cluster is switching to sharded mode to make room for a new node; once sharded, it refuses commands that need keys of several slots together',
      );
      if (!keepsPromises) log.warn({}, OLD_MEMBERS);
      this.notBeforeMs = clock.elapsed() + this.pauseMs;
      this.pauseMs = Math.min(2 * this.pauseMs, LONGEST_PAUSE_MS);
    };
    control.regroup(false, decided, keepsPromises);
  }
}
