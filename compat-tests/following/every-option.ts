// Makes write commands from a server's own COMMAND DOCS, so that no option of a new version is forgotten.
import { parseReply, type Reply } from '../harness/replies.js';
import { seeded } from '../harness/seeded.js';
import type { RedisServer } from '../harness/servers.js';

type Fields = Readonly<Record<string, Reply>>;

/** Commands that fill the key `K`, for each group of commands that RingKV has. */
const FILLS: Readonly<Record<string, string>> = {
  string: 'SET K 1 EX 5000',
  generic: 'RPUSH K 3 1 2; EXPIRE K 5000',
  bitmap: 'SET K K',
  hash: 'HSET K 1 1 2 2 3 3; HEXPIRE K 5000 FIELDS 1 1',
  list: 'RPUSH K 1 2 3',
  set: 'SADD K 1 2 K',
  'sorted-set': 'ZADD K 1 1 2 2 3 K',
  hyperloglog: 'PFADD K K',
  geo: 'GEOADD K 1 1 1 1.5 1.2 2 1.9 1.8 3 1.1 1.7 4',
  stream: 'XADD K 1 f v; XADD K 2 f v; XGROUP CREATE K 1 0; XREADGROUP GROUP 1 1 COUNT 1 STREAMS K >',
};
/** They need a second server or a dump, or serve debugging. */
const LEFT_OUT = /^(migrate|restore|pfdebug)/;
/** Words for arguments, by `command argument`. The first pattern that matches counts. */
const SAMPLES: readonly (readonly [RegExp, string])[] = [
  [/ num(keys|fields|ids)$/, '2'],
  [/ num-vertices$/, '3'],
  [/ unix-time-seconds$/, '1 4000000000 4000000000'],
  [/^(?!xclaim).* unix-time-milliseconds$/, '1 4000000000000 4000000000000'],
  [/ seconds$/, '1000 9000'],
  [/^(?!xread).* milliseconds$/, '1000000 9000000'],
  [/ timeout$/, '0.01'],
  [/digest$/, '0123456789abcdef'],
  [/ encoding$/, 'u4 i8'],
  [/^zremrangebylex /, '[1 [2'],
  [/^zrangestore m/, '(1 (3 - + 0 2'],
  [/^x(add|setid) (id|last-id)$/, '9'],
  [/^xsetid entries/, '9'],
  [/^xreadgroup id$/i, '> 0'],
  [/ min-idle-time$/, '0'],
  [/ (radius|width|height)$/, '90'],
  [/^xgroup\|create group/, '2'],
  [/ group(name)?$/, '1'],
  [/./, '1 2'],
];
const TRIES_PER_OPTION = 6;

/** A command, and what fills its keys. */
export interface Trial {
  readonly name: string;
  readonly fills: readonly string[][];
  readonly argv: readonly string[];
}

function fieldsOf(reply: Reply): Fields {
  const flat = reply as Reply[];
  return Object.fromEntries(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : [])));
}

const partsOf = (fields: Fields): Fields[] => ((fields['arguments'] ?? []) as Reply[]).map(fieldsOf);
const hasFlag = ({ flags }: Fields, flag: string): boolean => Array.isArray(flags) && flags.includes(flag);
const tokensOf = (fields: Fields): string[] => [
  ...(fields['token'] ? [String(fields['token'])] : []),
  ...partsOf(fields).flatMap(tokensOf),
];

/** The `number`th trial, which has the option `wanted`. Every third has its options in another order. */
function trialOf(name: string, docs: Fields, wanted: string, number: number): Trial {
  const { below } = seeded(number);
  const keys: string[] = [];
  const isWanted = (fields: Fields): boolean => tokensOf(fields).includes(wanted);
  const valueFor = (argument: Fields): string[] => {
    const parts = partsOf(argument);
    if (argument['type'] === 'pure-token') return [];
    if (argument['type'] === 'oneof') return wordsFor(parts.find(isWanted) ?? parts[below(parts.length)]);
    if (argument['type'] === 'block') return parts.flatMap(wordsFor);
    if (argument['type'] === 'key') return [keys[keys.push(`${name}:${number}:${keys.length}`) - 1]];
    const samples = SAMPLES.find(([pattern]) => pattern.test(`${name} ${argument['name']}`))![1].split(' ');
    return [samples[below(samples.length)]];
  };
  const wordsFor = (argument: Fields): string[] => {
    if (hasFlag(argument, 'optional') && !isWanted(argument) && below(3) > 0) return [];
    if (argument['name'] === 'vertices') return '0.5 0.5 2.5 0.7 2 2.1'.split(' ');
    const isTwice =
      hasFlag(argument, 'multiple') &&
      !hasFlag(argument, 'multiple_token') &&
      wanted !== 'NOT' &&
      wanted !== 'INCR';
    const token = argument['token'] ? [String(argument['token'])] : [];
    return [...token, ...valueFor(argument), ...(isTwice ? valueFor(argument) : [])];
  };
  const groups = partsOf(docs).map(wordsFor);
  const firstOption = partsOf(docs).findIndex((part) => tokensOf(part).length > 0);
  if (number % 3 === 0 && firstOption > 0) groups.push(...groups.splice(firstOption).reverse());
  const lines = FILLS[String(docs['group'])].split('; ');
  const filled = keys.filter(() => below(6) > 0);
  const fills = filled.flatMap((key) =>
    lines.map((line) => line.split(' ').map((word) => (word === 'K' ? key : word))),
  );
  return { name, fills, argv: [...name.split('|'), ...groups.flat()] };
}

/**
 * Runs each write command of the server with each of its options, until a few trials have succeeded. Resolves
 * with those.
 */
export async function writeWithEveryOption(server: RedisServer): Promise<Trial[]> {
  const link = await server.connect();
  const names = parseReply(await link.command('COMMAND', 'LIST', 'FILTERBY', 'ACLCAT', 'write')) as string[];
  const succeeded: Trial[] = [];
  let number = 0;
  for (const name of names.sort().filter((one) => !LEFT_OUT.test(one))) {
    const docs = fieldsOf((parseReply(await link.command('COMMAND', 'DOCS', name)) as Reply[])[1]);
    if (!(String(docs['group']) in FILLS)) continue;
    for (const option of new Set(['', ...tokensOf(docs)])) {
      const enough = succeeded.length + TRIES_PER_OPTION;
      for (const last = number + 100 * TRIES_PER_OPTION; succeeded.length < enough;) {
        const trial = trialOf(name, docs, option, ++number);
        const reply = (await link.pipeline([...trial.fills, trial.argv])).at(-1)!;
        if (!reply.startsWith('-')) succeeded.push(trial);
        else if (number > last) throw new Error(`no sample fits ${trial.argv.join(' ')}: ${reply}`);
        else await link.command('DEL', 'none', ...trial.argv.filter((word) => word.includes(':')));
      }
    }
  }
  link.close();
  return succeeded;
}
