import type { Hit, IndexDefinition, RowSink, SearchRequest, Selection, TagField } from '../query/index.js';

/** An index that the node should have. FT.ALTER keeps the `id`. `db` is the stored number of a database. */
export interface DefinedIndex {
  readonly id: string;
  readonly db: number;
  readonly definition: IndexDefinition;
}

/** Is called once, and never synchronously. After an error the result is empty. */
export type Answer<Result> = (error: Error | null, result: Result) => void;

export interface Found {
  readonly total: number;
  /** The hits that the request's offset and limit select, in order. */
  readonly page: Hit[];
}

export interface IndexStatistics {
  readonly documents: number;
  /** The number of keys whose values do not fit the schema. */
  readonly failures: number;
  readonly rows: number;
  /** The size of the rows before compression. */
  readonly bytes: number;
  readonly isFilling: boolean;
  /** From 0 to 1. */
  readonly filledShare: number;
}

/**
 * One index on this node. Each read sees every record that was put before it began. It is refused if it would
 * have to keep more than `mostBytes` of documents or values.
 */
export interface SearchIndex {
  readonly id: string;
  readonly definition: IndexDefinition;
  /** True while a read would have to wait for the first fill. */
  readonly mustWait: boolean;
  /** Calls back in a later turn, once `mustWait` is false or the request is abandoned. */
  afterWait(done: () => void): void;
  search(request: SearchRequest, mostBytes: number, done: Answer<Found>): void;
  /**
   * Visits each hit once, until `visit` returns false or throws. With a `sink`, hits may go there instead,
   * and their order may differ between calls.
   */
  each(
    selection: Selection,
    mostBytes: number,
    visit: (hit: Hit) => boolean,
    done: Answer<void>,
    sink?: RowSink,
  ): void;
  tagValues(field: TagField, mostBytes: number, done: Answer<readonly string[]>): void;
  statistics(done: (statistics: IndexStatistics) => void): void;
}
