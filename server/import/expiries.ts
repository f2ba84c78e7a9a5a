// A log of commands is replayed later than it was written. A key must not expire meanwhile, since a later command may renew or
// change it. So each expiry is held: moved far into the future, in the same order, and moved back when the log has ended.
import type { DumpedCollection } from '../rdb/index.js';
import type { Argv, Target } from './target.js';

/** Maps an expiry, Unix ms, to the one that is written. It is not asked about keys that never expire. */
export type ExpiryMap = (expireAt: number) => number;

/** Later expiries (from the year 2248 on) need no holding. */
const HELD_BELOW = 2 ** 43;
/** Held ones lie in the years 3921 to 4199, just below the latest that a field of a hash may have. */
const HELD_BY = 2 ** 46 - HELD_BELOW;
const KEYS_AT_ONCE = '1000';

export const heldExpiry: ExpiryMap = (expireAt) =>
  expireAt < HELD_BELOW ? Math.max(1, expireAt) + HELD_BY : expireAt;

/** The true time of an expiry that may be held. */
function releasedExpiry(expireAt: number): number {
  return expireAt >= HELD_BY && expireAt < HELD_BY + HELD_BELOW ? expireAt - HELD_BY : expireAt;
}

/** The same object if no element expires. */
export function withMappedFields(value: DumpedCollection, map: ExpiryMap): DumpedCollection {
  const { type, elements } = value;
  if (!elements.some(([, , expireAt]) => expireAt)) return value;
  return {
    type,
    elements: elements.map(([name, text, expireAt = 0]) => [name, text, expireAt && map(expireAt)]),
  };
}

const UNITS: Readonly<Record<string, { readonly ms: number; readonly isRelative: boolean }>> = {
  EX: { ms: 1000, isRelative: true },
  PX: { ms: 1, isRelative: true },
  EXAT: { ms: 1000, isRelative: false },
  PXAT: { ms: 1, isRelative: false },
};

/** Where the options begin of the commands that take EX, PX, EXAT or PXAT. */
const OPTIONS_AT: Readonly<Record<string, (argv: Argv) => number>> = {
  set: () => 3,
  getex: () => 2,
  increx: () => 2,
  hsetex: () => 2,
  hgetex: () => 2,
  msetex: (argv) => 2 + 2 * Number(argv[1]),
  'kv.put': () => 4,
};

/** The command with its expiry, if it has one, as an absolute time that went through `map`. `name` is in lower case. */
export function withMappedExpiry(
  name: string,
  argv: Argv,
  map: ExpiryMap,
  now: () => number = Date.now,
): Argv {
  const mapped = (unit: string, text: string): string | undefined => {
    const { ms, isRelative } = UNITS[unit];
    const time = /^-?\d+$/.test(text) ? Number(text) * ms + (isRelative ? now() : 0) : Number.NaN;
    return Number.isSafeInteger(time) ? String(map(time)) : undefined;
  };
  const [, key, second] = argv;
  if (Object.hasOwn(OPTIONS_AT, name)) {
    for (let i = OPTIONS_AT[name](argv); i > 0 && i + 1 < argv.length; i++) {
      const word = argv[i].toUpperCase();
      if (word === 'FIELDS') break;
      if (word.startsWith('IF')) i++;
      const time = Object.hasOwn(UNITS, word) && mapped(word, argv[i + 1]);
      if (time) return [...argv.slice(0, i), 'PXAT', time, ...argv.slice(i + 2)];
    }
    return argv;
  }
  if (name === 'setex' || name === 'psetex') {
    const time = mapped(name === 'setex' ? 'EX' : 'PX', second);
    return time === undefined ? argv : ['SET', key, argv[3], 'PXAT', time];
  }
  if (name === 'restore' || name === 'restore-asking') {
    const isAbsolute = argv.some((word, i) => i > 3 && word.toUpperCase() === 'ABSTTL');
    const time = second === '0' ? undefined : mapped(isAbsolute ? 'PXAT' : 'PX', second);
    return time === undefined ? argv : ['RESTORE', key, time, ...argv.slice(3), 'ABSTTL'];
  }
  const [isExpire, ofFields, inMs, at] = /^(h?)(p?)expire(at)?$/.exec(name) ?? [];
  const time = isExpire && mapped(`${inMs ? 'PX' : 'EX'}${at ? 'AT' : ''}`, second);
  return time ? [ofFields ? 'HPEXPIREAT' : 'PEXPIREAT', key, time, ...argv.slice(3)] : argv;
}

/**
 * Gives every held expiry in the target its true time, by a walk over all keys; keys whose time has passed are deleted. It may
 * run again after a failure. `ofFields`: fields of hashes may have held expiries too.
 */
export async function releaseExpiries(target: Target, ofFields: boolean): Promise<void> {
  for (let db = 0; db < target.limits.databases; db++) {
    if (ofFields) await untilNoneIsLeft(target, db, ['TYPE', 'hash'], releaseFields);
    await untilNoneIsLeft(target, db, [], releaseKeys);
  }
}

/** Resolves with whether any was held. */
type Release = (target: Target, db: number, keys: readonly string[]) => Promise<boolean>;

/** In a sharded cluster SCAN asks one replica, which may lack the newest keys: a second walk finds those. */
async function untilNoneIsLeft(target: Target, db: number, filter: Argv, release: Release): Promise<void> {
  for (let isAgain = true; isAgain; ) {
    isAgain = false;
    for await (const keys of pages(target, db, ['SCAN'], filter))
      if (await release(target, db, keys)) isAgain = target.limits.mode === 'sharded';
  }
}

async function* pages(
  target: Target,
  db: number,
  scan: Argv,
  options: Argv,
): AsyncGenerator<readonly string[]> {
  let cursor = '0';
  do {
    const page = await target.ask(db, ...scan, cursor, 'COUNT', KEYS_AT_ONCE, ...options);
    const [next, names] = page as readonly [string, readonly string[]];
    cursor = next;
    if (names.length > 0) yield names;
  } while (cursor !== '0');
}

const releaseKeys: Release = async (target, db, keys) => {
  const times = await target.repeat(
    db,
    keys.map((key) => ['PEXPIRETIME', key]),
  );
  const commands = heldOf(keys, times as readonly number[]).map(([key, time]) => ['PEXPIREAT', key, time]);
  await target.repeat(db, commands);
  return commands.length > 0;
};

const releaseFields: Release = async (target, db, keys) => {
  const released = await Promise.all(
    keys.map(async (key) => {
      let count = 0;
      for await (const fields of pages(target, db, ['HSCAN', key], ['NOVALUES'])) {
        const [times] = await target.repeat(db, [
          ['HPEXPIRETIME', key, 'FIELDS', `${fields.length}`, ...fields],
        ]);
        const held = heldOf(fields, times as readonly number[]);
        await target.repeat(
          db,
          held.map(([field, time]) => ['HPEXPIREAT', key, time, 'FIELDS', '1', field]),
        );
        count += held.length;
      }
      return count;
    }),
  );
  return released.some((count) => count > 0);
};

/** The names whose expiry is held, with the true one. */
function heldOf(names: readonly string[], times: readonly number[]): (readonly [string, string])[] {
  return names.flatMap((name, i) => {
    const time = releasedExpiry(times[i]);
    return time === times[i] ? [] : [[name, String(time)] as const];
  });
}
