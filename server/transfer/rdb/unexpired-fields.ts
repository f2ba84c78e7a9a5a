import { type LargeElements, textOf } from '../../../storage/values/index.js';
import { CollectionView, portionOf } from '../../execution/table/index.js';

/** `expireAt`: Unix ms, or 0 for never. */
export type Field = readonly [name: string, value: string, expireAt: number];

/**
 * The fields of a large hash that are alive at one moment. Only one portion of the hash is in memory at a
 * time.
 */
export class UnexpiredFields {
  size = 0;
  /** When the first of them expires; 0: none does. */
  firstExpiry = 0;

  private constructor(
    private readonly all: LargeElements,
    private readonly now: number,
  ) {}

  /** Counts them, and pauses after each portion. `now`: Unix ms. */
  static *of(all: LargeElements, now: number): Generator<void, UnexpiredFields> {
    const fields = new UnexpiredFields(all, now);
    for (const portion of fields.portions()) {
      fields.size += portion.length;
      for (const [, , expireAt] of portion)
        if (expireAt !== 0) fields.firstExpiry = Math.min(expireAt, fields.firstExpiry || expireAt);
      yield;
    }
    return fields;
  }

  /** A portion may be empty. */
  *portions(): Iterable<readonly Field[]> {
    const { all, now } = this;
    const most = portionOf(new CollectionView(all));
    for (let at = 0; at < all.size; at += most)
      yield all.tree
        .slice(at, at + most)
        .filter(({ expireAt }) => expireAt === 0 || expireAt > now)
        .map((element): Field => [element.name, textOf(element)!, element.expireAt]);
  }
}
