/** Tests lower it. */
export const PAGE_CACHE = { mostBytes: Number.POSITIVE_INFINITY };
const FULL_SHARE = 0.8;

/** A saved node of some tree that is in memory. */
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
  private hasEvicted = false;
  private hand = this.pages.keys();

  constructor(readonly limit: () => number) {}

  /** Pages have been evicted, or soon will be. The limit rises at each checkpoint, which brings no page back. */
  get isFull(): boolean {
    return this.hasEvicted || this.bytes > FULL_SHARE * Math.min(this.limit(), PAGE_CACHE.mostBytes);
  }

  add(page: CachedPage, bytes: number): void {
    this.bytes += bytes - (this.pages.get(page) ?? 0);
    this.pages.set(page, bytes);
  }

  /** Makes a stub of it. */
  remove(page: CachedPage): void {
    this.bytes -= this.pages.get(page) ?? 0;
    this.pages.delete(page);
    page.unload();
  }

  trim(): void {
    for (const limit = Math.min(this.limit(), PAGE_CACHE.mostBytes); this.bytes > limit; ) {
      this.hasEvicted = true;
      const { done, value: page } = this.hand.next();
      if (done === true) this.hand = this.pages.keys();
      else if (page.isHot) page.isHot = false;
      else this.remove(page);
    }
  }
}
