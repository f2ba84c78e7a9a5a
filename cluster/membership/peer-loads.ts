import type { PeerId } from '../rpc/index.js';

/** How far back a node's own load reaches, ms. */
const MEMORY_MS = 500;
/** What a peer has said of its load holds for so long, ms: one that has fallen silent is not busy. */
const HOLDS_MS = 600;
/** With fewer requests a second no healthy node keeps anybody waiting. */
const BUSY_LOAD = 1000;
const TIMES_BUSIER = 2;

/**
 * Tells a busy peer from a slow one. The coordinator of a hot key keeps others waiting too, but so would any node that took its place: the key would
 * go from node to node, and have two coordinators each time.
 */
export class PeerLoads {
  private last = { load: 0, served: 0, atMs: 0 };
  private readonly told = new Map<PeerId, { readonly load: number; readonly atMs: number }>();

  constructor(
    /** Requests that this node has run or forwarded since its start. */
    private readonly served: () => number,
    private readonly elapsedMs: () => number,
  ) {}

  /** Requests a second that this node serves, with those of this very turn. */
  get own(): number {
    const { load, served, atMs } = this.last;
    return Math.floor(
      (load * MEMORY_MS + (this.served() - served) * 1000) / (MEMORY_MS + this.elapsedMs() - atMs),
    );
  }

  /** Some times a second. */
  tick(): void {
    const now = this.elapsedMs();
    this.last = { load: this.own, served: this.served(), atMs: now };
    for (const [peer, { atMs }] of this.told) if (now - atMs > HOLDS_MS) this.told.delete(peer);
  }

  heard(peer: PeerId, load: number): void {
    this.told.set(peer, { load, atMs: this.elapsedMs() });
  }

  /** Whether the peer serves far more than a third of the members do. Not than half of them: a hot key keeps two of three nodes busy. */
  isBusy(peer: PeerId): boolean {
    const load = this.told.get(peer)?.load ?? 0;
    if (load < BUSY_LOAD) return false;
    const all = [this.own, ...Array.from(this.told.values(), (one) => one.load)];
    return 3 * all.filter((other) => other * TIMES_BUSIER <= load).length >= all.length;
  }
}
