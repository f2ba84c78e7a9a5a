import {
  collectionOf,
  type ElementMap,
  HASH,
  JSON_DOCUMENT,
  type KeyRecord,
  LargeElements,
  memoryOf,
  textOf,
  type Version,
  visible,
  type WriterTable,
} from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { parseStored, treeBytesOf } from '../json/index.js';
import type { HashFields, IndexDefinition, Source } from '../search/index.js';

/** The memory of a decoded field, beyond its bytes. */
const FIELD_OVERHEAD = 120;

/** The fields of a stored hash. Those of a large one are read from its pages when they are asked for. */
class StoredHash implements HashFields {
  constructor(
    private elements: ElementMap,
    private readonly bytes: number,
    private readonly mostBytes: number,
  ) {}

  get(field: string): string | undefined {
    const element = this.elements.get(field);
    return element && textOf(element)!;
  }

  *[Symbol.iterator](): Iterator<[string, string]> {
    for (const [field, element] of this.all()) yield [field, textOf(element)!];
  }

  private all(): ElementMap {
    if (this.bytes > this.mostBytes) throw tooLarge(this.mostBytes);
    return this.elements;
  }

  detach(fields: readonly string[] | undefined): number {
    if (!(this.elements instanceof LargeElements)) return this.bytes + this.elements.size * FIELD_OVERHEAD;
    const kept = new Map(fields === undefined ? this.all() : []);
    for (const field of fields ?? []) {
      const element = this.elements.get(field);
      if (element !== undefined) kept.set(field, element);
    }
    this.elements = kept;
    return [...kept].reduce(
      (sum, [field, one]) => sum + field.length + one.payload.length + FIELD_OVERHEAD,
      0,
    );
  }
}

export function typeOf({ on }: IndexDefinition): Version['type'] {
  return on === 'HASH' ? HASH : JSON_DOCUMENT;
}

/** Returns the value that clients see at `now`, or undefined if there is none of the index's type. */
export function sourceOf(
  definition: IndexDefinition,
  record: KeyRecord | null,
  now: number,
  writers: WriterTable,
  mostBytes = Number.POSITIVE_INFINITY,
): Source | undefined {
  const version = visible(record, now, writers);
  if (version?.type !== typeOf(definition)) return undefined;
  if (version.type === HASH)
    return { hash: new StoredHash(collectionOf(version, writers).elements, memoryOf(version), mostBytes) };
  const text = version.payload;
  return { json: parseStored(text), text };
}

/**
 * Reads these fields of a source, or all, because pages stay readable only for a while. Returns the memory
 * that the source then takes.
 */
export function detach(source: Source, fields: readonly string[] | undefined): number {
  if ('hash' in source) return (source.hash as StoredHash).detach(fields);
  return source.text!.length + treeBytesOf(source.text!);
}

export function tooLarge(mostBytes: number): Refusal {
  return new Refusal(
    `ERR the result takes more than ${mostBytes} bytes of memory: ask for less, or see max-command-memory`,
  );
}
