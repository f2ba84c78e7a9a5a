import {
  isOnlyOfRedis,
  printWords,
  redisWordsOf,
  SETTINGS,
  type SettingRow,
  STANDARD_INPUT,
  YES_NO,
} from '../settings/config/index.js';

const ROWS = SETTINGS as Readonly<Record<string, SettingRow>>;
/** Own settings, beside tables, whose value may be several arguments. */
const LISTS: ReadonlySet<string> = new Set([
  'client-output-buffer-limit',
  'latency-tracking-info-percentiles',
]);

/**
 * Takes out of a command line what only redis-server would understand. There a flag has any case, and all
 * words up to the next flag (`--save 60 1`). One argument may hold several words (`--save "60 1"`,
 * `"--port 6380"`), flags of a table add up, and `-` reads a config from standard input.
 */
export function takeRedisFlags(given: readonly string[]): { flags: Record<string, string>; rest: string[] } {
  const flags: Record<string, string> = {};
  const rest: string[] = [];
  const args = [...given];
  while (args.length > 0) {
    const arg = args.shift()!;
    const [, typed = '', between, attached] = /^--([\w-]+)(?:([= ])(.*))?$/s.exec(arg) ?? [];
    const name = typed.toLowerCase();
    const row = Object.hasOwn(ROWS, name) ? ROWS[name] : undefined;
    const words = between === ' ' ? [...(redisWordsOf(attached) ?? [attached])] : between ? [attached] : [];
    if (arg === STANDARD_INPUT) add(flags, 'include', [arg]);
    else if (isOnlyOfRedis(name) || row?.lines !== undefined || LISTS.has(name))
      add(flags, name, takeWords(args, name, words));
    else if (row === undefined) rest.push(arg);
    else if (between !== undefined) rest.push(`--${name}=${words.length === 1 ? words[0] : attached}`);
    // The value of a flag of ours may look like a flag: a password, say.
    else rest.push(`--${name}`, ...args.splice(0, row.kind.allowed === YES_NO ? 0 : 1));
  }
  return { flags, rest };
}

function takeWords(args: string[], name: string, words: string[]): string[] {
  // Only `--save` and `--sentinel` go without a value.
  if (words.length === 0 && name !== 'save' && name !== 'sentinel') words.push(...args.splice(0, 1));
  // The path of a config file may follow an own setting that is whole in one argument.
  if (!isOnlyOfRedis(name) && (/^$|\s/.test(words[0]) || /\.conf$/.test(args[0]))) return words;
  while (args.length > 0 && !/^(--|-$)/.test(args[0])) words.push(args.shift()!);
  return words;
}

function add(flags: Record<string, string>, name: string, words: readonly string[]): void {
  const text = words.length === 1 && name !== 'include' ? words[0] : printWords(words);
  const between = name === 'include' || ROWS[name]?.inParts ? ' ' : ROWS[name]?.lines;
  flags[name] = between !== undefined && flags[name] && text ? `${flags[name]}${between}${text}` : text;
}
