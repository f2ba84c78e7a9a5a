import { inspect, isDeepStrictEqual } from 'node:util';
import type { Session } from './session.js';

/** One kind of work, which remembers what it was told and can say whether the data agrees. */
export interface Activity {
  readonly name: string;
  /** How many clients do it at the same time; one if it does not say. */
  readonly clients?: number;
  /** While this is true, its clients do not rest between rounds. */
  readonly isRestless?: boolean;
  /** Once, before the first round. */
  begin?(session: Session): Promise<void>;
  /** A few commands. Throws at a wrong reply. No two rounds have the same number. */
  round(round: Round): Promise<void>;
  /** Throws if the data that this node gives is not what the rounds have left. No round is under way. */
  check(session: Session): Promise<void>;
  /** Ends what it does between rounds. */
  end?(): Promise<void>;
  /** For a report, beside the number of rounds. */
  figures?(): string;
}

export interface Round {
  readonly number: number;
  readonly session: Session;
  /** A second client, at another node if there is one. */
  other(): Promise<Session>;
}

/** Throws unless `found` equals one of the allowed values. */
export function mustBe(what: string, found: unknown, ...allowed: unknown[]): void {
  if (allowed.some((one) => isDeepStrictEqual(one, found))) return;
  const shown = (value: unknown): string =>
    inspect(value, { depth: null, breakLength: Number.POSITIVE_INFINITY, compact: true }).replace(
      /\.{20,}/g,
      '…',
    );
  throw new Error(`${what}: ${shown(found)} instead of ${allowed.map(shown).join(' or ')}`);
}

/** The beginning of keys that are named together: a hash tag, unless the cluster stays unsharded. */
export type Tagged = (name: string) => string;
