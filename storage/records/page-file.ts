import { isCorruption, type StorageEngine } from '../engine/index.js';
import {
  firstOf,
  memoryOfNode,
  type Node,
  type PageFormat,
  PageReader,
  type PageSource,
  type PageWriter,
  pageChanges,
  readAhead,
  readPage,
  type SortedTree,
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
export interface TreeWrite {
  /** The root's page; 0: there is no tree. */
  readonly root: number;
  /** The first number that is still free. */
  readonly next: number;
  readonly freed: readonly number[];
  /** Hands over the next page, and returns its bytes; 0: none is left. */
  put(sink: RowSink): number;
  /** All rows are in the log: the new nodes may become stubs. */
  logged(): void;
}

/** The numbered rows of one body. A row is never changed once it is in the log, so old versions of a tree stay readable until their rows are freed. */
export class PageFile {
  readonly key: DataKey;
  /** What the keys of its rows begin with. */
  readonly prefix: Buffer;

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

  /** Returns the bytes of the row. */
  put(sink: RowSink, row: number, write: (out: PageWriter) => void): number {
    const { out } = this.disk;
    out.begin();
    write(out);
    const value = out.end(this.seed(row));
    sink.put(this.rowKey(row), value);
    return value.length;
  }

  private seed(row: number): number {
    return (Math.imul(row | 0, 0x9e3779b1) ^ this.original) >>> 0;
  }
}

/** One tree's pages in a file. */
export class TreeFile<K, E extends K> implements PageSource<K, E> {
  readonly body: number;

  constructor(
    private readonly file: PageFile,
    private readonly format: PageFormat<K, E>,
  ) {
    this.body = file.id;
  }

  /** The root of a tree, from its row; undefined: that is damaged. */
  root(page: number, value: Buffer | undefined): Node<K, E> | undefined {
    const from = this.file.reader(page, value);
    if (from === undefined) return undefined;
    const node = readPage(from, this.format, this);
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
  plan(saved: Node<K, E> | undefined, later: Node<K, E> | undefined, next: number): TreeWrite {
    const { file, format } = this;
    const { fresh, freed } = pageChanges(saved, later, file.id);
    // A node with a freed page may be evicted meanwhile, and come back as another object.
    const nameOf = (node: Node<K, E>): unknown => (node.home === undefined ? node : node.page);
    const numbers = new Map(fresh.map((node, i) => [nameOf(node), next + i]));
    const pageOf = (node: Node<K, E>): number => numbers.get(nameOf(node)) ?? node.page;
    let done = 0;
    const put = (sink: RowSink): number => {
      if (done === fresh.length) return 0;
      const node = fresh[done];
      readAhead(fresh, done, fresh.length);
      const bytes = file.put(sink, next + done, (out) => writePage(node, format, pageOf, out));
      format.sum?.(node, file.disk.writers);
      done++;
      return bytes;
    };
    const logged = (): void => {
      const { cache } = file.disk;
      for (const node of freed) cache.remove(node);
      for (const [i, node] of fresh.entries()) this.saved(node, next + i);
      cache.counters.pagesWritten += fresh.length;
    };
    const root = later === undefined ? 0 : pageOf(later);
    return { root, next: next + fresh.length, freed: freed.map(({ page }) => page), put, logged };
  }

  /** Takes the tree's saved nodes out of the cache. */
  unload(node: Node<K, E>): void {
    if (node.parts === undefined) return;
    if (node.height > 0) for (const child of node.parts as readonly Node<K, E>[]) this.unload(child);
    if (node.home !== undefined) this.file.disk.cache.remove(node);
  }

  /** After its children. */
  private saved(node: Node<K, E>, page: number): void {
    const hadPage = node.home !== undefined;
    node.first = this.format.keyOf(node.first);
    if (node.height > 0 && !hadPage) node.firsts = (node.parts as readonly Node<K, E>[]).map(firstOf);
    this.own(node, page);
    // Its children in memory may still name their former pages.
    if (hadPage) this.file.disk.cache.remove(node);
  }

  private own(node: Node<K, E>, page: number): void {
    node.home = this;
    node.page = page;
    this.file.disk.cache.add(node, memoryOfNode(node, this.format));
  }

  /** With one read, whichever files of the disk they are of. What is damaged stays a stub. */
  static fill<K, E extends K>({ cache, engine }: PageDisk, stubs: readonly Node<K, E>[]): Error | null {
    const homes = stubs.map(({ home }) => home as TreeFile<K, E>);
    cache.counters.reads++;
    cache.counters.pagesRead += stubs.length;
    let values: (Buffer | undefined)[];
    try {
      values = engine.getManyNow(stubs.map(({ page }, i) => homes[i].file.rowKey(page)));
    } catch (error) {
      return error as Error;
    }
    for (const [i, stub] of stubs.entries()) homes[i].take(stub, values[i]);
    return null;
  }

  private take(stub: Node<K, E>, value: Buffer | undefined): void {
    const from = this.file.reader(stub.page, value);
    const node = from && readPage(from, this.format, this);
    if (node?.height !== stub.height || node.size !== stub.size) return;
    stub.parts = node.parts;
    stub.firsts = node.firsts;
    stub.sizes = node.sizes;
    this.own(stub, stub.page);
  }
}

/** Reads the pages on the way to each key in its tree, with one read for each level. Who needs a page that has failed reads it again, and reports it. */
export function loadPaths<K, E extends K>(
  disk: PageDisk,
  paths: readonly { readonly tree: SortedTree<K, E>; readonly key: K }[],
): void {
  disk.cache.trim();
  for (let levels = Math.max(...paths.map(({ tree }) => tree.root.height)); levels >= 0; levels--) {
    const stubs = new Set(paths.flatMap(({ tree, key }) => tree.firstStubFor(key) ?? []));
    if (stubs.size === 0 || TreeFile.fill(disk, [...stubs]) !== null) return;
  }
}
