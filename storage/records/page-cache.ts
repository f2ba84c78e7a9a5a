import type { TreeNodeSummaryCache } from '../values/index.js';

/** Limits of the page cache. Tests lower them. */
export const PAGE_CACHE_LIMITS = {
  mostBytes: Number.POSITIVE_INFINITY,
  /**
   * Tree nodes stay decoded while cached pages and unsaved nodes together take less than this fraction of the
   * cache. Decoded nodes are faster than packed bytes, but take more memory.
   */
  decodedShare: 0.4,
};
/**
 * The most leaves that stay cached after a newer version has replaced them, for readers that are a commit or
 * two behind.
 */
const RETIRED = 128;
/** The summaries of leaves may take this fraction of the cache, and those of branches as much again. */
const SUMMARY_SHARE = 1 / 16;

/** A tree node that is in memory and can be evicted, because it can be rebuilt from disk. */
export interface CachedPage {
  isHot: boolean;
  unload(): void;
}

/**
 * Caches the pages of large values, bounded in bytes, with the CLOCK algorithm as in `RecordCache`. No page
 * is pinned: code that touches an evicted page reads it again. So even a scan of a whole collection stays
 * within the limit.
 */
export class PageCache {
  bytes = 0;
  readonly counters = { reads: 0, pagesRead: 0, pagesWritten: 0, checkpoints: 0 };
  /** The cached pages, each with its size in bytes. */
  private readonly pages = new Map<CachedPage, number>();
  private readonly retired: (CachedPage | undefined)[] = [];
  private nextRetired = 0;
  private hand = this.pages.keys();
  private ownSummaries: SummaryCache | undefined;

  constructor(
    readonly limit: () => number,
    /**
     * `whole` returns the size limit of the record and page caches together. `unsaved` returns the memory of
     * unsaved nodes.
     */
    private readonly whole: () => number = limit,
    private readonly unsaved: () => number = () => 0,
  ) {}

  /** Whether there is enough memory to keep nodes decoded instead of packed. */
  get hasRoom(): boolean {
    return (
      this.bytes + this.unsaved() <
      PAGE_CACHE_LIMITS.decodedShare * Math.min(this.whole(), PAGE_CACHE_LIMITS.mostBytes)
    );
  }

  get summaries(): TreeNodeSummaryCache {
    this.ownSummaries ??= new SummaryCache(() => SUMMARY_SHARE * this.whole());
    return this.ownSummaries;
  }

  add(page: CachedPage, bytes: number): void {
    this.bytes += bytes - (this.pages.get(page) ?? 0);
    this.pages.set(page, bytes);
  }

  /** Evicts the page. Its tree node remains as a stub without content, which is read again on demand. */
  remove(page: CachedPage): void {
    this.forget(page);
    page.unload();
  }

  /** Removes the page from the cache's accounting without unloading it, so the cache no longer evicts it. */
  forget(page: CachedPage): void {
    this.bytes -= this.pages.get(page) ?? 0;
    this.pages.delete(page);
  }

  /**
   * Notes that a newer version has replaced the page. It is evicted once `RETIRED` more pages have been
   * replaced, so that it does not crowd out pages in use.
   */
  retire(page: CachedPage): void {
    const oldest = this.retired[this.nextRetired];
    if (oldest !== undefined && this.pages.has(oldest)) this.remove(oldest);
    this.retired[this.nextRetired] = page;
    this.nextRetired = (this.nextRetired + 1) % RETIRED;
  }

  trim(): void {
    const room = Math.max(0, this.limit() - (this.ownSummaries?.bytes ?? 0));
    for (const limit = Math.min(room, PAGE_CACHE_LIMITS.mostBytes); this.bytes > limit;) {
      const { done, value: page } = this.hand.next();
      if (done === true) this.hand = this.pages.keys();
      else if (page.isHot) page.isHot = false;
      else this.remove(page);
    }
  }

  /** Moves the hand. An iterator that stands still keeps each table that its Map has replaced since. */
  tick(): void {
    this.hand.next();
  }
}

interface Summary extends CachedPage {
  readonly value: unknown;
}

/**
 * Keeps summaries apart from the pages, so that a scan does not evict them. For the same reason the many
 * summaries of leaves cannot evict those of branches, which take far longer to compute again.
 */
class SummaryCache implements TreeNodeSummaryCache {
  private readonly byKey = new Map<string, Summary>();
  private readonly ofLeaves: PageCache;
  private readonly ofBranches: PageCache;

  constructor(limit: () => number) {
    this.ofLeaves = new PageCache(limit);
    this.ofBranches = new PageCache(limit);
  }

  get bytes(): number {
    return this.ofLeaves.bytes + this.ofBranches.bytes;
  }

  get(key: string): unknown {
    const summary = this.byKey.get(key);
    if (summary !== undefined) summary.isHot = true;
    return summary?.value;
  }

  set(key: string, value: unknown, bytes: number, isOfLeaf: boolean): void {
    if (this.byKey.has(key)) return;
    const summary = { value, isHot: true, unload: () => void this.byKey.delete(key) };
    const cache = isOfLeaf ? this.ofLeaves : this.ofBranches;
    this.byKey.set(key, summary);
    cache.add(summary, bytes);
    cache.trim();
  }
}
