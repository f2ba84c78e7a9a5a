import { packStrings, unpackStrings } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import type { CallFailure, Peers, TopologyWaiter } from '../rpc/index.js';

/** So long a question about slots that have moved is asked again while nothing changes, ms, */
const RING_PATIENCE_MS = 2000;
/** and so often. */
const ASK_AGAIN_MS = 50;

/**
 * Keys that are longer together are told as they are, behind their lengths: JSON makes six characters of some bytes, and no string is so long.
 */
const LONG_KEYS = 16 * 1024 * 1024;

/** Questions about the whole keyspace, with their numbers on the wire: frozen. 5 is that of `member-loads.ts`, 30 that of `facts/`. */
export const Query = {
  Scan: 1,
  Size: 2,
  Clock: 3,
  Flush: 4,
  /** The first two of one that is known to be filling: nobody else can be asked. */
  ScanAnyway: 6,
  SizeAnyway: 7,
  /** Some slots at once, wherever they lie. */
  ScanSlots: 8,
  /** `Flush` for a node whose writes wait for it since it told its clock. 9 is that of `calls.ts`, 11 that of `handover.ts`. */
  FlushPaused: 10,
  /** Whether the flush of this name is still under way. An older node gives an empty answer, which means no. */
  FlushUnderWay: 22,
  /** Of all slots, for the coordinator of an unsharded cluster. */
  CoordinatorScan: 20,
  CoordinatorSize: 21,
} as const;

/** The answer of a node that has not all of the slots asked for: it knows another ring. */
export const MOVED = 'moved';
/** The answer of a node whose disk is new, while another replica that has more is up. */
export const FILLING = 'filling';

/** Whoever was asked has died or stopped: another replica can tell as well. */
export function isGone(failure: CallFailure | null): boolean {
  return failure === 'connection-lost' || failure === 'not-sent';
}

/**
 * Asks again when whoever was asked had not the slots, or was gone: at once if this node has learnt of another ring, or of somebody who came or went, since its
 * `membershipVersion` was this; else as soon as it does, and every so often, for it may be the other one who has yet to learn. `until`: what the try before was given.
 */
export function askAgain(
  { topology, forwarder }: Peers,
  membershipVersion: number,
  { clock, progress }: Pick<NodeContext, 'clock' | 'progress'>,
  until: number | undefined,
  again: (until?: number) => void,
  giveUp: () => void,
): void {
  if (topology.membershipVersion !== membershipVersion) return again();
  const now = clock.elapsed();
  const end = until ?? now + RING_PATIENCE_MS;
  const waiter: TopologyWaiter = {
    slot: null,
    deadline: now + ASK_AGAIN_MS,
    again: () => again(),
    giveUp: () => again(end),
  };
  if (end <= progress.cutoff() || !forwarder.hold(waiter)) giveUp();
}

/** An answer; undefined: it is none. */
export function parse<T>(answer: string | null): T | undefined {
  if (answer === null || answer === '') return undefined;
  try {
    return JSON.parse(answer) as T;
  } catch {
    return undefined;
  }
}

/** A list of non-negative integers, empty when it is anything else. */
export function numbers(payload: string): number[] {
  const list = parse<unknown>(payload);
  if (!Array.isArray(list)) return [];
  return list.every((one) => Number.isSafeInteger(one) && one >= 0) ? list : [];
}

/** The answer to a scan: where to go on, and what was found. '': there is too much of it for any answer. */
export function foundText(next: number, keys: readonly string[]): string {
  const length = keys.reduce((sum, key) => sum + key.length, 0);
  if (length <= LONG_KEYS) return JSON.stringify([next, keys]);
  return packStrings([String(next), ...keys]) ?? '';
}

/** What `foundText` has made; undefined: it is no such answer. */
export function parseFound(answer: string | null): [next: number, keys: string[]] | undefined {
  if (answer === null || answer.startsWith('[')) return parse(answer);
  const [next, ...keys] = unpackStrings(answer) ?? [];
  return next === undefined ? undefined : [Number(next), keys];
}
