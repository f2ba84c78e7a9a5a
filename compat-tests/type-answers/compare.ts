import { isDeepStrictEqual } from 'node:util';
import { groupsOf, type Value } from './values.js';

export interface Outcome {
  readonly reply?: Value;
  readonly error?: string;
}

/** Loosens the comparison of one reply. The types of RESP must agree all the same. */
export interface Leeway {
  /** The top array, and the sources of a group, may come in any order. */
  readonly unordered?: true;
  /** So may the lists under these fields. */
  readonly anyOrder?: readonly string[];
  /** These fields need only have the same type. */
  readonly ignore?: readonly string[];
  /** Numbers in strings and doubles may differ by `TOLERANCE`. */
  readonly close?: true;
  /** Bounds for each number, which come from the true data. */
  readonly between?: readonly (readonly [low: number, high: number] | null)[];
  /** The reply has the time of the recording. */
  readonly now?: true;
  /** The reply is a dump, or depends on chance alone. */
  readonly any?: true;
  /** Items of equal counts may come in any order. It is 2 if each item has its count, and otherwise 1. */
  readonly ties?: 1 | 2;
  /** The list has the same length, and begins with these items. */
  readonly first?: readonly string[];
  /** Redis is at fault, and this is the right answer. */
  readonly or?: Outcome;
}

const TOLERANCE = 1e-7;
/** A greater integer in a reply with `now` is a time. */
const LEAST_TIME = 1.7e12;
const CLOCK_TOLERANCE_MS = 60_000;

/** Returns the reply that RingKV must give. */
export function wanted(outcome: Outcome, { or }: Leeway = {}): Value {
  const { error, reply } = or ?? outcome;
  return error === undefined ? reply! : { error };
}

export function agrees(want: Value, got: Value, how: Leeway = {}): boolean {
  if (typeOf(want) !== typeOf(got)) return false;
  if (typeOf(want) === 'error') return isDeepStrictEqual(want, got);
  if (how.any) return true;
  const [wants, gots] = [listOf(want), listOf(got)];
  const all = (fits: (item: Value, i: number) => boolean): boolean =>
    wants.length === gots.length && gots.every(fits);
  if (how.now) return all((item, i) => (isTime(wants[i]) ? isNow(item) : isDeepStrictEqual(wants[i], item)));
  if (how.between) return all((item, i) => isWithin(wants[i], item, how.between![i]));
  if (how.first) return all((item, i) => i >= how.first!.length || item === how.first![i]);
  if (how.ties) {
    const haveSameCounts = how.ties === 1 || all((item, i) => i % 2 === 0 || item === wants[i]);
    return (
      haveSameCounts && isEqual(sorted(groupsOf(wants, how.ties)), sorted(groupsOf(gots, how.ties)), false)
    );
  }
  const [a, b] = [want, got].map((value) => {
    const form = normalized(value, how);
    return how.unordered && isList(form) ? sorted(form, (item) => listOf(item)[0]) : form;
  });
  return isEqual(a, b, how.close === true);
}

function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

function listOf(value: Value): readonly Value[] {
  return isList(value) ? value : [value];
}

function typeOf(value: Value): string {
  if (value === null || isList(value)) return value === null ? 'null' : 'array';
  if (typeof value !== 'object') return typeof value;
  return 'hex' in value ? 'string' : Object.keys(value)[0];
}

/** Returns the content of a simple string, a double, a set or a map. Other values stay as they are. */
function contentOf(value: Value): Value {
  return ['simple', 'double', 'set', 'map'].includes(typeOf(value)) ? Object.values(value!)[0] : value;
}

function numberIn(value: Value): number {
  return Number(String(contentOf(value)).replace(/^(-?)inf$/, '$1Infinity'));
}

function isTime(value: Value): value is number {
  return typeof value === 'number' && value > LEAST_TIME;
}

function isNow(value: Value): boolean {
  return isTime(value) && Math.abs(value - Date.now()) < CLOCK_TOLERANCE_MS;
}

function isWithin(want: Value, got: Value, bounds: readonly number[] | null): boolean {
  if (isDeepStrictEqual(want, got)) return true;
  return !!bounds && typeOf(want) === typeOf(got) && numberIn(got) >= bounds[0] && numberIn(got) <= bounds[1];
}

function sorted(items: readonly Value[], keyOf = (item: Value): Value => item): Value[] {
  const text = (item: Value): string => JSON.stringify(keyOf(item)) ?? '';
  return items.toSorted((a, b) => Number(text(a) > text(b)) - Number(text(a) < text(b)));
}

/** Sorts the parts that have no order, and blanks the ignored fields. RESP2 has a name before each field. */
function normalized(value: Value, how: Leeway): Value {
  if (isList(value))
    return value.map((item, i) => (i % 2 ? field(value[i - 1], item, how) : normalized(item, how)));
  if (value === null || typeof value !== 'object') return value;
  if ('set' in value) return { set: sorted(value.set) };
  if (!('map' in value)) return value;
  const pairs = value.map.map(([name, item]) => [name, field(name, item, how)]);
  return { map: sorted(pairs, (pair) => listOf(pair)[0]).map(listOf) };
}

function field(name: Value, item: Value, how: Leeway): Value {
  const title = contentOf(name);
  if (how.ignore?.some((ignored) => ignored === title)) return typeOf(item);
  if (how.unordered && title === '__source__' && typeof item === 'string')
    return item.split(',').sort().join();
  const hasNoOrder = how.anyOrder?.some((one) => one === title) || (how.unordered && title === 'sources');
  return hasNoOrder && isList(item) ? sorted(item) : normalized(item, how);
}

function isEqual(a: Value, b: Value, isLoose: boolean): boolean {
  if (isDeepStrictEqual(a, b)) return true;
  if (!isLoose || typeOf(a) !== typeOf(b)) return false;
  const [left, right] = [contentOf(a), contentOf(b)];
  if (isList(left) && isList(right))
    return left.length === right.length && left.every((item, i) => isEqual(item, right[i], true));
  if (typeof left !== 'string' || typeof right !== 'string') return false;
  const [x, y] = [numberIn(a), numberIn(b)];
  // The same number in another spelling is a difference of format, and not of rounding.
  return (
    x !== y && Number.isFinite(x - y) && Math.abs(x - y) <= TOLERANCE * Math.max(1, Math.abs(x), Math.abs(y))
  );
}
