import type { ClusterView } from './cluster-view.js';

const ASK_EVERY_MS = 1000;
/** Hidden pages look seldom: nobody sees it, and the title still tells. */
const HIDDEN_EVERY_MS = 10_000;
/** A node that hangs must not leave "All is well" standing. */
const PATIENCE_MS = 5000;
/** Two minutes of a look each second. */
const KEPT = 120;
/** What is left is extrapolated from the last so many looks. */
const PACE_LOOKS = 15;

/** One look at the cluster, as the charts need it. */
export type Look = Pick<ClusterView, 'time' | 'read' | 'write' | 'hints' | 'repair'>;

export interface Live {
  /** The latest answer; undefined: there was none yet. */
  readonly view: ClusterView | undefined;
  /** Oldest first. */
  readonly looks: readonly Look[];
  /** Why there is no newer one; empty: there is. */
  readonly failure: string;
}

/** Asks for the cluster again and again, and tells `changed` what has come. */
export async function follow(changed: (live: Live) => void): Promise<never> {
  let live: Live = { view: undefined, looks: [], failure: '' };
  for (;;) {
    live = await look(live);
    changed(live);
    await new Promise((resolve) => setTimeout(resolve, document.hidden ? HIDDEN_EVERY_MS : ASK_EVERY_MS));
  }
}

async function look({ view, looks }: Live): Promise<Live> {
  try {
    // Browsers fetch no address with a password in it, which that of the page may have.
    const url = new URL('cluster', location.origin + location.pathname);
    const response = await fetch(url, { signal: AbortSignal.timeout(PATIENCE_MS) });
    const answer = await response.json();
    if (!response.ok) return { view, looks, failure: answer.message ?? `it answers ${response.status}` };
    const { time, read, write, hints, repair }: ClusterView = answer;
    return {
      view: answer,
      looks: [...looks, { time, read, write, hints, repair }].slice(-KEPT),
      failure: '',
    };
  } catch {
    return { view, looks, failure: 'This node does not answer.' };
  }
}

/** Until nothing is left, if it goes on as lately, s; null: nobody can say. */
export function secondsLeft(looks: readonly Look[], left: (look: Look) => number): number | null {
  const recent = looks.slice(-PACE_LOOKS);
  const [first, last] = [recent[0], recent.at(-1)];
  if (first === undefined || last === undefined || last.time - first.time < 2000) return null;
  const perMs = (left(first) - left(last)) / (last.time - first.time);
  return perMs > 0 ? Math.ceil(left(last) / perMs / 1000) : null;
}
