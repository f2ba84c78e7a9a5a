import {
  ELEMENT_OVERHEAD,
  type LargeElements,
  TooManyExpired,
  UnreadablePage,
} from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { hasPeers, quoted, type ServerContext } from '../../services/call/index.js';
import { ahead, type Edit, type Meter, memoryOfAll } from '../../services/table/index.js';
import { COPIES, commandBytes } from '../../settings/config/index.js';
import { ScriptValues } from './scripts/script-values.js';
import { hasOlderPeers, valuesRefusal } from './step-memory.js';

/** Up to this many bytes need no check, because `max-command-memory` cannot be set lower. */
const ALWAYS_BYTES = 1 << 20;
/** By default every cluster can store this many elements in one write, whatever the versions of its nodes. */
const ALWAYS_STORED = 400_000;
/**
 * Extra memory per element of a new collection in a cluster, where the element is encoded, sent and decoded.
 */
const PROPOSED_ELEMENT_BYTES = 300;
/** The start of the refusal at `max-command-memory`. Nodes recognise it in their peers' replies. */
export const NEEDS_MEMORY = 'ERR this needs at least';

/**
 * Counts the memory that a command, script or transaction uses for the elements that it has read from pages
 * or written. The page cache cannot evict either kind. Throws a `Refusal` at `max-command-memory`.
 */
export class WorkingSet {
  /**
   * Estimated bytes for the keys of the transaction or script. They also count against `max-command-memory`.
   * See `step-memory.ts`.
   */
  ofKeys = 0;
  /** The bytes of all elements read, including those that `releaseReads` no longer counts. */
  private everRead = 0;
  private read = 0;
  private written = 0;
  private replyBytes = 0;
  private paddingBytes = 0;
  private ofScripts: ScriptValues | undefined;
  /** The bytes written so far, by database and key. */
  private writtenByKey: Map<string, number>[] | undefined;

  constructor(
    private readonly server: ServerContext,
    /**
     * False turns the limits off, because a trial has passed and other parts of the transaction may already
     * be applied.
     */
    private readonly refuses = true,
  ) {}

  clear(): void {
    this.ofKeys = 0;
    this.everRead = 0;
    this.read = 0;
    this.written = 0;
    this.replyBytes = 0;
    this.paddingBytes = 0;
    this.ofScripts = undefined;
    this.writtenByKey = undefined;
  }

  /**
   * Stops counting the elements read, after a script's command has ended. Its reply is then in Lua's memory,
   * which has its own limit.
   */
  releaseReads(): void {
    this.read = 0;
  }

  /**
   * Counts the reply of a command in a transaction. Throws a `Refusal` if the replies exceed what
   * `memory-limit` allows.
   */
  replied(bytes: number): void {
    this.replyBytes += bytes;
    this.expectValues(this.replyBytes);
  }

  /** Counts zeros that are about to pad a string. Throws a `Refusal` if `memory-limit` allows no more. */
  pad(bytes: number): void {
    this.paddingBytes += bytes;
    this.expectValues(this.paddingBytes);
  }

  /**
   * Returns the memory that replies of this length have taken, as far as they were built from large values. A
   * command that reads much and replies with little keeps nothing.
   */
  builtFor(replyBytes = this.replyBytes): number {
    return Math.min(this.everRead, COPIES.value * replyBytes);
  }

  /** The count of the values that scripts have written, or undefined if the limits are off. */
  get scriptValues(): ScriptValues | undefined {
    if (this.refuses) this.ofScripts ??= new ScriptValues(this.server);
    return this.ofScripts;
  }

  /** Throws a `Refusal` if values of this length exceed what `memory-limit` allows. */
  expectValues(bytes: number): void {
    if (bytes <= ALWAYS_BYTES || !this.refuses) return;
    const refusal = valuesRefusal(this.server, bytes);
    if (refusal !== null) throw refusal;
  }

  meterOf(key: string): Meter {
    return {
      expect: (bytes) => this.expect(key, bytes),
      take: (bytes) => {
        this.expect(key, bytes);
        this.read += bytes;
        this.everRead += bytes;
      },
    };
  }

  expect(key: string, bytes: number): void {
    const needed = Math.ceil(this.ofKeys + this.read + this.written + bytes);
    if (needed <= ALWAYS_BYTES || !this.refuses) return;
    const most = commandBytes(this.server.settings.values);
    if (needed <= most) return;
    throw new Refusal(
      `${NEEDS_MEMORY} ${needed} bytes of memory with the elements of ${quoted(key)}, and max-command-memory is ${most}: read, write or remove fewer elements at once`,
    );
  }

  /**
   * Throws a `Refusal` if a new collection of `count` elements is too large for a cluster to write at once. A
   * single node is not checked.
   */
  expectStored(key: string, count: number): void {
    const { server } = this;
    const most = server.settings.values.maxStoredElements;
    if (count <= Math.min(most, ALWAYS_STORED) || !this.refuses || !hasPeers(server)) return;
    if (count > most) throw tooManyStored(key, count, String(most));
    if (!server.settings.isDefault('max-stored-elements')) return;
    if (hasOlderPeers(server))
      throw tooManyStored(key, count, `${ALWAYS_STORED} until all nodes are upgraded`);
    this.expect(key, count * PROPOSED_ELEMENT_BYTES);
  }

  /**
   * Counts the new elements, and the pages that the edits copy. However often a key is edited, the copies
   * count as no more than the whole collection.
   */
  edit(db: number, key: string, large: LargeElements | undefined, edits: readonly Edit[]): void {
    const overhead = large === undefined && edits.length === 1 ? 0 : ELEMENT_OVERHEAD;
    let added = 0;
    for (const edit of edits)
      if (typeof edit.to === 'string')
        added += overhead + edit.to.length + ('name' in edit ? edit.name.length : 0);
    const before = this.writtenByKey?.[db]?.get(key) ?? 0;
    const old = large === undefined ? 0 : Math.min(before + pagesOf(large, edits), memoryOfAll(large));
    this.wrote(db, key, old + added);
  }

  /**
   * Counts `added` bytes of changed chunks of a long string. Earlier writes to the key count as at most
   * `length`, the string's size before this change.
   */
  patch(db: number, key: string, added: number, length: number): void {
    this.wrote(db, key, Math.min(length, this.writtenByKey?.[db]?.get(key) ?? 0) + added);
  }

  /**
   * Sets the total memory of everything written to this key. Throws a `Refusal` if that exceeds the limit.
   */
  wrote(db: number, key: string, bytes: number): void {
    this.writtenByKey ??= [];
    this.writtenByKey[db] ??= new Map();
    const more = bytes - (this.writtenByKey[db].get(key) ?? 0);
    this.expect(key, more);
    this.written += more;
    this.writtenByKey[db].set(key, bytes);
  }
}

function tooManyStored(key: string, count: number, most: string): Refusal {
  return new Refusal(
    `ERR this would write at least ${count} elements to ${quoted(key)} at once, and max-stored-elements is ${most}: write them in smaller batches`,
  );
}

/** The memory needed to load the saved leaf pages that these edits touch. */
function pagesOf(large: LargeElements, edits: readonly Edit[]): number {
  if (large.home === undefined) return 0;
  const pages = new Set<number>();
  let bytes = 0;
  const names = edits.filter((edit) => 'name' in edit).map(({ name }) => name);
  for (const name of names.length > 1 ? ahead({ large }, names) : names) {
    const { home, page, weight, size } = large.tree.nodeFor(large.placeOf(name), 0);
    if (home === undefined || pages.has(page)) continue;
    pages.add(page);
    bytes += weight + size * ELEMENT_OVERHEAD;
  }
  return bytes;
}

/**
 * Turns an error from reading a collection's pages into a refusal for the client. Returns any other error
 * unchanged.
 */
export function withPagesExplained(error: unknown): unknown {
  if (error instanceof TooManyExpired) return new Refusal(`TRYAGAIN ${error.message}`);
  if (!(error instanceof UnreadablePage)) return error;
  const why = error.isDamage ? 'is damaged or gone' : 'could not be read';
  return new Refusal(`ERR a part of the stored value of this key ${why} (${error.message})`);
}
