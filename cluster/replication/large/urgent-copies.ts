import { loadAll, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { slotOf } from '../../ring/index.js';
import type { Calls } from '../../rpc/index.js';
import { AT_ONCE } from './copies.js';
import type { MissingBases } from './missing-bases.js';

/** "Copy this key from me, and answer when you have it." The number is frozen among those of `keyspace-questions.ts`. */
export const CATCH_UP_QUERY = 15;

const COPIED = '1';

/** Copies of single keys that clients are waiting for. They run unthrottled, for as long as they take. */
export class UrgentCopies {
  constructor(
    private readonly store: RecordStore,
    private readonly bases: MissingBases,
    private readonly calls: Pick<Calls, 'query'>,
  ) {}

  /** Merges the peer's record into this node's. */
  pull(peer: number, entry: RecordEntry, done: (isCopied: boolean) => void): void {
    this.bases.ask(peer, entry, done, AT_ONCE);
  }

  /** Has the peer merge this node's record into its own. */
  offer(peer: number, { db, key }: RecordEntry, done: (isCopied: boolean) => void): void {
    this.calls.query(peer, CATCH_UP_QUERY, String.fromCharCode(db) + key, (answer) =>
      done(answer === COPIED),
    );
  }

  answer(peer: number, question: string, reply: (answer: string) => void): void {
    if (question === '') return reply('');
    const key = question.slice(1);
    const entry = this.store.pin(question.charCodeAt(0), slotOf(key), key);
    loadAll(this.store, [entry], () => {
      if (entry.record === undefined) reply('');
      else this.pull(peer, entry, (isCopied) => reply(isCopied ? COPIED : ''));
      this.store.unpin(entry);
    });
  }
}
