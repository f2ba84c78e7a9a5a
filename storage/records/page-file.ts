import { isCorruption, type StorageEngine } from '../engine/index.js';
import {
  type Children,
  childrenIn,
  isSaved,
  itemsIn,
  memoryOfNode,
  NODES,
  type Node,
  PackedBranch,
  type PageCodec,
  type PageFormat,
  PageReader,
  type PageWriter,
  type Patch,
  pageChanges,
  preparePage,
  readAhead,
  readPage,
  UnreadablePage,
  type WriterTable,
  writePage,
} from '../values/index.js';
import { bodyKey, type DataKey, pageKey } from './key-layout.js';
import type { PageCache } from './page-cache.js';

/** What all page files of a store share. */
export interface PageDisk {
  readonly engine: Pick<StorageEngine, 'getManyNow'>;
  readonly cache: PageCache;
  readonly writers: WriterTable;
  readonly out: PageWriter;
  /** The page of this node was read twice, and is missing or damaged. */
  missing<K, E extends K>(file: PageFile, node: Node<K, E>, format: PageFormat<K, E>): void;
}

/** Takes rows for the disk. The value is valid only during the call. */
export interface RowSink {
  put(key: Buffer, value: Buffer): void;
}

/** The pages that a tree needs on the disk. */
export interface TreeWrite<K, E extends K> {
  /** The root's page; 0: there is no tree. */
  readonly root: number;
  /** The first number that is still free. */
  readonly next: number;
  readonly freed: readonly number[];
  /** Hands over the next page, and returns its bytes; 0: none is left. */
  put(sink: RowSink): number;
  /** A tree that was made from the written one goes on after the checkpoint. None of its leaves will need a freed page. */
  keep(later: Node<K, E>): void;
  /** All rows are in the log: the new nodes may become stubs. */
  logged(): void;
}

/** The numbered rows of one body. A row is never changed once it is in the log, so old versions of a tree stay readable until their rows are freed. */
export class PageFile {
  /** The key that has the body. `RENAME` changes it, and leaves `prefix` as it is. */
  key: DataKey;
  /** What the keys of its rows begin with. */
  readonly prefix: Buffer;
  /** The cached leaves of both trees, by page. A packed branch has no objects for its children, and finds them here. */
  readonly leaves = new Map<number, Node<unknown, unknown>>();

  constructor(
    readonly disk: PageDisk,
    { slot, db, hash, key }: DataKey,
    readonly id: number,
    /** Of a copy: the body that the rows were written for. */
    private readonly original = id,
  ) {
    this.key = { slot, db, hash, key };
    this.prefix = bodyKey(this.key, id);
  }

  rowKey(row: number): Buffer {
    return pageKey(this.prefix, row);
  }

  /** undefined: it is missing or damaged. */
  reader(row: number, value: Buffer | undefined): PageReader | undefined {
    return PageReader.of(value, this.seed(row), this.disk.writers);
  }

  /** Returns the row, which is valid until the next one is written. */
  put(sink: RowSink, row: number, write: (out: PageWriter) => void): Buffer {
    const { out } = this.disk;
    out.begin();
    write(out);
    const value = out.end(this.seed(row));
    sink.put(this.rowKey(row), value);
    return value;
  }

  private seed(row: number): number {
    return (Math.imul(row | 0, 0x9e3779b1) ^ this.original) >>> 0;
  }
}

/** One tree's pages in a file. */
export class TreeFile<K, E extends K> implements PageCodec<K, E> {
  readonly body: number;
  readonly out: PageWriter;

  constructor(
    private readonly file: PageFile,
    readonly format: PageFormat<K, E>,
  ) {
    this.body = file.id;
    this.out = file.disk.out;
  }

  get hasRoom(): boolean {
    return this.file.disk.cache.hasRoom;
  }

  cachedLeaf(page: number): Node<K, E> | undefined {
    return this.file.leaves.get(page) as Node<K, E> | undefined;
  }

  unloaded(node: Node<K, E>): void {
    if (this.cachedLeaf(node.page) === node) this.file.leaves.delete(node.page);
  }

  /** The root of a tree, from its row; undefined: that is damaged. */
  root(page: number, value: Buffer | undefined): Node<K, E> | undefined {
    const from = this.file.reader(page, value);
    if (from === undefined) return undefined;
    const node = readPage(from, this);
    this.own(node, page);
    return node;
  }

  /** Only the first stub is needed. The others are read ahead, and stay stubs if that fails. */
  load(stubs: readonly Node<K, E>[]): void {
    const [first] = stubs;
    const { disk } = this.file;
    disk.cache.trim();
    let error = TreeFile.fill(disk, stubs);
    if (first.parts === undefined) error = TreeFile.fill(disk, [first]);
    if (first.parts !== undefined) return;
    const isDamage = error === null || isCorruption(error);
    if (isDamage) disk.missing(this.file, first, this.format);
    throw new UnreadablePage(error?.message ?? 'a page of the collection is damaged or gone', isDamage);
  }

  /** The pages that `later` needs beside those of `saved`, numbered from `next` on. */
  plan(saved: Node<K, E> | undefined, later: Node<K, E> | undefined, next: number): TreeWrite<K, E> {
    const { file } = this;
    const { fresh, freed } = pageChanges(saved, later, file.id);
    // A node with a freed page may be evicted meanwhile, and come back as another object.
    const nameOf = (node: Node<K, E>): unknown => (isSaved(node) ? node.page : node);
    const numbers = new Map(fresh.map((node, i) => [nameOf(node), next + i]));
    const pageOf = (node: Node<K, E>): number => numbers.get(nameOf(node)) ?? node.page;
    // A packed branch names the new pages, so it may take the place of the node's children only when these are in the log.
    const packed = new Map<Node<K, E>, Node<K, E>['parts']>();
    let done = 0;
    const put = (sink: RowSink): number => {
      if (done === fresh.length) return 0;
      const node = fresh[done];
      readAhead(fresh, done, fresh.length);
      preparePage(node, this);
      const row = file.put(sink, next + done++, () => writePage(node, this, pageOf));
      if (PackedBranch.suits(node.height, row.length, this))
        packed.set(node, readPage(PageReader.ofSound(row, file.disk.writers), this).parts);
      return row.length;
    };
    let rebased: (readonly [Node<K, E>, Patch<K, E>])[] = [];
    const keep = (kept: Node<K, E>): void => {
      rebased = this.rebased(kept, fresh, next, new Set(freed.map(({ page }) => page)));
    };
    const logged = (): void => {
      const { cache } = file.disk;
      for (const [leaf, patch] of rebased) [leaf.patch, leaf.page] = [patch, patch.page];
      for (const node of freed) cache.remove(node);
      for (const [i, node] of fresh.entries()) this.saved(node, next + i, packed.get(node));
      cache.counters.pagesWritten += fresh.length;
    };
    const root = later === undefined ? 0 : pageOf(later);
    return { root, next: next + fresh.length, freed: freed.map(({ page }) => page), put, keep, logged };
  }

  /** Lets a changed leaf become a stub, if it has a patch. The caller knows that the last checkpoint has the patch's page. */
  release(leaf: Node<K, E>): void {
    if (leaf.patch === undefined || leaf.home !== undefined) return;
    leaf.first = this.format.keyOf(leaf.first);
    leaf.home = this;
    leaf.page = leaf.patch.page;
    const { cache } = this.file.disk;
    cache.add(leaf, memoryOfNode(leaf, this.format));
    cache.trim();
  }

  /** Encodes a well filled leaf that has to stay in memory until the next checkpoint, which then only copies its bytes. */
  pack(node: Node<K, E>): void {
    if (Array.isArray(node.parts) && node.size >= NODES.items / 2 && !this.hasRoom) preparePage(node, this);
  }

  /**
   * New patches for the leaves of `kept` whose pages a checkpoint frees. Mostly the checkpoint writes an earlier state of the same leaf, and the later
   * edits apply to that page. Any other such leaf is read, and stays in memory.
   */
  private rebased(
    kept: Node<K, E>,
    fresh: readonly Node<K, E>[],
    first: number,
    freed: ReadonlySet<number>,
  ): (readonly [Node<K, E>, Patch<K, E>])[] {
    const written = new Set(fresh);
    const byPage = new Map(fresh.flatMap(({ patch }, i) => (patch ? [[patch.page, i] as const] : [])));
    const found: (readonly [Node<K, E>, Patch<K, E>])[] = [];
    const visit = (node: Node<K, E>): void => {
      if (isSaved(node) || written.has(node)) return;
      if (node.height > 0)
        for (const slot of childrenIn(node).slots) if (typeof slot !== 'number') visit(slot);
      const { patch } = node;
      if (patch === undefined || !freed.has(patch.page)) return;
      const at = byPage.get(patch.page) ?? -1;
      const earlier = fresh[at]?.patch;
      if (earlier === undefined || !continues(patch, earlier)) this.detach(node);
      else found.push([node, { ...patch, page: first + at, edits: patch.edits.slice(earlier.edits.length) }]);
    };
    visit(kept);
    return found;
  }

  private detach(leaf: Node<K, E>): void {
    itemsIn(leaf);
    this.file.disk.cache.forget(leaf);
    leaf.home = undefined;
    leaf.page = 0;
    leaf.patch = undefined;
  }

  /** Takes the tree's saved and released nodes, and all leaves of the file, out of the cache. */
  unload(root: Node<K, E>): void {
    const { cache } = this.file.disk;
    const visit = (node: Node<K, E>): void => {
      if (node.parts === undefined) return;
      if (node.height > 0)
        for (const slot of (node.parts as Children<K, E>).slots) if (typeof slot !== 'number') visit(slot);
      if (node.home !== undefined) cache.remove(node);
    };
    visit(root);
    for (const leaf of this.file.leaves.values()) cache.remove(leaf);
  }

  /** After its children. */
  private saved(node: Node<K, E>, page: number, packed: Node<K, E>['parts']): void {
    node.first = this.format.keyOf(node.first);
    // The children in memory of a branch that had a page may still name their former pages.
    if (isSaved(node)) this.file.disk.cache.remove(node);
    else node.parts = packed ?? node.parts;
    node.patch = undefined;
    if (node.parts !== undefined) return this.own(node, page);
    node.home = this;
    node.page = page;
  }

  private own(node: Node<K, E>, page: number): void {
    node.home = this;
    node.page = page;
    if (node.height === 0 && isSaved(node)) this.file.leaves.set(page, node as Node<unknown, unknown>);
    this.file.disk.cache.add(node, memoryOfNode(node, this.format));
  }

  /** With one read, whichever files of the disk they are of. What is damaged stays a stub. */
  static fill<K, E extends K>({ cache, engine }: PageDisk, stubs: readonly Node<K, E>[]): Error | null {
    let values: (Buffer | undefined)[];
    try {
      values = engine.getManyNow(TreeFile.keysOf(cache, stubs));
    } catch (error) {
      return error as Error;
    }
    for (const [i, stub] of stubs.entries()) TreeFile.take(stub, values[i]);
    return null;
  }

  /** For one read, which it counts. */
  static keysOf<K, E extends K>({ counters }: PageCache, stubs: readonly Node<K, E>[]): Buffer[] {
    counters.reads++;
    counters.pagesRead += stubs.length;
    return stubs.map(({ home, page }) => (home as TreeFile<K, E>).file.rowKey(page));
  }

  static take<K, E extends K>(stub: Node<K, E>, value: Buffer | undefined): void {
    const home = stub.home as TreeFile<K, E>;
    const from = home.file.reader(stub.page, value);
    const node = from && readPage(from, home, stub.patch);
    if (node?.height !== stub.height || node.size !== stub.size) return;
    stub.parts = node.parts;
    home.own(stub, stub.page);
  }
}

/** Whether a patch begins with the edits of an earlier one. */
function continues<K, E extends K>({ edits, named }: Patch<K, E>, earlier: Patch<K, E>): boolean {
  return edits.startsWith(earlier.edits) && earlier.named.every((writer, place) => named[place] === writer);
}

/** Reads ahead. A page that fails stays a stub: the code that needs it reads it again, and reports it. */
export function loadStubsNow<K, E extends K>(disk: PageDisk, stubs: readonly Node<K, E>[]): void {
  if (stubs.length === 0) return;
  disk.cache.trim();
  TreeFile.fill(disk, stubs);
}

/** The same without blocking. `done` comes in a later turn. */
export function loadStubs<K, E extends K>(
  { cache, engine }: { readonly cache: PageCache; readonly engine: StorageEngine },
  stubs: readonly Node<K, E>[],
  done: () => void,
): void {
  const pages = stubs.map(({ page }) => page);
  engine.getMany(TreeFile.keysOf(cache, stubs), (error, values) => {
    cache.trim();
    // Meanwhile a stub may have been filled, or been given another page.
    for (const [i, stub] of stubs.entries())
      if (error === null && stub.parts === undefined && stub.page === pages[i])
        TreeFile.take(stub, values[i]);
    done();
  });
}
