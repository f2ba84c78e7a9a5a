// The error lines of requests that found no coordinator, or got no answer.
import type { CallFailure } from './peer-calls.js';

export const NO_REPLICA = 'NOQUORUM no replica of this key is reachable; the write was not applied';
export const LEADERLESS =
  'NOQUORUM no home replica of this key that is reachable can lead a round; the write was not applied';
export const TOO_OLD =
  'NOQUORUM the request waited too long before this node could begin it; the write was not applied';
export const NOBODYS = 'NOQUORUM no node that was asked holds this key; the write was not applied';
export const NOT_TAKEN = "NOQUORUM the slot's register cannot take it; the write was not applied";
export const OVERTAKEN =
  "NOQUORUM a later command of this connection reached the key's coordinator first; the write was not applied";

export const TEXTS: Readonly<Record<CallFailure, string>> = {
  'not-sent': "NOQUORUM the key's coordinator is not reachable; the write was not applied",
  crowded: "OVERLOADED try again, too much is queued for the key's coordinator; the write was not applied",
  'too-long': 'ERR the request is longer than bus-max-frame-bytes; the write was not applied',
  timeout: "NOQUORUM the key's coordinator did not answer in time; the write may have been applied",
  'connection-lost':
    "NOQUORUM the key's coordinator was lost before it answered; the write may have been applied",
  slow: "NOQUORUM the key's coordinator is slow; nothing was read",
};

/** Whether the failure of a write says that it has left nothing. */
export function isNotApplied(failure: string): boolean {
  return failure.endsWith('not applied');
}

/** A failure of a read, told as such: it changes nothing. */
export function ofRead(failure: string): string {
  return failure.replace(
    /(?:the write|it) (?:was not|may have been) applied|nothing was applied/,
    'nothing was read',
  );
}

/** What is certain of the last try of a write is not of those before it. Takes an error line or the reply made of it. */
export function doubted(failure: string, what = 'the write'): string {
  return failure.replace(
    /(?:the write|it) was not applied|nothing was (?:applied|read or written|read)/,
    `${what} may have been applied`,
  );
}
