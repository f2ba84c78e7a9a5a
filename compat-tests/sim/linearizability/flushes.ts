import { type Event, type History, Turns } from './history.js';

/** How a flush ended that was not refused. */
interface Ending {
  /** False if the outcome is unknown. */
  readonly isDone: boolean;
  /** True if the flush must be linearizable. Otherwise the cluster made it by a cut. */
  readonly isStep: boolean;
  readonly connection?: string | undefined;
}

interface Flush extends Ending {
  readonly client: string;
  readonly dbs: readonly number[];
  /** The history that has the flush already, as part of a larger step. */
  readonly within: History | undefined;
  readonly asked: number;
  readonly ended: number;
}

/** A handle for reporting the outcome of a flush. */
export interface OpenFlush {
  ended(ending: Ending): void;
  notApplied(): void;
}

/** Each flush in doubt excuses one loss in every history, so clients begin no further ones after so many. */
const MOST_IN_DOUBT = 5;
const NEVER = Number.POSITIVE_INFINITY;

/**
 * The flushes of a run, which belong to the history of every set of keys.
 *
 * A flush that is a step deletes a history's keys at one moment. A flush by a cut deletes each key at a
 * moment of its own, and the results of operations that overlap it are not judged. Their effects are: none
 * may carry an older value past the flush. A flush in doubt may take effect at any later time, or never.
 */
export class Flushes {
  readonly turns = new Turns();
  private readonly all = new Set<Flush>();

  /** The databases of a failed cut that no later flush has made good, or undefined if there is none. */
  get unsettled(): readonly number[] | undefined {
    const isOpen = (one: Flush): boolean => one.dbs.some((db) => this.settledAt(one, db) === NEVER);
    return this.inDoubt.find((one) => !one.isStep && isOpen(one))?.dbs;
  }

  get isTooDoubtful(): boolean {
    return this.inDoubt.length >= MOST_IN_DOUBT;
  }

  private get inDoubt(): Flush[] {
    return [...this.all].filter(({ isDone, ended }) => !isDone && ended < NEVER);
  }

  ask(client: string, dbs: readonly number[], within?: History): OpenFlush {
    const flush = {
      client,
      dbs,
      within,
      asked: this.turns.next(),
      ended: NEVER,
      isDone: false,
      isStep: false,
    };
    this.all.add(flush);
    return {
      ended: (ending) => void Object.assign(flush, ending, { ended: this.turns.next() }),
      notApplied: () => void this.all.delete(flush),
    };
  }

  /** Returns the history's operations and the flushes, by invocation. `dbs` has the database of each key. */
  mergedWith(history: History, dbs: readonly number[]): Event[] {
    const flushes = [...this.all].filter(({ within }) => within !== history);
    const cuts = flushes
      .filter(({ isStep }) => !isStep)
      .flatMap((one) => one.dbs.map((db) => ({ db, from: one.asked, to: this.settledAt(one, db) })));
    const meetsCut = ({ at, asked, answered }: Event): boolean =>
      cuts.some(({ db, from, to }) => from < answered && asked < to && at.some((key) => dbs[key] === db));
    const own = history.events.flatMap((event) => {
      if (event.answer === null || !meetsCut(event)) return [event];
      const { reply, connection } = event.answer;
      return event.step.do === 'get' ? [] : [{ ...event, answer: { reply, connection, isUnjudged: true } }];
    });
    return [...own, ...flushes.flatMap((one) => eventsOf(one, dbs))].sort((a, b) => a.asked - b.asked);
  }

  /**
   * Returns the turn from which all nodes must agree on the flush of a database. A failed cut may have
   * reached some nodes only, so it lasts until a later flush has succeeded.
   */
  private settledAt(flush: Flush, db: number): number {
    if (flush.isDone) return flush.ended;
    const later = [...this.all].filter(
      (one) => one.isDone && one.asked > flush.ended && one.dbs.includes(db),
    );
    return Math.min(...later.map(({ ended }) => ended));
  }
}

function eventsOf(flush: Flush, dbs: readonly number[]): Event[] {
  const { client, asked, ended, isDone, isStep, connection } = flush;
  const keys = [...dbs.keys()].filter((key) => flush.dbs.includes(dbs[key]));
  return (isStep ? [keys] : keys.map((key) => [key])).map((at) => ({
    client,
    step: { do: 'flush' },
    at,
    asked,
    answered: isDone ? ended : NEVER,
    answer: isDone ? { reply: 'OK', connection } : null,
  }));
}
