import { type DataKey, PIECES, type RecordStore, StagedBody } from '../../../storage/records/index.js';
import {
  type CollectionType,
  type Difference,
  IN_HASH_ORDER,
  IN_NAME_ORDER,
  type LargeElements,
  SORTED_SET,
  unsavedBytesIn,
} from '../../../storage/values/index.js';
import { bytesOnWire, pieceOf } from './ranges.js';
import { ifReadable } from './readable.js';

/** With a larger page cache, differences may take as many times more: staging costs as much as the whole collection. */
const SMALL_CACHE_BYTES = 64 << 20;
const MOST_TIMES = 4;

/** `isDone` false: a page could not be read or written. */
type Done = (isDone: boolean) => void;

/**
 * The elements of a copy so far: this node's own, with the differences that have come. While the changed nodes fit into `PIECES.unsavedBytes` they stay
 * in memory, and later go into the body that the key has. Beyond that all elements go into a staged body, a piece with each group commit.
 */
export class CopiedElements {
  private staged: StagedBody | undefined = undefined;
  private isEnded = false;
  private readonly isNew: boolean;
  private readonly unsavedBefore: number;
  /** Of the differences so far. */
  private bytes = 0;

  constructor(
    private readonly store: RecordStore,
    private readonly key: DataKey,
    private readonly type: CollectionType,
    private inMemory: LargeElements,
    /** Called for each piece of this node's own elements that is staged. */
    private readonly onPiece: () => void,
  ) {
    this.unsavedBefore = this.unsavedBytes;
    this.isNew = inMemory.bytes <= PIECES.bytes;
  }

  get elements(): LargeElements {
    return this.staged?.elements ?? this.inMemory;
  }

  get isStaged(): boolean {
    return this.staged !== undefined;
  }

  /** Whether `stage` has to come before more differences. */
  get isFull(): boolean {
    if (this.isStaged) return false;
    if (this.isNew) return this.bytes > PIECES.newBytes;
    const times = Math.min(MOST_TIMES, Math.max(1, this.store.bodies.cache.limit() / SMALL_CACHE_BYTES));
    return this.unsavedBytes - this.unsavedBefore > times * PIECES.unsavedBytes;
  }

  stage(done: Done): void {
    const own = this.inMemory;
    this.staged = new StagedBody(this.store, this.key, this.type);
    const from = (start: number): void => {
      if (start === own.size) return done(true);
      const piece = ifReadable(() => pieceOf(own, start, own.size, PIECES.bytes));
      if (piece === undefined) return done(false);
      this.onPiece();
      const differences = piece.map((element) => ({ name: element.name, element }));
      this.write(differences, (isDone) => (isDone ? from(start + piece.length) : done(false)));
    };
    from(0);
  }

  /** One call at a time. `done` may come before it returns. */
  change(differences: readonly Difference[], done: Done): void {
    if (this.isStaged) return this.write(differences, done);
    const next = ifReadable(() => this.inMemory.withDifferences(differences));
    this.inMemory = next ?? this.inMemory;
    for (const one of differences) this.bytes += bytesOnWire(one);
    done(next !== undefined);
  }

  /** What is staged is dropped, unless a record takes it over. No `done` comes after this. */
  end(): void {
    this.isEnded = true;
    this.staged?.end();
  }

  private get unsavedBytes(): number {
    const { tree, areByName } = this.inMemory;
    return unsavedBytesIn(tree.root, areByName ? IN_NAME_ORDER : IN_HASH_ORDER);
  }

  /** Each member of a sorted set rewrites a page of its tree by score, so fewer of them go together. */
  private write(differences: readonly Difference[], done: Done, at = 0): void {
    if (at >= differences.length) return done(true);
    const most = this.type === SORTED_SET ? PIECES.scattered : differences.length;
    this.staged!.change(differences.slice(at, at + most), (error) => {
      if (this.isEnded) return;
      if (error === null) this.write(differences, done, at + most);
      else done(false);
    });
  }
}
