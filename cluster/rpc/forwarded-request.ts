import type { Topology } from '../ring/index.js';
import type { Failure } from './failure.js';
import type { Traveller } from './lanes.js';
import type { Bounce, Step, StepWindow } from './steps.js';

/** A request that has to run on the node that coordinates its slot, whichever that is. It ends exactly once. */
export abstract class ForwardedRequest {
  /** By `Clock.elapsed`. */
  startedMs = 0;
  /** See `Progress.cutoff`. */
  deadline = 0;
  /** A try of it that was never answered may have been applied. */
  doubtful = false;
  /** A try of it has ended without an outcome. */
  wasLost = false;
  /** Replicas that have handed it on: they cannot lead the slot's register just now. */
  passedBy: Set<number> | undefined;
  /** Of a write that later ones of its connection follow without waiting for its answer. */
  traveller: Traveller | null = null;
  /** It is to go as a step (`steps.ts`), and its request has a `wholeAnswer`. */
  isStep = false;
  /** See `StepId`. */
  isOfSlot = false;
  /** A joint write. Only the coordinator of the slot's plain writes may lead it: on another leader it would race with them. */
  isJointWrite = false;
  /** Of a step, once it has set out: its journal, and its number there. */
  window: StepWindow | null = null;
  number = 0;
  /** Of a step: a leader has died or fallen silent under it. Its time has begun anew then, once. */
  hasLostLeader = false;
  /** Of a step: how many leaders were lost under it in a way that it may have caused. */
  suspectLosses = 0;
  /** When all live replicas had first handed it on; 0: they have not. */
  leaderlessMs = 0;
  /** Of a step: once it is in doubt it is tried until its outcome is known, for `MAX_WAIT_MS` at most. */
  awaitsOutcome = false;
  /** Of a pop: once its client has left, another try would take an element for nobody. */
  client: { readonly hasLeft: boolean } | null = null;

  constructor(
    readonly slot: number,
    /**
     * `yes`: doing it twice is as good as doing it once. `reads`: it does not even change anything. `no`: once its coordinator may
     * have begun, it must not be tried again.
     */
    readonly repeatable: 'yes' | 'reads' | 'no',
    /** For the slot's register: it goes to the first live replica that can lead it, never to a fallback. */
    readonly serial = false,
  ) {}

  lose(): void {
    this.wasLost = true;
    this.doubtful ||= this.repeatable !== 'reads';
  }

  /** Asked before each try. True: its keys have several coordinators by now, and others have taken its place. */
  fallsApart(_topology: Topology): boolean {
    return false;
  }

  /** It as the coordinator's server understands it; undefined: it is too long to be sent. */
  abstract payload(): string | undefined;
  /** This node coordinates the slot itself; `moved` and `step` are for its operation (see `Route`). */
  abstract runHere(moved: (bounce?: Bounce) => void, step?: Step): void;
  abstract answered(answer: string): void;
  abstract failed(failure: Failure): void;
}
