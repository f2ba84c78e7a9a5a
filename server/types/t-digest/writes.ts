import type { RangeWrite } from '../../../storage/values/index.js';
import type { ServerCommandContext, ServerCommandSpec } from '../../call/index.js';
import { type CommandHandlerContext, KEEP_EXPIRY, type MemoryMeter } from '../../command-table/index.js';
import { parseInteger, parseScore } from '../../protocol/formats/index.js';
import { CommandError, RedisErrorMessages, Refusal } from '../../protocol/resp/index.js';
import {
  CommandWorkPacer,
  hasEnoughArgsToTimeSliceWrite,
  type PausableSteps,
} from '../../values/data-types/index.js';
import {
  failTDigest,
  findTDigest,
  requireTDigest,
  T_DIGEST_COMMAND_DEFAULTS,
  tDigestWithBufferMerged,
} from './access.js';
import {
  emptyTDigest,
  encodeTDigest,
  type MergedTDigest,
  mergeIntoTDigest,
  T_DIGEST_TYPE_ID,
  type TDigest,
  tDigestCapacity,
} from './digest.js';

const WRITING = { ...T_DIGEST_COMMAND_DEFAULTS, flags: ['write', 'denyoom', 'module'] } as const;
const FAST_WRITING = { ...T_DIGEST_COMMAND_DEFAULTS, flags: [...WRITING.flags, 'fast'] } as const;

const DEFAULT_COMPRESSION = 100;
/** No process can address the buffer of a higher compression, so Redis fails to allocate it anywhere. */
const ADDRESSABLE_COMPRESSION = 2 ** 41;
/** A TDIGEST.MERGE that would sweep over more centroids and buffered values is refused. */
export const MAX_CENTROIDS_PER_MERGE = 20_000_000;

function parseCompression(word: string): number {
  const compression = parseInteger(word) ?? failTDigest('error parsing compression parameter');
  return compression > 0 ? compression : failTDigest('compression parameter needs to be a positive integer');
}

function create(call: CommandHandlerContext): void {
  const { argv } = call;
  if (argv.length !== 2 && argv.length !== 4)
    throw new CommandError(RedisErrorMessages.arity('tdigest.create'));
  if (findTDigest(call, argv[1]) !== undefined) failTDigest('key already exists');
  const words = argv.slice(2).map((word) => word.toLowerCase());
  if (words.length > 0 && !words.includes('compression')) failTDigest('wrong keyword');
  const compression = words.length > 0 ? parseCompression(words[1]) : DEFAULT_COMPRESSION;
  if (compression > ADDRESSABLE_COMPRESSION) failTDigest('allocation failed');
  call.writeKind(argv[1], T_DIGEST_TYPE_ID, encodeTDigest(emptyTDigest(compression)), 0);
  call.reply.ok();
}

function reset(call: CommandHandlerContext): void {
  call.writeKind(
    call.argv[1],
    T_DIGEST_TYPE_ID,
    encodeTDigest(emptyTDigest(requireTDigest(call).header.compression)),
    KEEP_EXPIRY,
  );
  call.reply.ok();
}

function parseValue(word: string): number {
  const value = parseScore(word) ?? failTDigest('error parsing val parameter');
  return Number.isFinite(value) ? value : failTDigest('val parameter needs to be a finite number');
}

function add(call: ServerCommandContext): void {
  const { argv } = call;
  call.compute(adding(requireTDigest(call), argv.slice(2)), (change) => {
    if (typeof change === 'string') call.writeKind(argv[1], T_DIGEST_TYPE_ID, change, KEEP_EXPIRY);
    else {
      const [at, appended] = change.at(-1)!;
      call.patchKind(argv[1], T_DIGEST_TYPE_ID, change, at + appended.length);
    }
    call.reply.ok();
  });
}

function* adding(digest: TDigest, words: readonly string[]): PausableSteps<RangeWrite[] | string> {
  const values: number[] = [];
  const pace = new CommandWorkPacer();
  for (const word of words) {
    values.push(parseValue(word));
    if (pace.isDueAfter(1)) yield;
  }
  return yield* digest.adding(values);
}

interface MergeRequest {
  readonly sources: readonly string[];
  readonly compression: number | undefined;
  readonly overrides: boolean;
}

/** As in Redis, other words are ignored if one option is among them. */
function parseMerge(argv: readonly string[]): MergeRequest {
  const count = parseInteger(argv[2]) ?? failTDigest('error parsing numkeys');
  if (count <= 0) failTDigest('numkeys needs to be a positive integer');
  const words = argv.slice(3 + count).map((word) => word.toLowerCase());
  const at = words.indexOf('compression');
  if (count > argv.length - 3 || (at >= 0 && at === words.length - 1))
    throw new CommandError(RedisErrorMessages.arity('tdigest.merge'));
  const compression = at >= 0 ? parseCompression(words[at + 1]) : undefined;
  const overrides = words.includes('override');
  if (words.length > 0 && at < 0 && !overrides) failTDigest('wrong keyword');
  return { sources: argv.slice(3, 3 + count), compression, overrides };
}

/** As in Redis, the result is a new value without an expiry. */
function merge(call: ServerCommandContext): void {
  const target = call.argv[1];
  const old = findTDigest(call, target);
  const { sources, compression, overrides } = parseMerge(call.argv);
  const kept = overrides ? undefined : old;
  const keys = kept === undefined ? sources : [target, ...sources];
  const digests = keys.map((key) => requireTDigest(call, key));
  if ((compression ?? 0) > ADDRESSABLE_COMPRESSION) failTDigest('allocation of destination digest failed');
  const highest = digests.reduce((most, { header }) => Math.max(most, header.compression), 0);
  const empty = emptyTDigest(compression ?? kept?.header.compression ?? highest);
  const meters = keys.map((key) => call.meterOf(key));
  call.compute(merging(empty, digests, meters), (result) => {
    call.writeKind(target, T_DIGEST_TYPE_ID, encodeTDigest(result), 0);
    call.reply.ok();
  });
}

function* merging(
  empty: MergedTDigest,
  digests: readonly TDigest[],
  meters: readonly MemoryMeter[],
): PausableSteps<MergedTDigest> {
  const observations = digests.reduce((sum, digest) => sum + digest.observations, 0);
  const staysExact =
    observations < tDigestCapacity(empty.compression) && digests.every(({ isExact }) => isExact);
  const pace = new CommandWorkPacer();
  let [result, swept] = [empty, 0];
  for (const [i, digest] of digests.entries()) {
    const work = result.centroids.means.length + digest.header.merged + digest.buffered;
    swept += work;
    if (swept > MAX_CENTROIDS_PER_MERGE)
      throw new Refusal(
        `ERR this would merge more than ${MAX_CENTROIDS_PER_MERGE} centroids: use fewer t-digests at once`,
      );
    const { centroids } = yield* tDigestWithBufferMerged(meters[i], digest);
    if (pace.isDueAfter(1 + work)) yield;
    result = yield* mergeIntoTDigest(result, centroids, staysExact);
  }
  return result;
}

export const tDigestWriteCommands: readonly ServerCommandSpec[] = [
  {
    ...FAST_WRITING,
    name: 'tdigest.create',
    arity: -2,
    summary: 'Creates an empty t-digest, which estimates quantiles',
    complexity: 'O(1)',
    syntax: 'TDIGEST.CREATE key [COMPRESSION compression]',
    run: create,
  },
  {
    ...FAST_WRITING,
    name: 'tdigest.reset',
    arity: 2,
    summary: 'Empties a t-digest',
    complexity: 'O(1)',
    syntax: 'TDIGEST.RESET key',
    run: reset,
  },
  {
    ...WRITING,
    name: 'tdigest.add',
    mayPause: hasEnoughArgsToTimeSliceWrite,
    arity: -3,
    summary: 'Adds values to a t-digest',
    complexity: 'O(N*log(C)) on average, for N values and the compression C',
    syntax: 'TDIGEST.ADD key value [value ...]',
    run: add,
  },
  {
    ...WRITING,
    flags: [...WRITING.flags, 'movablekeys'],
    name: 'tdigest.merge',
    mayPause: () => true,
    arity: -4,
    counted: 2,
    keyFlags: ['RW access update', 'RO access'],
    summary: 'Merges t-digests into one',
    complexity: 'O(K*C*log(C)) for K keys and the compression C',
    syntax: 'TDIGEST.MERGE destination numkeys source [source ...] [COMPRESSION compression] [OVERRIDE]',
    run: merge,
  },
];
