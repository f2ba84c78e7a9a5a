// The data of a Redis module in a dump or an RDB file: the id of its type, and then tagged numbers and
// strings.

import type { Text } from '../../table/index.js';
import { Output } from '../output.js';
import { Damage, type Reader, type Reading } from '../reader.js';

/** The alphabet of module type names. Each letter is stored as a six-bit index into it. */
const NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
/** Estimated memory that a part takes besides its string. */
const PART_BYTES = 32;

/** The tags that precede each part. */
const TAG = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

/** A bigint stands for an integer of 64 bits, and a number for a float. */
type Part = bigint | number | string;

export interface ModuleType {
  readonly name: string;
  /** The version of the encoding. */
  readonly version: number;
}

export function nameIn(bits: bigint, letters: number): string {
  const letter = (i: number): string => NAME_LETTERS[Number((bits >> BigInt(6 * (letters - 1 - i))) & 63n)];
  return Array.from({ length: letters }, (_, i) => letter(i)).join('');
}

/** An id holds nine letters and a ten-bit version. */
export function moduleId({ name, version }: ModuleType): bigint {
  const letters = [...name].reduce((bits, letter) => (bits << 6n) | BigInt(NAME_LETTERS.indexOf(letter)), 0n);
  return (letters << 10n) | BigInt(version);
}

export function* readModuleType(reader: Reader): Reading<ModuleType> {
  const id = BigInt(yield* reader.unsigned());
  return { name: nameIn(id >> 10n, 9), version: Number(id & 1023n) };
}

function* readParts(reader: Reader, take: (part: Part) => void): Reading<void> {
  for (let tag = yield* reader.length(); tag !== TAG.end; tag = yield* reader.length()) {
    if (tag === TAG.signed || tag === TAG.unsigned) take(BigInt(yield* reader.unsigned()));
    else if (tag === TAG.float) take((yield* reader.take(4)).readFloatLE());
    else if (tag === TAG.double) take((yield* reader.take(8)).readDoubleLE());
    else if (tag === TAG.string) take(yield* reader.string());
    else throw new Damage(`a module's data has a part of the unknown kind ${tag}`);
  }
}

/** Returns whether the data has a non-empty string. That of an unused module has none. */
export function* skipModuleData(reader: Reader): Reading<boolean> {
  let hasText = false;
  yield* readParts(reader, (part) => {
    hasText ||= typeof part === 'string' && part !== '';
  });
  return hasText || reader.isTooLarge;
}

/** Reads to the end of the data. All parts together must be within the reader's limit for one string. */
export function* readModuleData(reader: Reader): Reading<ModuleData> {
  const parts: Part[] = [];
  let bytes = 0;
  yield* readParts(reader, (part) => {
    reader.budget?.hold(PART_BYTES);
    bytes += PART_BYTES + (typeof part === 'string' ? part.length : 0);
    reader.isTooLarge ||= bytes > reader.mostBytes;
    if (!reader.isTooLarge) parts.push(part);
  });
  return new ModuleData(parts);
}

/** Hands out the parts in order, and throws `Damage` if the next one is not of the expected kind. */
export class ModuleData {
  private at = 0;

  constructor(private readonly parts: readonly Part[]) {}

  /** The data of an unused module has no string. */
  get hasString(): boolean {
    return this.parts.some((part) => typeof part === 'string');
  }

  unsigned(): number {
    return Number(this.next('bigint'));
  }

  signed(): bigint {
    return BigInt.asIntN(64, this.next('bigint') as bigint);
  }

  double(): number {
    return this.next('number') as number;
  }

  string(): string {
    return this.next('string') as string;
  }

  /** Returns all integers and floats up to the next string. */
  numbers(): number[] {
    const numbers: number[] = [];
    while (typeof (this.parts[this.at] ?? '') !== 'string') numbers.push(Number(this.parts[this.at++]));
    return numbers;
  }

  /** Reads `count` items. By default the count precedes them. */
  list<T>(read: () => T, count = this.unsigned()): T[] {
    if (count > this.parts.length - this.at) throw new Damage("its module's data ends too early");
    return Array.from({ length: count }, read);
  }

  expectEnd(): void {
    if (this.at < this.parts.length) throw new Damage("its module's data goes on after its end");
  }

  private next(kind: 'bigint' | 'number' | 'string'): Part {
    const part = this.parts[this.at++];
    if (typeof part !== kind)
      throw new Damage(`part ${this.at} of its module's data is missing or misplaced`);
    return part;
  }
}

/**
 * Encodes a module's data as a list of texts. Long strings are not read, so they can be written in slices.
 */
export class ModuleOutput {
  private readonly texts: Text[] = [];
  private readonly out = new Output();

  constructor(id: bigint) {
    this.out.unsigned(id);
  }

  unsigned(...numbers: readonly number[]): void {
    for (const number of numbers) {
      this.out.byte(TAG.unsigned);
      this.out.length(number);
    }
  }

  double(number: number): void {
    const bytes = Buffer.allocUnsafe(8);
    bytes.writeDoubleLE(number);
    this.out.byte(TAG.double);
    this.out.raw(bytes.latin1Slice());
  }

  string(text: Text): void {
    this.out.byte(TAG.string);
    this.out.length(text.length);
    this.texts.push(this.out.takeText(), text);
  }

  end(): readonly Text[] {
    this.out.byte(TAG.end);
    return [...this.texts, this.out.takeText()];
  }
}
