import type { CoordinatorContext } from './coordinator-options.js';

/** Unanswered groups of writes that one peer may have. */
const MAX_OPEN_GROUPS = 2048;
/** A peer whose disk was behind is tried again after this time, even if it has not said that it has caught up, ms. */
const TRY_AGAIN_MS = 1000;

/** Knows which peers can take more writes: their queue, their unanswered groups and their disk must all have room. */
export class PeerRoom {
  private readonly open: number[] = [];
  /** By `Clock.elapsed`. */
  private readonly behindUntil = new Map<number, number>();

  constructor(private readonly context: Pick<CoordinatorContext, 'transport' | 'clock'>) {}

  has(peer: number): boolean {
    return (
      this.openGroups(peer) < MAX_OPEN_GROUPS && !this.context.transport.isFull(peer) && !this.isBehind(peer)
    );
  }

  openGroups(peer: number): number {
    return this.open[peer] ?? 0;
  }

  groupSent(peer: number): void {
    this.open[peer] = this.openGroups(peer) + 1;
  }

  groupEnded(peer: number): void {
    this.open[peer]--;
  }

  fellBehind(peer: number): void {
    this.behindUntil.set(peer, this.context.clock.elapsed() + TRY_AGAIN_MS);
  }

  caughtUp(peer: number): void {
    this.behindUntil.delete(peer);
  }

  private isBehind(peer: number): boolean {
    const until = this.behindUntil.get(peer);
    return until !== undefined && this.context.clock.elapsed() < until;
  }
}
