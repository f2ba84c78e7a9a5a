import { type DataKey, PIECES, type RecordStore, StagedBody } from '../../../storage/records/index.js';
import {
  type Difference,
  IN_HASH_ORDER,
  IN_NAME_ORDER,
  type LargeElements,
  type PagedType,
  SORTED_SET,
  unsavedBytesIn,
} from '../../../storage/values/index.js';
import { bytesOnWire } from './ranges.js';
import { ifReadable } from './readable.js';
import { nextPiece, stepwiseDifferences } from './stepwise-differences.js';

/** `isDone` false: a page could not be read or written. */
type Done = (isDone: boolean) => void;

/**
 * The elements of a copy so far: this node's own, with the differences that have come. While the changed nodes fit into `PIECES.unsavedBytes` they stay
 * in memory, and later go into the body that the key has. Beyond that they are staged, a piece with each group commit: in a fork of
 * that body, or else with all other elements in a new one.
 */
export class CopiedElements {
  private staged: StagedBody | undefined = undefined;
  private isStaging = false;
  private isEnded = false;
  private readonly isNew: boolean;
  private readonly unsavedBefore: number;
  /** Of the differences so far. */
  private bytes = 0;

  constructor(
    private readonly store: RecordStore,
    private readonly key: DataKey,
    private readonly type: PagedType,
    private inMemory: LargeElements,
    /** Called before each piece is staged. It may call `end`. */
    private readonly onPiece: () => void,
  ) {
    this.unsavedBefore = this.unsavedBytes;
    this.isNew = inMemory.bytes <= PIECES.bytes;
  }

  get elements(): LargeElements {
    return this.staged?.elements ?? this.inMemory;
  }

  get isStaged(): boolean {
    return this.isStaging;
  }

  get isForked(): boolean {
    return this.staged?.fork !== undefined;
  }

  get hasLostFork(): boolean {
    return this.staged?.fork?.state === 'lost';
  }

  /** Whether `stage` has to come before more differences. */
  get isFull(): boolean {
    if (this.staged !== undefined) return (this.staged.fork?.freed.length ?? 0) > PIECES.forkedRows;
    if (this.isNew) return this.bytes > PIECES.newBytes;
    return this.unsavedBytes - this.unsavedBefore > PIECES.unsavedBytes;
  }

  /** `mayFork`: whether the copy is going to replace the record that it builds on. */
  stage(mayFork: () => boolean, done: Done): void {
    const { store, key, type, elements } = this;
    this.isStaging = true;
    store.whenSettled((error) => {
      if (this.isEnded) return;
      if (error !== null) return done(false);
      const isWanted = !this.isNew && !this.isForked && mayFork();
      const fork = isWanted ? StagedBody.forkOf(store, key, elements) : undefined;
      this.staged?.end();
      this.staged = new StagedBody(store, key, type, fork);
      const steps = stepwiseDifferences(this.staged.elements, elements);
      const goOn = (): void => {
        const piece = ifReadable(() => nextPiece(steps));
        if (piece === undefined) return done(false);
        this.write(piece.differences, (isDone) => (isDone && !piece.isLast ? goOn() : done(isDone)));
      };
      goOn();
    });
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
    this.onPiece();
    if (this.isEnded) return;
    const most = this.type === SORTED_SET ? PIECES.scattered : differences.length;
    this.staged!.change(differences.slice(at, at + most), (error) => {
      if (this.isEnded) return;
      if (error === null) this.write(differences, done, at + most);
      else done(false);
    });
  }
}
