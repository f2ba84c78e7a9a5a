import {
  advanced,
  type Collection,
  type CollectionType,
  type Context,
  changed,
  collectionVersion,
  contextDominates,
  type Dot,
  type ElementMap,
  encodeCollection,
  gathered,
  joinContexts,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  LIST,
  makeRecord,
  naming,
  ordered,
  STRING,
  TOMBSTONE,
  type Version,
  visibleCollection,
  type WriterTable,
  withMove,
  withStamps,
} from '../../storage/values/index.js';
import { writersOf } from './forgotten-writers.js';
import { type Addition, type Content, incremented, rewritten, unchanged } from './increment.js';
import { ListPositions, type Place } from './list-positions.js';
import { KEEP_EXPIRY, type NewDot, newStamps } from './new-stamps.js';

/** What happens to one element. With a name alone it stays as it is, and is there again for whoever removes it meanwhile: see `neededEdits`. */
interface Change {
  readonly name: string;
  /** A new payload, a number added to what it holds, or null: it is removed. Without it the element keeps what it holds. */
  readonly to?: string | { readonly add: Addition } | null;
  /** When it expires, Unix ms; 0 = never; or KEEP_EXPIRY. Without it a new payload never does, and the rest expires when it did. */
  readonly expireAt?: number;
}

/** A new element of a list. */
interface Insertion {
  readonly at: Place;
  readonly to: string;
}

/** What was kept together with others in one element gets one of its own, and is as old as that. */
interface Part {
  readonly name: string;
  readonly to: string;
  readonly partOf: string;
}

export type Edit = Change | Insertion | Part;

/**
 * Without the elements that are there already and are only added again. That has to be written where a replica is away, and may be removing what it
 * knows. Elsewhere nobody else changes the key, and the command changes nothing, as in Redis.
 */
export function neededEdits(edits: readonly Edit[], isReplicaAway: boolean): readonly Edit[] {
  return isReplicaAway || edits.every(changes) ? edits : edits.filter(changes);
}

function changes(edit: Edit): boolean {
  return edit.to !== undefined || ('expireAt' in edit && edit.expireAt !== undefined);
}

const EMPTY: Collection = { context: [], elements: new Map() };

/**
 * What takes the place of `record` when the version `dot`, above all the record has seen, changes some elements of its collection, or begins
 * one of that type. The expiry stays, unless `newExpiry` is given. Without an element there is no collection: what is left says what its writer had seen.
 * `kept`: all other elements of a large collection are removed first.
 */
export function edited(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  type: CollectionType,
  edits: readonly Edit[],
  writers: WriterTable,
  newExpiry?: number,
  kept?: readonly string[],
): Content {
  const { writer, hlc } = dot;
  const shown = visibleCollection(record, now, writers);
  const before = shown?.collection ?? EMPTY;
  const positions = new ListPositions(dot, writers);
  const isCut = kept !== undefined && before.elements instanceof LargeElements;
  const left = isCut ? before.elements.only(kept) : before.elements;
  const elements = changed(left, (draft) => {
    // Who removes one of several versions has not seen that they are one by now.
    for (const name of shown?.resolved ?? [])
      if (!isCut || left.has(name)) draft.set(name, { ...draft.get(name)!, writer, hlc });
    for (const edit of edits) {
      const name = 'at' in edit ? positions.next(edit.at) : edit.name;
      if (edit.to === null) draft.delete(name);
      else if ('partOf' in edit) draft.set(name, { ...draft.get(edit.partOf)!, payload: edit.to });
      else if (typeof edit.to === 'string' && !keepsExpiry(edit))
        draft.set(name, textElement(edit, edit.to, dot));
      else draft.set(name, elementOf(edit, draft.get(name), now, dot, writers));
    }
  });
  const context = contextOf(record, before, dot, writers);
  if (elements.size === 0) return tombstone(context, writers);
  const expireAt = newExpiry ?? shown?.expireAt ?? 0;
  const what = newExpiry === undefined ? 'value' : 'expiry';
  const stamps = newStamps(record, now, dot, { type, expireAt, payload: '' }, what, writers);
  const collection = { context, elements: ordered(elements, type) };
  return collectionVersion({ writer, hlc, stamps }, type, expireAt, collection, writers);
}

function keepsExpiry({ expireAt }: Partial<Change>): boolean {
  return expireAt === KEEP_EXPIRY;
}

/** Says which elements its writer had seen. */
function tombstone(context: Context, writers: WriterTable): Content {
  return { type: TOMBSTONE, payload: encodeCollection({ ...EMPTY, context }, writers), expireAt: 0 };
}

function textElement({ expireAt }: Partial<Change>, payload: string, { writer, hlc }: Dot): Version {
  return { writer, hlc, type: STRING, expireAt: expireAt ?? 0, payload };
}

/** Of what is added to, or keeps what it holds or its expiry. */
function elementOf(
  { to, expireAt }: Partial<Change>,
  before: Version | undefined,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): Version {
  const { writer, hlc } = dot;
  const record = before === undefined ? null : makeRecord([before.writer, before.hlc], [before]);
  if (typeof to === 'object' && to !== null)
    return { writer, hlc, ...incremented(record, now, dot, to.add, writers) };
  if (typeof to === 'string')
    return { writer, hlc, ...rewritten(record, now, dot, to, before?.expireAt ?? 0, writers) };
  const element = {
    writer,
    hlc,
    ...unchanged(record!, now, dot, writers),
    expireAt: expireAt ?? before!.expireAt,
  };
  if (expireAt === undefined) return element;
  return withStamps(element, newStamps(record, now, dot, element, 'expiry', writers));
}

/** A tombstone that hides the elements of `shown`, which its writer has seen, and no others. */
export function removed(
  record: KeyRecord | null,
  shown: Collection,
  dot: Dot,
  writers: WriterTable,
): Content {
  return tombstone(contextOf(record, shown, dot, writers), writers);
}

export type NewElement = readonly [name: string, payload: string, expireAt?: number];

/** A new collection of these elements in the place of all that `record` holds. */
export function begun(
  record: KeyRecord | null,
  dot: NewDot,
  type: CollectionType,
  elements: Iterable<NewElement>,
  expireAt: number,
  writers: WriterTable,
): Content {
  return begunWith(
    record,
    dot,
    type,
    gathered(versionsOf<never>(dot, type, elements, writers), type),
    expireAt,
    writers,
  );
}

/** The elements of a new collection with their dots; those of a list get new positions. A gap stays a gap. */
export function* versionsOf<Gap extends undefined>(
  dot: NewDot,
  type: CollectionType,
  elements: Iterable<NewElement | Gap>,
  writers: WriterTable,
): Generator<readonly [string, Version] | Gap, void> {
  const { writer, hlc } = dot;
  const positions = new ListPositions(dot, writers);
  for (const element of elements) {
    if (element === undefined) yield element;
    else {
      const version = { writer, hlc, type: STRING, expireAt: element[2] ?? 0, payload: element[1] } as const;
      yield [type === LIST ? positions.next('last') : element[0], version];
    }
  }
}

/** The same as `begun` for elements that have the dot already. */
export function begunWith(
  record: KeyRecord | null,
  dot: NewDot,
  type: CollectionType,
  own: ElementMap,
  expireAt: number,
  writers: WriterTable,
): Content {
  const { writer, hlc } = dot;
  const before = visibleCollection(record, 0, writers)?.collection ?? EMPTY;
  const context = contextOf(record, before, dot, writers);
  const stamps = newStamps(record, 0, dot, { type, expireAt, payload: '' }, 'all', writers);
  const collection = { context, elements: own };
  return collectionVersion({ writer, hlc, stamps }, type, expireAt, collection, writers);
}

/** The same as `begun` for the large collection of another key, whose elements stay as they are (`inherited.ts`). */
export function inherited(
  record: KeyRecord | null,
  dot: NewDot,
  { type, collection: { elements } }: LargeVersion,
  expireAt: number,
  writers: WriterTable,
): Content {
  const { writer, hlc } = dot;
  const seen = withMove(advanced(record?.context ?? [], dot, writers), hlc, writers);
  const context = naming(seen, elements.sum.writers, writers);
  const stamps = newStamps(record, 0, dot, { type, expireAt, payload: '' }, 'all', writers);
  return new LargeVersion(
    writer,
    hlc,
    type,
    expireAt,
    { context, elements: elements.copy() },
    writers,
    stamps,
  );
}

/**
 * All that the writer of the version `dot` has seen. The record forgets writers of whom it has no version left, though elements of theirs may
 * be: those stay known.
 */
function contextOf(record: KeyRecord | null, before: Collection, dot: Dot, writers: WriterTable): Context {
  if (record !== null && contextDominates(record.context, before.context))
    return advanced(record.context, dot, writers);
  const kept = writersOf(before, writers);
  const known = before.context.filter((_, i) => kept.has(before.context[i & ~1]));
  return advanced(joinContexts(record?.context ?? [], known, writers), dot, writers);
}
