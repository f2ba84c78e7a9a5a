import { jsonRow, type RecordStore } from '../../storage/records/index.js';
import { majority } from '../ring/index.js';
import type { PeerId, Peers } from '../rpc/index.js';
import { Spreader } from './spreader.js';

/** Gets an error line, or null. */
type Done = (failure: string | null) => void;

export interface FactWorld {
  readonly node: Pick<Peers, 'ready' | 'topology' | 'isUp' | 'query'>;
  readonly store: Pick<RecordStore, 'putSynced' | 'whenOver'>;
}

export interface FactKind<Value> {
  /** The row that holds the value, as JSON. */
  readonly row: Buffer;
  /** Must give the same result in any order, and `own` itself if `told` has nothing new. */
  merge(own: Value, told: Value): Value;
  isWorthTelling(value: Value): boolean;
  /** `isKept`: the peer has the value on its disk. */
  tell(peer: PeerId, value: Value, done: (isKept: boolean) => void): void;
}

/**
 * A value that every node has in memory and on its disk, and that nodes merge when they meet. A part of the node.
 *
 * Promise: a confirmed change is on the disks of a majority, and reaches every node that one of them can talk to.
 */
export class SharedFact<Value> {
  /** Called as soon as the value has changed, before it is on the disk. */
  onChange: () => void = () => {};
  readonly spreader: Spreader;
  private version = 0;
  private savedVersion = 0;

  constructor(
    private readonly world: FactWorld,
    private readonly kind: FactKind<Value>,
    private current: Value,
  ) {
    this.spreader = new Spreader(
      world.node,
      () => (kind.isWorthTelling(this.current) ? String(this.version) : null),
      (peer, done) => kind.tell(peer, this.current, done),
    );
  }

  get value(): Value {
    return this.current;
  }

  /** Merges a value in at once. `done` is called when the result is on this node's disk. */
  take(told: Value, done: Done): void {
    const merged = this.kind.merge(this.current, told);
    if (merged !== this.current) {
      this.current = merged;
      this.version++;
      this.spreader.hurry();
      this.onChange();
    }
    // Also without news: an earlier write may still be under way, or have failed.
    const { version } = this;
    if (version === this.savedVersion) return done(null);
    const { store } = this.world;
    store.whenOver(store.putSynced(this.kind.row, jsonRow(this.current)), (error) => {
      if (error === null) this.savedVersion = Math.max(this.savedVersion, version);
      done(error === null ? null : `MISCONF Errors writing to disk: ${error.message}`);
    });
  }

  /** Merges a value in on all reachable nodes. It succeeds if a majority has the result on disk. */
  change(told: Value, done: Done): void {
    const { node } = this.world;
    const others = node.ready ? node.topology.peers : [];
    const peers = others.filter((peer) => node.isUp(peer));
    const members = others.length + 1;
    if (peers.length + 1 < majority(members))
      return done(`NOQUORUM ${peers.length + 1} of ${members} nodes are reachable; nothing was changed`);
    let left = peers.length + 1;
    let kept = 0;
    const count = (isKept: boolean): void => {
      if (isKept) kept++;
      if (--left > 0) return;
      if (kept >= majority(members)) done(null);
      else done(`NOQUORUM ${kept} of ${members} nodes have confirmed the change`);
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
