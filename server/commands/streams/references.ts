import { MISSED, ofGroup } from '../../../storage/values/index.js';
import type { Edit } from '../../execution/table/index.js';
import { groupsOf, type Stream } from '../../streams/index.js';

/**
 * What becomes of an entry that groups have yet to acknowledge, when it is to go: groups still wait for it
 * (`keepref`), they forget it (`delref`), or it stays until all groups have acknowledged it (`acked`).
 */
export type References = 'keepref' | 'delref' | 'acked';

export function parseReferences(text: string): References | undefined {
  const word = text.toLowerCase();
  return word === 'keepref' || word === 'delref' || word === 'acked' ? word : undefined;
}

/**
 * Whether a group has yet to deliver the entry, or waits for its acknowledgement; `except`: that group has it
 * acknowledged just now.
 */
export function isAwaited(stream: Stream, id: string, except?: string): boolean {
  return groupsOf(stream).some(
    (group) =>
      id > group.state.lastId ||
      (group.name !== except && group.pending(id) !== undefined) ||
      stream.elements.has(ofGroup(MISSED, group.name) + id),
  );
}

/** What makes all groups forget these entries. */
export function forgetting(stream: Stream, ids: readonly string[]): readonly Edit[] {
  return groupsOf(stream).flatMap((group) =>
    ids.filter((id) => group.pending(id) !== undefined).map((id) => group.done(id)),
  );
}
