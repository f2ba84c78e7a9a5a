import type { Command, Reply } from '../commands/client-link.js';
import { LONG_SCRIPT, SCRIPT } from '../commands/long-scripts.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import type { Answer } from '../linearizability/history.js';
import type { Part, Step } from '../linearizability/step.js';
import type { SimRandom } from '../world/sim-random.js';
import type { Choice, Key, SharedKeys } from './shared-keys.js';

/** A command, and the database that it runs in. */
export interface Call {
  readonly db: number;
  readonly command: Command;
}

export type Way = 'command' | 'blocking command' | 'transaction' | 'script' | 'read-only script';

/** Options for sending a script. */
export interface ScriptForm {
  readonly isLong?: boolean;
  /** If true, the script is sent between `MULTI` and `EXEC`. */
  readonly isQueued?: boolean;
}

/** The commands that a client sends for a step, and how to read their replies. */
export interface Sending {
  readonly commands: readonly Command[];
  /** Picks the reply that gives the step's outcome. */
  readonly replyIn: (replies: readonly Reply[]) => Reply;
  /** Splits the reply picked by `replyIn` into one result for each of the step's commands. */
  readonly resultsIn: (reply: Reply) => readonly Reply[];
}

/** Timeout of blocking commands, in seconds. */
const BLOCKS = '0.05';
/** The only error that Redis itself would return for any of these steps. */
export const NO_SUCH_KEY = 'ERR no such key';

export function callsOf(object: SharedKeys, { step, keys }: Choice): Call[] {
  const { hasLists } = object;
  const [first, second] = keys;
  const names = keys.map(({ name }) => name);
  const isOneDb = keys.length > 1 && keys.every(({ db }) => db === first.db);
  const on = ({ db, name }: Key, word: string, ...rest: string[]): Call => ({
    db,
    command: [word, name, ...rest],
  });
  const pairs = (value: string): string[] => names.flatMap((name) => [name, value]).slice(1);
  switch (step.do) {
    case 'get':
      if (hasLists) return keys.map((key) => on(key, 'LRANGE', '0', '-1'));
      return isOneDb ? [on(first, 'MGET', ...names.slice(1))] : keys.map((key) => on(key, 'GET'));
    case 'set':
      return isOneDb
        ? [on(first, 'MSET', ...pairs(step.value))]
        : keys.map((key) => on(key, 'SET', step.value));
    case 'setnx':
      return [on(first, 'MSETNX', ...pairs(step.value))];
    case 'del':
      return [on(first, 'DEL')];
    case 'cas':
      return [on(first, 'CAS', step.expected!, step.value)];
    case 'delifeq':
      return [on(first, 'DELIFEQ', step.expected)];
    case 'rename':
      return [on(first, 'RENAME', second.name)];
    case 'copy':
      return [on(first, 'COPY', second.name, 'DB', String(second.db), 'REPLACE')];
    case 'incr':
      return [on(first, 'INCR')];
    case 'append':
      return [on(first, 'APPEND', step.text)];
    case 'flush':
      return [{ db: first.db, command: [keys.every(({ db }) => db === first.db) ? 'FLUSHDB' : 'FLUSHALL'] }];
    case 'all':
      return step.parts.flatMap((part) => callsOf(object, choiceOf(part, keys)));
    case 'pay':
      return [on(first, 'DECRBY', String(step.amount)), on(second, 'INCRBY', String(step.amount))];
    case 'push':
      return [on(first, 'RPUSH', step.element)];
    case 'pop':
      return [
        isOneDb
          ? { db: first.db, command: ['LMPOP', String(names.length), ...names, 'LEFT'] }
          : on(first, 'LPOP'),
      ];
    case 'move':
      return [on(first, 'LMOVE', second.name, 'LEFT', 'RIGHT')];
    default:
      throw new Error(`no command does ${step.do}`);
  }
}

function choiceOf({ step, at }: Part, keys: readonly Key[]): Choice {
  return { step, keys: at.map((i) => keys[i]) };
}

/**
 * Returns the ways to send the calls so that they run as one atomic step. Repeated entries are chosen more
 * often.
 */
export function waysOf({ usage }: SharedKeys, { step, keys }: Choice, calls: readonly Call[]): Way[] {
  // `RENAME` is never scripted, because its error for a missing key would abort the script.
  const isRename = calls.some(({ command }) => command[0] === 'RENAME');
  const scripts: Way[] = isRename || (usage === 'any slots' && keys.length > 1) ? [] : ['script'];
  if (step.do === 'flush') return ['command'];
  if (step.do === 'all') return ['transaction', ...scripts];
  if (step.do === 'get') scripts.push('read-only script');
  const alone: Way[] = calls.length === 1 ? ['command', 'command', 'command'] : [];
  if (step.do === 'pop' || step.do === 'move') alone.push('blocking command');
  if (usage !== 'serial' || keys.length === 1) return [...alone, 'transaction', ...scripts];
  // A sharded cluster splits transactions, `MGET` and `MSET` by slot, so they would not be atomic.
  return step.do === 'get' || step.do === 'set' ? scripts : [...alone, ...scripts];
}

export function sendingOf(
  way: Way,
  calls: readonly Call[],
  keys: readonly Key[],
  random: SimRandom,
  { isLong, isQueued }: ScriptForm = {},
): Sending {
  const lines = selecting(calls);
  const places = calls.map(({ command }) => lines.indexOf(command));
  if (way === 'command')
    return { commands: lines, replyIn: (replies) => replies[places[0]], resultsIn: (reply) => [reply] };
  if (way === 'blocking command') {
    const [word, ...rest] = calls[0].command;
    const command =
      word === 'LMPOP' ? ['BLPOP', ...rest.slice(1, -1), BLOCKS] : [`B${word}`, ...rest, BLOCKS];
    const { commands, replyIn } = sendingOf('command', [{ ...calls[0], command }], keys, random);
    // `BLPOP` replies with the key and then the element.
    return { commands, replyIn, resultsIn: (reply) => [Array.isArray(reply) ? reply[1] : reply] };
  }
  const declared = keys.slice(0, random.below(keys.length + 1)).map(({ name }) => name);
  const script = [
    way === 'script' ? 'EVAL' : 'EVAL_RO',
    isLong ? LONG_SCRIPT : SCRIPT,
    String(declared.length),
    ...declared,
    ...lines.map((line) => line.join(' ')),
  ];
  const resultsIn = (reply: Reply): Reply[] => places.map((place) => (reply as readonly Reply[])[place]);
  const last = (replies: readonly Reply[]): Reply => replies.at(-1) as Reply;
  if (way === 'transaction') return { commands: [['MULTI'], ...lines, ['EXEC']], replyIn: last, resultsIn };
  if (!isQueued) return { commands: [script], replyIn: last, resultsIn };
  const replyIn = (replies: readonly Reply[]): Reply => {
    const exec = last(replies);
    return Array.isArray(exec) ? exec[0] : exec;
  };
  return { commands: [['MULTI'], script, ['EXEC']], replyIn, resultsIn };
}

/** Returns the calls' commands with the `SELECT`s that they need. The connection ends up in `COMMANDS_DB`. */
export function selecting(calls: readonly Call[]): Command[] {
  return calls.flatMap(({ db, command }) =>
    db === COMMANDS_DB ? [command] : [['SELECT', String(db)], command, ['SELECT', String(COMMANDS_DB)]],
  );
}

/** Converts the replies to a step's calls into the result format of the model (`linearizability/step.ts`). */
export function answerOf(object: SharedKeys, step: Step, results: readonly Reply[]): Answer {
  const { hasLists, keys } = object;
  if (step.do === 'all') {
    const left = [...results];
    const answers = step.parts.map((part) =>
      answerOf(object, part.step, left.splice(0, callsOf(object, choiceOf(part, keys)).length)),
    );
    const isRead = (i: number): boolean => step.parts[i].step.do === 'get';
    return { reply: JSON.stringify(answers.map(({ reply, saw }, i) => (isRead(i) ? saw : reply))) };
  }
  if (step.do === 'get') {
    const values = hasLists ? results.map((list) => String(list) || null) : results.flat();
    return { reply: '', saw: values as (string | null)[] };
  }
  if (step.do === 'set') return { reply: String(results[0]), saw: [] };
  // `LMPOP` replies with the key and then a list of the element.
  if (step.do === 'pop' && Array.isArray(results[0])) return { reply: String(results[0][1]) };
  if (step.do === 'rename') return { reply: results[0] === 'OK' ? '1' : '0' };
  return { reply: results.map((result) => result ?? '').join(' ') };
}
