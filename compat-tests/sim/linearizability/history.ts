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
}

/** One operation of one client, from invocation to response. */
export interface Event {
  readonly client: string;
  readonly step: Step;
  /** Indexes of the operation's keys in the history's key list. */
  readonly at: readonly number[];
  /** Position of the invocation in the sequence of all invocations and responses of this history. */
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

/** All client operations on one set of keys. Nothing but these operations may change the keys. */
export class History {
  private readonly all = new Set<Event>();
  private turns = 0;

  constructor(readonly keys: readonly string[]) {}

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
      asked: this.turns++,
      answered: Number.POSITIVE_INFINITY,
      answer: null,
    };
    this.all.add(event);
    return {
      answered: (answer) => {
        event.answered = this.turns++;
        event.answer = answer;
      },
      notApplied: () => void this.all.delete(event),
    };
  }
}
