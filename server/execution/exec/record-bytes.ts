// Measures the memory of records and of changes to them, for `WorkingSet`.

import type { Operation } from '../../../cluster/replication/index.js';
import {
  CHUNKS,
  ELEMENT_OVERHEAD,
  type KeyRecord,
  type LargeElements,
  LargeVersion,
  type RangeWrite,
  SingleRecord,
} from '../../../storage/values/index.js';
import { ahead, type Edit } from '../../services/table/index.js';

/**
 * A large collection or a string stored in chunks counts as a value of this many bytes. `WorkingSet` counts
 * its contents when they are used.
 */
const LARGE_COLLECTION_BYTES = 1024;

/** The bytes of values that a loaded record keeps in memory. */
export function loadedBytes(record: KeyRecord | null | undefined): number {
  if (record instanceof SingleRecord) return record.payload.length;
  let bytes = 0;
  for (const version of record?.siblings ?? [])
    bytes += version instanceof LargeVersion ? LARGE_COLLECTION_BYTES : version.payload.length;
  return bytes;
}

/** The memory needed to load the saved leaf pages that these edits touch. */
export function pagesOf(large: LargeElements, edits: readonly Edit[]): number {
  if (large.home === undefined) return 0;
  const pages = new Set<number>();
  let bytes = 0;
  const names = edits.filter((edit) => 'name' in edit).map(({ name }) => name);
  for (const name of names.length > 1 ? ahead({ large }, names) : names) {
    const { home, page, weight, size } = large.tree.nodeFor(large.placeOf(name), 0);
    if (home === undefined || pages.has(page)) continue;
    pages.add(page);
    bytes += weight + size * ELEMENT_OVERHEAD;
  }
  return bytes;
}

/**
 * Estimates the bytes that these patches write: their own length, plus one whole chunk for each chunk in
 * which a patch begins.
 */
export function bytesOfChunks(patches: readonly RangeWrite[]): number {
  const firsts = new Set(patches.map(([offset]) => Math.floor(offset / CHUNKS.bytes)));
  return patches.reduce((sum, [, bytes]) => sum + bytes.length, firsts.size * CHUNKS.bytes);
}

/** The large values as they were before the run, by their `family`, which a rename does not change. */
export function originalsOf({ places }: Operation): Map<object, LargeElements> {
  const originals = new Map<object, LargeElements>();
  for (const { record } of places)
    for (const version of record?.siblings ?? [])
      if (version instanceof LargeVersion)
        originals.set(version.collection.elements.family, version.collection.elements);
  return originals;
}

/** The bytes of a written record. Of a large value, only the new elements or chunks count. */
export function newBytes(record: KeyRecord | null, originals: ReadonlyMap<object, LargeElements>): number {
  let bytes = 0;
  for (const version of record?.siblings ?? []) {
    if (!(version instanceof LargeVersion)) {
      bytes += version.payload.length;
      continue;
    }
    const { elements } = version.collection;
    // Reading the sum also makes the tree let go of the elements that were replaced.
    const all = elements.sum.bytes;
    const original = originals.get(elements.family);
    if (original === undefined) bytes += all;
    else
      for (const { name, element } of original.differencesTo(elements))
        if (element !== undefined) bytes += name.length + element.payload.length;
  }
  return bytes;
}
