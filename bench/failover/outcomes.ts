import { median } from '../measure.js';
import { whole } from '../report.js';

/** How one program fared in one trial. */
export interface Outcome {
  /** The longest time without progress. It is infinite if the program did not recover. */
  readonly pauseMs: number;
  /** The acknowledged writes that are missing afterwards. */
  readonly lost: number;
  readonly failed: number;
}

/** Gives the median pause. The counts are the highest of any round, because a median could hide a loss. */
export function cellOf(rounds: readonly Outcome[]): string {
  const pauseMs = median(rounds.map((round) => round.pauseMs));
  const counts = (['lost', 'failed'] as const).flatMap((name) => {
    const most = Math.max(...rounds.map((round) => round[name]));
    return most > 0 ? `${whole(most)} ${name}` : [];
  });
  if (!Number.isFinite(pauseMs)) return ['stuck', ...counts].join(', ');
  const wasStuck = rounds.some((round) => !Number.isFinite(round.pauseMs));
  return [(pauseMs / 1000).toFixed(1) + (wasStuck ? ' or stuck' : ''), ...counts].join(', ');
}
