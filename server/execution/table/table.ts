import { Errors } from '../../connections/resp/index.js';
import type { Rename } from '../../settings/config/index.js';
import { CallCounts } from './call-counts.js';
import { CommandNames } from './command-names.js';
import { countedKeys } from './counted-keys.js';
import { latencyHistogram } from './latency-histogram.js';
import type { CommandSpec, KeyRef } from './spec.js';
import { unknownCommand, unknownSubcommand } from './unknown-command.js';

/** The table runs no command, so it does not know what a handler needs of its call: `runCommand` does. */
export type RowSpec = CommandSpec<never>;

const COLLECTIONS: ReadonlySet<string> = new Set(['hash', 'list', 'set', 'sorted-set', 'geo', 'stream']);
/** Commands with a limit that Redis does not have, beside scripts, SORT and the commands of collections. */
const WITH_LIMITS: ReadonlySet<string> = new Set(
  'copy move rename renamenx restore restore-asking migrate dump kv.siblings kv.follow|mark'.split(' '),
);
/** Commands that look at a key without counting as a use of it, as in Redis. */
const WITHOUT_USE = /^(exists|type|p?ttl|p?expiretime|del|unlink|watch|(object|memory|debug)\|.*)$/;
/** Commands without keys that look at nothing another command changes: they need not wait for the ones before them. */
const INDEPENDENT = new Set(['ping', 'echo', 'time']);
/** Spellings remembered by the hot path (`GET`, `get`, `Get`); further ones are looked up the slow way. */
const MAX_SPELLINGS = 4096;

/** A command (or subcommand) with everything the hot path asks of its row worked out beforehand. */
export class CommandRow {
  readonly isWrite: boolean;
  readonly isScript: boolean;
  /** May touch keys that nobody has named. */
  readonly reaches: boolean;
  readonly hasKeys: boolean;
  /** Reads keys: a client that tracks is told when they change. */
  readonly isRead: boolean;
  /** Its keys count as used, for eviction. */
  readonly usesKeys: boolean;
  /** Its keys' records are there when it runs. */
  readonly fetchesKeys: boolean;
  /** Exactly one key, the first argument. */
  readonly oneKey: boolean;
  /** FLUSHALL, FLUSHDB or SWAPDB. */
  readonly isFlush: boolean;
  /** May meet a `Refusal`. */
  readonly mayBeRefused: boolean;
  /** Reads a part of what may be a large collection. */
  readonly readsParts: boolean;
  /** Runs when everything before it is done, and before anything after it starts. */
  readonly alone: boolean;
  /** Allowed before AUTH. */
  readonly noAuth: boolean;
  /** Refused between MULTI and EXEC. */
  readonly noMulti: boolean;
  /** Done twice it is answered as if done once. Not DEL, whose sum counts what it found: a second try would answer 0. */
  readonly answersAlike: boolean;
  /** As in its spec; here it is at one place for all rows. */
  readonly serial: RowSpec['serial'];
  readonly subcommands: readonly CommandRow[];
  /** Calls that were run, */
  readonly ran = new CallCounts();
  /** and those that were refused before that. */
  rejectedCalls = 0;
  /** Microseconds spent, all calls together. */
  usec = 0;
  /** Calls by how long they took. */
  readonly histogram = latencyHistogram();

  constructor(
    readonly spec: RowSpec,
    readonly parent: CommandRow | undefined,
  ) {
    const { first, last, step } = spec.keys;
    this.isScript = spec.script !== undefined;
    this.reaches = this.isScript || spec.reaches === true;
    this.isWrite = spec.flags.includes('write') || spec.script === 'writes';
    const { counted, keysOf } = spec;
    // A shard channel has a slot, as a key has, and nothing to be fetched.
    const isChannel = spec.group === 'pubsub';
    this.hasKeys = !isChannel && (first > 0 || keysOf !== undefined || counted !== undefined);
    this.isRead = this.hasKeys && spec.flags.includes('readonly');
    this.usesKeys = this.hasKeys && !this.isScript && !WITHOUT_USE.test(spec.name);
    const isFirst = first === 1 && last === 1 && step === 1;
    this.oneKey = isFirst && keysOf === undefined && counted === undefined && spec.reaches === undefined;
    this.fetchesKeys = this.hasKeys && spec.alone !== true;
    this.alone = !this.fetchesKeys && !INDEPENDENT.has(spec.name);
    this.isFlush = this.isWrite && !this.hasKeys;
    this.mayBeRefused = this.reaches || WITH_LIMITS.has(spec.name) || COLLECTIONS.has(spec.group);
    this.readsParts = !this.isWrite && (spec.tellsLittle === true || COLLECTIONS.has(spec.group));
    this.noMulti = spec.flags.includes('no_multi');
    this.answersAlike = spec.fanout !== 'sum';
    this.serial = spec.serial;
    this.noAuth = spec.flags.includes('no_auth');
    this.subcommands = (spec.subcommands ?? []).map((sub) => new CommandRow(sub, this));
  }

  get calls(): number {
    return this.ran.all;
  }

  keysOf(argv: readonly string[], db: number): KeyRef[] {
    if (this.spec.keysOf !== undefined) return this.spec.keysOf(argv, db);
    if (this.oneKey && argv.length > 1) return [{ db, key: argv[1] }];
    const { counted, countedStep, keys } = this.spec;
    const { first, last, step } = keys;
    const refs =
      counted === undefined ? [] : countedKeys(counted, argv, countedStep).map((key) => ({ db, key }));
    if (first === 0) return refs;
    const end = last < 0 ? argv.length + last : Math.min(last, argv.length - 1);
    for (let i = first; i <= end; i += step) refs.push({ db, key: argv[i] });
    return refs;
  }

  resetStats(): void {
    this.ran.reset();
    this.rejectedCalls = 0;
    this.usec = 0;
    this.histogram.fill(0);
  }

  arityFits(length: number): boolean {
    const { arity } = this.spec;
    return arity >= 0 ? length === arity : length >= -arity;
  }
}

/** All commands by name. Lookups ignore case. */
export class CommandTable {
  readonly rows: readonly CommandRow[];
  /** Stands for a command that is not known, so that every call has a row. */
  readonly none: CommandRow;
  /** What this node's clients call the commands. */
  readonly names: CommandNames<CommandRow>;
  private readonly byName = new Map<string, CommandRow>();
  private readonly spellings = new Map<string, CommandRow>();

  constructor(specs: readonly RowSpec[], renames: readonly Rename[] = []) {
    this.rows = specs.map((spec) => new CommandRow(spec, undefined));
    for (const row of this.rows) {
      if (this.byName.has(row.spec.name)) throw new Error(`two rows for ${row.spec.name}`);
      this.byName.set(row.spec.name, row);
    }
    this.none = new CommandRow(NO_COMMAND, undefined);
    this.names = new CommandNames(this, renames);
  }

  /** The names that the clients of a node with these renames use. */
  namesWith(renames: readonly Rename[]): CommandNames<CommandRow> {
    return renames === this.names.renames ? this.names : new CommandNames(this, renames);
  }

  /** Commands and subcommands. */
  *everyRow(): Generator<CommandRow> {
    for (const row of this.rows) {
      yield row;
      yield* row.subcommands;
    }
  }

  lookup(name: string): CommandRow | undefined {
    const spelled = this.spellings.get(name);
    if (spelled !== undefined) return spelled;
    const row = this.byName.get(name.toLowerCase());
    if (row !== undefined && this.spellings.size < MAX_SPELLINGS) this.spellings.set(name, row);
    return row;
  }

  /** By its name alone, a subcommand's as `parent|sub`. */
  named(name: string): CommandRow | undefined {
    const [parent, sub] = name.toLowerCase().split('|');
    const row = this.byName.get(parent);
    return sub === undefined || row === undefined ? row : subcommandOf(row, sub);
  }

  /** The row that `argv` calls, whether or not its arguments are right in number. */
  find(argv: readonly string[]): CommandRow | undefined {
    const row = this.lookup(argv[0]);
    return row === undefined || row.subcommands.length === 0 || argv.length < 2
      ? row
      : subcommandOf(row, argv[1]);
  }

  /** The row that `argv` calls, a subcommand's where it names one, or an error line: unknown, or the wrong number of arguments. */
  resolve(argv: readonly string[]): CommandRow | string {
    const row = this.lookup(argv[0]);
    if (row === undefined) return unknownCommand(argv);
    const target = row.subcommands.length > 0 && argv.length > 1 ? subcommandOf(row, argv[1]) : row;
    if (target === undefined) return unknownSubcommand(row.spec.name, argv[1]);
    if (target.arityFits(argv.length)) return target;
    target.rejectedCalls++;
    return Errors.arity(target.spec.name);
  }
}

function subcommandOf(row: CommandRow, name: string): CommandRow | undefined {
  const wanted = `${row.spec.name}|${name.toLowerCase()}`;
  return row.subcommands.find((sub) => sub.spec.name === wanted);
}

const NO_COMMAND: RowSpec = {
  name: 'unknown',
  arity: -1,
  flags: [],
  keys: { first: 0, last: 0, step: 0 },
  since: '0.1.0',
  group: 'server',
  summary: '',
  complexity: '',
  syntax: '',
  run: () => {},
};
