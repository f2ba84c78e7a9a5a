import { FIRST_ID, type Group, LAST_ID } from '../../storage/values/index.js';
import type { Stream } from './stream.js';

const UNKNOWN = -1;

/**
 * Whether entries may have been deleted between the two ids, both meant: then nobody can count what lies
 * there.
 */
function hasGaps({ length, facts }: Stream, from: string, to = LAST_ID): boolean {
  const { maxDeleted } = facts;
  return length > 0 && maxDeleted !== FIRST_ID && from <= maxDeleted && maxDeleted <= to;
}

/** How many entries there ever were up to this id, where the ends of the stream tell. */
function estimate(stream: Stream, id: string): number {
  const { added, length, lastId, facts } = stream;
  if (added === 0) return 0;
  if (length === 0 && id <= lastId) return added;
  if (id !== FIRST_ID && id < facts.maxDeleted) return UNKNOWN;
  if (id === lastId) return added;
  if (id > lastId) return UNKNOWN;
  const [[first]] = stream.slice(0, 1);
  if (facts.maxDeleted !== FIRST_ID && facts.maxDeleted >= first) return UNKNOWN;
  if (id < first) return added - length;
  return id === first ? added - length + 1 : UNKNOWN;
}

/** What a group has read once it has delivered these as well, which lie behind its last one in this order. */
export function readAfter(
  stream: Stream,
  group: Pick<Group, 'lastId' | 'read'>,
  ids: readonly string[],
): number {
  let { lastId, read } = group;
  const [first] = stream.slice(0, 1);
  for (const [i, id] of ids.entries()) {
    const isInside = first !== undefined && lastId >= first[0];
    // What holds behind an entry holds behind the next ones, too.
    if (read !== UNKNOWN && isInside && !hasGaps(stream, lastId)) return read + ids.length - i;
    if (stream.added > 0) read = estimate(stream, id);
    lastId = id;
  }
  return read;
}

/** Entries that there ever were up to the last that the group has delivered; -1: nobody knows. */
export function positionOf(stream: Stream, { lastId, read }: Pick<Group, 'lastId' | 'read'>): number {
  const { added, length, facts } = stream;
  if (length === 0) return added;
  const [first] = stream.slice(0, 1);
  if (lastId < first[0] && facts.maxDeleted < first[0]) return added - length;
  if (read !== UNKNOWN && !hasGaps(stream, lastId)) return read;
  return estimate(stream, lastId);
}
