// Compiles the predicates of ARGREP (EXACT, MATCH, GLOB and RE) into matchers. A matcher may pause within one
// value, because its cost may be the pattern's length times the value's.

import { containsText, globMatchInSteps, lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import { Refusal, throwCommandError } from '../../protocol/resp/index.js';
import type { CommandWorkPacer, PausableSteps } from '../../values/data-types/index.js';
import { RegexAutomaton } from './regex/automaton.js';
import { parseRegex } from './regex/parse.js';

export const GREP_PREDICATE_KEYWORDS = ['exact', 'match', 'glob', 're'];

export interface GrepPredicate {
  /** One of `GREP_PREDICATE_KEYWORDS`. */
  readonly word: string;
  readonly pattern: string;
}

export type GrepMatcher = (value: string, pace: CommandWorkPacer) => PausableSteps<boolean>;

/** Repetitions are written out. A command whose expressions have more states together is refused. */
const MOST_STATES = 250_000;
/** One unit of `CommandWorkPacer` compares so many bytes. */
const COMPARISONS_IN_UNIT = 64;
/** MATCH may pause after so many bytes of a value. */
const WINDOW_BYTES = 1 << 16;
/** A longer text of MATCH runs as a glob, which can also pause within the text. */
const SEARCHED_TEXT_BYTES = 4096;

export function compileGrepPredicates(
  predicates: readonly GrepPredicate[],
  ignoresCase: boolean,
): GrepMatcher[] {
  let states = 0;
  return predicates.map(({ word, pattern }): GrepMatcher => {
    if (word === 'match' && pattern.length <= SEARCHED_TEXT_BYTES) return substringTest(pattern, ignoresCase);
    if (word !== 're') return globTest(asGlob(word, pattern), pattern === '', ignoresCase);
    if (pattern === '') throwCommandError('ERR regular expression is empty');
    const expression = parseRegex(pattern, ignoresCase);
    states += RegexAutomaton.statesFor(expression);
    if (states > MOST_STATES) throw new Refusal('ERR the regular expressions have too many repetitions');
    const automaton = new RegexAutomaton(expression);
    return (value, pace) => automaton.finds(value, pace);
  });
}

function asGlob(word: string, pattern: string): string {
  if (word === 'glob') return pattern;
  const literal = pattern.replace(/[*?[\\]/g, '\\$&');
  return word === 'exact' ? literal : `*${literal}*`;
}

/** As a glob, a text that nearly matches everywhere would take its length times the value's. */
function substringTest(text: string, ignoresCase: boolean): GrepMatcher {
  const folded = (bytes: string): string => (ignoresCase ? lowerCaseAsciiOnly(bytes) : bytes);
  const needle = folded(text);
  return function* (value, pace) {
    for (let at = 0; at + needle.length <= value.length; at += WINDOW_BYTES) {
      const window = value.slice(at, at + WINDOW_BYTES + needle.length);
      if (containsText(folded(window), needle)) return true;
      if (pace.isDueAfter(window.length / COMPARISONS_IN_UNIT)) yield;
    }
    return false;
  };
}

/** Unlike an empty key, an empty value does not even match `*`. */
function globTest(glob: string, matchesEmpty: boolean, ignoresCase: boolean): GrepMatcher {
  return function* (value, pace) {
    if (value === '') return matchesEmpty;
    const matches = yield* globMatchInSteps(glob, value, ignoresCase);
    if (pace.isDueAfter((glob.length * value.length) / COMPARISONS_IN_UNIT)) yield;
    return matches;
  };
}
