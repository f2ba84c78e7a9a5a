import { encodeJsonRow, type RecordStore } from '../../storage/records/index.js';
import { majority } from '../ring/index.js';
import type { PeerId, PeerQueryService } from '../rpc/index.js';
import { MetadataSpreader } from './spreader.js';

/** A callback that gets an error reply, or null on success. */
type Done = (failure: string | null) => void;

export interface SharedMetadataWorld {
  readonly node: Pick<PeerQueryService, 'ready' | 'topology' | 'isUp' | 'query'>;
  readonly store: Pick<RecordStore, 'putSynced' | 'whenOver' | 'tap'>;
}

export interface SharedMetadataDescriptor<Value> {
  /** The key of the row that stores the value as JSON. */
  readonly row: Buffer;
  /**
   * Merges a received value into the local one. The result must not depend on the order of merges, and must
   * be `own` itself if `told` adds nothing.
   */
  merge(own: Value, told: Value): Value;
  isWorthTelling(value: Value): boolean;
  /** Sends the value to a peer. `isKept` is true if the peer has stored it on disk. */
  tell(peer: PeerId, value: Value, done: (isKept: boolean) => void): void;
}

/**
 * A value that every node holds in memory and on disk. Nodes merge their copies when they connect.
 *
 * A confirmed change is on the disks of a majority, and reaches every node that can talk to one of them.
 */
export class SharedMetadata<Value> {
  readonly rests = true;
  /** Called as soon as the value has changed, before it is on disk. */
  onChange: () => void = () => {};
  readonly spreader: MetadataSpreader;
  private version = 0;
  private savedVersion = 0;

  constructor(
    private readonly world: SharedMetadataWorld,
    private readonly kind: SharedMetadataDescriptor<Value>,
    private current: Value,
  ) {
    this.spreader = new MetadataSpreader(
      world.node,
      () => (kind.isWorthTelling(this.current) ? String(this.version) : null),
      (peer, done) => kind.tell(peer, this.current, done),
    );
  }

  get value(): Value {
    return this.current;
  }

  /** Merges a value into the local copy immediately. Calls `done` when the result is on this node's disk. */
  take(told: Value, done: Done): void {
    const merged = this.kind.merge(this.current, told);
    if (merged !== this.current) {
      this.current = merged;
      this.version++;
      this.spreader.hurry();
      this.onChange();
      this.world.store.tap?.factChanged();
    }
    // Check the saved version even if the merge changed nothing: an earlier write might be unfinished or have
    // failed.
    const { version } = this;
    if (version === this.savedVersion) return done(null);
    const { store } = this.world;
    store.whenOver(store.putSynced(this.kind.row, encodeJsonRow(this.current)), (error) => {
      if (error === null) this.savedVersion = Math.max(this.savedVersion, version);
      done(error === null ? null : `MISCONF Errors writing to disk: ${error.message}`);
    });
  }

  /**
   * Merges a value into the copies on all reachable nodes. Succeeds if a majority has stored the result on
   * disk.
   */
  change(told: Value, done: Done): void {
    const { node } = this.world;
    const others = node.ready ? node.topology.peers : [];
    const peers = others.filter((peer) => node.isUp(peer));
    const members = others.length + 1;
    if (peers.length + 1 < majority(members))
      return done(
        `NOQUORUM ${peers.length + 1} of ${members} nodes are reachable, and the change needs a majority; nothing was changed`,
      );
    let left = peers.length + 1;
    let kept = 0;
    const count = (isKept: boolean): void => {
      if (isKept) kept++;
      if (--left > 0) return;
      if (kept >= majority(members)) done(null);
      else
        done(
          `NOQUORUM ${kept} of ${members} nodes have confirmed the change, which needs a majority; it may still take effect: repeat it when more nodes are up`,
        );
    };
    this.take(told, (failure) => count(failure === null));
    for (const peer of peers) this.spreader.tell(peer, count);
  }

  peerUp(peer: PeerId): void {
    this.spreader.peerUp(peer);
  }

  tick(_: number, elapsedMs: number): void {
    this.spreader.tick(elapsedMs);
  }
}
