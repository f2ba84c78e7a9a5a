import type { LeaderWorld } from './leader-world.js';

/** The shortest pause, and the time without long work in the cluster that ends any pause, in ms. */
const PAUSE_MS = 400;
/** The slot's coordinator pauses only from this defeat on. Its rival may be out of its reach, and coordinate too. */
const COORDINATOR_DEFEATS = 3;

/**
 * Two leaders of a large proposal would undo each other's rounds for ever, because each try takes longer than any
 * `Backoff`. So while the cluster is busy and a proposal is pending, a beaten leader pauses, for longer after each
 * defeat.
 */
export class Duel {
  private defeats = 0;
  // By `Clock.elapsed`.
  private sinceMs = 0;
  private untilMs = 0;

  constructor(
    private readonly slot: number,
    private readonly world: Pick<LeaderWorld, 'elapsedMs' | 'topology' | 'progress' | 'acceptor'>,
  ) {}

  get yields(): boolean {
    const { world, slot } = this;
    if (this.defeats === 0) return false;
    if (world.progress.quietMs >= PAUSE_MS || !world.acceptor.held.of(slot).some(({ open }) => open))
      this.end();
    const { firstLive, self } = world.topology();
    if (firstLive[slot] === self && this.defeats < COORDINATOR_DEFEATS) return false;
    return world.elapsedMs() < this.untilMs;
  }

  beaten(): void {
    const now = this.world.elapsedMs();
    if (this.defeats++ === 0) this.sinceMs = now;
    this.untilMs = now + PAUSE_MS + 3 * (now - this.sinceMs);
  }

  /** A proposal has been decided, or the rival may be gone. */
  end(): void {
    this.defeats = 0;
    this.untilMs = 0;
  }
}
