import { type CommandRow, type KeySpec, keySpecsOf } from '../../execution/table/index.js';
import type { Denial } from './denial.js';
import { accessOf, neededChannels, neededKeys, patternOption } from './needs.js';
import {
  allowedCalls,
  allowsEverything,
  EVERYTHING,
  type Matcher,
  matcherOf,
  READ,
  type Selector,
  selectorText,
  WRITE,
} from './selector.js';
import { emptySelector, lowerCase, type RuleContext, withRule } from './selector-rules.js';

/** For text that a node has printed. */
export const CHECKED: RuleContext = { table: null, allChannels: false };
/** So many texts are remembered by `rightsFrom`; then all are forgotten. */
const MAX_CACHED = 1024;
const ANY: Matcher = () => true;
/** Of the selectors' objections the one that came furthest is told. */
const RANK = { command: 0, key: 1, channel: 2, pattern: 3 } as const;

/** A selector with its patterns compiled. */
interface Grant {
  readonly selector: Selector;
  /** By the access that is needed. */
  readonly keys: readonly Matcher[];
  readonly channel: Matcher;
}

/** What can be known of a command without its arguments. */
interface Plan {
  readonly specs: readonly KeySpec[];
  /** `allowedCalls` of each selector. */
  readonly calls: readonly (true | readonly string[])[];
  /** The command is allowed for certain if this likes its first argument. */
  readonly shortcut: Matcher | null;
}

/** What a user may do: commands, keys and channels. Immutable. */
export class Rights {
  /** Canonical, without name and passwords: `rightsFrom` reads it back. */
  readonly text: string;
  /** Nothing is ever denied, so nothing needs to be checked. */
  readonly isAll: boolean;
  private readonly grants: readonly Grant[];
  private readonly plans = new Map<string, Plan>();

  /** The first selector is the user's own rules, the others stand in parentheses. */
  constructor(readonly selectors: readonly Selector[]) {
    this.text = selectors.map((one, i) => (i === 0 ? selectorText(one) : `(${selectorText(one)})`)).join(' ');
    this.isAll = selectors.some(allowsEverything);
    this.grants = selectors.map(grantOf);
  }

  /**
   * Null: the command is allowed. `argv` fits the row's arity. The command inside a KV.AT needs a check of
   * its own.
   */
  denial(row: CommandRow, argv: readonly string[]): Denial | null {
    if (this.isAll) return null;
    const plan = this.plans.get(row.spec.name) ?? this.planFor(row);
    return plan.shortcut?.(argv[1]) ? null : this.denialBy(plan, row, argv);
  }

  /** A pattern is allowed only if a rule has the very same one. */
  allowsChannel(name: string, isPattern: boolean): boolean {
    return this.grants.some((grant) => allowsChannel(grant, name, isPattern));
  }

  private denialBy({ specs, calls }: Plan, row: CommandRow, argv: readonly string[]): Denial | null {
    const { name } = row.spec;
    const keys = row.hasKeys ? neededKeys(row, specs, argv) : [];
    const channels = row.spec.group === 'pubsub' ? neededChannels(row, argv) : [];
    const option = name === 'sort' || name === 'sort_ro' ? patternOption(row, argv) : null;
    let denial: Denial = { reason: 'command', object: name };
    let place = 0;
    const object = (reason: Denial['reason'], at: number, what: string): void => {
      if ((RANK[reason] - RANK[denial.reason] || at - place) > 0)
        [denial, place] = [{ reason, object: what }, at];
    };
    for (const [i, grant] of this.grants.entries()) {
      const allowed = calls[i];
      if (allowed !== true && !(argv.length > 1 && allowed.some((first) => first === lowerCase(argv[1]))))
        continue;
      const key = keys.findIndex((one) => !grant.keys[one.access](one.key));
      const channel = channels.findIndex((one) => !allowsChannel(grant, one, name === 'psubscribe'));
      if (key >= 0) object('key', key, keys[key].key);
      else if (channel >= 0) object('channel', channel, channels[channel]);
      else if (option !== null && grant.keys[READ] !== ANY) object('pattern', 0, option);
      else return null;
    }
    return denial;
  }

  private planFor(row: CommandRow): Plan {
    const specs = keySpecsOf(row);
    const calls = this.selectors.map((selector) => row.noAuth || allowedCalls(selector, row));
    const grant = this.grants[calls.indexOf(true)];
    const plan = { specs, calls, shortcut: grant === undefined ? null : shortcutFor(grant, row, specs) };
    this.plans.set(row.spec.name, plan);
    return plan;
  }
}

function grantOf(selector: Selector): Grant {
  const { keys, channels } = selector;
  const matcherFor = (needed: number): Matcher => {
    if (keys === 'all') return ANY;
    const globs = keys.filter(({ access }) => (access & needed) === needed).map(({ glob }) => glob);
    return globs.includes('*') ? ANY : matcherOf(globs);
  };
  return {
    selector,
    keys: [0, READ, WRITE, READ | WRITE].map(matcherFor),
    channel: channels === 'all' ? ANY : matcherOf(channels),
  };
}

function allowsChannel(
  { selector: { channels }, channel }: Grant,
  name: string,
  isPattern: boolean,
): boolean {
  return channels === 'all' || (isPattern ? channels.includes(name) : channel(name));
}

/** Variable flags count as the most that they can be. */
function shortcutFor({ keys, channel }: Grant, row: CommandRow, specs: readonly KeySpec[]): Matcher | null {
  if (row.spec.group === 'pubsub') return channel === ANY ? ANY : null;
  if (!row.hasKeys || keys[READ | WRITE] === ANY) return ANY;
  return row.oneKey ? keys[accessOf(specs[0].flags)] : null;
}

export const ALL_RIGHTS: Rights = new Rights([EVERYTHING]);

const cached = new Map<string, Rights>();

/** The rights whose `text` this is. Throws RuleError for other text. */
export function rightsFrom(text: string): Rights {
  const known = cached.get(text);
  if (known !== undefined) return known;
  // No word but a selector's first begins with a parenthesis, whereas a pattern may end in one.
  const selectors = text
    .split(' (')
    .map((part, i) =>
      (i === 0 ? part : part.slice(0, -1))
        .split(' ')
        .reduce((selector, rule) => withRule(selector, rule, CHECKED), emptySelector(CHECKED)),
    );
  if (cached.size >= MAX_CACHED) cached.clear();
  const rights = new Rights(selectors);
  cached.set(text, rights);
  return rights;
}
