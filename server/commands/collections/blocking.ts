import type { CollectionType } from '../../../storage/records/version-type.js';
import type { CommandCall } from '../../exec/command-call.js';
import type { ServerCall, ServerCommandSpec } from '../../exec/server-call.js';
import type { ReplyWriter } from '../../resp/reply.js';
import { strtod } from '../sorted-sets/score.js';
import type { Call, CommandSpec } from '../spec.js';
import { type PopOptions, parsePopOptions } from './pop-options.js';

/** What a blocking command waits for, and what it does then. */
export interface Awaited {
  /** 0: it waits for ever. */
  readonly timeoutMs: number;
  /** It takes from the first of them that holds something. */
  readonly keys: readonly string[];
  readonly type: CollectionType;
  /** What of a stream, as `available` takes it. */
  readonly of?: (key: string) => string;
  /** So many elements it takes at most; by default one. */
  readonly most?: number;
  /** Whether time alone has brought it something in this key; undefined: it never does. */
  readonly isDue?: ((call: Call, key: string) => boolean) | undefined;
  /** The client begins to wait for this key. */
  arrives?(call: Call, key: string): void;
  /** A key that it touches as well. */
  readonly target?: string;
  /** `key` holds something. Replies. */
  take(call: ServerCall, key: string): void;
  /** The reply in a transaction, where nobody waits. */
  nothing(reply: ReplyWriter): void;
}

/** Or an error line. */
type ParseAwaited = (argv: readonly string[]) => Awaited | string;

/** A command that waits until there is something to take. */
interface BlockingSpec extends ServerCommandSpec {
  readonly awaits: ParseAwaited;
}

/** What a command with these arguments waits for; undefined: nothing, or they are wrong. */
export function awaitedBy(spec: ServerCommandSpec, argv: readonly string[]): Awaited | undefined {
  const awaited = 'awaits' in spec ? (spec as BlockingSpec).awaits(argv) : undefined;
  return typeof awaited === 'string' ? undefined : awaited;
}

/** A run whose key was chosen beforehand: it is the client's turn there. */
interface ChosenCall extends ServerCall {
  readonly chosen: string;
}

/** In a transaction the command takes what is there; otherwise `server/exec/blocking-commands.ts` sees to it. */
export function blockingRow(row: Omit<CommandSpec, 'run'>, awaits: ParseAwaited): BlockingSpec {
  return {
    ...row,
    alone: true,
    awaits,
    run(call) {
      const awaited = awaits(call.argv);
      if (typeof awaited === 'string') return call.reply.error(awaited);
      if ('chosen' in call) return awaited.take(call, (call as ChosenCall).chosen);
      if ((call as CommandCall).keys.count === 0) return call.server.blocking.start(call, awaited);
      const key = awaited.keys.find((one) => call.elements(one, awaited.type).size > 0);
      if (key === undefined) awaited.nothing(call.reply);
      else awaited.take(call, key);
    },
  };
}

/** A command that reads several streams, which may be in several slots, and may wait for them. */
export interface Reading extends Omit<Awaited, 'timeoutMs'> {
  /** 0: it waits for ever; undefined: it does not wait. */
  readonly timeoutMs: number | undefined;
  /** It has an answer whatever the streams hold. */
  readonly neverWaits?: boolean;
  /** All keys at once. Replies. */
  readAll(call: ServerCall): void;
  /** The arguments to wait with, which do not depend on when they are read; undefined: they are so already. */
  readonly fix: ((call: Call) => readonly string[]) | undefined;
}

/** Where nobody waits it is a command like any other, except that only its arguments tell. */
export function readingRow(
  row: Omit<CommandSpec, 'run'>,
  parse: (argv: readonly string[]) => Reading | string,
): BlockingSpec {
  return {
    ...row,
    alone: true,
    awaits(argv) {
      const reading = parse(argv);
      return typeof reading === 'string' ? reading : { ...reading, timeoutMs: reading.timeoutMs ?? 0 };
    },
    run(call) {
      const reading = parse(call.argv);
      if (typeof reading === 'string') return call.reply.error(reading);
      if ('chosen' in call) return reading.take(call, (call as ChosenCall).chosen);
      if ((call as CommandCall).keys.count === 0) return call.server.blocking.read(call, reading);
      reading.readAll(call);
    },
  };
}

/** C's LONG_MAX. */
const MOST_MS = 2 ** 63;

/** Seconds, as Redis reads them, in ms; or an error line. */
export function parseTimeout(text: string): number | string {
  const seconds = strtod(text);
  if (seconds === undefined) return 'ERR timeout is not a float or out of range';
  return checkedTimeout(Math.ceil(seconds * 1000));
}

/** The same ms, or an error line. */
export function checkedTimeout(ms: number): number | string {
  if (ms < 0) return 'ERR timeout is negative';
  return ms < MOST_MS ? ms : 'ERR timeout is out of range';
}

/** `BLPOP key [key ...] timeout`. */
export function keysAndTimeout(
  argv: readonly string[],
  awaited: Omit<Awaited, 'timeoutMs' | 'keys'>,
): Awaited | string {
  const timeoutMs = parseTimeout(argv[argv.length - 1]);
  return typeof timeoutMs === 'string' ? timeoutMs : { ...awaited, timeoutMs, keys: argv.slice(1, -1) };
}

/** `BLMPOP timeout numkeys key [key ...] end [COUNT count]`. */
export function timeoutAndKeys<End>(
  argv: readonly string[],
  ends: ReadonlyMap<string, End>,
  type: CollectionType,
  pop: (call: Call, options: PopOptions<End>) => boolean,
): Awaited | string {
  const options = parsePopOptions(argv.slice(1), ends);
  if (typeof options === 'string') return options;
  const timeoutMs = parseTimeout(argv[1]);
  if (typeof timeoutMs === 'string') return timeoutMs;
  const take: Awaited['take'] = (call, key) => void pop(call, { ...options, keys: [key] });
  return { timeoutMs, keys: options.keys, most: options.count, type, take, nothing: nullArray };
}

export const nullArray = (reply: ReplyWriter): void => reply.nullArray();
