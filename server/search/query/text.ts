// Splits field values into search terms and tags. The results are stored in the indexes on disk, so any
// change of these rules requires rebuilding the indexes.

import { lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import { fromUtf8ByteString, toUtf8ByteString } from '../../protocol/resp/index.js';
import { CHINESE_TEXT_RUN_REGEX, eachChineseWord } from './chinese.js';
import type { TermPositions } from './document.js';
import { CHINESE, type Language, stemmerOf } from './languages.js';
import type { IndexDefinition, TagField, TextField } from './schema.js';

/** The source of a regular expression for a word. A backslash makes punctuation or a space part of it. */
export const WORD_REGEX_SOURCE = String.raw`(?:[\w\x80-\xff]|\\[\t-\r -\xff])+`;
/** This byte begins the term for a stem. No word contains it. */
export const STEM_PREFIX = '\x01';
/** As in Redis, a document's shorter words get no stem. */
const MIN_STEMMED_BYTES = 4;
const MAX_STEMMED_BYTES = 64;
/** The distance from the last word of one value to the first of the next, so that no phrase spans both. */
export const POSITION_INCREMENT_GAP = 100;
const NOT_ASCII = /[\x80-\xff]/;
const BETWEEN_WORDS = /(?<!\\)[^\w\x80-\xff\\]/g;
const CHINESE_CUTS = new RegExp(`${BETWEEN_WORDS.source}|${CHINESE_TEXT_RUN_REGEX.source}`, 'g');
const BACKSLASH = 0x5c;
const WHOLE_WORD = new RegExp(`^${WORD_REGEX_SOURCE}$`);
const BYTES = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
const IS_LETTER = BYTES.map((byte) => WHOLE_WORD.test(byte));
const IS_ESCAPABLE = BYTES.map((byte) => WHOLE_WORD.test(`\\${byte}`));

const DEFAULT_STOP_WORDS: ReadonlySet<string> = new Set(
  `a an and are as at be but by for if in into is it no not of on or such that the their then there these they
   this to was will with`.split(/\s+/),
);
const ownStopWords = new WeakMap<readonly string[], ReadonlySet<string>>();

export function stopWordsOf({ stopWords }: IndexDefinition): ReadonlySet<string> {
  if (stopWords === undefined) return DEFAULT_STOP_WORDS;
  if (!ownStopWords.has(stopWords)) ownStopWords.set(stopWords, new Set(stopWords));
  return ownStopWords.get(stopWords)!;
}

/** Converts UTF-8 to lower case. Of other bytes, only ASCII letters change. */
export function foldCase(bytes: string): string {
  if (!NOT_ASCII.test(bytes)) return bytes.toLowerCase();
  const text = fromUtf8ByteString(bytes);
  if (text === undefined) return lowerCaseAsciiOnly(bytes);
  // A final sigma would keep a prefix from matching the word that it begins.
  return toUtf8ByteString(text.toLowerCase().replaceAll('ς', 'σ'));
}

/** Returns the characters of UTF-8, or else the bytes. */
export function utf8Characters(bytes: string): ArrayLike<string> {
  return NOT_ASCII.test(bytes) ? [...(fromUtf8ByteString(bytes) ?? bytes)] : bytes;
}

/** Removes each backslash that stands before punctuation or a space. */
export function unescapeQueryText(text: string): string {
  return text.includes('\\') ? text.replace(/\\([^a-zA-Z\x80-\xff])/g, '$1') : text;
}

export function foldWord(word: string): string {
  return foldCase(withoutEscapes(word));
}

function withoutEscapes(text: string): string {
  return text.includes('\\') ? text.replace(/\\(.)/gs, '$1') : text;
}

/**
 * Case-folds a whole text at once, so that the result contains each of its folded words or tags. Returns
 * undefined if they must be folded one by one.
 */
export function foldWholeText(field: TextField | TagField, text: string): string | undefined {
  if (field.type === 'TAG' && field.isCaseSensitive) return text;
  if (field.type === 'TAG' && NOT_ASCII.test(field.separator)) return undefined;
  const plain = field.type === 'TAG' ? text : withoutEscapes(text);
  return fromUtf8ByteString(plain) === undefined ? undefined : foldCase(plain);
}

/** Cuts values between words or tags, after at least `bytes`. Each piece has the index of its value. */
export function* cutAtTermBoundaries(
  field: TextField | TagField,
  values: readonly string[],
  bytes: number,
  language?: Language,
): Generator<{ text: string; index: number }, undefined> {
  const cutIn = (rest: string): number => {
    if (field.type === 'TAG') return field.separator === '' ? -1 : rest.indexOf(field.separator, bytes);
    if (language === CHINESE) return chineseCutIn(rest, bytes);
    BETWEEN_WORDS.lastIndex = bytes;
    return BETWEEN_WORDS.exec(rest)?.index ?? -1;
  };
  for (let [index, rest] of values.entries()) {
    for (let cut = cutIn(rest); cut >= 0; cut = cutIn(rest)) {
      yield { text: rest.slice(0, cut), index };
      rest = rest.slice(field.type === 'TAG' ? cut + 1 : cut);
    }
    yield { text: rest, index };
  }
}

/** The parts of a long run of ideographs count from its start, so the search cannot begin at `bytes`. */
function chineseCutIn(text: string, bytes: number): number {
  for (const { 0: part, index } of text.matchAll(CHINESE_CUTS)) {
    const end = index + part.length;
    if (end >= bytes && end < text.length) return end;
  }
  return -1;
}

/** Returns the folded words of a text, without its stop words. */
export function foldedWordsIn(text: string, stopWords: ReadonlySet<string>, language: Language): string[] {
  const words: string[] = [];
  eachWord(text, language, (start, end) => {
    const word = foldWord(text.slice(start, end));
    if (!stopWords.has(word)) words.push(word);
  });
  return words;
}

export function eachWord(
  text: string,
  language: Language,
  visit: (start: number, end: number) => void,
): void {
  for (let at = 0; at < text.length; at++) {
    const start = at;
    for (; at < text.length; at++) {
      const byte = text.charCodeAt(at);
      if (byte === BACKSLASH && IS_ESCAPABLE[text.charCodeAt(at + 1)]) at++;
      else if (!IS_LETTER[byte]) break;
    }
    if (at === start) continue;
    if (language === CHINESE) eachChineseWord(text, start, at, visit);
    else visit(start, at);
  }
}

/** Returns the marked stem that a document has beside this word, if any. */
export function stemTermOf(word: string, language: Language): string | undefined {
  const root = word.length < MIN_STEMMED_BYTES ? word : stemOf(word, language);
  return root === word ? undefined : STEM_PREFIX + root;
}

function stemOf(word: string, language: Language): string {
  const stem = stemmerOf(language);
  if (word.length > MAX_STEMMED_BYTES) return word;
  if (!NOT_ASCII.test(word)) return language === undefined ? stem(word) : toUtf8ByteString(stem(word));
  const text = fromUtf8ByteString(word);
  return text === undefined ? word : toUtf8ByteString(stem(text));
}

/** Returns the terms that a word of a query finds: itself, its stem, and the other words with that stem. */
export function wordAndStemTerms(word: string, language?: Language): string[] {
  const root = stemOf(word, language);
  return root === word || root === '' ? [word, STEM_PREFIX + word] : [word, STEM_PREFIX + root, root];
}

/**
 * Returns bytes that every folded word with this term contains. Only the end of an English stem can differ
 * from its word: dying gives die, skies sky, happy happi, hoping hope, and possibility possibl.
 */
export function requiredSubstringOfTerm(term: string, language?: Language): string {
  if (term[0] !== STEM_PREFIX) return term;
  return language === undefined ? term.slice(1).replace(/(?:ie|(?<=b)le?|[eiy])$/, '') : '';
}

export interface TokenizedText {
  readonly terms: TermPositions;
  readonly wordCount: number;
}

export function tokenizeText(
  field: TextField,
  values: readonly string[],
  definition: IndexDefinition,
  keeps?: (word: string) => boolean,
): TokenizedText {
  const terms = new Map<string, number[]>();
  let position = 0;
  let wordCount = 0;
  for (const value of values) {
    const words =
      value === '' && field.indexesEmpty
        ? ['']
        : foldedWordsIn(value, stopWordsOf(definition), definition.language);
    for (const word of words) {
      if (keeps?.(word) === false) {
        position++;
        continue;
      }
      const positions = terms.get(word);
      if (positions === undefined) terms.set(word, [position++]);
      else positions.push(position++);
    }
    wordCount += words.length;
    position += POSITION_INCREMENT_GAP - 1;
  }
  if (field.isStemmed) addStems(terms, definition.language);
  return { terms, wordCount };
}

function addStems(terms: Map<string, number[]>, language: Language): void {
  for (const [word, positions] of terms) {
    // The stems come after all words.
    if (word[0] === STEM_PREFIX) return;
    const term = stemTermOf(word, language);
    if (term === undefined) continue;
    terms.set(
      term,
      terms
        .get(term)
        ?.concat(positions)
        .sort((a, b) => a - b) ?? positions,
    );
  }
}

export function foldTag(field: TagField, tag: string): string {
  return field.isCaseSensitive ? tag : foldCase(tag);
}

export function splitTags(field: TagField, values: readonly string[]): string[] {
  const tags = new Set<string>();
  for (const value of values)
    for (const tag of field.separator === '' ? [value] : value.split(field.separator).map(trimmed))
      if (tag !== '' || field.indexesEmpty) tags.add(foldTag(field, tag));
  return [...tags];
}

/** `String.trim` would also remove the byte 0xa0, which ends many UTF-8 characters. */
function trimmed(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (start < end && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

function isSpace(byte: number): boolean {
  return byte === 32 || (byte >= 9 && byte <= 13);
}
