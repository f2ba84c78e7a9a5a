import { fnv1a, mix, type WriterTable } from '../writers.js';
import { ageOf, elementBytes } from './collection.js';
import type { Element } from './element.js';
import type { Measure, Signing } from './sorted-tree.js';

/** What is known of many elements together. */
export interface Sum {
  /** That they take in an encoded collection. */
  readonly bytes: number;
  /** Changes with every element that comes, goes or changes. */
  readonly checksum: number;
  /** The oldest reading, as in `encodeCollection`; 0 where there is no element. */
  readonly oldest: number;
  /** No element's dot has a higher reading. */
  readonly newest: number;
  /** The first expiry, Unix ms; 0: none expires. */
  readonly firstExpiry: number;
  /** Who has written any of them. */
  readonly writers: readonly number[];
}

/** Two sums over the names and dots of elements, equal on all nodes. They are stored and sent: frozen. */
export type Signature = readonly [a: number, b: number];

export function signing(writers: WriterTable): Signing<Element, Signature> {
  return {
    ofItems(elements) {
      let a = 0;
      let b = 0;
      for (const { name, writer, hlc } of elements) {
        const hash = fnv1a(name);
        a = (a + mix(writers.hashA[writer] ^ hash, hlc)) | 0;
        b = (b + mix(writers.hashB[writer] + hash, hlc)) | 0;
      }
      return [a >>> 0, b >>> 0];
    },
    join: (sums) => [
      sums.reduce((all, [a]) => (all + a) >>> 0, 0),
      sums.reduce((all, [, b]) => (all + b) >>> 0, 0),
    ],
  };
}

function sumOf(elements: readonly Element[]): Sum {
  let bytes = 0;
  let checksum = 0;
  let oldest = 0;
  let newest = 0;
  let firstExpiry = 0;
  const writers: number[] = [];
  for (const element of elements) {
    const { name, hlc, writer, expireAt } = element;
    bytes += elementBytes(name, element);
    checksum = (checksum + Math.imul(hlc | 0, 0x9e3779b1) + Math.floor(hlc / 2 ** 32)) | 0;
    oldest = least(oldest, ageOf(element));
    newest = Math.max(newest, hlc);
    firstExpiry = least(firstExpiry, expireAt);
    if (writers[0] !== writer && !writers.includes(writer)) writers.push(writer);
  }
  return { bytes, checksum, oldest, newest, firstExpiry, writers };
}

function joined(sums: readonly Sum[]): Sum {
  let bytes = 0;
  let checksum = 0;
  let oldest = 0;
  let newest = 0;
  let firstExpiry = 0;
  let { writers } = sums[0];
  for (const sum of sums) {
    bytes += sum.bytes;
    checksum = (checksum + sum.checksum) | 0;
    oldest = least(oldest, sum.oldest);
    newest = Math.max(newest, sum.newest);
    firstExpiry = least(firstExpiry, sum.firstExpiry);
    writers = united(writers, sum.writers);
  }
  return { bytes, checksum, oldest, newest, firstExpiry, writers };
}

/** What is known of the others does not depend on `gone`, unless it was the oldest, say. */
function exchanged(all: Sum, gone: Sum, come: Sum): Sum | undefined {
  const { writers } = all;
  const isKept = (writer: number): boolean => writers.length === 1 || come.writers.includes(writer);
  if (!gone.writers.every(isKept)) return undefined;
  if (isLost(all.oldest, gone.oldest, come.oldest)) return undefined;
  if (isLost(all.firstExpiry, gone.firstExpiry, come.firstExpiry)) return undefined;
  return {
    bytes: all.bytes - gone.bytes + come.bytes,
    checksum: (all.checksum - gone.checksum + come.checksum) | 0,
    oldest: least(all.oldest, come.oldest),
    newest: Math.max(all.newest, come.newest),
    firstExpiry: least(all.firstExpiry, come.firstExpiry),
    writers: united(writers, come.writers),
  };
}

function united(some: readonly number[], more: readonly number[]): readonly number[] {
  let all = some;
  for (const writer of more) if (all[0] !== writer && !all.includes(writer)) all = [...all, writer];
  return all;
}

/** The least of all has gone, and the next one is not known. */
function isLost(all: number, gone: number, come: number): boolean {
  return gone !== 0 && gone === all && (come === 0 || come > gone);
}

export const SUM: Measure<Element, Sum> = { ofItems: sumOf, join: joined, exchanged };

/** 0 stands for none. */
function least(a: number, b: number): number {
  if (a === 0 || b === 0) return a + b;
  return a < b ? a : b;
}
