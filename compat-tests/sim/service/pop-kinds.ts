/**
 * Command templates for one kind of queue. `@` stands for the key prefix, `#` for an element, and `SECONDS`
 * or `MS` for a timeout.
 */
export interface PopKind {
  readonly push: string;
  readonly pop: string;
  /** A command that returns all elements that no pop has taken. */
  readonly left: string;
  /**
   * A command that returns all elements that pops have moved to a target list. Absent if pops do not move.
   */
  readonly moved?: string;
  /** A setup command that must succeed once before the first push or pop. */
  readonly prepare?: string;
}

/** Most elements that one pop can take. */
export const MOST_POPPED = 2;

const LIST = { push: 'RPUSH @a #', left: 'LRANGE @a 0 -1' };
const MOVE = { ...LIST, moved: 'LRANGE @b 0 -1' };
const SORTED_SET = { push: 'ZADD @a 1 #', left: 'ZRANGE @a 0 -1' };
const STREAM = {
  prepare: "EVAL for\ti=1,2\tdo\tredis.pcall('XGROUP','CREATE',KEYS[i],'g','0','MKSTREAM')end 2 @a @b",
  push: 'XADD @a * job #',
  // The eighth field of a group is the last id that it has delivered.
  left: "EVAL return(redis.call('XRANGE',KEYS[1],'('..redis.call('XINFO','GROUPS',KEYS[1])[1][8],'+')) 1 @a",
};

const IN_ONE_SLOT = {
  BLPOP: { ...LIST, pop: 'BLPOP @a SECONDS' },
  BRPOP: { ...LIST, pop: 'BRPOP @b @a SECONDS' },
  BLMPOP: { ...LIST, pop: 'BLMPOP SECONDS 2 @b @a LEFT COUNT 2' },
  BLMOVE: { ...MOVE, pop: 'BLMOVE @a @b LEFT RIGHT SECONDS' },
  BRPOPLPUSH: { ...MOVE, pop: 'BRPOPLPUSH @a @b SECONDS' },
  BZPOPMIN: { ...SORTED_SET, pop: 'BZPOPMIN @a SECONDS' },
  BZPOPMAX: { ...SORTED_SET, pop: 'BZPOPMAX @b @a SECONDS' },
  BZMPOP: { ...SORTED_SET, pop: 'BZMPOP SECONDS 1 @a MIN COUNT 2' },
  XREADGROUP: { ...STREAM, pop: 'XREADGROUP GROUP g me COUNT 1 BLOCK MS STREAMS @a >' },
  'XREADGROUP of two': { ...STREAM, pop: 'XREADGROUP GROUP g me COUNT 2 BLOCK MS NOACK STREAMS @b @a > >' },
} as const satisfies Record<string, PopKind>;

/** These pops first name an empty key with another hash tag. */
const ACROSS_SLOTS = {
  'BLPOP across slots': { ...LIST, pop: 'BLPOP {other@} @a SECONDS' },
  'BLMPOP across slots': { ...LIST, pop: 'BLMPOP SECONDS 2 {other@} @a LEFT COUNT 2' },
  'BZPOPMIN across slots': { ...SORTED_SET, pop: 'BZPOPMIN {other@} @a SECONDS' },
  'XREADGROUP across slots': {
    ...STREAM,
    prepare: `${STREAM.prepare}; ${STREAM.prepare.replace('@a @b', '{other@} {other@}')}`,
    pop: 'XREADGROUP GROUP g me COUNT 1 BLOCK MS STREAMS {other@} @a > >',
  },
} as const satisfies Record<string, PopKind>;

export const POP_KINDS = { ...IN_ONE_SLOT, ...ACROSS_SLOTS };
export type PopName = keyof typeof POP_KINDS;
export const POP_NAMES = Object.keys(IN_ONE_SLOT) as readonly PopName[];
export const CROSS_SLOT_POP_NAMES = Object.keys(ACROSS_SLOTS) as readonly PopName[];

/** Replaces the placeholders in a `PopKind` command template. */
export function fill(template: string, tag: string, element = '', timeoutMs = 0): string {
  return template
    .replaceAll('@', tag)
    .replace('#', element)
    .replace(' SECONDS', ` ${timeoutMs / 1000}`)
    .replace(' MS', ` ${timeoutMs}`);
}
