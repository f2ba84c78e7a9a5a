import { parseInt64, parseScore } from '../../protocol/formats/index.js';
import { type Aggregator, parseAggregator } from './choices.js';
import { type Grid, MAX_TIME, parseTime, type Time } from './time.js';
import { fail, indexOfWord, wrongArity } from './words.js';

/** Redis's limit for one query. More get an error. */
const MOST_AGGREGATORS = 16;

export interface Aggregation extends Grid {
  readonly aggregators: readonly Aggregator[];
  readonly isEmptyWanted: boolean;
  /** Which time of its bucket a row gets. */
  readonly stamp: 'start' | 'mid' | 'end';
}

export interface Filters {
  /** FILTER_BY_TS: rising, without repeats. */
  readonly times?: readonly Time[] | undefined;
  /** FILTER_BY_VALUE, with both ends. */
  readonly values?: readonly [least: number, greatest: number] | undefined;
}

export interface RangeOptions extends Filters {
  /** The range includes both ends. */
  readonly from: Time;
  readonly to: Time;
  readonly isLatest: boolean;
  /** The most rows, or Infinity. */
  readonly count: number;
  readonly aggregation?: Aggregation | undefined;
}

const STAMPS: ReadonlyMap<string, Aggregation['stamp']> = new Map([
  ['start', 'start'],
  ['-', 'start'],
  ['mid', 'mid'],
  ['~', 'mid'],
  ['end', 'end'],
  ['+', 'end'],
]);

/** The number of values in each row of the reply. */
export function widthOf({ aggregation }: RangeOptions): number {
  return aggregation?.aggregators.length ?? 1;
}

/** Parses the two times at `at`, and the options behind them. Unknown words are ignored, as in Redis. */
export function parseRange(argv: readonly string[], at: number): RangeOptions {
  const from = argv[at] === '-' ? 0 : (parseTime(argv[at]) ?? fail('wrong fromTimestamp'));
  const to = argv[at + 1] === '+' ? MAX_TIME : (parseTime(argv[at + 1]) ?? fail('wrong toTimestamp'));
  const words = argv.slice(at + 2);
  const count = parseCount(words);
  const unaligned = parseAggregation(words, argv[0]);
  const alignment = parseAlignment(words, argv[0]);
  if (alignment !== undefined && unaligned === undefined)
    fail('ALIGN parameter can only be used with AGGREGATION');
  if (alignment === 'start' && argv[at] === '-')
    fail('start alignment can only be used with explicit start timestamp');
  if (alignment === 'end' && argv[at + 1] === '+')
    fail('end alignment can only be used with explicit end timestamp');
  const aggregation = unaligned && {
    ...unaligned,
    alignment: alignment === 'start' ? from : alignment === 'end' ? to : (alignment ?? 0),
  };
  const isLatest = indexOfWord(words, 'latest', 0) >= 0;
  return { from, to, isLatest, count, aggregation, values: parseValues(words), times: parseTimes(words) };
}

function parseCount(words: readonly string[]): number {
  let at = indexOfWord(words, 'count', 0);
  // `count` is also an aggregator and a reducer.
  while (at > 0 && /^(aggregation|reduce)$/i.test(words[at - 1])) at = indexOfWord(words, 'count', at + 1);
  if (at < 0) return Number.POSITIVE_INFINITY;
  const count =
    parseInt64(words[at + 1] ?? fail('COUNT argument is missing')) ?? fail("Couldn't parse COUNT");
  return count > 0 ? Number(count) : fail('Invalid COUNT value');
}

/** Parses the two words behind `AGGREGATION`, which stands at `at`. */
export function parseBuckets(
  words: readonly string[],
  at: number,
): Pick<Aggregation, 'aggregators' | 'duration'> {
  const duration = parseInt64(words[at + 2] ?? '') ?? fail("Couldn't parse AGGREGATION");
  const aggregators = words[at + 1].split(',', MOST_AGGREGATORS + 1).map((name, index) => {
    if (name === '') fail('Empty aggregation type in list');
    if (index === MOST_AGGREGATORS) fail('Too many aggregation types');
    return parseAggregator(name) ?? fail('Unknown aggregation type');
  });
  return duration > 0 ? { aggregators, duration } : fail('bucketDuration must be greater than zero');
}

function parseAggregation(
  words: readonly string[],
  command: string,
): Omit<Aggregation, 'alignment'> | undefined {
  const at = indexOfWord(words, 'aggregation', 0);
  if (at < 0) return undefined;
  const buckets = parseBuckets(words, at);
  const emptyAt = indexOfWord(words, 'empty', 0);
  const isEmptyWanted = emptyAt >= 0;
  if (isEmptyWanted && emptyAt !== at + 3 && emptyAt !== at + 5)
    fail('EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag');
  const stampAt = indexOfWord(words, 'buckettimestamp', 0);
  if (stampAt < 0) return { ...buckets, isEmptyWanted, stamp: 'start' };
  if (stampAt !== at + 3 && stampAt !== at + 4)
    fail('BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag');
  if (stampAt === words.length - 1) wrongArity(command);
  const stamp = STAMPS.get(words[stampAt + 1].toLowerCase()) ?? fail('unknown BUCKETTIMESTAMP parameter');
  return { ...buckets, isEmptyWanted, stamp };
}

function parseAlignment(words: readonly string[], command: string): Time | 'start' | 'end' | undefined {
  const at = indexOfWord(words, 'align', 0);
  if (at < 0) return undefined;
  const word = (words[at + 1] ?? wrongArity(command)).toLowerCase();
  if (word === 'start' || word === '-') return 'start';
  if (word === 'end' || word === '+') return 'end';
  return parseTime(word) ?? fail('unknown ALIGN parameter');
}

function parseValues(words: readonly string[]): Filters['values'] {
  const at = indexOfWord(words, 'filter_by_value', 0);
  if (at < 0) return undefined;
  if (at + 2 >= words.length) fail('FILTER_BY_VALUE one or more arguments are missing');
  return [
    parseScore(words[at + 1]) ?? fail("Couldn't parse MIN"),
    parseScore(words[at + 2]) ?? fail("Couldn't parse MAX"),
  ];
}

function parseTimes(words: readonly string[]): Filters['times'] {
  let at = indexOfWord(words, 'filter_by_ts', 0);
  if (at < 0) return undefined;
  const times = new Set<Time>();
  for (let time = parseTime(words[++at]); time !== undefined; time = parseTime(words[++at])) times.add(time);
  if (times.size === 0) fail('FILTER_BY_TS one or more arguments are missing');
  return [...times].sort((a, b) => (a < b ? -1 : 1));
}
