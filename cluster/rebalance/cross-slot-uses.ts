import { jsonRow, metaKey, type RecordStore } from '../../storage/records/index.js';
import type { Log } from '../environment.js';
import type { CrossSlotUse } from '../membership/index.js';
import type { Topology } from '../ring/index.js';

export const CROSS_SLOT_ROW = metaKey('cross-slot uses');
/** The most uses that are recorded. Further ones are ignored, because every node gossips the whole list. */
const MOST_USES = 16;
/**
 * The uses that releases before 0.38 have recorded, and that shards now serve. Their `EXEC` is not among
 * them, because it may hide a refused command.
 */
const SERVED =
  /\(not atomic\)$|^(WATCH|MSET(NX|EX)?|MGET|DEL|UNLINK|EXISTS|TOUCH|JSON\.M[GS]ET|XREAD(GROUP)?|B?[LZ]MPOP|B[LR]POP|BZPOP(MIN|MAX))$/;

const isRefused = ({ command }: CrossSlotUse): boolean => !SERVED.test(command);

export interface CrossSlotUsesWorld {
  readonly topology: () => Topology;
  readonly store: Pick<RecordStore, 'putSynced'>;
  readonly log: Log;
  readonly saved: readonly CrossSlotUse[];
  /** Returns the cross-slot uses that the peer reports in its gossip. */
  readonly toldBy: (peer: number) => readonly CrossSlotUse[] | undefined;
  /** Sends this node's gossip to all members immediately. */
  readonly tell: () => void;
}

/**
 * Records distinct cases in which a command in an unsharded cluster used keys of several slots, which a
 * sharded cluster would refuse. Each node also stores the cases that other members report, so a
 * record outlives the node that made it. Sharding the cluster clears the records.
 */
export class CrossSlotUses {
  readonly rests = true;
  all: readonly CrossSlotUse[];
  /** True while uses are recorded, which is while the cluster is unsharded. */
  areKept = false;

  constructor(private readonly world: CrossSlotUsesWorld) {
    this.all = world.saved.filter(isRefused);
  }

  /** Records a cross-slot use by a client of this node, and tells the other members if it is new. */
  note(use: CrossSlotUse): void {
    if (!this.add(use)) return;
    const { command, keys } = use;
    this.world.log.info(
      { command, keys },
      'a client uses keys of several slots together, which works in this unsharded cluster but would be refused after sharding; no action is needed unless you plan to shard (see ringkv shard --check)',
    );
    this.world.tell();
  }

  /** Whether a further use would be recorded. */
  get hasRoom(): boolean {
    return this.all.length < MOST_USES;
  }

  formed(): void {
    this.ringChanged();
  }

  ringChanged(): void {
    this.areKept = this.world.topology().unsharded;
    if (!this.areKept && this.all.length > 0) this.keep([]);
  }

  /** Adds the uses that the peers report to the local list. */
  tick(): void {
    if (!this.areKept) return;
    const { topology, toldBy } = this.world;
    for (const peer of topology().peers)
      for (const use of toldBy(peer) ?? []) if (isRefused(use)) this.add(use);
  }

  /**
   * Returns false if the use was not added: it is already listed, the list is full, or the cluster is
   * sharded.
   */
  private add(use: CrossSlotUse): boolean {
    const { all } = this;
    if (!this.areKept) return false;
    if (all.some(({ command, keys }) => command === use.command && keys === use.keys)) return false;
    if (!this.hasRoom) return false;
    this.keep([...all, use]);
    return true;
  }

  private keep(all: readonly CrossSlotUse[]): void {
    this.all = all;
    this.world.store.putSynced(CROSS_SLOT_ROW, jsonRow(all));
  }
}
