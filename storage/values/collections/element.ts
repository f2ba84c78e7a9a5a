import type { Stamps, Version } from '../key-record.js';
import type { VersionType } from '../version-type.js';
import { countWork } from '../work.js';
import { fnv1a } from '../writers.js';
import { elementBytes } from './collection.js';
import type { Order } from './tree-edit.js';

/** Where an element stands: by a hash of its name, and those of a list, whose names are positions, by the name alone. */
export interface Place {
  /** 31 bits; 0 in a list. */
  readonly hash: number;
  readonly name: string;
}

/** An element of a large collection. */
export class Element implements Version, Place {
  /** Few elements have stamps, and the others have no room for them. */
  declare stamps?: Stamps;

  constructor(
    readonly name: string,
    readonly hash: number,
    readonly writer: number,
    readonly hlc: number,
    readonly type: VersionType,
    readonly expireAt: number,
    readonly payload: string,
    stamps?: Stamps,
  ) {
    if (stamps !== undefined) this.stamps = stamps;
  }
}

/** An element that differs; without one it is gone. */
export interface Difference {
  readonly name: string;
  readonly element: Element | undefined;
}

/** What an element takes in memory beside its name and its value, more than in `payload`: measured. */
export const ELEMENT_OVERHEAD = 120;

export const BY_PLACE: Order<Place, Element> = { compare: byPlace, weigh: bytesIn };

export function byPlace(a: Place, b: Place): number {
  countWork();
  if (a.hash !== b.hash) return a.hash - b.hash;
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}

export function bytesIn(element: Element | undefined): number {
  return element === undefined ? 0 : elementBytes(element.name, element);
}

export function hashOf(name: string, areByName: boolean): number {
  return areByName ? 0 : fnv1a(name) >>> 1;
}

/** The indexes of so many names of a hash, set or sorted set, in the order in which they lie in its pages. */
export function pageOrder(count: number, nameAt: (index: number) => string): Uint32Array {
  const sorted = new BigUint64Array(count);
  for (let i = 0; i < count; i++) sorted[i] = (BigInt(hashOf(nameAt(i), false)) << 32n) | BigInt(i);
  return Uint32Array.from(sorted.sort(), (both) => Number(BigInt.asUintN(32, both)));
}

/** A dot names one version for ever; but what readers make of concurrent versions has the dot of one of them. */
export function isSame(a: Element, b: Element): boolean {
  return a.hlc === b.hlc && a.writer === b.writer && a.payload === b.payload;
}
