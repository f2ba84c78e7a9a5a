import type { KeyRef } from '../execution/table/index.js';
import { ScanPages } from './scan-pages.js';

/**
 * The keys and replies that a request's scripts have turned out to need. They are kept when the scripts
 * restart.
 */
export class ScriptNeeds {
  /** Keys that the scripts accessed without declaring them. */
  readonly keys: KeyRef[] = [];
  private replies: Map<string, string> | undefined;
  private pages: ScanPages | undefined;
  /**
   * The number of runs that were abandoned for a missing key or reply. `spentMs` is the total time of the
   * abandoned runs and their scans.
   */
  misses = 0;
  spentMs = 0;
  /** True once the scripts have used up their time on the main thread. No further run is tried there. */
  isLong = false;

  /** Cached answers from other nodes or the disk, keyed by the request. */
  get answers(): Map<string, string> {
    this.replies ??= new Map();
    return this.replies;
  }

  get scans(): ScanPages {
    this.pages ??= new ScanPages();
    return this.pages;
  }
}
