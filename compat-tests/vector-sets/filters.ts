// Random expressions for FILTER and random attributes, well formed and not.
import type { Random } from '../differential/random.js';

const NAMES = ['a', 'b', 'c', 'd-e', '_1'];
const NUMBERS = '0 1 2 3 -1 -2 10 16 0.5 2.5 0.3 2.675 1e2 1. 007 1e999 123456789012345678'.split(' ');
const TEXTS = [
  ...'a ab abc b 1 2 1.0 0x10 1e2 inf -Infinity nan 1x u0041 \xe9 a\\"b a\\\\b \\n \\u0041 \\/'.split(' '),
  ...['', ' ', ' 1', '1 ', '\n', '1'.repeat(255), '1'.repeat(256)],
];
const OPERATORS = '** * / % + - > >= < <= == == != in in and && or ||'.split(' ');
/** What is put in at a random place. */
const NOISE = [...'()[]{},:"\'\\.-+e!=&| \t\r\n\0x1\xff', 'null', 'true', 'not', '9'.repeat(255)];

function garbled(random: Random, text: string): string {
  const at = random.int(text.length + 1);
  return text.slice(0, at) + (random.chance(70) ? random.pick(NOISE) : '') + text.slice(at + random.int(2));
}

function term(random: Random, depth: number): string {
  const space = (): string => (random.chance(85) ? ' ' : '');
  const quote = random.pick(['"', "'"]);
  const literal = (): string =>
    random.chance(50) ? random.pick(NUMBERS) : quote + random.pick(TEXTS) + quote;
  const kind = random.int(depth > 0 ? 30 : 10);
  if (kind < 5) return `.${random.pick(NAMES)}`;
  if (kind < 8) return literal();
  if (kind < 9) return `[${random.list(0, 4, literal).join(`,${space()}`)}]`;
  if (kind < 10) return 'null';
  if (kind < 12) return random.pick(['!', 'not ']) + term(random, depth - 1);
  if (kind < 15) return `(${term(random, depth - 1)}${space()})`;
  return [term(random, depth - 1), random.pick(OPERATORS), term(random, depth - 1)].join(space());
}

export function randomExpression(random: Random): string {
  const expression = term(random, random.between(1, 3));
  return random.chance(25) ? garbled(random, expression) : expression;
}

function json(random: Random, depth: number): string {
  const kind = random.int(depth > 0 ? 20 : 15);
  if (kind < 6)
    return random.chance(90) ? random.pick(NUMBERS) : random.pick(['+1', '1e+2', '25E-1', '-', '1e']);
  if (kind < 12) return `"${random.pick(TEXTS)}"`;
  if (kind < 15) return random.pick(['true', 'false', 'null']);
  if (kind < 19)
    return `[${random.list(0, 3, () => json(random, depth - 1)).join(random.pick([',', ' , ']))}]`;
  return `{"a":${json(random, depth - 1)}}`;
}

export function randomAttributes(random: Random): string {
  const names = [...random.list(0, 1, () => random.pick(NAMES)), ...random.some(92, NAMES)];
  const space = random.pick(['', '', ' ', '\n\t']);
  const text = `${space}{${names.map((name) => `${space}"${name}"${space}:${space}${json(random, 2)}${space}`)}}`;
  return random.chance(25) ? garbled(random, text) : text;
}
