import type { Dumped } from '../dump-format.js';

/** What an RDB file holds. `offset` is where the item begins in the file; texts are bytes (latin1). */
export type RdbItem = RdbHeader | RdbAux | RdbLibrary | RdbKey | Unsupported;

interface RdbHeader {
  readonly kind: 'header';
  readonly offset: number;
  readonly magic: 'REDIS' | 'VALKEY';
  readonly version: number;
}

/**
 * Such as `redis-ver`, `repl-offset`, or `lua` with a script. Redis's facts on a slot come as Valkey writes
 * them: `slot-info`.
 */
interface RdbAux {
  readonly kind: 'aux';
  readonly offset: number;
  readonly name: string;
  readonly value: string;
}

interface RdbLibrary {
  readonly kind: 'library';
  readonly offset: number;
  readonly code: string;
}

/**
 * A key, or a piece of a large collection. The pieces follow each other, none is empty, and each repeats the
 * key's facts.
 */
export interface RdbKey {
  readonly kind: 'key';
  readonly offset: number;
  readonly db: number;
  readonly key: string;
  /** Unix ms, maybe long past; 0: never. */
  readonly expireAt: number;
  readonly idleMs: number | undefined;
  readonly frequency: number | undefined;
  readonly value: Dumped;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/**
 * Something that was passed over. If pieces of the key came before it, this stands in place of the last one.
 */
export interface Unsupported {
  readonly kind: 'unsupported';
  readonly offset: number;
  readonly db: number;
  /** undefined: no key is lost, but something beside the keys, such as a module's own data. */
  readonly key: string | undefined;
  /** As TYPE would say, for example `ReJSON-RL`. */
  readonly type: string;
  /** Ends a sentence that begins with the key or the type and a colon. */
  readonly reason: string;
}
