import { escaped, plainWordsOf, redisWordsOf } from './words.js';

/** One `name value` line of a config file. */
export interface ConfigLine {
  /** In lower case. */
  readonly name: string;
  /** What follows the name, split as Redis splits it. */
  readonly words: readonly string[];
  /** What follows the name as it stands there, but for quotes around all of it. */
  readonly whole: string;
  /** RingKV 0.1.0 took other quotes, and backslashes, for a part of the value. */
  readonly wasReadOtherwise: boolean;
  readonly isLoneWord?: boolean;
  readonly source: string;
}

/** undefined: a comment, or nothing. Throws where Redis could not read the line either. */
export function parseLine(text: string, source: string): ConfigLine | undefined {
  const line = text.trim();
  if (line === '' || line.startsWith('#')) return undefined;
  const parts = /^([\w-]+)\s*(.*)$/s.exec(line);
  if (parts === null)
    throw new Error(`${source} cannot be read: write it as a setting name followed by its value`);
  const [, name, rest] = parts;
  const words = redisWordsOf(rest);
  if (words === undefined || rest.includes('\ufffd'))
    throw new Error(`${source}: the quotes do not balance, or the line is not valid UTF-8`);
  const whole = /^(["'])((?!\1).)*\1$/s.test(rest) ? rest.slice(1, -1) : rest;
  const before = words.length === 1 ? [whole] : (plainWordsOf(whole) ?? words);
  const wasReadOtherwise = before.join('\0') !== words.join('\0');
  return { name: name.toLowerCase(), words, whole, wasReadOtherwise, isLoneWord: !/\s/.test(line), source };
}

/** The line that `parseLine` reads these words of. */
export function printLine(name: string, words: readonly string[]): string {
  return [name, ...words.map(quoted)].join(' ');
}

/** In quotes that leave the word as it is, where there are some. */
function quoted(word: string): string {
  if (/^[^\s"'\p{Cc}\ufffd]+$/u.test(word)) return word;
  if (/^[^"\\\p{Cc}\ufffd]*$/u.test(word)) return `"${word}"`;
  if (/^[^'\p{Cc}\ufffd]*[^'\\\p{Cc}\ufffd]$/u.test(word)) return `'${word}'`;
  return escaped(word);
}
