import { fromWire, splitArguments, toWire } from '../../connections/resp/index.js';

/**
 * Words stand between blanks; one with blanks in it, or none at all, stands in double quotes. Text that is
 * not of this form is split as Redis splits the lines of its config file. undefined: the quotes do not
 * balance.
 */
export function wordsOf(text: string): string[] | undefined {
  return plainWordsOf(text) ?? redisWordsOf(text);
}

/** Single quotes and backslashes are characters as any other. undefined: a quote too many. */
export function plainWordsOf(text: string): string[] | undefined {
  const words: string[] = [];
  const rest = text.replace(/\s*(?:"([^"]*)"|([^\s"]+))(?=\s|$)/g, (_, quoted?: string, plain?: string) => {
    words.push(quoted ?? plain!);
    return '';
  });
  return rest.trim() === '' ? words : undefined;
}

/** undefined: the quotes do not balance, or an escape gives what is no text in UTF-8. */
export function redisWordsOf(text: string): string[] | undefined {
  const words = splitArguments(toWire(text))?.map(fromWire);
  return words?.every((word) => word !== undefined) ? words : undefined;
}

/** The text that `wordsOf` reads these words of. */
export function printWords(words: readonly string[]): string {
  // A plain reader stops at a quote with a backslash in front of it, so that the text is not taken for plain
  // words.
  const print = words.some((word) => word.includes('"')) ? escaped : printWord;
  return words.map(print).join(' ');
}

function printWord(word: string): string {
  return word === '' || /\s/.test(word) ? `"${word}"` : word;
}

/** In double quotes, for Redis. */
export function escaped(word: string): string {
  const marked = word.replace(/["\\]/g, '\\$&');
  return `"${marked.replace(/[\p{Cc}\ufffd]/gu, (one) => toWire(one).replace(/./gs, hexEscape))}"`;
}

function hexEscape(byte: string): string {
  return `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
}
