import { isEmptiedHead, isHead } from './body-head.js';
import {
  earliestExpiry,
  hasCollections,
  leavesAnything,
  partiesOf,
  type United,
  unite,
} from './collections/collection-merge.js';
import {
  chunksOf,
  collectionOf,
  collectionVersion,
  firstFieldExpiry,
  LargeVersion,
} from './collections/collection-version.js';
import { unexpired } from './collections/expired-fields.js';
import { UnreadablePage } from './collections/tree-nodes.js';
import {
  type Base,
  type Counter,
  countable,
  counterText,
  decodeCounter,
  encodeCounter,
  isNewerBase,
  isUnaware,
  joinCounters,
  keptBase,
  nothingAt,
  sameBase,
  textOfCounter,
} from './counter.js';
import { plainDecimal } from './decimal.js';
import { reconciled } from './expiry-merge.js';
import { isNeverWritten, type KeyRecord, type Version } from './key-record.js';
import { firstVersion, SingleRecord } from './single-record.js';
import { isSketch } from './sketch.js';
import { unitedSketch } from './sketch-siblings.js';
import { withStamps, writtenAt } from './stamps.js';
import { COUNTER, type CollectionType, isCollection, STRING, TOMBSTONE } from './version-type.js';
import type { WriterTable } from './writers.js';

/**
 * What a plain client sees at `now` (Unix ms): the newest version, unless it is a tombstone or has expired; a counter as a string.
 * Of counters it is all that were counted from the newest base, together, and what was counted later by who knew nothing of the key.
 */
export function visible(record: KeyRecord | null, now: number, writers: WriterTable): Version | undefined {
  if (record === null) return undefined;
  if (mayBeTogether(record)) return visibleOfAll(record.siblings, now, writers);
  const version = firstVersion(record);
  if (version === undefined || version.type === TOMBSTONE || hasExpired(version, now)) return undefined;
  if (version.type === COUNTER) return shownAs(version, counterText(version.payload), version.expireAt);
  return haveFieldsExpired(version, now) ? withoutExpiredFields(version, now, writers) : version;
}

function withoutExpiredFields(hash: Version, now: number, writers: WriterTable): Version | undefined {
  if (!(hash instanceof LargeVersion)) return visibleOfAll([hash], now, writers);
  const { context, elements: all } = hash.collection;
  const elements = unexpired(all, now);
  if (elements.size === 0) return undefined;
  return collectionVersion(hash, hash.type, hash.expireAt, { context, elements }, writers);
}

/** Whether a hash holds fields that nobody sees any more. */
export function haveFieldsExpired(version: Version, now: number): boolean {
  const first = firstFieldExpiry(version);
  // Where only the head of a large collection was read nobody looks at its fields.
  return first !== 0 && first <= now && !isHead(version);
}

/** As `visible`, for who asks only for the type and the expiry: no collection is put together. If a page cannot be read, its key is there. */
export function presence(record: KeyRecord | null, now: number, writers: WriterTable): Version | undefined {
  if (record === null) return undefined;
  const isOfAll =
    mayBeTogether(record) || (record.siblings.length > 0 && haveFieldsExpired(record.siblings[0], now));
  return isOfAll ? presenceOfAll(record.siblings, now, writers) : visible(record, now, writers);
}

/** The type of the key's newest collection, if its versions together leave no element of it. */
export function emptiedType(record: KeyRecord, writers: WriterTable): CollectionType | undefined {
  if (record.siblings.length < 2) return undefined;
  const siblings = reconciled(record.siblings, writers);
  const newest = siblings.find(({ type }) => isCollection(type));
  if (newest === undefined || hasElements(siblings, newest, BEFORE_ALL_EXPIRIES, writers)) return undefined;
  return newest.type as CollectionType;
}

/** As `presence`, but that the key's time is up is not looked at. */
export function standing(record: KeyRecord | null, writers: WriterTable): Version | undefined {
  if (record === null) return undefined;
  if (!mayBeTogether(record)) return firstVersion(record);
  if (hasCollections(record.siblings)) {
    const shown = presenceOfAll(record.siblings, BEFORE_ALL_EXPIRIES, writers);
    return shown ?? { ...withoutPayload(record.siblings[0], 0), type: TOMBSTONE };
  }
  const { version, expireAt } = together(record.siblings, BEFORE_ALL_EXPIRIES, writers);
  return version instanceof LargeVersion ? withoutPayload(version, expireAt) : { ...version, expireAt };
}

/** Whether its versions are more than the newest of them. */
function mayBeTogether(record: KeyRecord): boolean {
  if (record instanceof SingleRecord) return false;
  const { siblings } = record;
  return (
    siblings.length > 1 &&
    siblings.some(
      (version) =>
        isMerged(version) || isNeverWritten(version) || isSketch(version) || version.stamps !== undefined,
    )
  );
}

const BEFORE_ALL_EXPIRIES = 0;
/** No longer string can be counted from. */
const LONGEST_NUMBER = 64;

/** What there is of a key when all that count are taken together. */
export interface Together {
  /** The newest of them. */
  readonly version: Version;
  readonly base: Base;
  /** Undefined where it is no counter. */
  readonly counter: Counter | undefined;
  /** The earliest: an EXPIRE must not be lost because of an increment that did not know of it. 0 = never. */
  readonly expireAt: number;
}

/** `versions`: one at least. */
export function together(versions: readonly Version[], now: number, writers: WriterTable): Together {
  if (versions.length === 1) return byItself(versions[0], now, writers);
  return ofReconciled(reconciled(versions, writers), now, writers);
}

function ofReconciled(siblings: readonly Version[], now: number, writers: WriterTable): Together {
  if (siblings.length === 1) return byItself(siblings[0], now, writers);
  const sketch = unitedSketch(siblings);
  if (sketch !== undefined) return byItself(sketch, now, writers);
  const all = siblings.map((version) => byItself(version, now, writers));
  // Not while looking for the newest: what has expired at one moment has one base, of which the newest counts for all.
  const newest = all.reduce((best, next) => (isNewerBase(next.base, best.base) ? next : best));
  const known = all.filter(({ base }) => sameBase(base, newest.base)).reduce(joined);
  const unaware = all.filter(({ base, counter }) => counter !== undefined && isUnaware(base, newest.base));
  const start = unaware.length > 0 ? countedFrom(known, now) : undefined;
  if (start === undefined) return known;
  const version = unaware[0].version.hlc > known.version.hlc ? unaware[0].version : known.version;
  return { ...unaware.reduce(joined, start), version };
}

/** The same as increments go on from it; undefined where it is text that is no integer, or with `mayBeFraction` no plain decimal. */
export function countedFrom(
  shown: Together,
  now: number,
  mayBeFraction = false,
): (Together & { readonly counter: Counter }) | undefined {
  const { version, base, counter } = shown;
  if (counter !== undefined) return { version, base, counter, expireAt: shown.expireAt };
  if (isGone(version, now)) return { ...shown, counter: { value: 0, base, shares: [] }, expireAt: 0 };
  if (isCollection(version.type) || (chunksOf(version)?.length ?? 0) > LONGEST_NUMBER) return undefined;
  const value = countable(version.payload) ?? (mayBeFraction ? plainDecimal(version.payload) : undefined);
  return value === undefined ? undefined : { ...shown, counter: { value, base, shares: [] } };
}

function isGone(version: Version, now: number): boolean {
  return version.type === TOMBSTONE || hasExpired(version, now);
}

export function hasExpired({ expireAt }: Version, now: number): boolean {
  return expireAt !== 0 && expireAt <= now;
}

function byItself(version: Version, now: number, writers: WriterTable): Together {
  const { type, hlc, expireAt } = version;
  if (type === COUNTER && !hasExpired(version, now)) {
    const counter = decodeCounter(version.payload);
    return { version, base: counter.base, counter, expireAt };
  }
  // It tells of no delete, so it hides nothing that was written by who did not know of it.
  if (isNeverWritten(version)) return { version, base: nothingAt(hlc), counter: undefined, expireAt };
  // The sweeper makes a tombstone of what has expired, on each replica when it comes to it: that must make no difference here.
  const expiredAt = isGone(version, now) ? expireAt : 0;
  const isKept = version.stamps !== undefined && (expiredAt !== 0 || writtenAt(version) !== hlc);
  const base = isKept
    ? keptBase(writtenAt(version), expiredAt)
    : { hlc, writer: writers.id(version.writer), expiredAt };
  return { version, base, counter: undefined, expireAt };
}

function joined(a: Together, b: Together): Together {
  if (b.counter === undefined) return a;
  if (a.counter === undefined) return b;
  return { ...a, counter: joinCounters(a.counter, b.counter), expireAt: earlier(a.expireAt, b.expireAt) };
}

function earlier(a: number, b: number): number {
  if (a === 0 || b === 0) return a + b;
  return Math.min(a, b);
}

/** The collection that a client sees of a key; undefined where it sees none. */
export function visibleCollection(
  record: KeyRecord | null,
  now: number,
  writers: WriterTable,
): United | undefined {
  if (record === null) return undefined;
  if (!mayBeTogether(record)) {
    const newest = visible(record, now, writers);
    if (newest === undefined || !isCollection(newest.type)) return undefined;
    const collection = collectionOf(newest, writers);
    return { newest, expireAt: newest.expireAt, collection, resolved: [] };
  }
  const shown = ofAll(record.siblings, now, writers);
  return shown !== undefined && 'resolved' in shown ? shown : undefined;
}

function visibleOfAll(siblings: readonly Version[], now: number, writers: WriterTable): Version | undefined {
  const shown = ofAll(siblings, now, writers);
  if (shown === undefined || !('resolved' in shown)) return shown;
  const { newest, expireAt, collection } = shown;
  return collectionVersion(newest, newest.type as CollectionType, expireAt, collection, writers);
}

/** The newest collection, if it is newer than all texts; and what these make together, which shows if the collections leave nothing. */
function contenders(
  siblings: readonly Version[],
  now: number,
  writers: WriterTable,
): { readonly text: Version | undefined; readonly newest: Version | undefined } {
  // With all that is gone: that hides older texts, whatever it was.
  const texts = siblings.filter((version) => !isCollection(version.type) || hasExpired(version, now));
  const text = texts.length === 0 ? undefined : visibleTogether(texts, now, writers);
  const newest = siblings.find((version) => isCollection(version.type) && !hasExpired(version, now));
  const isHidden = newest !== undefined && text !== undefined && writtenAt(text) > writtenAt(newest);
  return { text, newest: isHidden ? undefined : newest };
}

/** Among texts and collections the newer counts: of all that are texts, or of all collections of the newest one's type. */
function ofAll(
  versions: readonly Version[],
  now: number,
  writers: WriterTable,
): Version | United | undefined {
  const siblings = reconciled(versions, writers);
  if (!hasCollections(siblings)) return visibleTogether(siblings, now, writers);
  if (siblings.some(isHead)) return presenceOfAll(siblings, now, writers);
  const { text, newest } = contenders(siblings, now, writers);
  return (newest && unite(siblings, newest, now, writers, (some) => oneOf(some, now, writers))) ?? text;
}

function presenceOfAll(versions: readonly Version[], now: number, writers: WriterTable): Version | undefined {
  const siblings = reconciled(versions, writers);
  const { text, newest } = contenders(siblings, now, writers);
  if (newest === undefined || !hasElements(siblings, newest, now, writers)) return text;
  return withoutPayload(newest, earliestExpiry(partiesOf(siblings, newest, now).alive));
}

/** By the siblings, before all expiries. Counts need the same answer when a record comes and when it goes, even if a page fails in between. */
const haveElements = new WeakMap<readonly Version[], boolean>();

function hasElements(
  siblings: readonly Version[],
  newest: Version,
  now: number,
  writers: WriterTable,
): boolean {
  const { alive, cut } = partiesOf(siblings, newest, now);
  // Who walks over the disk does not see which fields have expired, nor what an expiry has ended since the heads were written.
  if (alive.some(isHead)) return !alive.some(isEmptiedHead) && alive.some(({ hlc }) => hlc >= cut);
  let isSo = now === BEFORE_ALL_EXPIRIES ? haveElements.get(siblings) : undefined;
  try {
    isSo ??= leavesAnything(siblings, newest, now, writers, (some) => oneOf(some, now, writers));
  } catch (error) {
    // The store has noted the damage.
    if (!(error instanceof UnreadablePage)) throw error;
    isSo = true;
  }
  if (now === BEFORE_ALL_EXPIRIES) haveElements.set(siblings, isSo);
  return isSo;
}

function withoutPayload({ writer, hlc, type, stamps }: Version, expireAt: number): Version {
  return withStamps<Version>({ writer, hlc, type, expireAt, payload: '' }, stamps);
}

/** Of one element's versions: what each has added counts, otherwise the newest. */
function oneOf(versions: readonly Version[], now: number, writers: WriterTable): Version {
  const { version, counter, expireAt } = together(versions, now, writers);
  if (counter === undefined) return version;
  return { ...version, type: COUNTER, expireAt, payload: encodeCounter(counter) };
}

function visibleTogether(
  siblings: readonly Version[],
  now: number,
  writers: WriterTable,
): Version | undefined {
  const { version, counter, expireAt } = ofReconciled(siblings, now, writers);
  if (counter !== undefined) return shownAs(version, textOfCounter(counter), expireAt);
  return isGone(version, now) ? undefined : version;
}

/** Whether it may count together with others. */
function isMerged({ type }: Version): boolean {
  return type >= COUNTER;
}

/** Whether anybody has added to it: a string of digits is a counter already when it has only got another expiry. */
export function isCounted(version: Version): boolean {
  return version.type === COUNTER && decodeCounter(version.payload).shares.length > 0;
}

/** Without the tombstones that hide nothing: those are no versions of a key that anybody has made. */
export function written(versions: readonly Version[]): readonly Version[] {
  return versions.some(isNeverWritten) ? versions.filter((version) => !isNeverWritten(version)) : versions;
}

function shownAs({ writer, hlc, stamps }: Version, payload: string, expireAt: number): Version {
  return { writer, hlc, type: STRING, expireAt, payload, stamps };
}
