import type { StorageEngine, WriteBatch } from '../engine/index.js';
import {
  type Difference,
  decodeHead,
  emptiedType,
  encodeHead,
  headOf,
  isHead,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  liesByName,
  NewRecord,
  type Node,
  type Origin,
  type PageFormat,
  type Pages,
  PageWriter,
  SORTED_SET,
  STRING,
  UnreadablePage,
  type Version,
  type WriterTable,
  withStamps,
} from '../values/index.js';
import { fileOf, readWholeBody, withBody } from './body-reads.js';
import { JOURNAL } from './journal/journal-bounds.js';
import { bodyKey, type DataKey, droppedKey, foreignOrigin, freedKey } from './key-layout.js';
import { largeSiblings } from './large-records.js';
import type { PageCache } from './page-cache.js';
import { type PageDisk, PageFile, type RowSink } from './page-file.js';
import { type BodyWrite, FEW_ROWS, PagedBody } from './paged-body.js';
import { type Mark, markValue, type Reclaimer } from './reclaimer.js';

/** Kinds of rows that need a newer format of the data folder. The second includes the first. */
export type BodyFormat = 'pages' | 'strings and moves';

/** The rows that hold the elements of a large collection. */
export interface Body {
  readonly id: number;
  /** undefined: it is damaged, flushed, or of a format before pages. It can only be dropped. */
  readonly paged: PagedBody | undefined;
  /** Of a body that is not read: see `Head`. */
  readonly origin?: Origin | undefined;
}

/** What a key has on the disk beside its record. */
export interface StoredBody extends Body {
  /** The record as it was handed to the disk last, and to the other replicas; null: it is not known. */
  readonly record: KeyRecord | null;
  /** Of concurrent versions that were not made of each other. */
  readonly others: readonly Body[];
}

/** All bodies of a key. */
export function bodiesOf(stored: StoredBody | null): readonly Body[] {
  return stored === null ? NO_BODIES : [stored, ...stored.others];
}

/** The bodies that the heads of a record name, unread. */
export function unreadBodies({ siblings }: KeyRecord, writers: WriterTable): StoredBody {
  const heads = siblings.filter(isHead).map((head) => decodeHead(head, writers));
  const bodies = new Map(heads.map(({ body: id, origin }) => [id, { id, origin, paged: undefined }]));
  return storedBody([...bodies.values()], null);
}

function storedBody(
  [{ id, paged, origin }, ...others]: readonly Body[],
  record: KeyRecord | null,
): StoredBody {
  return { id, paged, origin, record, others: others.length === 0 ? NO_BODIES : others };
}

/** A record's entry in the cache, as far as its body is concerned. */
export interface BodyOwner extends DataKey {
  body: StoredBody | null;
  readonly record: KeyRecord | null | undefined;
  /** The group commit that carries `record`. */
  readonly dirtySeq: number;
}

interface Written {
  /** The record as it is to be stored. */
  readonly stored: KeyRecord | null;
  /** Of the body's new rows. */
  readonly bytes: number;
  /** The batch is in the log, or has failed. Before the next one is made. */
  over(error: Error | null): void;
}

/** The elements that a body holds after a write. */
interface HeldVersion extends Body {
  readonly paged: PagedBody;
  readonly elements: LargeElements;
  readonly write: BodyWrite;
  /** Set if the write takes the body from another key. */
  readonly formerKey?: DataKey;
  logged(): void;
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

/** Rows of a journal that are read together. */
const ROWS_AT_ONCE = 512;
const NO_BODIES: readonly Body[] = [];

/**
 * Writes large collections as bodies of pages (`paged-body.ts`), and reads them. A body has a number of its own, which is never used again for the same
 * key: so rows of a body that is being dropped are never taken for those of the next one.
 */
export class Bodies implements PageDisk {
  readonly out: PageWriter;
  /** The newest kind of rows that has been handed to the disk. */
  wrote: BodyFormat | undefined;
  /** For the bodies in which a damaged page was met: its row. Each load reads it again. */
  private readonly damage = new Map<number, number>();
  /** `PagedBody.reserved` of the bodies that had a fork, for when they are loaded anew. */
  private readonly reserved = new Map<number, number>();
  /** The marks of bodies that no record names. */
  private readonly marks = new WeakMap<PagedBody, Mark>();
  /** Bodies that their keys have dropped. Another key may take one over. */
  private readonly dropped = new WeakSet<PagedBody>();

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
    const homes = (largeSiblings(record) ?? []).map(({ collection }) => collection.elements.home);
    // One without a body may get any, and its nodes may then become stubs.
    const releases = homes.map((home) => this.reclaimer.hold((home as PagedBody | undefined)?.file.id));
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
    this.wrote ??= 'pages';
    return new PageFile(this, key, this.newId(), original);
  }

  /** Puts what changes of the owner's bodies into the batch that carries its record. */
  write(batch: WriteBatch, owner: BodyOwner, record: KeyRecord | null): Written {
    if (record === null || largeSiblings(record) === undefined)
      return this.replaced(batch, owner, null, { stored: record, bytes: 0, over: () => {} });
    const emptied = emptiedType(record, this.writers);
    const mostUnsaved = this.host.mostUnsaved(owner);
    const writes: HeldVersion[] = [];
    const siblings = record.siblings.map((version) => {
      if (!(version instanceof LargeVersion)) return version;
      const { elements } = version.collection;
      const shared = writes.find(({ id }) => id === (elements.home as PagedBody | undefined)?.file.id);
      const own = shared ?? this.writeBody(batch, owner, version, mostUnsaved);
      if (shared === undefined) writes.push(own);
      const rest = shared === undefined ? own.write.pages : sharing(shared.elements, elements);
      const { writer, hlc, type, expireAt, stamps } = version;
      const origin = foreignOrigin(own.paged.file.prefix, owner);
      if (origin !== undefined || type === STRING) this.wrote = 'strings and moves';
      const payload = encodeHead(own.id, version, rest, type === emptied, origin);
      const head = withStamps<Version>({ writer, hlc, type, expireAt, payload }, stamps);
      return type === STRING ? { ...head, isStringHead: true as const } : head;
    });
    const over = (error: Error | null): void => {
      for (const { paged, logged } of writes) {
        if (error === null) logged();
        else paged.isInDoubt = true;
      }
    };
    const bytes = writes.reduce((sum, { write }) => sum + write.bytes, 0);
    const bodies = writes.map(({ id, paged }) => ({ id, paged }));
    const stored = new NewRecord(record.context, siblings);
    const written = this.replaced(batch, owner, storedBody(bodies, record), { stored, bytes, over });
    const moves = writes.filter(({ formerKey }) => formerKey !== undefined);
    if (moves.length === 0) return written;
    const undoIfFailed = (error: Error | null): void => {
      written.over(error);
      if (error !== null) for (const { paged, formerKey } of moves) this.giveBack(owner, paged, formerKey!);
    };
    return { ...written, over: undoIfFailed };
  }

  private writeBody(
    batch: WriteBatch,
    owner: BodyOwner,
    version: LargeVersion,
    mostUnsaved: number,
  ): HeldVersion {
    const { elements } = version.collection;
    const { key: formerKey } = (elements.home as PagedBody | undefined)?.file ?? {};
    const paged = this.bodyFor(owner, elements);
    const { id, prefix } = paged.file;
    const isMoved = formerKey !== undefined && paged === elements.home && !isSameKey(formerKey, owner);
    const isTakenOver = paged.saved !== undefined && bodyWith(owner.body, id) === undefined;
    if (paged.isInDoubt || isTakenOver) batch.del(droppedKey(prefix));
    // Chunks that extend a string go straight into pages. The journal would write them twice.
    const isBulk =
      version.type === STRING && elements.bytes - (paged.saved?.bytes ?? 0) >= JOURNAL.sliceBytes;
    const write = paged.write(batch, elements, version.type === SORTED_SET, isBulk ? 0 : mostUnsaved);
    return {
      id,
      paged,
      elements,
      write,
      logged: this.free(batch, paged, write),
      ...(isMoved && { formerKey }),
    };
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

  /** A fork of the key's body has handed rows up to `next` to the disk. */
  reserve({ key, id }: PageFile, next: number): void {
    this.reserved.set(id, next);
    const paged = bodyWith(this.host.ownerOf(key)?.body ?? null, id)?.paged;
    if (paged !== undefined) paged.reserved = next;
  }

  /** The body's mark is in the log. It is deleted after the grace, unless a record names it before. */
  abandon(paged: PagedBody): void {
    // That of a staged body would cut the grace short.
    const earlier = this.marks.get(paged);
    if (earlier?.state === 'waiting') earlier.state = 'taken back';
    this.marks.set(paged, this.reclaimer.add(droppedKey(paged.file.prefix), paged.file.id));
  }

  /** Reads what is needed of the bodies of a record that came from the disk with heads. `whole` undefined: it is damaged. */
  read(
    key: DataKey,
    record: KeyRecord,
    done: (error: Error | null, whole: KeyRecord | undefined, body: StoredBody) => void,
  ): void {
    const bodies: Body[] = [];
    const goOn = (partly: KeyRecord): void => {
      const head = headOf(partly);
      if (head === undefined) return done(null, partly, storedBody(bodies, partly));
      this.readBody(key, partly, head, (error, whole, body) => {
        if (whole === undefined) return done(error, undefined, unreadBodies(record, this.writers));
        bodies.push(body);
        goOn(whole);
      });
    };
    goOn(record);
  }

  private readBody(
    key: DataKey,
    record: KeyRecord,
    head: Version,
    done: (error: Error | null, whole: KeyRecord | undefined, body: Body) => void,
  ): void {
    const told = decodeHead(head, this.writers);
    const { body: id, pages } = told;
    const end = (error: Error | null, whole: KeyRecord | undefined, paged?: PagedBody): void =>
      done(error, whole, { id, paged });
    if (pages === undefined) return readWholeBody(this.engine, key, record, head, this.writers, end);
    this.open(fileOf(this, key, told), record, head, pages, end);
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
    paged.reserved = this.reserved.get(file.id) ?? 0;
    const step = (from: number, most: number): void => {
      const rows = PagedBody.rowsOf(pages, from, most);
      const suspect = this.damage.get(file.id);
      const keys = (suspect === undefined ? rows : [...rows, suspect]).map((row) => file.rowKey(row));
      this.engine.getMany(keys, (error, values) => {
        if (error !== null || (suspect !== undefined && file.reader(suspect, values.pop()) === undefined))
          return done(error, undefined, paged);
        this.damage.delete(file.id);
        let whole: KeyRecord | undefined;
        try {
          const taken = paged.replay(pages, from, values);
          if (taken !== undefined && PagedBody.rowsOf(pages, from + taken, 1).length > 0)
            return step(from + taken, Math.min(ROWS_AT_ONCE, 2 * taken));
          if (taken !== undefined) whole = withBody(record, paged.opened(), this.writers);
        } catch (failure) {
          if (!(failure instanceof UnreadablePage)) throw failure;
          return done(failure.isDamage ? null : failure, undefined, paged);
        }
        done(null, whole, paged);
      });
    };
    step(0, ROWS_AT_ONCE);
  }

  /** It is damage only if the body still has that page: an old version may have outlived its own. */
  missing<K, E extends K>(file: PageFile, node: Node<K, E>, format: PageFormat<K, E>): void {
    const owner = this.host.ownerOf(file.key);
    if (owner === undefined || bodyWith(owner.body, file.id)?.paged?.has(node, format) !== true) return;
    this.damage.set(file.id, node.page);
    this.host.damaged(owner);
  }

  /** The body in which these elements have their pages, if it can go on; otherwise a new one. */
  private bodyFor(owner: BodyOwner, elements: LargeElements): PagedBody {
    const home = elements.home as PagedBody | undefined;
    const current = home && bodyWith(owner.body, home.file.id)?.paged;
    if (current !== undefined) return current.successor(home!);
    const mark = home && this.marks.get(home);
    if (
      home?.isCurrent &&
      mark?.state !== 'begun' &&
      (isSameKey(home.file.key, owner) || this.isFree(home, owner))
    ) {
      if (mark !== undefined) mark.state = 'taken back';
      this.dropped.delete(home);
      home.file.key = { slot: owner.slot, db: owner.db, hash: owner.hash, key: owner.key };
      return home;
    }
    detach(elements);
    return this.create(owner, elements.areByName);
  }

  /**
   * Whether the body's key has given it up, no later than in the batch that carries the taker's record. So the disk
   * never has two keys that name one body. A key that has yet to be written in this batch loses the body here.
   */
  private isFree(paged: PagedBody, taker: BodyOwner): boolean {
    if (this.dropped.has(paged)) return true;
    const { key, id } = paged.file;
    const former = this.host.ownerOf(key);
    if (former?.record === undefined || former.dirtySeq !== taker.dirtySeq) return false;
    const usesIt = ({ collection }: LargeVersion): boolean =>
      (collection.elements.home as PagedBody | undefined)?.file.id === id;
    if (bodyWith(former.body, id)?.paged !== paged || largeSiblings(former.record)?.some(usesIt))
      return false;
    former.body = without(former.body, id);
    return true;
  }

  /** The batch with a move has failed, so the body may still be the former key's. Only a new load can go on with it. */
  private giveBack(taker: BodyOwner, paged: PagedBody, formerKey: DataKey): void {
    taker.body = without(taker.body, paged.file.id);
    paged.file.key = formerKey;
    paged.isCurrent = false;
  }

  /** Gives the owner its next bodies, and drops the former ones that are not among them. */
  private replaced(batch: WriteBatch, owner: BodyOwner, next: StoredBody | null, written: Written): Written {
    const { body: before } = owner;
    owner.body = next;
    const dropped = bodiesOf(before).filter(({ id }) => bodyWith(next, id) === undefined);
    if (dropped.length === 0) return written;
    this.reclaimer.scan();
    const markOf = ({ id, paged, origin = owner }: Body): Buffer =>
      droppedKey(paged?.file.prefix ?? bodyKey(origin, id));
    for (const body of dropped) {
      const { paged } = body;
      if (paged !== undefined) this.dropped.add(paged);
      const rows = paged === undefined || paged.isInDoubt ? Number.POSITIVE_INFINITY : paged.pages.next;
      // A list spares a walk.
      const list = rows > FEW_ROWS ? undefined : Array.from({ length: rows - 1 }, (_, i) => i + 1);
      batch.put(markOf(body), markValue(list));
    }
    const over = (error: Error | null): void => {
      written.over(error);
      if (error !== null) {
        // The next write drops them again, or goes on with them.
        for (const { paged } of dropped) {
          if (paged === undefined) continue;
          paged.isInDoubt = true;
          this.dropped.delete(paged);
        }
        owner.body = { ...before!, record: next?.record ?? null };
        return;
      }
      for (const body of dropped) {
        const { id, paged } = body;
        // Another key has taken it over in the same batch.
        if (paged !== undefined && !this.dropped.has(paged)) continue;
        this.damage.delete(id);
        if (paged === undefined || paged.reserved <= paged.pages.next) this.reserved.delete(id);
        paged?.unload();
        if (paged === undefined) this.reclaimer.add(markOf(body), id);
        else this.abandon(paged);
      }
    };
    return { ...written, over };
  }
}

function bodyWith(stored: StoredBody | null, id: number): Body | undefined {
  return stored?.id === id ? stored : stored?.others.find((body) => body.id === id);
}

function without(stored: StoredBody | null, id: number): StoredBody | null {
  const left = bodiesOf(stored).filter((body) => body.id !== id);
  return left.length === 0 ? null : storedBody(left, stored!.record);
}

function isSameKey(a: DataKey, b: DataKey): boolean {
  return a.key === b.key && a.db === b.db;
}

/** Brings all elements into memory, because their pages are going away. */
function detach(elements: LargeElements): void {
  if (elements.home !== undefined)
    elements.shareWith(LargeElements.inOrder([...elements.tree], elements.areByName));
}

/** What differs in a sibling from the elements in the body. It is made to share their pages, since its own may be freed. */
function sharing(inBody: LargeElements, sibling: LargeElements): readonly Difference[] {
  const differences = inBody.differencesTo(sibling);
  sibling.shareWith(inBody.withDifferences(differences));
  return differences;
}
