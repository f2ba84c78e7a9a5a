/** Limits of the page cache. Tests lower them. */
export const PAGE_CACHE = {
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
      this.bytes + this.unsaved() < PAGE_CACHE.decodedShare * Math.min(this.whole(), PAGE_CACHE.mostBytes)
    );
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
    for (const limit = Math.min(this.limit(), PAGE_CACHE.mostBytes); this.bytes > limit; ) {
      const { done, value: page } = this.hand.next();
      if (done === true) this.hand = this.pages.keys();
      else if (page.isHot) page.isHot = false;
      else this.remove(page);
    }
  }
}
