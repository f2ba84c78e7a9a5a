// Encodes and replays the rows of a large value's journal, which lists the changed elements since the last
// checkpoint. For a small change of a long element, the entry is an *edit*: it holds only the bytes that
// differ.

import {
  applyPayloadEdit,
  type CollectionElement,
  computePayloadEdit,
  type ElementDifference,
  elementWithPayload,
  type LargeElements,
  lengthAfterEdit,
  type PageReader,
  type PageWriter,
  readElementFromPage,
  writeElementToPage,
} from '../../values/index.js';

/** The format that a data folder needs once a journal has an edit. */
export const JOURNAL_EDITS_FOLDER_FORMAT = 11;

/**
 * The limits within which a journal entry is stored as an edit. Tests lower them, so that many entries are
 * edits.
 */
export const JOURNAL_EDIT_LIMITS = {
  /** A shorter payload costs less to write again than to compare. */
  payloadBytesMin: 512,
  /** A load rebuilds the payload for each edit, so a longer one is left out only if it is unchanged. */
  payloadBytesMax: 16 * 1024,
  /** A commit of more elements writes them in bulk, so they are not compared. */
  elementsMax: 1024,
};

const Entry = { Removal: 0, Element: 1, Edit: 2 } as const;
/** The usual bytes of an entry beside its name and payload. */
const ENTRY_BYTES = 24;
/** The edit of a payload that has not changed, as after `HEXPIRE`. No other edit is empty. */
const UNCHANGED = '';

export interface LargeValueJournalEntry extends ElementDifference {
  /** Set if the element's payload is an edit of its previous one (`payload-edit.ts`). */
  readonly isEdit?: true;
}

/**
 * Returns the journal entries for a commit's differences, as edits where that saves space. `replaced` has the
 * old element of each difference. Payloads are compared only for elements that are sorted by name, such as
 * the chunks of a string, because only those tend to change in part.
 */
export function toJournalEntries(
  differences: readonly ElementDifference[],
  replaced: readonly (CollectionElement | undefined)[],
  areByName: boolean,
): readonly LargeValueJournalEntry[] {
  if (differences.length > JOURNAL_EDIT_LIMITS.elementsMax) return differences;
  return differences.map((difference, i): LargeValueJournalEntry => {
    const { name, element } = difference;
    const before = replaced[i]?.payload;
    if (element === undefined || before === undefined) return difference;
    const edit = editOf(before, element.payload, areByName);
    return edit === undefined
      ? difference
      : { name, element: elementWithPayload(element, edit), isEdit: true };
  });
}

function editOf(before: string, after: string, mayChangeInPart: boolean): string | undefined {
  if (after.length < JOURNAL_EDIT_LIMITS.payloadBytesMin) return undefined;
  if (before === after) return UNCHANGED;
  const isCompared = mayChangeInPart && after.length <= JOURNAL_EDIT_LIMITS.payloadBytesMax;
  return isCompared ? computePayloadEdit(before, after) : undefined;
}

/** The bytes that a load copies to apply the edits among these entries. */
export function editReplayBytes(entries: readonly LargeValueJournalEntry[]): number {
  let bytes = 0;
  for (const { element, isEdit } of entries)
    if (isEdit && element!.payload !== UNCHANGED) bytes += lengthAfterEdit(element!.payload);
  return bytes;
}

/** Returns the element that an edit gives, or undefined if the edit was made for another. */
function afterEdit(
  before: CollectionElement | undefined,
  edit: CollectionElement,
): CollectionElement | undefined {
  if (before === undefined) return undefined;
  const payload =
    edit.payload === UNCHANGED ? before.payload : applyPayloadEdit(before.payload, edit.payload);
  return payload === undefined ? undefined : elementWithPayload(edit, payload);
}

/**
 * Encodes a journal row. Frozen: the number of entries, then for each either 0 and a removed name, 1 and an
 * item, or 2 and an item whose payload is an edit.
 */
export function writeLargeValueJournalRow(entries: readonly LargeValueJournalEntry[], out: PageWriter): void {
  let bytes = 0;
  for (const { name, element } of entries)
    bytes += ENTRY_BYTES + name.length + (element?.payload.length ?? 0);
  out.need(bytes);
  out.count(entries.length);
  for (const { name, element, isEdit } of entries) {
    out.count(element === undefined ? Entry.Removal : isEdit ? Entry.Edit : Entry.Element);
    if (element === undefined) out.text(name);
    else writeElementToPage(element, out);
  }
}

export function readJournalRow(from: PageReader, areByName: boolean): LargeValueJournalEntry[] {
  return Array.from({ length: from.count() }, (): LargeValueJournalEntry => {
    const kind = from.count();
    if (kind === Entry.Removal) return { name: from.text(), element: undefined };
    const element = readElementFromPage(from, areByName);
    return kind === Entry.Edit
      ? { name: element.name, element, isEdit: true }
      : { name: element.name, element };
  });
}

/**
 * Adds the differences of a journal row to `last`, which has those of the rows since `before`. Returns false
 * if an edit does not fit its element. Throws `UnreadablePage`.
 */
export function replayJournalRow(
  entries: readonly LargeValueJournalEntry[],
  before: LargeElements,
  last: Map<string, ElementDifference>,
): boolean {
  const edited = entries.filter(({ name, isEdit }) => isEdit && !last.has(name));
  if (edited.length > 1) before.fetch(edited.map(({ name }) => name));
  for (const entry of entries) {
    const { name, isEdit } = entry;
    const old = isEdit && (last.has(name) ? last.get(name)!.element : before.get(name));
    const element = isEdit ? afterEdit(old, entry.element!) : entry.element;
    if (isEdit && element === undefined) return false;
    last.set(name, { name, element });
  }
  return true;
}
