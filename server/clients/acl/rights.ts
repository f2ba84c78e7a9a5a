import { type CommandTableEntry, type KeySpec, keySpecsOf } from '../../command-table/index.js';
import { lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import type { AclDenial } from './denial.js';
import {
  accessBitsOfKeyFlags,
  channelsNeedingPermission,
  requiredKeyAccesses,
  sortOptionNeedingAllKeys,
} from './needs.js';
import {
  type AclSelector,
  ALLOW_ALL_SELECTOR,
  allowedFirstArguments,
  compileGlobMatcher,
  formatAclSelector,
  KEY_READ_ACCESS,
  KEY_WRITE_ACCESS,
  type NameMatcher,
  selectorAllowsAll,
  selectorAllowsKeyPrefix,
} from './selector.js';
import { type AclRuleContext, applyRuleToSelector, emptyAclSelector } from './selector-rules.js';

/**
 * The context for parsing rules that a node has already validated and printed. Command names are not checked
 * again.
 */
export const PREVALIDATED_RULE_CONTEXT: AclRuleContext = { table: null, allChannels: false };
/** The maximum number of entries in the cache of `parseAclRights`. A full cache is cleared. */
const MAX_CACHED = 1024;
const ANY = (): boolean => true;
/**
 * If all selectors deny a command, the reason with the highest rank is reported, because its check got
 * furthest.
 */
const RANK = { command: 0, key: 1, channel: 2, pattern: 3 } as const;

/** A selector with its patterns compiled. */
interface Grant {
  readonly selector: AclSelector;
  /**
   * The key matchers, indexed by the needed access (a bit mask of `KEY_READ_ACCESS` and `KEY_WRITE_ACCESS`).
   */
  readonly keys: readonly NameMatcher[];
  readonly channel: NameMatcher;
}

/**
 * The part of a command's permission check that does not depend on its arguments. It is cached per command.
 */
interface Plan {
  readonly specs: readonly KeySpec[];
  /** For each selector, true if it allows the command, or else the first arguments with which it does. */
  readonly calls: readonly (true | readonly string[])[];
  /** If this returns true, the command is allowed. Otherwise, or if it is null, the full check runs. */
  readonly shortcut: Shortcut | null;
}

type Shortcut = (argv: readonly string[]) => boolean;

/** The commands, keys and channels that a user may use. Instances are immutable. */
export class AclRights {
  /** The rules in canonical form, without user name and passwords. `parseAclRights` parses this text. */
  readonly text: string;
  /** True if everything is allowed, so that checks can be skipped. */
  readonly isAll: boolean;
  private readonly grants: readonly Grant[];
  private readonly plans = new Map<string, Plan>();

  /** The first selector holds the user's root rules. The others are those written in parentheses. */
  constructor(readonly selectors: readonly AclSelector[]) {
    this.text = selectors
      .map((one, i) => (i === 0 ? formatAclSelector(one) : `(${formatAclSelector(one)})`))
      .join(' ');
    this.isAll = selectors.some(selectorAllowsAll);
    this.grants = selectors.map(grantOf);
  }

  /**
   * Returns why the command is denied, or null if it is allowed. `argv` must satisfy the row's arity. A
   * command wrapped in KV.AT must be checked separately.
   */
  denial(row: CommandTableEntry, argv: readonly string[]): AclDenial | null {
    if (this.isAll) return null;
    const plan = this.plans.get(row.name) ?? this.planFor(row);
    return plan.shortcut?.(argv) ? null : this.denialBy(plan, row, argv);
  }

  /**
   * Whether the user may use this channel. A subscription pattern needs an identical rule, unless all
   * channels are allowed.
   */
  allowsChannel(name: string, isPattern: boolean): boolean {
    return this.grants.some((grant) => allowsChannel(grant, name, isPattern));
  }

  /** Whether any selector lets the user read the key, whichever commands it allows. */
  mayRead(key: string): boolean {
    return this.isAll || this.grants.some(({ keys }) => keys[KEY_READ_ACCESS](key));
  }

  /** Whether the selectors let the user read and write the key, whichever commands they allow. */
  mayChange(key: string): boolean {
    return this.isAll || (this.mayRead(key) && this.grants.some(({ keys }) => keys[KEY_WRITE_ACCESS](key)));
  }

  /** Whether a selector that allows the command also grants this access to all keys with these prefixes. */
  allowsPrefixes(row: CommandTableEntry, prefixes: readonly string[], access: number): boolean {
    if (this.isAll) return true;
    const { calls } = this.plans.get(row.spec.name) ?? this.planFor(row);
    return calls.some(
      (allowed, i) =>
        (allowed === true || allowed.length > 0) &&
        prefixes.every((prefix) => selectorAllowsKeyPrefix(this.selectors[i], prefix, access)),
    );
  }

  private denialBy(
    { specs, calls }: Plan,
    row: CommandTableEntry,
    argv: readonly string[],
  ): AclDenial | null {
    const { name } = row.spec;
    const keys = row.hasKeys ? requiredKeyAccesses(row, specs, argv) : [];
    const channels = row.spec.group === 'pubsub' ? channelsNeedingPermission(row, argv) : [];
    const option = name === 'sort' || name === 'sort_ro' ? sortOptionNeedingAllKeys(row, argv) : null;
    let denial: AclDenial = { reason: 'command', object: row.shownName };
    let place = 0;
    const object = (reason: AclDenial['reason'], at: number, what: string): void => {
      if ((RANK[reason] - RANK[denial.reason] || at - place) > 0)
        [denial, place] = [{ reason, object: what }, at];
    };
    for (const [i, grant] of this.grants.entries()) {
      const allowed = calls[i];
      if (
        allowed !== true &&
        !(argv.length > 1 && allowed.some((first) => first === lowerCaseAsciiOnly(argv[1])))
      )
        continue;
      const key = keys.findIndex((one) => !grant.keys[one.access](one.key));
      const channel = channels.findIndex((one) => !allowsChannel(grant, one, name === 'psubscribe'));
      if (key >= 0) object('key', key, keys[key].key);
      else if (channel >= 0) object('channel', channel, channels[channel]);
      else if (option !== null && grant.keys[KEY_READ_ACCESS] !== ANY) object('pattern', 0, option);
      else return null;
    }
    return denial;
  }

  private planFor(row: CommandTableEntry): Plan {
    const specs = keySpecsOf(row);
    const calls = this.selectors.map((selector) => row.noAuth || allowedFirstArguments(selector, row));
    const grant = this.grants[calls.indexOf(true)];
    const plan = { specs, calls, shortcut: grant === undefined ? null : shortcutFor(grant, row, specs) };
    this.plans.set(row.spec.name, plan);
    return plan;
  }
}

function grantOf(selector: AclSelector): Grant {
  const { keys, channels } = selector;
  const matcherFor = (needed: number): NameMatcher => {
    if (keys === 'all') return ANY;
    const globs = keys.filter(({ access }) => (access & needed) === needed).map(({ glob }) => glob);
    return globs.includes('*') ? ANY : compileGlobMatcher(globs);
  };
  return {
    selector,
    keys: [0, KEY_READ_ACCESS, KEY_WRITE_ACCESS, KEY_READ_ACCESS | KEY_WRITE_ACCESS].map(matcherFor),
    channel: channels === 'all' ? ANY : compileGlobMatcher(channels),
  };
}

function allowsChannel(
  { selector: { channels }, channel }: Grant,
  name: string,
  isPattern: boolean,
): boolean {
  return channels === 'all' || (isPattern ? channels.includes(name) : channel(name));
}

/**
 * Returns a quick test that proves the command allowed, or null if a full check is always needed.
 * If a key's access depends on the arguments, the widest access is assumed.
 */
function shortcutFor(
  { keys, channel }: Grant,
  row: CommandTableEntry,
  specs: readonly KeySpec[],
): Shortcut | null {
  if (row.spec.group === 'pubsub') return channel === ANY ? ANY : null;
  if (!row.hasKeys || keys[KEY_READ_ACCESS | KEY_WRITE_ACCESS] === ANY) return ANY;
  const { first, last, step } = row.spec.keys;
  const hasOnlyKeys = specs.length === 1 && first === 1 && last === -1 && step === 1;
  if (!row.oneKey && !hasOnlyKeys) return null;
  const allows = keys[accessBitsOfKeyFlags(specs[0].flags)];
  return row.oneKey ? (argv) => allows(argv[1]) : (argv) => argv.every((key, i) => i === 0 || allows(key));
}

export const ALL_ACL_RIGHTS: AclRights = new AclRights([ALLOW_ALL_SELECTOR]);

const cached = new Map<string, AclRights>();

/** Parses `AclRights.text`, with caching. Throws RuleError if the text is invalid. */
export function parseAclRights(text: string): AclRights {
  const known = cached.get(text);
  if (known !== undefined) return known;
  // Split at opening parentheses: only a selector's first word begins with one, whereas a pattern may end in
  // `)`.
  const selectors = text
    .split(' (')
    .map((part, i) =>
      (i === 0 ? part : part.slice(0, -1))
        .split(' ')
        .reduce(
          (selector, rule) => applyRuleToSelector(selector, rule, PREVALIDATED_RULE_CONTEXT),
          emptyAclSelector(PREVALIDATED_RULE_CONTEXT),
        ),
    );
  if (cached.size >= MAX_CACHED) cached.clear();
  const rights = new AclRights(selectors);
  cached.set(text, rights);
  return rights;
}
