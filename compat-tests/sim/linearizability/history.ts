import type { Step } from './step.js';

/** The result that a client received for an operation. */
export interface Answer {
  readonly reply: string;
  /** The values that the operation found in its keys, or undefined if they are not known. */
  readonly saw?: readonly (string | null)[];
  /**
   * Time at which the operation reached the node that ran it, in Unix ms by that node's clock. Expiry is
   * judged by this time.
   */
  readonly now?: number;
  /**
   * Time at which the operation ran, in Unix ms. Keys that had expired by then may already have been removed.
   */
  readonly ranAt?: number;
  /**
   * Identifies the client connection. Answered operations with the same value must take effect in the order
   * in which they were sent.
   */
  readonly connection?: string | undefined;
  /** If true, the operation took effect, but its result may be any. */
  readonly isUnjudged?: boolean;
}

/** One operation of one client, from invocation to response. */
export interface Event {
  readonly client: string;
  readonly step: Step;
  /** Indexes of the operation's keys in the history's key list. */
  readonly at: readonly number[];
  /** Position of the invocation in the sequence of all invocations and responses. */
  readonly asked: number;
  /**
   * Position of the response in the sequence of invocations and responses. `Infinity` means that the outcome
   * is unknown: the operation may take effect at any later time, or never.
   */
  answered: number;
  answer: Answer | null;
}

/** A handle for reporting an operation's outcome. Until a method is called, the outcome counts as unknown. */
export interface Open {
  answered(answer: Answer): void;
  /** Removes the operation from the history, because it was not applied and never will be. */
  notApplied(): void;
}

/** Numbers invocations and responses. Histories that share one can be merged. */
export class Turns {
  private taken = 0;

  next(): number {
    return this.taken++;
  }
}

/** All client operations on one set of keys. Nothing else may change the keys, except `Flushes`. */
export class History {
  private readonly all = new Set<Event>();

  constructor(
    readonly keys: readonly string[],
    private readonly turns = new Turns(),
  ) {}

  /** The operations in the order of their invocation. */
  get events(): readonly Event[] {
    return [...this.all];
  }

  ask(client: string, step: Step, keys: readonly string[]): Open {
    const at = keys.map((key) => this.keys.indexOf(key));
    const event: Event = {
      client,
      step,
      at,
      asked: this.turns.next(),
      answered: Number.POSITIVE_INFINITY,
      answer: null,
    };
    this.all.add(event);
    return {
      answered: (answer) => {
        event.answered = this.turns.next();
        event.answer = answer;
      },
      notApplied: () => void this.all.delete(event),
    };
  }
}
