import type { CommandHandlerContext, CommandSpec } from '../../command-table/index.js';
import { formatScore, parseInteger, parseScore } from '../../protocol/formats/index.js';
import { runStepsToEnd } from '../../values/data-types/index.js';
import { failTDigest, requireTDigest, T_DIGEST_COMMAND_DEFAULTS, tDigestWithBufferMerged } from './access.js';
import { type TDigest, tDigestCapacity } from './digest.js';
import { TDigestEstimator } from './estimates.js';

const READING = {
  ...T_DIGEST_COMMAND_DEFAULTS,
  flags: ['readonly', 'module', 'fast'],
  hasShortReply: true,
} as const;
const ESTIMATING = {
  ...READING,
  arity: -3,
  complexity: 'O((C+N)*log(C)) for N arguments and the compression C',
} as const;

/** `Memory usage` is what Redis allocates: a header, and a mean and a weight for each place. */
const REDIS_BYTES = { header: 80, place: 16 } as const;
const RANK_IF_EMPTY = -2;

function replyDouble({ reply }: CommandHandlerContext, number: number): void {
  reply.double(formatScore(number));
}

function replyInteger({ reply }: CommandHandlerContext, number: number): void {
  reply.integer(Number.isSafeInteger(number) ? number : BigInt(Math.trunc(Math.min(number, 2 ** 63 - 1024))));
}

function estimatesOf(call: CommandHandlerContext, digest: TDigest): TDigestEstimator | undefined {
  if (digest.observations === 0) return undefined;
  const { centroids, min, max } = runStepsToEnd(tDigestWithBufferMerged(call.meterOf(call.argv[1]), digest));
  return new TDigestEstimator(centroids, min, max);
}

interface Question {
  parse(word: string): number;
  answer(estimates: TDigestEstimator, asked: number, digest: TDigest): number;
  /** The answer is a rank, and not a double. */
  readonly isRank?: true;
}

/** Makes the handler of a command that gives one answer for each argument. */
function answering({ parse, answer, isRank }: Question): (call: CommandHandlerContext) => void {
  return (call) => {
    const digest = requireTDigest(call);
    const asked = call.argv.slice(2).map(parse);
    const estimates = estimatesOf(call, digest);
    call.reply.array(asked.length);
    for (const one of asked) {
      const result = estimates && answer(estimates, one, digest);
      if (isRank) replyInteger(call, result ?? RANK_IF_EMPTY);
      else replyDouble(call, result ?? Number.NaN);
    }
  };
}

function parseQuantile(word: string): number {
  const fraction = parseScore(word) ?? failTDigest('error parsing quantile');
  return fraction >= 0 && fraction <= 1 ? fraction : failTDigest('quantile should be in [0,1]');
}

/** A half rounds down in both directions. */
function rankOf(isReverse: boolean): Question {
  return {
    isRank: true,
    parse: (word) => parseScore(word) ?? failTDigest('error parsing value'),
    answer(estimates, value, { header: { min, max } }) {
      const { total } = estimates;
      if (value < min || value > max) return value < min === isReverse ? total : -1;
      const rank = estimates.weightBelow(value);
      return isReverse ? total - Math.round(rank) : 0 - Math.round(-rank);
    },
  };
}

function valueAt(isReverse: boolean): Question {
  return {
    parse(word) {
      const rank = parseInteger(word) ?? failTDigest('error parsing rank');
      return rank >= 0 ? rank : failTDigest('rank needs to be non negative');
    },
    answer(estimates, rank, { header: { min, max } }) {
      const { total } = estimates;
      if (rank === 0) return isReverse ? max : min;
      if (rank >= total) return isReverse ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
      return estimates.valueAt(isReverse ? total - rank - 1 : rank);
    },
  };
}

function trimmedMean(call: CommandHandlerContext): void {
  const digest = requireTDigest(call);
  const low = parseScore(call.argv[2]) ?? failTDigest('error parsing low_cut_percentile');
  const high = parseScore(call.argv[3]) ?? failTDigest('error parsing high_cut_percentile');
  if (Math.min(low, high) < 0 || Math.max(low, high) > 1)
    failTDigest('low_cut_percentile and high_cut_percentile should be in [0,1]');
  if (low >= high) failTDigest('low_cut_percentile should be lower than high_cut_percentile');
  replyDouble(call, estimatesOf(call, digest)?.trimmedMean(low, high) ?? Number.NaN);
}

function extreme(call: CommandHandlerContext, which: 'min' | 'max'): void {
  const { header, observations } = requireTDigest(call);
  replyDouble(call, observations > 0 ? header[which] : Number.NaN);
}

function info(call: CommandHandlerContext): void {
  const { header, buffered, observations } = requireTDigest(call);
  const capacity = tDigestCapacity(header.compression);
  const fields = Object.entries({
    Compression: header.compression,
    Capacity: capacity,
    'Merged nodes': header.merged,
    'Unmerged nodes': buffered,
    'Merged weight': header.mergedWeight,
    'Unmerged weight': buffered,
    Observations: observations,
    'Total compressions': header.compressions,
    'Memory usage': REDIS_BYTES.header + REDIS_BYTES.place * capacity,
  });
  call.reply.map(fields.length);
  for (const [name, number] of fields) {
    call.reply.simple(name);
    replyInteger(call, number);
  }
}

export const tDigestReadCommands: readonly CommandSpec[] = [
  {
    ...READING,
    name: 'tdigest.min',
    arity: 2,
    summary: 'Returns the smallest value of a t-digest',
    complexity: 'O(1)',
    syntax: 'TDIGEST.MIN key',
    run: (call) => extreme(call, 'min'),
  },
  {
    ...READING,
    name: 'tdigest.max',
    arity: 2,
    summary: 'Returns the largest value of a t-digest',
    complexity: 'O(1)',
    syntax: 'TDIGEST.MAX key',
    run: (call) => extreme(call, 'max'),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.quantile',
    summary: 'Estimates the values below which these fractions of a t-digest lie',
    syntax: 'TDIGEST.QUANTILE key quantile [quantile ...]',
    run: answering({ parse: parseQuantile, answer: (estimates, fraction) => estimates.quantile(fraction) }),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.cdf',
    summary: 'Estimates the fractions of a t-digest that lie below these values',
    syntax: 'TDIGEST.CDF key value [value ...]',
    run: answering({
      parse: (word) => parseScore(word) ?? failTDigest('error parsing cdf'),
      answer: (estimates, value) => estimates.weightBelow(value) / estimates.total,
    }),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.rank',
    summary: 'Estimates how many values of a t-digest lie below each of these',
    syntax: 'TDIGEST.RANK key value [value ...]',
    run: answering(rankOf(false)),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.revrank',
    summary: 'Estimates how many values of a t-digest lie above each of these',
    syntax: 'TDIGEST.REVRANK key value [value ...]',
    run: answering(rankOf(true)),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.byrank',
    summary: 'Estimates the values of a t-digest at these ranks, from the smallest',
    syntax: 'TDIGEST.BYRANK key rank [rank ...]',
    run: answering(valueAt(false)),
  },
  {
    ...ESTIMATING,
    name: 'tdigest.byrevrank',
    summary: 'Estimates the values of a t-digest at these ranks, from the largest',
    syntax: 'TDIGEST.BYREVRANK key rank [rank ...]',
    run: answering(valueAt(true)),
  },
  {
    ...READING,
    flags: ['readonly', 'module'],
    name: 'tdigest.trimmed_mean',
    arity: 4,
    summary: 'Estimates the mean of the values of a t-digest between two quantiles',
    complexity: 'O(C*log(C)) for the compression C',
    syntax: 'TDIGEST.TRIMMED_MEAN key low high',
    run: trimmedMean,
  },
  {
    ...READING,
    name: 'tdigest.info',
    arity: 2,
    note: 'Reads leave the buffer unmerged, so the numbers of nodes and compressions differ from those of Redis',
    summary: 'Describes a t-digest',
    complexity: 'O(1)',
    syntax: 'TDIGEST.INFO key',
    run: info,
  },
];
