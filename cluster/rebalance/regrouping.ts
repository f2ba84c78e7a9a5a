import type { RecordStore } from '../../storage/records/index.js';
import type { Clock, TimerHandle } from '../environment.js';
import type { Topology } from '../ring/index.js';
import type { Progress } from '../rpc/index.js';
import type { MigrationTask } from './migration-task.js';
import { voteCutoff } from './vote-cutoff.js';

/** A change of the mode that is not through after so long is taken back, ms: early enough for the commands that wait. */
export function regroupMs(requestTimeoutMs: number): number {
  return Math.min(Math.max(0.75 * requestTimeoutMs, 1000), 5000);
}

/** Clients are held this much longer, ms, and while members are busy. Then they are refused until the vote ends. */
const VOTE_MS = 3000;
/** Once the change is decided, clients wait so long at most for members that do not know it yet, ms. */
const LAST_NEWS_MS = 1000;
/** Clients wait, so the node looks far more often than it ticks, ms. */
const LOOK_MS = 2;

const UNDECIDED =
  'TRYAGAIN this node does not know yet whether the cluster has changed its sharding; nothing was applied';

export interface RegroupingWorld {
  readonly topology: () => Topology;
  readonly clock: Clock;
  readonly progress: Progress;
  /** ms */
  readonly requestTimeout: () => number;
  readonly store: Pick<RecordStore, 'sync'>;
  /** This node has sent a request on, or coordinates one, that is not answered. */
  readonly isBusy: () => boolean;
  /** This node remembers all its votes, and knows the outcome of each proposal that it has accepted. */
  readonly isSettled: () => boolean;
  /** The state of the ring that the peer is known to have come to. */
  readonly epochOf: (peer: number) => number;
  /** The change must not go through, by what the members have told. */
  readonly isVetoed: () => boolean;
  readonly takeBack: () => void;
  /** Tells all members at once how far this node is. */
  readonly tell: () => void;
  /** Takes the ring to its next phase, if it is time. */
  readonly drive: () => void;
}

/**
 * This node's part while the cluster changes its mode. README.md has the reasoning.
 *
 * Promises: a node that is done in `joint` has no command of a client under way, and begins none. A node that is done in `sealed` has no proposal on
 * its disk, and accepts none. So a key changes its register while nothing is undecided in either.
 */
export class Regrouping implements MigrationTask {
  readonly left = 0;
  readonly total = 0;
  /** No command with keys may begin. */
  holdsClients = false;
  /** Why commands with keys are refused, when they were held for too long: a whole error line. */
  refusal: string | null = null;
  /** A command with keys has begun and not ended, wherever it is: set by the server. */
  hasCommands: () => boolean = () => false;
  /** The epoch whose task is done, and the one for which the log is being synced or the change taken back. */
  private doneEpoch = 0;
  private endingEpoch = 0;
  private holdsUntilMs = 0;
  private timer: TimerHandle | undefined;
  private readonly held = new Set<() => void>();

  constructor(private readonly world: RegroupingWorld) {}

  get done(): boolean {
    return this.doneEpoch === this.world.topology().epoch;
  }

  /** True: clients are held, and `resume` is called once when that ends. */
  delays(resume: () => void): boolean {
    if (this.holdsClients) this.held.add(resume);
    return this.holdsClients;
  }

  formed(): void {
    if (this.world.topology().ring.regrouping) this.hold();
  }

  ringChanged({ ring }: Topology, before: Topology): void {
    if (!ring.regrouping && !before.ring.regrouping) return;
    if (!before.ring.regrouping) this.hold();
    if (!ring.regrouping) {
      this.refusal = null;
      this.holdsUntilMs = this.world.clock.elapsed() + LAST_NEWS_MS;
    }
    this.lookSoon(true);
  }

  tick(): void {
    if (this.refusal !== null) this.work();
  }

  stop(): void {
    this.world.clock.clearTimer(this.timer);
  }

  private hold(): void {
    this.holdsClients = true;
    this.holdsUntilMs = this.world.clock.elapsed() + regroupMs(this.world.requestTimeout()) + VOTE_MS;
    this.lookSoon(true);
  }

  /** `isNews`: the ring is another, which all parts of the node have heard by then. */
  private lookSoon(isNews: boolean): void {
    const { clock, tell } = this.world;
    clock.clearTimer(this.timer);
    this.timer = clock.setTimer(isNews ? 0 : LOOK_MS, () => {
      if (isNews) tell();
      this.look();
    });
  }

  private look(): void {
    const { topology, clock, drive, progress } = this.world;
    const { regrouping } = topology().ring;
    const isLate = clock.elapsed() >= this.holdsUntilMs;
    if (!regrouping && (isLate || this.allKnow())) return this.release();
    if (isLate && this.holdsUntilMs <= voteCutoff(topology(), progress, clock.elapsed())) {
      this.refusal = UNDECIDED;
      return this.release();
    }
    this.lookSoon(false);
    if (!regrouping) return;
    this.work();
    drive();
  }

  private work(): void {
    const { topology, isBusy, isSettled, isVetoed, takeBack, store } = this.world;
    const { ring, epoch } = topology();
    if (this.done || this.endingEpoch === epoch || !isSettled()) return;
    if (ring.phase === 'joint') return isBusy() || this.hasCommands() ? undefined : this.finish(epoch);
    // By then they have told of all that their clients did.
    if (!this.allKnow()) return;
    this.endingEpoch = epoch;
    if (isVetoed()) return takeBack();
    // After a loss of power a proposal that was put away would be back, in a register that is none any more.
    store.sync((error) => {
      if (this.endingEpoch !== epoch) return;
      this.endingEpoch = 0;
      if (error === null && isSettled()) this.finish(epoch);
    });
  }

  private finish(epoch: number): void {
    this.doneEpoch = epoch;
    this.world.tell();
  }

  /** Every member that is up goes by this node's ring. */
  private allKnow(): boolean {
    const { peers, alive, epoch } = this.world.topology();
    return peers.every((peer) => alive[peer] === 0 || this.world.epochOf(peer) >= epoch);
  }

  private release(): void {
    this.holdsClients = false;
    const held = [...this.held];
    this.held.clear();
    for (const resume of held) resume();
  }
}
