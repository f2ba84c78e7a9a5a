import type { NodeContext } from '../context/index.js';
import type { PeerId } from '../rpc/index.js';
import type { GossipedMemberInfo } from './member-view.js';

/**
 * A disk counts as failing until it has refused no write for this many ms, because a nearly full disk still
 * accepts some writes. A disk that delayed a consensus round also counts as slow for at least this long.
 */
export const DISK_REST_MS = 3000;

export interface FailingDisksOptions extends Pick<NodeContext, 'store' | 'topology' | 'log'> {
  /** Whether this node lacks its Merkle trees, because it could not read its disk to build them. */
  readonly hasRecountFailed: () => boolean;
  /** Returns the facts that the member last gossiped about itself. */
  readonly factsOf: (member: PeerId) => GossipedMemberInfo | undefined;
  /** Gossips at once, after a change of this node's facts. */
  readonly tell: () => void;
}

/** Notices when this node's disk fails, and keeps the topology's lists of the members whose disks do. */
export class FailingDisks {
  refusesWrites = false;
  hasRecountFailed = false;
  /** The last group commit that is known to have failed. */
  private failedSeq = 0;
  private wellFromMs = 0;

  constructor(private readonly options: FailingDisksOptions) {}

  tick(nowMs: number): void {
    const topology = this.options.topology();
    this.checkWrites(topology.alone, nowMs);
    this.checkRecount(topology.alone);
    topology.failingDisks = this.membersWith('diskFails', this.refusesWrites);
    topology.failedRecounts = this.membersWith('recountFailed', this.hasRecountFailed);
  }

  private checkWrites(isAlone: boolean, nowMs: number): void {
    const { store, log, tell } = this.options;
    if (store.writeError !== null || store.failedSeq !== this.failedSeq)
      this.wellFromMs = nowMs + DISK_REST_MS;
    this.failedSeq = store.failedSeq;
    const isFailing = !isAlone && nowMs < this.wellFromMs;
    if (isFailing === this.refusesWrites) return;
    this.refusesWrites = isFailing;
    if (isFailing)
      log.warn(
        {},
        'the disk refuses writes: other replicas coordinate in place of this node until it works again; check the disk and its free space',
      );
    else
      log.info(
        {},
        'the disk accepts writes again, and this node is back in normal service; no action is needed',
      );
    tell();
  }

  private checkRecount(isAlone: boolean): void {
    if ((!isAlone && this.options.hasRecountFailed()) === this.hasRecountFailed) return;
    this.hasRecountFailed = !this.hasRecountFailed;
    this.options.tell();
  }

  private membersWith(fact: 'diskFails' | 'recountFailed', isOwn: boolean): PeerId[] {
    const { peers, alive, self } = this.options.topology();
    const others = peers.filter((peer) => alive[peer] === 1 && this.options.factsOf(peer)?.[fact]);
    return isOwn ? [self, ...others] : others;
  }
}
