import type { ConfigLine } from './config-line.js';
import type { SettingRow } from './setting-row.js';

/** The settings that take several words, besides those with the `lines` option. */
const LISTS: ReadonlySet<string> = new Set([
  'bind',
  'client-output-buffer-limit',
  'host',
  'http-allowed-hosts',
  'latency-tracking-info-percentiles',
  'migrate-targets',
  'seeds',
  'slot-prefixes',
]);
/** Matches a word that begins a comment. In a `user` line, `#` also begins the hash of a password. */
const COMMENT = /^#(?![0-9a-f]{64}$)/;

/**
 * Returns a warning if a line may not mean what its author thinks. Redis refuses a line with too many or too
 * few words, but released versions of RingKV took it, and another reading could change a password or a data
 * folder. The warning never quotes the value, which may be secret.
 */
export function noteOn(line: ConfigLine, row: SettingRow): string | undefined {
  const { name, words, whole, source } = line;
  const isList = row.lines !== undefined || LISTS.has(name);
  if (/\s#/.test(whole) && words.slice(1).some((word) => COMMENT.test(word)))
    return `${source}: the # and the text after it are part of the value of ${name}. Put a comment on a line of its own, or quote the value to keep it`;
  if (!isList && words.length > 1)
    return `${source}: ${name} takes one word, so the whole rest of the line is its value, with any spaces and quotes. Redis would refuse this line: remove the other words, or quote the value to keep it`;
  if (!isList && words.length === 0)
    return `${source}: ${name} has no value, so it is empty. Redis would refuse this line: give a value, or "" to keep it empty`;
  if (line.wasReadOtherwise)
    return `${source}: quotes and backslashes in the value of ${name} are read as Redis reads them, not literally as in RingKV 0.1.0. If the file was written for 0.1.0, check the value`;
  return undefined;
}
