import type { RingState } from './ring-state.js';

/** Who is who, and what becomes of a ring that was decided. */
export interface RingHost {
  /** undefined: there is none yet. */
  readonly ring: RingState | undefined;
  /** By which name this node goes in the ring. */
  readonly ownName: string;
  /** undefined: it was never met. */
  peerOf(name: string): number | undefined;
  nameOf(peer: number): string | undefined;
  /** Puts the ring where a start finds it, synced; the number of the group commit that carries it. */
  keepRing(ring: RingState): number;
  /** From now on this is the ring. */
  useRing(ring: RingState): void;
}
