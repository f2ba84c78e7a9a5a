import type { Census, Effect } from './operation.js';

/** A killed node can take two jobs with it: the one that its worker finishes, and the next one. */
const MOST_IN_FLIGHT = 2;

export interface Jobs {
  readonly pile: readonly string[];
  /** The producer's jobs that the operation had no right to remove. */
  readonly added: readonly string[];
}

/** Compares where the jobs are with where the operation should have left them. */
export function faultsOf(
  effect: Effect,
  jobs: Jobs,
  census: Census,
  workers: number,
  hasKilled: boolean,
): string[] {
  const [worked, waiting, active, stored] = [census.worked, census.waiting, census.active, census.stored].map(
    (ids) => new Set(ids),
  );
  const isDue = (id: string): boolean => worked.has(id) || waiting.has(id) || active.has(id);
  // Workers may have taken jobs of the pile before the operation removed the rest.
  const isTaken = (id: string): boolean =>
    effect.removesWaiting === true && (worked.has(id) || active.has(id));
  const [due, gone] = effect.pile === 'due' ? [jobs.pile, []] : [[], jobs.pile];
  const inFlight = hasKilled ? MOST_IN_FLIGHT : 0;
  return [
    ...beyond(
      0,
      'are lost',
      [...jobs.added, ...due].filter((id) => !isDue(id)),
    ),
    ...beyond(
      0,
      'were not removed',
      gone.filter((id) => !isTaken(id) && (isDue(id) || stored.has(id))),
    ),
    ...beyond(
      0,
      'wait and are also in another state',
      census.waiting.filter((id) => stored.has(id)),
    ),
    ...beyond(inFlight, 'run twice', repeated([...census.worked, ...census.waiting])),
    // A worker that closes may leave the job that it was just given.
    ...beyond(inFlight + workers, 'stay active', census.active),
  ];
}

function beyond(allowed: number, what: string, ids: readonly string[]): string[] {
  return ids.length > allowed ? [`${ids.length} jobs ${what}, such as ${ids[0]}`] : [];
}

function repeated(ids: readonly string[]): string[] {
  const seen = new Set<string>();
  return ids.filter((id) => seen.has(id) || !seen.add(id));
}
