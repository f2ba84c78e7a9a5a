import { type CollectionType, SORTED_SET, textOf } from '../../../storage/values/index.js';
import { type Elements, portionOf } from '../../execution/table/index.js';
import { scoreText } from '../../formats/index.js';
import { membersIn } from '../sorted-sets/members.js';

/** Of the portions in which a collection is read a page has so many at most. COUNT is a hint, as in Redis. */
const PORTIONS = 64;

interface Page {
  readonly found: readonly (readonly [name: string, value: string])[];
  /** Where to go on; 0: this was the last. */
  readonly next: number;
}

/**
 * All of a small collection; of a large one the next elements, `count` of them or as many as are quick to
 * read. They come in the order of their names' hashes, and those of one hash together: so a cursor is a hash,
 * and what was there all the time is returned once, whatever comes and goes meanwhile.
 */
export function scanPage(elements: Elements, type: CollectionType, cursor: number, count: number): Page {
  const { large, size } = elements;
  if (large === undefined) return { found: inOrder(elements, type), next: 0 };
  const { tree } = large;
  const start = tree.countBefore({ hash: cursor, name: '' });
  let end = Math.min(size, start + Math.min(count, PORTIONS * portionOf(elements)));
  while (end > 0 && end < size && tree.at(end)!.hash === tree.at(end - 1)!.hash) end++;
  // What two sides of a partition have added to a score may have more digits than a score has. A stored whole
  // number may have an exponent.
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
