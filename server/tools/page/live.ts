import type { ClusterView } from './cluster-view.js';

const ASK_EVERY_MS = 1000;
/** The polling interval of a hidden tab. It still polls, because its title shows the cluster's state. */
const HIDDEN_EVERY_MS = 10_000;
/** The timeout of a poll. Without it, the page would keep showing "All is well" while the node hangs. */
const POLL_REPLY_WAIT_MS = 5000;
/** The number of samples kept for the charts: two minutes at one sample per second. */
const KEPT = 120;
/** The number of recent samples from which the remaining time of a task is estimated. */
const PACE_LOOKS = 15;

/** One sample of the cluster's state, with the fields that charts and progress estimates need. */
export type Look = Pick<ClusterView, 'time' | 'read' | 'write' | 'hints' | 'repair'>;

export interface Live {
  /** The latest successful response. Undefined until the first one arrives. */
  readonly view: ClusterView | undefined;
  /** The recent samples, oldest first. */
  readonly looks: readonly Look[];
  /** Why the latest poll failed. Empty if it succeeded. */
  readonly failure: string;
}

/** Polls `/cluster` forever, and calls `changed` after each poll, even a failed one. */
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
    // The page's URL may contain a password, and browsers refuse to fetch such URLs. So build one without it.
    const url = new URL('cluster', location.origin + location.pathname);
    const response = await fetch(url, { signal: AbortSignal.timeout(POLL_REPLY_WAIT_MS) });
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

/**
 * Estimates the seconds until `left` reaches zero at its recent rate. Returns null if the samples span less
 * than two seconds, or if `left` is not decreasing.
 */
export function secondsLeft(looks: readonly Look[], left: (look: Look) => number): number | null {
  const recent = looks.slice(-PACE_LOOKS);
  const [first, last] = [recent[0], recent.at(-1)];
  if (first === undefined || last === undefined || last.time - first.time < 2000) return null;
  const perMs = (left(first) - left(last)) / (last.time - first.time);
  return perMs > 0 ? Math.ceil(left(last) / perMs / 1000) : null;
}
