import { ONLY_GROUP, type Topology } from '../ring/index.js';

/**
 * A *step* is a request for a register that has an id. The proposal that applies it also notes its answer in its sender's journal (`journal.ts` of
 * the registers). So the sender may send it again, to any leader, as long as it has no answer.
 */
export interface StepId {
  /** Names the journal: a number by chance. */
  readonly journal: number;
  /** The step's number there, from 1 on. */
  readonly number: number;
  /** The step of the same connection that has to run before it; 0: none. */
  readonly after: number;
  /** The sender waits for no step below this number. */
  readonly floor: number;
  /** An earlier try may have been applied, or may still arrive. */
  readonly isRetry: boolean;
  /** Its journal is that of its slot in a sharded cluster. No other register knows whether it was applied. */
  readonly isOfSlot?: boolean;
  /** Of a slot's step: no other command of its connection on that slot is under way, so the register need not keep it in order. */
  readonly isLone?: boolean;
}

/** Whether the slot has a register of its own that takes steps. */
export function hasSlotSteps(topology: Topology, slot: number): boolean {
  return !topology.unsharded && topology.sizeOf(slot) > 1;
}

/** Whether an unsharded cluster has a live majority, but too few of it can write. Reads then do without the register. */
export function lacksWriters(topology: Topology): boolean {
  if (!topology.unsharded || topology.failingDisks === 0) return false;
  const [live, needed] = [topology.liveReplicas(ONLY_GROUP), topology.majorityOf(ONLY_GROUP)];
  return live >= needed && live - topology.failingDisks < needed;
}

/** A step on the node that leads. */
export interface Step {
  readonly id: StepId;
  /** In the place of the request's `finish`: an earlier try was applied, with this answer. */
  replay(answer: string): void;
  /** Called behind the request's `finish`. */
  finished(): void;
}

/** The answer of a node that has not begun what was forwarded to it: it neither is a replica of the key nor stands in for one, or was late. */
export const DECLINED = '';
/** The leader has proposed the step, and cannot find out what came of it. */
export const IN_DOUBT = '?';
/** The leader has not run the step, since it has not run the one before. */
export const OUT_OF_TURN = '^';
/** The register has not applied a joint write, which may go on as a plain one. */
export const NOT_JOINT = '!';

/** How a request comes back without an answer. No reply looks like one of these. */
export type Bounce = typeof DECLINED | typeof IN_DOUBT | typeof OUT_OF_TURN | typeof NOT_JOINT;

export function isBounce(answer: string): answer is Bounce {
  return answer === DECLINED || answer === IN_DOUBT || answer === OUT_OF_TURN || answer === NOT_JOINT;
}

/** A journal takes new steps for so long, ms. Then it can expire, and the names that it was written under go with it. */
const JOURNAL_OPEN_MS = 300_000;
/** The same for the journal of a slot. There may be one for each slot, and each leaves a tombstone. */
const SLOT_JOURNAL_OPEN_MS = 24 * 3_600_000;
/** Steps that have ended above one that has not: their answers would travel with every round. */
const MAX_ABOVE_FLOOR = 1024;

/** What a sender knows of one journal. */
export class StepWindow {
  floor = 1;
  private next = 1;
  private readonly endedAbove = new Set<number>();

  constructor(
    readonly journal: number,
    /** By `Clock.elapsed`. */
    private readonly untilMs: number,
  ) {}

  isOpen(now: number): boolean {
    return now < this.untilMs && this.endedAbove.size < MAX_ABOVE_FLOOR && this.next < 2 ** 31;
  }

  /** The number of a new step. */
  take(): number {
    return this.next++;
  }

  /** Nobody waits for that step any more. */
  end(number: number): void {
    if (number !== this.floor) return void this.endedAbove.add(number);
    this.floor++;
    while (this.endedAbove.size > 0 && this.endedAbove.delete(this.floor)) this.floor++;
  }
}

/** The journals that take a sender's new steps. Each slot has its own numbers, so a slot that is stuck makes no other's journal grow. */
export class StepWindows {
  /** By slot; null: of the only group. */
  private readonly windows = new Map<number | null, StepWindow>();

  /** `chance`: uniform in [0, 1). */
  constructor(private readonly chance: () => number) {}

  open(slot: number | null, now: number): StepWindow {
    let window = this.windows.get(slot);
    if (!window?.isOpen(now)) {
      const untilMs = now + (slot === null ? JOURNAL_OPEN_MS : SLOT_JOURNAL_OPEN_MS);
      window = new StepWindow(1 + Math.floor(this.chance() * 2 ** 52), untilMs);
      this.windows.set(slot, window);
    }
    return window;
  }
}
