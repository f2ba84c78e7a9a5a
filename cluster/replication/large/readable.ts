import { UnreadablePage } from '../../../storage/values/index.js';

/**
 * The result of `work`, which changes nothing; undefined if it has touched a page that cannot be read. The store has noted real damage by then, and
 * the record will be mended.
 */
export function ifReadable<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof UnreadablePage) return undefined;
    throw error;
  }
}
