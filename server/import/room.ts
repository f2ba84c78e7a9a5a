// Whether a load fits the target's `maxmemory`, which counts other bytes than that of Redis (docs/cache.md).
import { boundFor } from '../../cluster/eviction/index.js';
import { KEY_OVERHEAD } from '../../storage/indexes/index.js';
import { elementBytes, LIST, type Version } from '../../storage/values/index.js';
import { size } from '../formats/index.js';
import type { WholeKey } from './key-commands.js';
import type { Target } from './target.js';

/** The name that a node gives an element of a list. */
export const POSITION_BYTES = 16;
/** What stands before the elements of a collection. */
const HEADER_BYTES = 48;
/** The bound that is named leaves so much for errors of the estimate. */
const SPARE = 1.05;

/** A member's `maxmemory`, its live bytes, and its slots out of `slots`. */
export type Room = readonly [bound: number, used: number, held: number, slots: number];

/** About what the key, or this part of it, will count for. */
export function countedBytes({ key, value, part }: WholeKey): number {
  if ('payload' in value) return KEY_OVERHEAD + key.length + value.payload.length;
  let bytes = part?.before ? 0 : KEY_OVERHEAD + key.length + HEADER_BYTES;
  for (const [name, payload, expireAt = 0] of value.elements)
    bytes +=
      elementBytes(name, { payload, expireAt } as Version) + (value.type === LIST ? POSITION_BYTES : 0);
  return bytes;
}

/** Of the members that have a bound. RingKV 0.14 does not tell. */
export async function roomsOf(target: Target): Promise<readonly Room[]> {
  const [answer] = await target.send(0, [['KV.IMPORT', 'ROOM']]);
  return Array.isArray(answer) ? (answer as readonly Room[]).filter(([bound]) => bound > 0) : [];
}

/** Why so many more bytes do not fit; undefined: they do. `isReplacing`: the target is emptied first. */
export function shortageOf(rooms: readonly Room[], bytes: number, isReplacing: boolean): string | undefined {
  const short = rooms
    .map(([bound, used, held, slots]) => ({
      bound,
      needed: boundFor((isReplacing ? 0 : used) + (bytes * held) / slots),
    }))
    .filter(({ bound, needed }) => needed > bound);
  if (short.length === 0) return undefined;
  const megabytes = Math.ceil((SPARE * Math.max(...short.map(({ needed }) => needed))) / 2 ** 20);
  return `the data does not fit the target's maxmemory of ${size(short[0].bound)}, since RingKV counts bytes on its disk: it needs maxmemory ${megabytes}mb or more`;
}
