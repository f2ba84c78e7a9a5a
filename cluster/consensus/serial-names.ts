import { isSerial, type WriterTable } from '../../storage/values/index.js';
import { hlcIn } from '../versions/index.js';
import type { ProposalKey } from './proposal.js';

/**
 * Whether `context` knows of a serial version that `causalContext` does not. One that was flushed tells nothing: the others have forgotten it, and may well
 * have gone on without it, while it is still in the contexts of who was written to before they heard of the flush.
 */
export function knowsMoreSerial(
  context: readonly number[],
  causalContext: readonly number[],
  writers: WriterTable,
  flushedUpTo: number,
): boolean {
  for (let i = 0; i < context.length; i += 2)
    if (
      context[i + 1] > Math.max(flushedUpTo, hlcIn(causalContext, context[i])) &&
      isSerial(writers, context[i])
    )
      return true;
  return false;
}

/** Single keys that have names of their own at most: beyond it all get a new common one. */
const MAX_OWN_NAMES = 10_000;

/**
 * The names for this node's serial versions. A version claims to have seen all earlier ones of its writer, so all that were made of a key under
 * one name must have been chosen: when a proposal turns out to be an orphan, its names have been used for the last time for its keys. Others go
 * on under the common name: each that a key was ever written under stays in its context.
 *
 * The common name is one of this start of the node: what was an orphan before it is not known any more.
 */
export class SerialNames {
  private readonly own = new Map<string, number>();

  constructor(
    private common: number,
    /** A serial writer nobody has ever been. */
    private readonly fresh: () => number,
  ) {}

  of(db: number, key: string): number {
    if (this.own.size === 0) return this.common;
    return this.own.get(`${db} ${key}`) ?? this.common;
  }

  /** These versions were not chosen, or are not known to have been kept. */
  orphaned(versions: readonly Pick<ProposalKey, 'db' | 'key' | 'writer'>[]): void {
    for (const { db, key, writer } of versions) {
      if (this.of(db, key) !== writer) continue;
      if (Math.max(this.own.size, versions.length) >= MAX_OWN_NAMES) this.renew();
      else this.own.set(`${db} ${key}`, this.fresh());
    }
  }

  /** None of the names so far is used again. */
  renew(): void {
    this.own.clear();
    this.common = this.fresh();
  }
}
