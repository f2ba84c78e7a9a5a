import { Errors } from '../../connections/resp/index.js';
import { countCopy, type Edit } from '../../execution/table/index.js';
import { parseInt64 } from '../../formats/index.js';
import {
  type Entry,
  INVALID_ID,
  type Origin,
  parseId,
  parseOpenId,
  type Stream,
} from '../../streams/index.js';
import { keepsFew } from '../collections/many-elements.js';
import { forgetting, isAwaited, parseReferences, type References } from './references.js';

/** Redis removes whole nodes of its tree with `~`, which hold this many entries by default. */
const BLOCK = 100;
/** What `~` looks at without LIMIT. */
const MOST_AT_ONCE = 100 * BLOCK;

/** Which entries go: all but the last `maxLength`, or those before `minId`. */
export interface Trim {
  readonly maxLength?: number;
  readonly minId?: string;
  /** `~`: only whole blocks go. */
  readonly isRough: boolean;
  /** At most so many go; 0: any number. */
  readonly limit: number;
  readonly references: References;
}

/** What XADD and XTRIM may say before the id. */
interface TrimOptions {
  /** The name of an entry that its producer may send again; '' if it follows from what is in it. */
  readonly origin: Origin | undefined;
  readonly trim: Trim | undefined;
  readonly makesKey: boolean;
  /** An id, the milliseconds of one, or `*`. */
  readonly id: string | bigint | undefined;
  /** Where LIMIT stands. */
  readonly limitAt: number | undefined;
  /** The first argument behind all of this. */
  readonly end: number;
}

/** Or an error line. */
function parseOrigin(
  option: string,
  [producer, name]: readonly string[],
  isSecond: boolean,
): Origin | string {
  const word = option.toUpperCase();
  if (isSecond) return 'ERR syntax error, IDMP/IDMPAUTO specified multiple times';
  if (producer === '') return `ERR syntax error, ${word} requires a non-empty producer ID`;
  if (option === 'idmpauto') return { producer, name: '' };
  return name === '' ? 'ERR syntax error, IDMP requires a non-empty idempotent ID' : { producer, name };
}

/**
 * Redis's `streamParseAddOrTrimArgsOrReply`, in its order; or an error line. `isLogged`: Redis has run it,
 * filled in the id and made `~` exact.
 */
export function parseTrimOptions(
  argv: readonly string[],
  isAdd: boolean,
  isLogged = false,
): TrimOptions | string {
  let maxLength: number | undefined;
  let minId: string | undefined;
  let limit: number | undefined;
  let limitAt: number | undefined;
  let isRough = false;
  let makesKey = true;
  let references: References | undefined;
  let origin: Origin | undefined;
  let id: string | bigint | undefined;
  let i = 2;
  for (; i < argv.length; i++) {
    const option = argv[i].toLowerCase();
    const left = argv.length - 1 - i;
    const found = references === undefined ? parseReferences(option) : undefined;
    if (isAdd && option === '*') break;
    if (found !== undefined) references = found;
    else if ((option === 'maxlen' || option === 'minid') && left > 0) {
      if (maxLength !== undefined || minId !== undefined)
        return 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible';
      const how = left > 1 && (argv[i + 1] === '~' || argv[i + 1] === '=') ? argv[++i] : '=';
      isRough = how === '~';
      const bound = argv[++i];
      if (option === 'minid') {
        minId = parseId(bound);
        if (minId === undefined) return INVALID_ID;
      } else {
        const length = parseInt64(bound);
        if (length === undefined) return Errors.notInteger;
        if (length < 0) return 'ERR The MAXLEN argument must be >= 0.';
        maxLength = Number(length);
      }
    } else if (option === 'limit' && left > 0) {
      limitAt = i;
      const most = parseInt64(argv[++i]);
      if (most === undefined) return Errors.notInteger;
      if (most < 0) return 'ERR The LIMIT argument must be >= 0.';
      limit = Number(most);
    } else if (isAdd && ((option === 'idmp' && left > 1) || (option === 'idmpauto' && left > 0))) {
      const given = parseOrigin(option, argv.slice(i + 1, i + 3), origin !== undefined);
      if (typeof given === 'string') return given;
      origin = given;
      i += option === 'idmp' ? 2 : 1;
    } else if (isAdd && option === 'nomkstream') makesKey = false;
    else if (!isAdd) return Errors.syntax;
    else {
      id = parseOpenId(argv[i]) ?? parseId(argv[i]);
      if (id === undefined) return INVALID_ID;
      break;
    }
  }
  if (origin !== undefined && id !== undefined && !isLogged)
    return 'ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs';
  const trims = maxLength !== undefined || minId !== undefined;
  if (limit && !trims) return 'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy';
  if (!isAdd && !trims) return 'ERR syntax error, XTRIM must be called with a trimming strategy';
  if (limit !== undefined && !isRough && !isLogged)
    return 'ERR syntax error, LIMIT cannot be used without the special ~ option';
  const trim: Trim | undefined = trims
    ? {
        ...(maxLength !== undefined && { maxLength }),
        ...(minId !== undefined && { minId }),
        isRough,
        limit: limit ?? (isRough ? MOST_AT_ONCE : 0),
        references: references ?? 'keepref',
      }
    : undefined;
  return { trim, makesKey, origin, id, limitAt, end: i + 1 };
}

/** How many of the first entries go, once `added` is there as well. */
function countOf(
  { maxLength, minId, isRough, limit, references }: Trim,
  stream: Stream,
  added?: string,
): number {
  const length = stream.length + (added === undefined ? 0 : 1);
  const behind = added !== undefined && minId !== undefined && added < minId ? 1 : 0;
  const all = minId === undefined ? Math.max(0, length - maxLength!) : stream.countBefore(minId) + behind;
  if (!isRough) return all;
  const whole = all === length ? length : all - (all % BLOCK);
  // Where groups have a say Redis looks at each entry, and so also goes into a block that stays.
  const goes = references === 'keepref' ? whole : all;
  const touched = Math.min(length, Math.ceil(goes / BLOCK) * BLOCK);
  return limit === 0 || touched <= limit ? goes : limit - (limit % BLOCK);
}

/** How many entries go, `added` among them, where it is cheaper to name what stays; otherwise 0. */
export function cutCount(trim: Trim | undefined, stream: Stream, added?: string): number {
  if (trim?.references !== 'keepref') return 0;
  const count = countOf(trim, stream, added);
  return keepsFew(stream.elements, count) ? count : 0;
}

/** The ids of the entries that go, `added` among them if it does not even stay itself. */
export function trimmed(trim: Trim | undefined, stream: Stream, added?: string): readonly string[] {
  if (trim === undefined) return [];
  const count = countOf(trim, stream, added);
  if (count === 0) return [];
  if (trim.references === 'acked') {
    const found = acknowledged(trim, stream, count);
    // Where there is no group nobody waits for the new one either.
    const goesToo = found.length < count && added !== undefined && !isAwaited(stream, added);
    return goesToo && (trim.minId === undefined || added < trim.minId) ? [...found, added] : found;
  }
  const ids = stream.slice(0, Math.min(count, stream.length)).map(([id]: Entry) => id);
  return count > stream.length ? [...ids, added!] : ids;
}

/** The first that no group waits for; those behind them go instead of what has to stay. */
function acknowledged({ minId }: Trim, stream: Stream, count: number): readonly string[] {
  const found: string[] = [];
  for (const [id] of stream.walk(0, stream.length)) {
    if (found.length === count || (minId !== undefined && id >= minId)) return found;
    if (isAwaited(stream, id)) continue;
    countCopy(stream.elements, id.length);
    found.push(id);
  }
  return found;
}

/** What trims the stream by these entries. */
export function trimming(
  trim: Trim | undefined,
  stream: Stream,
  gone: readonly string[],
  lastId?: string,
): Edit[] {
  const forgotten = trim?.references === 'delref' ? forgetting(stream, gone) : [];
  return [...stream.trimming(gone, lastId), ...forgotten];
}
