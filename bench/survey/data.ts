export type Words = readonly (string | number)[];
/** Makes the commands that fill some keys. `large` is the number of elements of a large collection. */
export type Fill = (large: number) => readonly Words[];

/** The number of keys of each small kind. */
export const SMALL_KEYS = 500;
export const SKETCHES = 20;
export const BITMAP_BITS = 8_000_000;
export const SESSION_BYTES = 20_000;
export const SET_RANGE = 2000;
export const VALUE = 'v'.repeat(60);

const ELEMENTS_OF_A_COMMAND = 1000;
const NOISE_BYTES = 1 << 18;

export const below = (limit: number): number => Math.floor(Math.random() * limit);

const NOISE = Buffer.from(times(NOISE_BYTES, () => 32 + below(90))).toString();

/** Random letters, which compress as badly as real values may. */
export function noise(bytes: number): string {
  const from = below(NOISE_BYTES - bytes);
  return NOISE.slice(from, from + bytes);
}

export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function smallKeys(name: string, prefix: string, count: number, element: (i: number) => Words): Fill {
  return () => times(SMALL_KEYS, (key) => [name, `${prefix}:${key}`, ...times(count, element).flat()]);
}

function largeKey(name: string, key: string, element: (i: number) => Words): Fill {
  return (large) =>
    times(Math.ceil(large / ELEMENTS_OF_A_COMMAND), (part) => {
      const first = part * ELEMENTS_OF_A_COMMAND;
      const count = Math.min(ELEMENTS_OF_A_COMMAND, large - first);
      return [name, key, ...times(count, (i) => element(first + i)).flat()];
    });
}

export const FILLS = {
  strings: smallKeys('SET', 'string', 1, () => [VALUE]),
  sessions: smallKeys('SET', 'session', 1, () => [noise(SESSION_BYTES)]),
  hashes: smallKeys('HSET', 'hash', 20, (i) => [`f${i}`, VALUE]),
  carts: smallKeys('HSET', 'cart', 4, (i) => [`f${i}`, noise(SESSION_BYTES / 5)]),
  sets: smallKeys('SADD', 'set', 200, () => [below(SET_RANGE)]),
  boards: smallKeys('ZADD', 'board', 100, (i) => [below(1e4), `m${i}`]),
  lists: smallKeys('RPUSH', 'list', 100, () => [VALUE]),
  hash: largeKey('HSET', 'hash', (i) => [`f${i}`, VALUE]),
  set: largeKey('SADD', 'set', (i) => [`m${i}`]),
  board: largeKey('ZADD', 'board', (i) => [below(1e6), `m${i}`]),
  list: largeKey('RPUSH', 'list', () => [VALUE]),
  places: largeKey('GEOADD', 'places', (i) => [13 + Math.random(), 52 + Math.random(), `p${i}`]),
  sketches: () =>
    times(25 * SKETCHES, (i) => ['PFADD', `sketch:${i % SKETCHES}`, ...times(500, () => below(1e9))]),
  log: () => [['SET', 'log', noise(100_000)]],
  bitmap: () => [['SETBIT', 'bitmap', BITMAP_BITS, 1]],
  events: () => times(5000, () => ['XADD', 'events', '*', 'a', VALUE]),
  backlog: (large) => [
    ...times(large, () => ['XADD', 'backlog', '*', 'a', 'v']),
    ['XGROUP', 'CREATE', 'backlog', 'team', 0],
    ['XREADGROUP', 'GROUP', 'team', 'stuck', 'STREAMS', 'backlog', '>'],
    ['XGROUP', 'CREATECONSUMER', 'backlog', 'team', 'idle'],
  ],
} satisfies Record<string, Fill>;
