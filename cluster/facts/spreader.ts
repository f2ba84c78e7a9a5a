import type { PeerId, Peers } from '../rpc/index.js';

/** A peer that has not confirmed is told again after this time, ms. */
const TELL_EVERY_MS = 1000;

/** Tells a fact to every live peer until that peer confirms it: a message may be lost, or a disk refuse it. */
export class Spreader {
  /** The version that each peer is known to have. */
  private readonly confirmed = new Map<PeerId, string>();
  private tellNextMs = 0;

  constructor(
    private readonly node: Pick<Peers, 'topology' | 'isUp'>,
    /** Differs for each state of the fact. null: there is nothing to tell. */
    private readonly version: () => string | null,
    private readonly send: (peer: PeerId, done: (isKept: boolean) => void) => void,
  ) {}

  /** The peer may have missed a change, or lost its disk. */
  peerUp(peer: PeerId): void {
    this.confirmed.delete(peer);
    this.tellIfBehind(peer);
  }

  /** Passes a change on with the next tick: its author may not reach every node. */
  hurry(): void {
    this.tellNextMs = 0;
  }

  tick(elapsedMs: number): void {
    if (elapsedMs < this.tellNextMs) return;
    this.tellNextMs = elapsedMs + TELL_EVERY_MS;
    for (const peer of this.node.topology.peers) if (this.node.isUp(peer)) this.tellIfBehind(peer);
  }

  tell(peer: PeerId, done: (isKept: boolean) => void): void {
    const version = this.version();
    this.send(peer, (isKept) => {
      if (isKept && version !== null) this.confirmed.set(peer, version);
      done(isKept);
    });
  }

  private tellIfBehind(peer: PeerId): void {
    const version = this.version();
    if (version !== null && this.confirmed.get(peer) !== version) this.tell(peer, () => {});
  }
}
