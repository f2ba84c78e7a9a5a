/** Tests lower them. */
export const PAGE_CACHE = {
  mostBytes: Number.POSITIVE_INFINITY,
  /** While all nodes together take less than this share of the cache, they are decoded. That takes more memory than bytes, and less time. */
  decodedShare: 0.4,
};
/** So many leaves that later versions have replaced stay cached, for readers that are a commit or two behind. */
const RETIRED = 128;

/** A saved or released node of some tree that is in memory. */
export interface CachedPage {
  isHot: boolean;
  unload(): void;
}

/**
 * The pages of large collections that are in memory, bounded in bytes, with the CLOCK algorithm as in `RecordCache`. No page is pinned: code that
 * touches an evicted one reads it again. So a walk over a whole collection stays within the bound too.
 */
export class PageCache {
  bytes = 0;
  readonly counters = { reads: 0, pagesRead: 0, pagesWritten: 0, checkpoints: 0 };
  /** With the bytes that each one counts for. */
  private readonly pages = new Map<CachedPage, number>();
  private readonly retired: (CachedPage | undefined)[] = [];
  private nextRetired = 0;
  private hand = this.pages.keys();

  constructor(
    readonly limit: () => number,
    /** The size of the whole cache, and the memory of the unsaved nodes in it. */
    private readonly whole: () => number = limit,
    private readonly unsaved: () => number = () => 0,
  ) {}

  /** Whether nodes may stay decoded. */
  get hasRoom(): boolean {
    return (
      this.bytes + this.unsaved() < PAGE_CACHE.decodedShare * Math.min(this.whole(), PAGE_CACHE.mostBytes)
    );
  }

  add(page: CachedPage, bytes: number): void {
    this.bytes += bytes - (this.pages.get(page) ?? 0);
    this.pages.set(page, bytes);
  }

  /** Makes a stub of it. */
  remove(page: CachedPage): void {
    this.forget(page);
    page.unload();
  }

  /** The page stays in memory, and is no longer evicted. */
  forget(page: CachedPage): void {
    this.bytes -= this.pages.get(page) ?? 0;
    this.pages.delete(page);
  }

  /** A later version has replaced the page. It goes soon, so that it does not crowd out pages that are in use. */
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
