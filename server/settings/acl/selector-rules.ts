import { CATEGORIES, type CommandTable, isAbsent } from '../../execution/table/index.js';
import { READ, type Selector, WRITE } from './selector.js';

/**
 * A rule that cannot be applied. The message is Redis's, and never quotes the rule, which may hold a
 * password.
 */
export class RuleError extends Error {}

/** What rules depend on, beside the user that they change. */
export interface RuleContext {
  /**
   * The commands that rules may name; null: the rules have been checked before, perhaps by a node that knows
   * more commands.
   */
  readonly table: CommandTable | null;
  /** `acl-pubsub-default allchannels`. */
  readonly allChannels: boolean;
}

export const SYNTAX = 'Syntax error';
const UNKNOWN = 'Unknown command or category name in ACL';
/** The categories of the modules that come with Redis 8 and Valkey, and the commands of any module. */
const OF_MODULES =
  /^(@(json|search|timeseries|bloom|cuckoo|cms|topk|tdigest|graph)|(?!kv\.)\w+\.[\w.-]+(\|[\w-]+)?)$/;
/** The commands that only Valkey has. */
const OF_VALKEY =
  /^(clusterscan|commandlog(\|\w+)?|client\|(capa|import-source)|script\|show|cluster\|((cancel|get)slotmigrations|flushslot|migrateslots))$/;
const AFTER_ALL_KEYS =
  "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns";
const AFTER_ALL_CHANNELS =
  "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels";

/** C's `isspace`, and NUL: neither names nor patterns may have them. */
export function hasBlanks(text: string): boolean {
  return /[ \t\n\v\f\r\0]/.test(text);
}

/** Of ASCII alone: other bytes may be parts of characters. */
export function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export function emptySelector({ allChannels }: RuleContext): Selector {
  return { commands: ['-@all'], keys: [], channels: allChannels ? 'all' : [] };
}

const WORDS: ReadonlyMap<string, Partial<Selector>> = new Map<string, Partial<Selector>>([
  // Valkey writes it. Here every user has all databases.
  ['alldbs', {}],
  ['allkeys', { keys: 'all' }],
  ['~*', { keys: 'all' }],
  ['resetkeys', { keys: [] }],
  ['allchannels', { channels: 'all' }],
  ['&*', { channels: 'all' }],
  ['resetchannels', { channels: [] }],
  ['allcommands', { commands: ['+@all'] }],
  ['+@all', { commands: ['+@all'] }],
  ['nocommands', { commands: ['-@all'] }],
  ['-@all', { commands: ['-@all'] }],
]);

/** Throws RuleError. */
export function withRule(selector: Selector, rule: string, { table }: RuleContext): Selector {
  const word = lowerCase(rule);
  const change = WORDS.get(word);
  if (change !== undefined) return { ...selector, ...change };
  switch (rule[0]) {
    case '~':
    case '%':
      return withKeys(selector, rule);
    case '&':
      return withChannel(selector, rule.slice(1));
    case '+':
    case '-':
      if (table !== null) checkCommandRule(word, table);
      return withCommands(selector, word);
    default:
      throw new RuleError(SYNTAX);
  }
}

function withKeys(selector: Selector, rule: string): Selector {
  const { keys } = selector;
  if (keys === 'all') throw new RuleError(AFTER_ALL_KEYS);
  const parts = /^(?:%(r|w|rw|wr))?(?:~(.*))?$/is.exec(rule);
  if (parts === null || hasBlanks(rule)) throw new RuleError(SYNTAX);
  const [, letters = 'rw', glob = ''] = parts;
  const access = (/r/i.test(letters) ? READ : 0) | (/w/i.test(letters) ? WRITE : 0);
  const at = keys.findIndex((pattern) => pattern.glob === glob);
  const merged =
    at < 0 ? [...keys, { glob, access }] : keys.with(at, { glob, access: access | keys[at].access });
  // `%R~* %W~*` is printed as `~*`, behind which no pattern could be read back.
  const every = merged.find((pattern) => pattern.glob === '*' && pattern.access === (READ | WRITE));
  return { ...selector, keys: every === undefined ? merged : [every] };
}

function withChannel(selector: Selector, glob: string): Selector {
  const { channels } = selector;
  if (channels === 'all') throw new RuleError(AFTER_ALL_CHANNELS);
  if (hasBlanks(glob)) throw new RuleError(SYNTAX);
  return channels.includes(glob) ? selector : { ...selector, channels: [...channels, glob] };
}

/** A rule replaces the earlier ones about the same name, and about its subcommands. */
function withCommands(selector: Selector, rule: string): Selector {
  const name = rule.slice(1);
  const kept = selector.commands.filter((old) => old.slice(1) !== name && !old.startsWith(`${name}|`, 1));
  return { ...selector, commands: [...kept, rule] };
}

/**
 * Commands of Redis that RingKV lacks may be named, so that rules written for Redis can be used as they are.
 */
function checkCommandRule(rule: string, table: CommandTable): void {
  const name = rule.slice(1);
  const isKnown = (command: string): boolean =>
    /^[\w.:-]+(\|[\w-]+)?$/.test(command) && (table.named(command) !== undefined || isAbsent(command));
  // `-config.set` is a mistyped `-config|set`, and would deny nothing.
  const isOfModule = OF_MODULES.test(name) && table.named(name.split('.')[0]) === undefined;
  if (CATEGORIES.includes(name) || isKnown(name) || isOfModule || OF_VALKEY.test(name)) return;
  const bar = name.lastIndexOf('|');
  const [command, argument] = [name.slice(0, bar), name.slice(bar + 1)];
  if (bar < 0 || rule.startsWith('-') || !isKnown(command)) throw new RuleError(UNKNOWN);
  if (command.includes('|')) throw new RuleError('Allowing first-arg of a subcommand is not supported');
  if (argument === '') throw new RuleError(SYNTAX);
  if (table.named(command)?.subcommands.length) throw new RuleError(UNKNOWN);
  // Redis takes these, and then cannot load the file that it saves.
  if (hasBlanks(argument) || argument.endsWith(')')) throw new RuleError(SYNTAX);
}
