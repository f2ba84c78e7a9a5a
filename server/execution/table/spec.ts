import {
  type Addition,
  type Edit,
  KEEP_EXPIRY,
  type NewDot,
  type NewElement,
} from '../../../cluster/versions/index.js';
import type {
  ChunkedString,
  CollectionType,
  LargeElements,
  RangeWrite,
  VersionType,
} from '../../../storage/values/index.js';
import type { ReplyWriter } from '../../connections/resp/index.js';
import type { Elements } from './elements.js';

export { type Addition, type Edit, KEEP_EXPIRY, type NewElement };

/**
 * A command is data: its row says everything that is not its effect, and COMMAND, arity errors, key extraction, routing,
 * ACL categories and the reference page are derived from the row (the habit of valkey's `src/commands/*.json`).
 *
 * How a command with keys runs: its keys are found from the row, their records are fetched (for a read by a quorum read, for
 * a write from the replica that coordinates the key), and then `run` is called ONCE, SYNCHRONOUSLY, and writes exactly
 * one reply. So nothing interleaves with it, and it needs no lock. Its writes are replicated after it returns; the reply is
 * held back until enough replicas have them.
 *
 * All bytes (keys, values, arguments) are latin1 strings: one char per byte, every char <= 0xff.
 */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'no_async_loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'asking'
  | 'fast'
  | 'no_auth'
  | 'no_multi'
  | 'no_mandatory_keys'
  | 'movablekeys'
  | 'allow_busy'
  | 'sentinel'
  | 'module';

export type CommandGroup =
  | 'string'
  | 'hash'
  | 'list'
  | 'set'
  | 'sorted-set'
  | 'stream'
  | 'bitmap'
  | 'geo'
  | 'hyperloglog'
  | 'generic'
  | 'connection'
  | 'pubsub'
  | 'server'
  | 'transactions'
  | 'scripting'
  | 'cluster'
  | 'ringkv';

/** Redis key positions: `first` 0 means no keys; `last` may be negative (from the end); every `step`th argument. */
export interface KeyPositions {
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

export interface KeyRef {
  readonly db: number;
  readonly key: string;
}

/** What a client sees of a key: the visible version, alive at `call.expiredUpTo`. */
export interface Value {
  readonly type: VersionType;
  /** Of a string its bytes; of a collection what only `put` understands. */
  readonly payload: string;
  /** Of a long string, whose `payload` takes long to build. See `textIn`. */
  readonly chunks?: ChunkedString | undefined;
  /** Absolute, Unix ms; 0 = never. */
  readonly expireAt: number;
}

/** One run of a command that touches keys (or none), as its handler sees it. */
export interface Call {
  /** argv[0] is the command name as the client typed it. A subcommand is argv[1]. */
  readonly argv: readonly string[];
  /** Unix ms, fixed for the whole command (and for a whole transaction). */
  readonly now: number;
  /** Keys and fields whose expiry is at most this are gone. It is `now`, but 0 for the commands of a followed Redis, which deletes them itself. */
  readonly expiredUpTo: number;
  readonly db: number;
  readonly reply: ReplyWriter;
  /**
   * The live string, or undefined (absent, deleted or expired). The key must be one the row names. A key that holds something else ends the
   * command with WRONGTYPE: so does `elements`.
   */
  read(key: string, db?: number): Value | undefined;
  /** The live value of whatever type. */
  look(key: string, db?: number): Value | undefined;
  /** TOMBSTONE where there is nothing. Unlike `look` it is content with versions that nobody has merged. */
  typeOf(key: string): VersionType;
  /** The live elements of a collection of this type, none when there is no key. */
  elements(key: string, type: CollectionType): Elements;
  /** Replaces the key by a new version that supersedes what was read. `expireAt` absolute Unix ms, 0 = never, or KEEP_EXPIRY. */
  write(key: string, payload: string, expireAt: number, db?: number): void;
  /** Changes bytes of a string, or begins one, and pads it with zeros up to `length`. The expiry stays. */
  patch(key: string, patches: readonly RangeWrite[], length: number): void;
  /** Adds to the key's number, or to nothing; what others add without knowing of it counts as well. The expiry stays. */
  increment(key: string, amount: Addition, db?: number): void;
  /**
   * Changes elements of a collection of this type, or begins one; it is gone with its last element. The expiry stays. Elements that are added again
   * are named too: see `neededEdits`. `kept`: all other elements of a large collection go first, at the cost of these alone.
   */
  edit(key: string, type: CollectionType, edits: readonly Edit[], kept?: readonly string[]): void;
  /**
   * The rest of a reply that holds `count` of these elements. Each step writes some more of it. The steps of a long plain read run later, as its client
   * takes the bytes, so they may use nothing of the call but `reply`.
   */
  replyInSteps(elements: Elements, count: number, steps: Iterator<void>): void;
  /** The same for a reply that is made from so many bytes of a string. */
  replyFromText(bytes: number, steps: Iterator<void>): void;
  /** Writes a collection of these elements in the place of whatever the key holds. */
  replace(key: string, type: CollectionType, elements: Iterable<NewElement> | Staged, expireAt: number): void;
  /**
   * These elements on the disk, for `replace`; undefined: they are few, or the command cannot give way to others here. The command may be run again
   * for it. Each element that is looked at and left out is a gap.
   */
  staged(
    key: string,
    type: CollectionType,
    elements: Iterable<NewElement | undefined>,
    forecast: Forecast,
  ): Staged | undefined;
  /** Writes what another key holds. */
  put(key: string, value: Value, expireAt: number, db?: number): void;
  /** The same as `put` for a value whose key the command removes. A large one keeps its pages. */
  move(key: string, value: Value): void;
  /** Changes nothing but the expiry of a key that has a value. */
  keepUntil(key: string, expireAt: number, db?: number): void;
  /** Gives a key that the command has written a past, for eviction. */
  restoreUse(key: string, idleMs: number | undefined, frequency: number | undefined): void;
  /** Whether `read` would find anything, for who does not need to know what. */
  exists(key: string, db?: number): boolean;
  /** Deletes; false when there was nothing alive. */
  remove(key: string, db?: number): boolean;
}

/** What is known of a new collection before its elements are found. */
export interface Forecast {
  /** Elements that are looked at, and about their bytes. */
  readonly walked: number;
  readonly bytes: number;
  /** It has at least so many. */
  readonly least: number;
}

/** See `Call.staged`. */
export interface Staged {
  readonly dot: NewDot;
  readonly elements: LargeElements;
}

/** `run` for commands whose work is done by the time it returns. */
export type Handler<C extends Call = Call> = (call: C) => void;

export interface CommandSpec<C extends Call = Call> {
  /** Lower case; a subcommand is `parent|sub`. */
  readonly name: string;
  /** Redis arity: counts the name (and subcommand name); negative = at least. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly keys: KeyPositions;
  /** Where the positions are not enough (`COPY ... DB n`, options that name keys): every key the command may touch. */
  readonly keysOf?: (argv: readonly string[], db: number) => KeyRef[];
  /** The argument that says how many keys follow it, where they are counted (`SINTERCARD 2 a b`). */
  readonly counted?: number;
  /** How many arguments each of those keys takes, where it is not one: `MSETEX 2 a 1 b 2`. */
  readonly countedStep?: number;
  /** Names keys and fetches them itself, by itself: what came before it is done, and nothing begins before its end. */
  readonly alone?: true;
  /**
   * A write of several independent keys that may live on different coordinators: it is cut per key and the replies are
   * added up (`sum`: DEL) or must all be OK (`ok`: MSET). Without it, a multi-key write needs all keys in one slot as soon
   * as there is more than one node.
   */
  readonly fanout?: 'sum' | 'ok';
  /**
   * Whether the effect of this command does not depend on what its keys hold. So it may replace even what cannot be read; and doing it
   * twice is as good as once: if it is answered the same as well (see `CommandRow.answersAlike`), it is tried again on another node
   * when its coordinator was lost before it answered.
   *
   * Why that is right for a plain SET whose client has not been answered. The first try was lost; or the second coordinator finds
   * it on the replicas it reads first, and its own version takes its place; or it turns up later, from a node that was away, as
   * an older version beside the newer: a sibling with the same value, seen only by who asks for siblings. To its client the
   * SET took effect somewhere between being sent and being answered, as every write does.
   *
   * What it costs: a client that has read the first try's value, and written a newer one before the second try, finds its own
   * write overwritten by a SET it had already seen. Who sends a command again when its connection breaks, as most clients do,
   * makes the same choice. Whose point is the order of writes is therefore not marked: what reads before it writes (INCR, APPEND,
   * SETNX, GETSET, SET with a condition), and transactions.
   */
  readonly overwrites?: (argv: readonly string[]) => boolean;
  /** Where its options EX, PX, EXAT and PXAT stand, of which the last counts. An import rewrites them. */
  readonly expiryPlaces?: (argv: readonly string[]) => readonly number[];
  /** The argument that it writes as the value of its one key. A long one is staged first (`exec/pieces/long-set.ts`). */
  readonly valueAt?: number;
  /** The argument that mostly names an element that it touches; -1: the last. See `Request.elementNames`. */
  readonly elementAt?: number;
  /** Further elements lie so many arguments apart; negative: before the first. */
  readonly elementStep?: number;
  /**
   * Goes through the register of its slot, and so is linearizable, at whatever level: what it does depends on what is there, and
   * its client relies on nobody else having done the same (`SET lock id NX`). All its keys are in one slot.
   */
  readonly serial?: true | ((argv: readonly string[]) => boolean);
  /** Tells little of its key, which may be a collection of any size: a node without a copy has the key's coordinator answer. */
  readonly tellsLittle?: true;
  /** Finds out only while it runs which further keys it reads: see `ServerCall.reach`. */
  readonly reaches?: true;
  /** With these arguments it writes nothing, and is the command of this name. */
  readonly readsAs?: (argv: readonly string[]) => string | undefined;
  /** Runs a script, which calls commands by itself: whether these may write. */
  readonly script?: 'writes' | 'reads';
  readonly since: string;
  readonly group: CommandGroup;
  /** One line in our own words, for COMMAND DOCS and the reference page. */
  readonly summary: string;
  /** What the reference page says beside it: where it is not what users of Redis, or of the rest of RingKV, would expect. */
  readonly note?: string;
  /** How its time grows, in our own words too. Finding a key, or an element by its name, counts as O(1). */
  readonly complexity?: string;
  /** Redis's ACL categories beyond what flags and group imply (with the leading `@`). */
  readonly extraCategories?: readonly string[];
  /** Where Redis does not give a command the ACL category of its group. */
  readonly notInGroup?: true;
  /** COMMAND DOCS `arguments`, as Redis documents them, where worth telling; syntax in one line for the reference page. */
  readonly syntax: string;
  readonly run: Handler<C>;
  readonly subcommands?: readonly CommandSpec<C>[];
}

/** No keys. */
export const NO_KEYS: KeyPositions = { first: 0, last: 0, step: 0 };
/** One key, the first argument. */
export const ONE_KEY: KeyPositions = { first: 1, last: 1, step: 1 };
/** All arguments are keys. */
export const ALL_KEYS: KeyPositions = { first: 1, last: -1, step: 1 };
