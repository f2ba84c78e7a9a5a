import {
  type Collection,
  type Context,
  collectionOf,
  contextDominates,
  contextIn,
  isCollection,
  joinContexts,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  lastMove,
  NAMED_ONLY,
  type Version,
  type WriterTable,
} from '../../storage/values/index.js';

const NOTHING: Context = [];

/**
 * Once all replicas hold the same, a record forgets the writers of whom it has no version left (`tombstone-collector.ts`), though elements of theirs
 * may be in its collection. The version that removes the last of these has to say so by the record's context: a replica that is away still holds them, and
 * would hand them back as soon as nothing tells of their writer. What it has to say; `next` takes the place of all that `record` holds.
 */
export function removedOfForgotten(
  record: KeyRecord,
  next: Pick<Version, 'type' | 'payload'>,
  writers: WriterTable,
): Context {
  let removed = NOTHING;
  for (const version of record.siblings) {
    if (!isCollection(version.type)) continue;
    const elementsContext =
      version instanceof LargeVersion ? version.collection.context : contextIn(version.payload, writers);
    if (contextDominates(record.context, elementsContext)) continue;
    const gone = writersOf(collectionOf(version, writers), writers);
    if (isCollection(next.type))
      for (const writer of writersOf(collectionOf(next, writers), writers)) gone.delete(writer);
    const told = elementsContext.filter(
      (_, i) => gone.has(elementsContext[i & ~1]) && elementsContext[i | 1] > NAMED_ONLY,
    );
    if (told.length > 0) removed = joinContexts(removed, told, writers);
  }
  return removed;
}

/** The writers whose dots the elements have. The dot of a move stands for inherited elements. */
export function writersOf({ elements, context }: Collection, writers: WriterTable): Set<number> {
  const all = new Set(
    elements instanceof LargeElements
      ? elements.sum.writers
      : Array.from(elements, ([, { writer }]) => writer),
  );
  const move = lastMove([context], writers);
  return move === undefined ? all : all.add(move.writer);
}
