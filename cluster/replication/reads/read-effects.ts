import type { RecordEntry } from '../../../storage/records/index.js';
import type { KeyRecord, WriterTable } from '../../../storage/values/index.js';
import type { ReadAnswer, Want } from './read-answer.js';

/** What a `KeyRead` does to the world: carried out by `quorum-reads.ts`. */
export interface ReadEffects<Read> {
  readonly writers: WriterTable;
  /** The last group commit that has failed. */
  readonly failedSeq: number;
  /** That new disks lack a key proves nothing to a quorum read, unless all replicas have answered. */
  provesNothing(read: Read, answers: readonly ReadAnswer[], needed: number): boolean;
  /** Asks a peer; false when it cannot be reached. */
  ask(read: Read, peer: number, want: Want): boolean;
  /** Asks it in a moment which versions it has by then. */
  askSoon(read: Read, peer: number): void;
  /** Fetches what this node's own copy lacks of a large collection that the peer has, for `completed`. False: all of it has to be sent. */
  complete(read: Read, peer: number): boolean;
  /** Fetches the record of this node's own entry. */
  loadOwn(read: Read, entry: RecordEntry): void;
  /** That fetch has ended. */
  ownLoaded(read: Read): void;
  /** Gives a stale replica (this node included) the merged record. */
  repair(read: Read, replica: number, record: KeyRecord): void;
  /** The same of a large collection, if a change that may be on its way does not come. */
  offerLate(read: Read, replica: number, record: KeyRecord): void;
  /** Gives a stale replica the read's reply and tells by `confirmed` whether its log has it. False: it cannot be sent. */
  confirm(read: Read, replica: number): boolean;
  /** Whether there are others to ask by now than there were when it began. */
  mayBegin(read: Read): boolean;
  /** Reads the key once more, for the same owner. */
  beginAgain(read: Read): void;
  /** Nothing is expected any more, not even late answers. */
  done(read: Read): void;
}
