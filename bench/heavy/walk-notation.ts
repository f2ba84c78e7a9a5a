import { createHash, randomBytes } from 'node:crypto';
import { slotOf } from '../../cluster/ring/index.js';
import type { Command } from './trial.js';

/** All keys of the walk share a slot, so that a sharded cluster takes the same commands. */
export const TAG = '{w}';

const WRITER = "for _, key in ipairs(KEYS) do redis.call('SET', key, 'v') end";
const READER = "for _, key in ipairs(KEYS) do redis.call('GET', key) end";
const LIBRARY = `#!lua name=walk
redis.register_function('writer', function(KEYS) ${WRITER} end)
redis.register_function{function_name = 'reader', callback = function(KEYS) ${READER} end, flags = {'no-writes'}}`;

export type Variables = Readonly<Record<string, string>>;

export function variablesFor(elements: number, bytes: number): Variables {
  const sha = (script: string): string => createHash('sha1').update(script).digest('hex');
  return {
    $N: String(elements),
    $HALF: String(elements >> 1),
    $BIG: randomBytes(bytes).toString('latin1'),
    // LCS needs four bytes for each pair of positions.
    $SHORT: ''.padEnd(Math.sqrt(bytes / 4), 'words'),
    $EMPTY: '',
    $SLOT: String(slotOf(TAG)),
    $WRITER: WRITER,
    $READER: READER,
    $WRITER_SHA: sha(WRITER),
    $READER_SHA: sha(READER),
    $LIBRARY: LIBRARY,
  };
}

/** The commands that a line of `walk-table.ts` stands for. */
export function expand(line: string, elements: number, variables: Variables = {}): Command[] {
  const commands: string[][] = [[]];
  for (const [index, part] of line.split(/<(.*?)>/).entries()) {
    const words = part.replace(/\B[@!=~]/g, TAG).match(/;|[^\s;]+/g) ?? [];
    const times = index % 2 === 1 ? elements : 1;
    for (let i = 1; i <= times; i++)
      for (const word of words)
        if (word === ';') commands.push([]);
        else commands.at(-1)!.push(variables[word] ?? word.replace('#', String(i)));
  }
  return commands.filter((command) => command.length > 0);
}

/** The names of the line's commands, in lower case. */
export function commandsOf(line: string): string[] {
  return expand(line, 1).map(([name]) => name.toLowerCase());
}

/** The names of the line's keys that have one of the sigils. */
export function marked(line: string, sigils: string): string[] {
  return [...new Set(line.match(new RegExp(`(?<=\\B[${sigils}])\\w+`, 'g')))];
}
