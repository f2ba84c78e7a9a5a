import type { StorageEngine, WriteBatch } from '../engine/index.js';
import {
  decodeHead,
  encodeHead,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  liesByName,
  NewRecord,
  type Node,
  type PageFormat,
  type Pages,
  PageWriter,
  SingleRecord,
  SORTED_SET,
  standing,
  TOMBSTONE,
  UnreadablePage,
  type Version,
  type WriterTable,
  withStamps,
} from '../values/index.js';
import { readWholeBody, withBody } from './body-reads.js';
import { bodyKey, type DataKey, droppedKey, freedKey } from './key-layout.js';
import { largeSiblings } from './large-records.js';
import type { PageCache } from './page-cache.js';
import { type PageDisk, PageFile, type RowSink } from './page-file.js';
import { type BodyWrite, PagedBody } from './paged-body.js';
import { type Mark, markValue, type Reclaimer } from './reclaimer.js';

/** What a key has on the disk beside its record: the elements of a large collection. */
export interface StoredBody {
  readonly id: number;
  /** The record as it was handed to the disk last, and to the other replicas; null: it is not known. */
  readonly record: KeyRecord | null;
  /** undefined: it is damaged, flushed, or of a format before pages. It can only be dropped. */
  readonly paged: PagedBody | undefined;
}

/** A record's entry in the cache, as far as its body is concerned. */
export interface BodyOwner extends DataKey {
  body: StoredBody | null;
}

interface Written {
  /** The record as it is to be stored. */
  readonly stored: KeyRecord | null;
  /** Of the body's new rows. */
  readonly bytes: number;
  /** The batch is in the log, or has failed. Before the next one is made. */
  over(error: Error | null): void;
}

/** The record store, as bodies know it. */
export interface BodyHost {
  /** The cached entry of the key. */
  ownerOf(key: DataKey): BodyOwner | undefined;
  /** How much memory the nodes without a page may take in the owner's body before a checkpoint, bytes. */
  mostUnsaved(owner: BodyOwner): number;
  /** A page of the owner's body is damaged. */
  damaged(owner: BodyOwner): void;
}

/** The rows of a body with no more are listed in its mark, which spares a walk. */
const FEW_ROWS = 64;

/**
 * Writes large collections as bodies of pages (`paged-body.ts`), and reads them. A body has a number of its own, which is never used again for the same
 * key: so rows of a body that is being dropped are never taken for those of the next one.
 */
export class Bodies implements PageDisk {
  readonly out: PageWriter;
  /** Pages have been handed to the disk. */
  hasPages = false;
  /** For the bodies in which a damaged page was met: its row. Each load reads it again. */
  private readonly damage = new Map<number, number>();
  /** The marks of bodies that no record names. */
  private readonly marks = new WeakMap<PagedBody, Mark>();

  constructor(
    readonly engine: StorageEngine,
    readonly cache: PageCache,
    readonly reclaimer: Reclaimer,
    readonly writers: WriterTable,
    private readonly newId: () => number,
    private readonly host: BodyHost,
  ) {
    this.out = new PageWriter(writers);
  }

  /** Keeps the record's large collections readable until the returned function is called. Who keeps an old record for more than seconds needs it. */
  hold(record: KeyRecord | null): () => void {
    const homes = largeVersionsOf(record).flatMap(({ collection }) => collection.elements.home ?? []);
    const releases = homes.map((home) => this.reclaimer.hold((home as PagedBody).file.id));
    return () => {
      for (const release of releases) release();
    };
  }

  /** An empty body. */
  create(key: DataKey, areByName: boolean): PagedBody {
    return new PagedBody(this.newFile(key), areByName);
  }

  /** `original`: see `PageFile`. */
  newFile(key: DataKey, original?: number): PageFile {
    this.reclaimer.scan();
    this.hasPages = true;
    return new PageFile(this, key, this.newId(), original);
  }

  /** Puts what changes of the owner's body into the batch that carries its record. */
  write(batch: WriteBatch, owner: BodyOwner, record: KeyRecord | null): Written {
    const { body: before } = owner;
    const versions = largeSiblings(record);
    // Whoever reads heads alone takes the key to be there: but each of two versions may have removed what the other has left.
    if (versions === undefined || standing(record, this.writers)!.type === TOMBSTONE) {
      for (const { collection } of largeVersionsOf(record)) detach(collection.elements);
      return this.replaced(batch, owner, null, { stored: record, bytes: 0, over: () => {} });
    }
    const [{ type, collection }] = versions;
    const paged = this.bodyFor(owner, collection.elements);
    const { id, prefix } = paged.file;
    if (paged.isInDoubt || (id !== before?.id && paged.saved !== undefined)) batch.del(droppedKey(prefix));
    const write = paged.write(batch, collection.elements, type === SORTED_SET, this.host.mostUnsaved(owner));
    const logged = this.free(batch, paged, write);
    const over = (error: Error | null): void => {
      if (error === null) logged();
      else paged.isInDoubt = true;
    };
    const stored = withHeads(record!, versions, id, write.pages);
    return this.replaced(batch, owner, { id, record, paged }, { stored, bytes: write.bytes, over });
  }

  /** Adds the mark for the rows that a write frees. Returns what is to be called once all of it is in the log. */
  free(sink: RowSink, { file, pages }: PagedBody, { freed, logged }: BodyWrite): () => void {
    if (freed.length === 0) return logged;
    // A retry after a failure has the same key, and so overwrites a mark that is on the disk in spite of it.
    const mark = freedKey(file.prefix, pages.journal);
    sink.put(mark, markValue(freed));
    return () => {
      logged();
      this.reclaimer.add(mark, file.id);
    };
  }

  /** The body's mark is in the log. It is deleted after the grace, unless a record names it before. */
  abandon(paged: PagedBody): void {
    this.marks.set(paged, this.reclaimer.add(droppedKey(paged.file.prefix), paged.file.id));
  }

  /** Reads what is needed of the body of a record that came from the disk with heads alone. `whole` undefined: it is damaged. */
  read(
    key: DataKey,
    record: KeyRecord,
    head: Version,
    done: (error: Error | null, whole: KeyRecord | undefined, body: StoredBody) => void,
  ): void {
    const { body: id, pages } = decodeHead(head, this.writers);
    const end = (error: Error | null, whole: KeyRecord | undefined, paged?: PagedBody): void =>
      done(error, whole, { id, record: whole ?? null, paged: whole && paged });
    if (pages === undefined) return readWholeBody(this.engine, key, record, head, this.writers, end);
    this.open(new PageFile(this, key, id), record, head, pages, end);
  }

  /** The same for a paged body. */
  open(
    file: PageFile,
    record: KeyRecord,
    head: Version,
    pages: Pages,
    done: (error: Error | null, whole: KeyRecord | undefined, paged: PagedBody) => void,
  ): void {
    const paged = new PagedBody(file, liesByName(head.type));
    const rows = PagedBody.rowsOf(pages);
    const suspect = this.damage.get(file.id);
    const keys = (suspect === undefined ? rows : [...rows, suspect]).map((row) => file.rowKey(row));
    this.engine.getMany(keys, (error, values) => {
      if (error !== null || (suspect !== undefined && file.reader(suspect, values.pop()) === undefined))
        return done(error, undefined, paged);
      this.damage.delete(file.id);
      let whole: KeyRecord | undefined;
      try {
        const elements = paged.open(pages, values);
        whole = elements && withBody(record, elements, this.writers);
      } catch (failure) {
        if (!(failure instanceof UnreadablePage)) throw failure;
        return done(failure.isDamage ? null : failure, undefined, paged);
      }
      done(null, whole, paged);
    });
  }

  /** It is damage only if the body still has that page: an old version may have outlived its own. */
  missing<K, E extends K>(file: PageFile, node: Node<K, E>, format: PageFormat<K, E>): void {
    const owner = this.host.ownerOf(file.key);
    if (owner?.body?.id !== file.id || owner.body.paged?.has(node, format) !== true) return;
    this.damage.set(file.id, node.page);
    this.host.damaged(owner);
  }

  /** The body in which these elements have their pages, if it can go on; otherwise a new one. */
  private bodyFor(owner: BodyOwner, elements: LargeElements): PagedBody {
    const home = elements.home as PagedBody | undefined;
    const current = owner.body?.paged;
    if (current !== undefined && current.file.id === home?.file.id) return current;
    const mark = home && this.marks.get(home);
    const isOfKey = home?.file.key.key === owner.key && home.file.key.db === owner.db;
    if (isOfKey && home.isCurrent && mark?.state !== 'begun') {
      if (mark !== undefined) mark.state = 'taken back';
      return home;
    }
    detach(elements);
    return this.create(owner, elements.areByName);
  }

  /** Gives the owner its next body, and drops the former one if that is another. */
  private replaced(batch: WriteBatch, owner: BodyOwner, next: StoredBody | null, written: Written): Written {
    const { body: before } = owner;
    owner.body = next;
    if (before === null || before.id === next?.id) return written;
    this.reclaimer.scan();
    const mark = droppedKey(bodyKey(owner, before.id));
    const { paged } = before;
    const rows = paged === undefined || paged.isInDoubt ? Number.POSITIVE_INFINITY : paged.pages.next;
    batch.put(
      mark,
      markValue(rows > FEW_ROWS ? undefined : Array.from({ length: rows - 1 }, (_, i) => i + 1)),
    );
    const over = (error: Error | null): void => {
      written.over(error);
      if (error !== null) {
        // The next write drops it again, or goes on with it.
        if (paged !== undefined) paged.isInDoubt = true;
        owner.body = { ...before, record: next?.record ?? null };
        return;
      }
      this.damage.delete(before.id);
      paged?.unload();
      if (paged === undefined) this.reclaimer.add(mark, before.id);
      else this.abandon(paged);
    };
    return { ...written, over };
  }
}

function largeVersionsOf(record: KeyRecord | null): LargeVersion[] {
  if (record === null || record instanceof SingleRecord) return [];
  return record.siblings.filter((version) => version instanceof LargeVersion);
}

/** Brings all elements into memory, because their pages are going away. */
function detach(elements: LargeElements): void {
  if (elements.home !== undefined)
    elements.shareWith(LargeElements.inOrder([...elements.tree], elements.areByName));
}

/** The record as it is stored when this body holds the first of its versions. The others are made to share that one's pages. */
function withHeads(
  { context }: KeyRecord,
  versions: readonly LargeVersion[],
  body: number,
  pages: Pages,
): KeyRecord {
  const inBody = versions[0].collection.elements;
  const heads = versions.map((version, i) => {
    const { writer, hlc, type, expireAt, collection } = version;
    const differences = i === 0 ? undefined : inBody.differencesTo(collection.elements);
    if (differences !== undefined) collection.elements.shareWith(inBody.withDifferences(differences));
    const payload = encodeHead(body, version, differences === undefined ? pages : differences);
    return withStamps({ writer, hlc, type, expireAt, payload }, version.stamps);
  });
  return new NewRecord(context, heads);
}
