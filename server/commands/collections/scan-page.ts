import { type CollectionType, SORTED_SET, textOf } from '../../../storage/values/index.js';
import { scoreText } from '../../protocol/formats/index.js';
import { type Elements, portionOf } from '../../services/table/index.js';
import { membersIn } from '../sorted-sets/members.js';

/**
 * Caps the COUNT of a scan page at this many portions (`portionOf`: the elements that are read at once). As
 * in Redis, COUNT is only a hint.
 */
const PORTIONS = 64;

interface Page {
  readonly found: readonly (readonly [name: string, value: string])[];
  /** The cursor of the next page, or 0 if this page is the last. */
  readonly next: number;
}

/**
 * Returns all of a small collection, or about `count` elements of a large one, up to a cap. Large collections
 * are ordered by the hashes of the element names, and a page never splits equal hashes. The cursor is a hash,
 * so an element that exists during the whole scan is returned exactly once.
 */
export function scanPage(elements: Elements, type: CollectionType, cursor: number, count: number): Page {
  const { large, size } = elements;
  if (large === undefined) return { found: inOrder(elements, type), next: 0 };
  const { tree } = large;
  const start = tree.countBefore({ hash: cursor, name: '' });
  let end = Math.min(size, start + Math.min(count, PORTIONS * portionOf(elements)));
  while (end > 0 && end < size && tree.at(end)!.hash === tree.at(end - 1)!.hash) end++;
  // Reformat scores. A sum of increments from both sides of a partition may have more digits than a double,
  // and a stored integer may have an exponent.
  const shown = (text: string): string =>
    type === SORTED_SET && /[.e]/.test(text) ? scoreText(Number(text)) : text;
  const found = tree.slice(start, end).map((element) => [element.name, shown(textOf(element)!)] as const);
  return { found, next: tree.at(end)?.hash ?? 0 };
}

function inOrder(elements: Elements, type: CollectionType): Page['found'] {
  if (type !== SORTED_SET) return elements.slice(0, elements.size);
  const members = membersIn(elements).slice(0, elements.size);
  return members.map(([member, score]) => [member, scoreText(score)]);
}
