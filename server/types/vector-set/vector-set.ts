import { NamedElements } from '../../../storage/values/index.js';
import { bytesOf } from './floats.js';
import {
  ATTRIBUTES,
  decodeHeader,
  decodeVector,
  encodeHeader,
  encodeVector,
  endOf,
  HEADER,
  type Header,
  MATRIX_ROW,
  matrixRowName,
  matrixRowOf,
  type StoredVector,
  VECTOR,
  VECTORS_END,
} from './layout.js';
import { standardRow } from './projection.js';

export interface Member {
  readonly name: string;
  readonly vector: StoredVector;
  /** Empty if the member has none. */
  readonly attributes: string;
}

/** A working copy of a vector set. Like its `elements`, it must not be edited during a walk. */
export class VectorSet {
  readonly header: Header;

  constructor(readonly elements: NamedElements) {
    this.header = decodeHeader(elements.get(HEADER)!);
  }

  static create(header: Header): VectorSet {
    const elements = new NamedElements();
    elements.set(HEADER, encodeHeader(header));
    return new VectorSet(elements);
  }

  get size(): number {
    return this.elements.count(VECTOR, VECTORS_END);
  }

  get attributeCount(): number {
    return this.elements.count('', endOf(ATTRIBUTES));
  }

  has(name: string): boolean {
    return this.elements.get(VECTOR + name) !== undefined;
  }

  vectorOf(name: string): StoredVector | undefined {
    const payload = this.elements.get(VECTOR + name);
    return payload === undefined ? undefined : decodeVector(payload);
  }

  attributesOf(name: string): string | undefined {
    return this.elements.get(ATTRIBUTES + name);
  }

  /** Yields the members in the order of their names, from this name on. */
  *members(from = ''): Generator<Member, void> {
    const allAttributes = this.elements.ascending(ATTRIBUTES + from, endOf(ATTRIBUTES));
    let next = allAttributes.next().value;
    for (const element of this.elements.ascending(VECTOR + from, VECTORS_END)) {
      const name = element.name.slice(1);
      let attributes = '';
      if (next && next.name.slice(1) === name) {
        attributes = next.payload;
        next = allAttributes.next().value;
      }
      yield { name, vector: decodeVector(element.payload), attributes };
    }
  }

  setVector(name: string, vector: StoredVector): void {
    this.elements.set(VECTOR + name, encodeVector(vector));
  }

  /** An empty text deletes the attributes. As in Redis, a member that `isNew` keeps it instead. */
  setAttributes(name: string, text: string, isNew = false): void {
    if (text === '' && !isNew) this.elements.delete(ATTRIBUTES + name);
    else this.elements.set(ATTRIBUTES + name, text);
  }

  remove(name: string): void {
    this.elements.delete(ATTRIBUTES + name);
    this.elements.delete(VECTOR + name);
  }

  /** Returns a row of REDUCE's matrix, as floats of four bytes. */
  matrixRow(row: number): string {
    return this.elements.get(matrixRowName(row)) ?? bytesOf(standardRow(row, this.header.inputDimensions));
  }

  setMatrixRow(row: number, bytes: string): void {
    if (bytes !== this.matrixRow(row)) this.elements.set(matrixRowName(row), bytes);
  }

  /** Yields the rows that differ from the standard ones. Only a payload of Redis can bring such rows. */
  *foreignRows(): Generator<readonly [row: number, bytes: string], void> {
    for (const { name, payload } of this.elements.ascending(MATRIX_ROW, endOf(MATRIX_ROW)))
      yield [matrixRowOf(name), payload];
  }
}
