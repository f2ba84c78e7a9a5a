import { type Context, covers, type Dot, hlcIn, joinContexts } from '../context.js';
import { WRITER_BYTES, type WriterTable } from '../writers.js';

/**
 * `RENAME` gives a large collection to another key without rewriting it, so its elements keep the dots that they got
 * under the old key. Those dots mean nothing in the contexts of the new key. So the move has a dot of its own, whose
 * writer is `MOVES`, and in a merge that dot stands for every element that is older than the move.
 *
 * No node has this id. Frozen.
 */
const MOVES = 'moves'.padEnd(WRITER_BYTES, '\0');

/** A context entry with this reading only names a writer, so that its elements can be encoded. It covers no version. */
export const NAMED_ONLY = 1;

/** The context, with an entry for each of these writers. */
export function naming(context: Context, names: readonly number[], writers: WriterTable): Context {
  return names.reduce((all, writer) => joinContexts(all, [writer, NAMED_ONLY], writers), context);
}

/** The context of a collection that was moved at this reading. */
export function withMove(context: Context, hlc: number, writers: WriterTable): Context {
  return joinContexts(context, [writers.index(MOVES), hlc], writers);
}

/** The newest move that any of the contexts has seen; undefined: there is none. */
export function lastMove(contexts: readonly Context[], writers: WriterTable): Dot | undefined {
  if (!writers.has(MOVES)) return undefined;
  const writer = writers.index(MOVES);
  const hlc = Math.max(0, ...contexts.map((context) => hlcIn(context, writer)));
  return hlc === 0 ? undefined : { writer, hlc };
}

/** Whether the context has seen the element, in a key whose last move is `move`. */
export function hasSeen(context: Context, element: Dot, move: Dot | undefined): boolean {
  return covers(context, move !== undefined && element.hlc < move.hlc ? move : element);
}
