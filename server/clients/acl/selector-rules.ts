import { type CommandTable, isUnsupportedCommand } from '../../command-table/index.js';
import { lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import { type AclSelector, KEY_READ_ACCESS, KEY_WRITE_ACCESS } from './selector.js';

/**
 * The error for an ACL rule that cannot be applied. It uses Redis's message, and never quotes the rule, which
 * may contain a password.
 */
export class RuleError extends Error {}

/** The command table and the setting that affect how ACL rules are applied. */
export interface AclRuleContext {
  /**
   * The commands that rules may name. Null skips that check, for rules that were validated earlier, perhaps
   * by a node that knows more commands.
   */
  readonly table: CommandTable | null;
  /** True if `acl-pubsub-default` is `allchannels`, so that new selectors allow all channels. */
  readonly allChannels: boolean;
}

export const ACL_SYNTAX_ERROR = 'Syntax error';
const UNKNOWN = 'Unknown command or category name in ACL';
/**
 * Matches RedisGraph's ACL category, and the dotted commands of any module, such as `graph.query`.
 */
const OF_MODULES = /^(@graph|(?!kv\.)\w+\.[\w.-]+(\|[\w-]+)?)$/;
/** The commands that only Valkey has. */
const OF_VALKEY =
  /^(clusterscan|commandlog(\|\w+)?|client\|(capa|import-source)|script\|show|cluster\|((cancel|get)slotmigrations|flushslot|migrateslots))$/;
const AFTER_ALL_KEYS =
  "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns";
const AFTER_ALL_CHANNELS =
  "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels";

/**
 * Whether the text contains whitespace (C's `isspace`) or NUL, which user names and patterns must not
 * contain.
 */
export function hasWhitespaceOrNul(text: string): boolean {
  return /[ \t\n\v\f\r\0]/.test(text);
}

export function emptyAclSelector({ allChannels }: AclRuleContext): AclSelector {
  return { commands: ['-@all'], keys: [], channels: allChannels ? 'all' : [] };
}

const WORDS: ReadonlyMap<string, Partial<AclSelector>> = new Map<string, Partial<AclSelector>>([
  // Valkey writes this rule. It has no effect, because every RingKV user may use all databases.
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

/** Returns the selector with one ACL rule applied. Throws RuleError if the rule is invalid. */
export function applyRuleToSelector(
  selector: AclSelector,
  rule: string,
  { table }: AclRuleContext,
): AclSelector {
  const word = lowerCaseAsciiOnly(rule);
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
      throw new RuleError(ACL_SYNTAX_ERROR);
  }
}

function withKeys(selector: AclSelector, rule: string): AclSelector {
  const { keys } = selector;
  if (keys === 'all') throw new RuleError(AFTER_ALL_KEYS);
  const parts = /^(?:%(r|w|rw|wr))?(?:~(.*))?$/is.exec(rule);
  if (parts === null || hasWhitespaceOrNul(rule)) throw new RuleError(ACL_SYNTAX_ERROR);
  const [, letters = 'rw', glob = ''] = parts;
  const access = (/r/i.test(letters) ? KEY_READ_ACCESS : 0) | (/w/i.test(letters) ? KEY_WRITE_ACCESS : 0);
  const at = keys.findIndex((pattern) => pattern.glob === glob);
  const merged =
    at < 0 ? [...keys, { glob, access }] : keys.with(at, { glob, access: access | keys[at].access });
  // `%R~* %W~*` is printed as `~*`, after which no pattern may follow. Drop the other patterns, so that the
  // text can be parsed again.
  const every = merged.find(
    (pattern) => pattern.glob === '*' && pattern.access === (KEY_READ_ACCESS | KEY_WRITE_ACCESS),
  );
  return { ...selector, keys: every === undefined ? merged : [every] };
}

function withChannel(selector: AclSelector, glob: string): AclSelector {
  const { channels } = selector;
  if (channels === 'all') throw new RuleError(AFTER_ALL_CHANNELS);
  if (hasWhitespaceOrNul(glob)) throw new RuleError(ACL_SYNTAX_ERROR);
  return channels.includes(glob) ? selector : { ...selector, channels: [...channels, glob] };
}

/** Appends a command rule, and drops earlier rules for the same name or its subcommands. */
function withCommands(selector: AclSelector, rule: string): AclSelector {
  const name = rule.slice(1);
  const kept = selector.commands.filter((old) => old.slice(1) !== name && !old.startsWith(`${name}|`, 1));
  return { ...selector, commands: [...kept, rule] };
}

/**
 * Throws RuleError if a `+` or `-` rule is invalid. Redis commands that RingKV lacks are accepted, so that
 * rules written for Redis work unchanged.
 */
function checkCommandRule(rule: string, table: CommandTable): void {
  const name = rule.slice(1);
  const isKnown = (command: string): boolean =>
    /^[\w.:-]+(\|[\w-]+)?$/.test(command) &&
    (table.named(command) !== undefined || isUnsupportedCommand(command));
  // `-config.set` is a typo for `-config|set`. Accepted as a module command, it would deny nothing.
  const isOfModule = OF_MODULES.test(name) && table.named(name.split('.')[0]) === undefined;
  if (table.categories.includes(name) || isKnown(name) || isOfModule || OF_VALKEY.test(name)) return;
  const bar = name.lastIndexOf('|');
  const [command, argument] = [name.slice(0, bar), name.slice(bar + 1)];
  if (bar < 0 || rule.startsWith('-') || !isKnown(command)) throw new RuleError(UNKNOWN);
  if (command.includes('|')) throw new RuleError('Allowing first-arg of a subcommand is not supported');
  if (argument === '') throw new RuleError(ACL_SYNTAX_ERROR);
  if (table.named(command)?.subcommands.length) throw new RuleError(UNKNOWN);
  // Redis accepts such arguments, but then cannot load the ACL file that it saves.
  if (hasWhitespaceOrNul(argument) || argument.endsWith(')')) throw new RuleError(ACL_SYNTAX_ERROR);
}
