import { type Layout, refusesCrossSlot } from '../harness/layouts.js';
import { junk, keyNames, spelled } from './arguments.js';
import { comparedStrings } from './compared-strings.js';
import * as families from './families.js';
import type { Make, Play } from './play.js';
import { Random } from './random.js';
import { inScript } from './scripted.js';
import { sorts } from './sorts.js';
import { newestStreams, streamGroups, streams } from './stream-family.js';

export interface Sequence {
  readonly seed: number;
  readonly keys: readonly string[];
  readonly commands: readonly (readonly string[])[];
}

export interface SequenceOptions {
  /**
   * All keys are in one slot. Without it, shards get no script and no command that writes one key by what
   * another holds. Dynamo mode gets no transaction either, and no command that combines keys.
   */
  readonly oneSlot: boolean;
  readonly layout: Layout;
  /**
   * With commands about the whole database: in a sharded cluster they may lack what not every replica has
   * yet.
   */
  readonly keyspace: boolean;
  /** For the newest Redis: collections, and what Redis 7.0 does not have. */
  readonly newest?: boolean;
}

const FAMILIES: readonly (readonly Make[])[] = [
  families.strings,
  families.strings,
  families.hashes,
  families.lists,
  families.sets,
  families.sortedSets,
  families.geo,
  streams,
  families.sketches,
  streamGroups,
  families.bitmaps,
  families.generic,
  families.generic,
  families.databases,
  families.connections,
];

const NEWEST: readonly (readonly Make[])[] = [
  newestStreams,
  newestStreams,
  streams,
  families.expiringFields,
  families.expiringFields,
  families.lists,
  families.sets,
  families.sortedSets,
  families.geo,
  families.sketches,
  sorts,
  comparedStrings,
  comparedStrings,
];

/** Of so many sequences two call most of their commands from scripts. */
const SCRIPTED_EVERY = 16;
/** See `known-differences.ts`. */
const NOT_IN_SCRIPTS = /^(flushall|flushdb|swapdb)$/i;
const MEANT_TO_DIFFER =
  /^(client help|config get \*|config set replace |scan [+-]?0*[1-9]|xadd .*\* |pfcount [^ ]*$)/i;
/** The newest Redis judges these alone. */
const NOT_AS_IN_REDIS_7 =
  /^(z(rev)?rank(?! [^ ]* [^ ]*$)|lrem [^ ]* -9223372036854775808 |(eval .*)?(xread .* \+( |$)|xgroup .* entriesread |xinfo (consumers|groups|stream .* full)))/is;
const NEEDS_ONE_SLOT = /^(rename|copy|bitop|pfmerge|smove|b?lmove|b?rpoplpush|\w+store|georadius)/i;
/** Of these only all, or none, are the same on both. */
const BY_CHANCE = new Set(['spop', 'srandmember', 'hrandfield', 'zrandmember']);

function isByChance([name, , count = '1']: readonly string[]): boolean {
  return BY_CHANCE.has(name.toLowerCase()) && !['0', '1000', 'x'].includes(count);
}

/** A client's random commands, right and wrong ones. */
export function sequenceOf(seed: number, options: SequenceOptions): Sequence {
  const random = new Random(seed);
  const keys = keyNames(random, options.oneSlot);
  const play: Play = { random, keys };
  const choice = new FamilyChoice(random, options);
  const scripted = seed % SCRIPTED_EVERY < 2 && !choice.refusesSome;
  const commands: string[][] = [];
  const length = random.between(6, 14);
  while (commands.length < length) {
    const command = random.pick(choice.next())(play);
    const argv = random.chance(12) ? damaged(random, command) : dressed(random, command);
    const isLeftOut =
      (!options.newest && NOT_AS_IN_REDIS_7.test(argv.join(' '))) ||
      (choice.refusesSome && NEEDS_ONE_SLOT.test(argv[0]));
    if (!isLeftOut && !MEANT_TO_DIFFER.test(argv.join(' ')) && !isByChance(argv))
      commands.push(scripted ? called(random, argv, keys) : argv);
  }
  if (choice.transactional) commands.push(['EXEC']);
  if (options.keyspace) commands.push(['RANDOMKEY'], ['KEYS', '*']);
  for (const read of ['GET', 'TYPE', 'HGETALL', 'SMEMBERS']) commands.push(...keys.map((key) => [read, key]));
  commands.push(
    ...keys.map((key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES']),
    ...keys.map((key) => ['LRANGE', key, '0', '-1']),
    ...keys.map((key) => ['XRANGE', key, '-', '+']),
  );
  commands.push(...keys.slice(0, 2).map((key) => ['PTTL', key]));
  // Redis counts an expired key until somebody looks at it.
  if (options.keyspace) commands.push(['EXISTS', ...commands.map(([, key]) => key ?? '')], ['DBSIZE']);
  return { seed, keys, commands };
}

/** Mostly commands of one family, so that they meet; now and then others, and transactions around them. */
class FamilyChoice {
  readonly transactional: boolean;
  readonly refusesSome: boolean;
  /** Commands and transactions may name any of the keys together. */
  private readonly mayMix: boolean;
  private readonly main: readonly Make[];
  private readonly all: readonly (readonly Make[])[];

  constructor(
    private readonly random: Random,
    private readonly options: SequenceOptions,
  ) {
    this.all = options.newest ? NEWEST : FAMILIES;
    this.main = random.pick(this.all);
    this.refusesSome = !options.oneSlot && refusesCrossSlot(options.layout);
    this.mayMix = options.oneSlot || options.layout !== 'three Dynamo nodes';
    this.transactional = this.mayMix && random.chance(40);
  }

  next(): readonly Make[] {
    const { random, options, main } = this;
    if (this.transactional && random.chance(25))
      return random.chance(75) ? families.transactions : families.watches;
    if (this.mayMix && random.chance(15)) return families.together;
    if (options.keyspace && random.chance(8)) return families.keyspace;
    if (options.layout === 'one node' && random.chance(2)) return families.swaps;
    // In Dynamo mode, a transaction with keys cannot flush.
    if (!(this.transactional && options.layout === 'three Dynamo nodes') && random.chance(3))
      return families.flushes;
    return random.chance(80) ? main : random.pick(this.all);
  }
}

/** By a script, mostly. */
function called(random: Random, argv: string[], keys: readonly string[]): string[] {
  if (NOT_IN_SCRIPTS.test(argv[0]) || random.chance(20)) return argv;
  return inScript(argv, random.chance(50) ? random.pick(keys) : null);
}

function dressed(random: Random, command: readonly string[]): string[] {
  return command.map((word, i) => (i === 0 || /^[A-Z_]{2,}$/.test(word) ? spelled(random, word) : word));
}

/** Something of it is missing, too much or in the wrong place. */
function damaged(random: Random, command: readonly string[]): string[] {
  const words = dressed(random, command);
  const at = Math.max(random.int(words.length), 1);
  switch (random.int(5)) {
    case 0:
      return words.length > 1 ? words.slice(0, -1) : words;
    case 1:
      return [...words, junk(random)];
    case 2:
      words[at] = junk(random);
      return words;
    case 3:
      words.splice(at, 1);
      return words;
    default:
      words.splice(at, 0, junk(random));
      return words;
  }
}
