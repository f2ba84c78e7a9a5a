import { Errors } from '../../connections/resp/index.js';
import { parseInt64 } from '../../formats/index.js';
import { expiryTime } from '../generic/expire-time.js';

/** Redis keeps a field's time in 46 bits. */
const LATEST_EXPIRY_MS = 2 ** 46 - 1;
const MAX_INT = 2 ** 31 - 1;
export const WRONG_COUNT = 'ERR wrong number of arguments';
export const FIELDS_TWICE = 'ERR FIELDS keyword specified multiple times';

/**
 * `FIELDS numfields field [field ...]` to the end of the command, as HTTL, HPERSIST and HGETDEL have it; or
 * an error line.
 */
export function parseFields(argv: readonly string[]): readonly string[] | string {
  if (argv[2].toLowerCase() !== 'fields')
    return 'ERR Mandatory argument FIELDS is missing or not at the right position';
  const count = parseInt64(argv[3]);
  if (count === undefined || count < 1) return 'ERR Number of fields must be a positive integer';
  if (count !== argv.length - 4) return 'ERR The `numfields` parameter must match the number of arguments';
  return argv.slice(4);
}

/** How many fields follow; undefined where it is no such number. */
export function parseFieldCount(text: string): number | undefined {
  const count = parseInt64(text);
  return count === undefined || count < 1 || count > MAX_INT ? undefined : Number(count);
}

/** When fields expire, Unix ms, from a number in `unitMs` steps from `base`; or an error line. */
export function parseFieldExpiry(
  text: string,
  unitMs: number,
  base: number,
  command: string,
): number | string {
  const when = parseInt64(text);
  if (when === undefined) return Errors.notInteger;
  if (when < 0) return 'ERR invalid expire time, must be >= 0';
  const expireAt = expiryTime(when, unitMs, base);
  if (expireAt === undefined || expireAt > LATEST_EXPIRY_MS) return Errors.invalidExpire(command);
  return expireAt;
}
