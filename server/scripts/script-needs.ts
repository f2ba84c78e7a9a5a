import type { KeyRef } from '../execution/table/index.js';
import { ScanPages } from './scan-pages.js';

/** What the scripts of a request have turned out to need. It stays from one run to the next. */
export class ScriptNeeds {
  /** Keys that were not declared. */
  readonly keys: KeyRef[] = [];
  private replies: Map<string, string> | undefined;
  private pages: ScanPages | undefined;
  /** Runs that lacked something, and the time that they and their scans took, ms. */
  misses = 0;
  spentMs = 0;
  /** They have used up their turn: no further run is tried in the node's own thread. */
  isLong = false;

  /** What is asked of other nodes, or of the disk: replies by the question. */
  get answers(): Map<string, string> {
    this.replies ??= new Map();
    return this.replies;
  }

  get scans(): ScanPages {
    this.pages ??= new ScanPages();
    return this.pages;
  }
}
