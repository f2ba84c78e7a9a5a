// Values that are too long for a handler to read or write at once.

import { ClusterLevel } from '../../../cluster/ring/index.js';
import type { NewDot } from '../../../cluster/versions/index.js';
import type {
  ChunkedString,
  CollectionType,
  KeyRecord,
  Ranked,
  TextType,
} from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import type { ServerContext } from '../../services/call/index.js';
import type { NewElement, Staged, Value } from '../../services/table/index.js';

/**
 * A handler's view of a string that is stored in chunks. Reading the whole `payload` counts against
 * `max-command-memory`.
 */
export class LongValue implements Value {
  private whole: string | undefined;

  constructor(
    readonly type: TextType,
    readonly chunks: ChunkedString,
    readonly expireAt: number,
    private readonly readWhole: () => string,
  ) {}

  get payload(): string {
    this.whole ??= this.readWhole();
    return this.whole;
  }
}

/**
 * Whether all members of the cluster support strings stored in chunks, and moving a large value to another
 * key.
 */
export function hasChunks(server: ServerContext): boolean {
  return (server.topology()?.clusterLevel ?? 0) >= ClusterLevel.Chunks;
}

/** Throws a `Refusal` unless all members of the cluster can store strings with a kind. */
export function expectKinds(server: ServerContext): void {
  if ((server.topology()?.clusterLevel ?? 0) < ClusterLevel.Modules)
    throw new Refusal('ERR JSON documents and Bloom filters cannot be written until all nodes are upgraded');
}

/**
 * Thrown to abort a handler without any effect, so that its new collection can be written to disk first. See
 * `pieces/long-store.ts`.
 */
export const STAGE_FIRST = Symbol('stage first');

/** New elements. An undefined item adds nothing, and only lets the writer yield. See `Call.staged`. */
export type Supply = Iterable<NewElement | undefined>;

/** Describes a long collection that a command is about to write. */
export interface StagingOrder {
  readonly key: { readonly db: number; readonly slot: number; readonly key: string };
  readonly type: CollectionType;
  readonly elements: Supply;
  /** For a sorted set, the same members in the order of their scores. */
  readonly scores: Iterable<Ranked> | undefined;
  /** The current records of all the command's keys. */
  readonly records: readonly (KeyRecord | null)[];
  /** Returns the dot for the key's next version. It may be called only while the handler runs. */
  nextDot(): NewDot;
}

/**
 * Returns the collection if it is on disk already, or undefined if the command has to build it in memory.
 * Otherwise throws `STAGE_FIRST`.
 */
export type Staging = (order: StagingOrder) => Staged | undefined;
