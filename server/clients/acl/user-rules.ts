import { parseConsistencyLevel } from '../../../cluster/ring/index.js';
import { lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import { beforeNul, splitInlineArguments } from '../../protocol/resp/index.js';
import { AclRights, PREVALIDATED_RULE_CONTEXT, parseAclRights } from './rights.js';
import type { AclSelector } from './selector.js';
import {
  ACL_SYNTAX_ERROR,
  type AclRuleContext,
  applyRuleToSelector,
  emptyAclSelector,
  RuleError,
} from './selector-rules.js';
import { type AclLoginSettings, DISABLED_LOGIN, sha256OfPassword, User } from './user.js';

const BAD_HASH =
  'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters';
const NO_SUCH_PASSWORD = 'The password you are trying to remove from the user does not exist';

/** Why a list of rules was not applied. */
export interface AclRuleFailure {
  /** Redis's error reply, which quotes the rule. It is meant only for the client that sent the rules. */
  readonly line: string;
  /**
   * The message for logs. It identifies the rule by position, because the rule may be a mistyped password.
   */
  readonly reason: string;
}

interface Draft {
  login: AclLoginSettings;
  selectors: AclSelector[];
}

const SWITCHES: ReadonlyMap<string, Partial<AclLoginSettings>> = new Map<string, Partial<AclLoginSettings>>([
  ['', {}],
  ['on', { isOn: true }],
  ['off', { isOn: false }],
  ['nopass', { takesAnyPassword: true, passwords: [] }],
  ['resetpass', { takesAnyPassword: false, passwords: [] }],
  ['sanitize-payload', { sanitizes: true }],
  ['skip-sanitize-payload', { sanitizes: false }],
]);

/** A message about a file does not quote the rule, which may be a password. */
const RULE_HINT =
  ' (a password begins with >, a key pattern with ~, a channel with &, and a command with + or -)';

/** Creates a disabled user that has no passwords and may run no commands. */
export function newAclUser(name: string, context: AclRuleContext): User {
  return new User(name, DISABLED_LOGIN, new AclRights([emptyAclSelector(context)]));
}

/**
 * Applies the rules in order, and returns the resulting user or the first error. A selector in parentheses
 * may span several elements of `rules`.
 */
export function applyRulesToUser(
  user: User,
  rules: readonly string[],
  context: AclRuleContext,
): User | AclRuleFailure {
  const merged: { rule: string; at: number }[] = [];
  let isOpen = false;
  for (const [at, rule] of rules.entries()) {
    if (isOpen) merged.at(-1)!.rule += ` ${rule}`;
    else merged.push({ rule, at });
    isOpen = (isOpen || rule.startsWith('(')) && !rule.endsWith(')');
  }
  if (isOpen) {
    const { at } = merged.at(-1)!;
    const line = `ERR Unmatched parenthesis in acl selector starting at '${beforeNul(rules[at])}'.`;
    return { line, reason: `rule ${at + 1}: Unmatched parenthesis` };
  }
  const draft: Draft = { login: user.login, selectors: [...user.rights.selectors] };
  for (const { rule, at } of merged) {
    try {
      apply(draft, rule, context);
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      const line = `ERR Error in ACL SETUSER modifier '${beforeNul(rule)}': ${error.message}`;
      return {
        line,
        reason: `rule ${at + 1}: ${error.message}${error.message === ACL_SYNTAX_ERROR ? RULE_HINT : ''}`,
      };
    }
  }
  return new User(user.name, draft.login, new AclRights(draft.selectors));
}

/** Parses `User.text` into a user with this name. Throws RuleError if the text is invalid. */
export function parseAclUser(name: string, text: string): User {
  const words = text.split(' ');
  const firstRight = words.findIndex((word) => /^([~%&]|resetchannels$)/.test(word));
  const draft: Draft = { login: DISABLED_LOGIN, selectors: [emptyAclSelector(PREVALIDATED_RULE_CONTEXT)] };
  for (const rule of words.slice(0, firstRight)) apply(draft, rule, PREVALIDATED_RULE_CONTEXT);
  return new User(name, draft.login, parseAclRights(words.slice(firstRight).join(' ')));
}

function apply(draft: Draft, rule: string, context: AclRuleContext): void {
  const word = lowerCaseAsciiOnly(rule);
  const change = SWITCHES.get(word) ?? passwordChange(draft.login, rule) ?? levelChange(word);
  if (change !== undefined) draft.login = { ...draft.login, ...change };
  else if (word === 'reset')
    Object.assign(draft, { login: DISABLED_LOGIN, selectors: [emptyAclSelector(context)] });
  else if (word === 'clearselectors') draft.selectors.length = 1;
  else if (rule.startsWith('(')) draft.selectors.push(selectorOf(rule.slice(1, -1), context));
  else draft.selectors[0] = applyRuleToSelector(draft.selectors[0], rule, context);
}

function selectorOf(text: string, context: AclRuleContext): AclSelector {
  const rules = splitInlineArguments(text);
  if (rules === null) throw new RuleError(ACL_SYNTAX_ERROR);
  return rules.reduce(
    (selector, rule) => applyRuleToSelector(selector, rule, context),
    emptyAclSelector(context),
  );
}

function passwordChange(
  { passwords }: AclLoginSettings,
  rule: string,
): Partial<AclLoginSettings> | undefined {
  const [sign, rest] = [rule[0], rule.slice(1)];
  if (!'><#!'.includes(sign)) return undefined;
  const hash = sign === '>' || sign === '<' ? sha256OfPassword(rest) : rest;
  if (!/^[0-9a-f]{64}$/.test(hash)) throw new RuleError(BAD_HASH);
  if (sign === '>' || sign === '#')
    return { takesAnyPassword: false, passwords: [...new Set([...passwords, hash])] };
  if (!passwords.includes(hash)) throw new RuleError(NO_SUCH_PASSWORD);
  return { passwords: passwords.filter((one) => one !== hash) };
}

/**
 * Parses RingKV's consistency level rules, such as `read=one` or `write=quorum`. Returns undefined for other
 * words.
 */
function levelChange(word: string): Partial<AclLoginSettings> | undefined {
  const [, side, name = ''] = /^(read|write)=(\w+)$/.exec(word) ?? [];
  const level = parseConsistencyLevel(name);
  return level === undefined ? undefined : { [side]: level };
}
