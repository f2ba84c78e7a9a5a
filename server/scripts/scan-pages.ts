import { cursorAt } from '../../cluster/keyspace/index.js';
import { bulksOf } from './effects.js';
import { optionOf, scanReply } from './own-writes.js';

const DEFAULT_COUNT = 10;
/** One SCAN looks at no more keys on the disk. */
const STEP = 10_000;
/**
 * Keys that a walk reads ahead: few at first, since a script may take only a step or two. The last number
 * holds from then on.
 */
const AHEAD = [1000, STEP, 2 * STEP, 4 * STEP, 8 * STEP];
/**
 * A walk asks once for so many keys from the start. If those are all, and in the cache, SCAN answers without
 * the disk.
 */
const MOST_FROM_CACHE = 200_000;
/**
 * Scripts give a page to `unpack`, which takes fewer than 8,000 values. In Redis a larger COUNT is safe where
 * few keys match.
 */
const MOST_IN_PAGE = 5000;
/** A cursor as SCAN gives it, but for the first. */
const LATER_CURSOR = /^[1-9]\d{0,13}$/;
/** With more it forgets all: only a long script gets so far, and that never runs again with these pages. */
const MOST_BYTES = 32 << 20;
/** What a page costs beside its text, about. */
const PAGE_BYTES = 256;

/** Runs a command, and tells its reply now or later. */
type Ask = (argv: readonly string[], done: (reply: string) => void) => void;

interface Found {
  readonly key: string;
  /** Its cursor. */
  readonly at: number;
}

/** The SCANs of one database with the same options. */
interface Walk {
  /** Replies by their cursors. */
  readonly pages: Map<string, string>;
  /** How often it has read. */
  reads: number;
}

/**
 * The replies for a script that walks the keys with SCAN. The disk answers later, and for each answer the
 * script has to begin again. So after the first step many keys are read at once, and cut into pages of COUNT
 * matching keys. Their cursors are valid for any SCAN.
 */
export class ScanPages {
  private readonly walks = new Map<string, Walk>();
  /** Of the replies that it has read. */
  private bytes = 0;

  find(db: number, argv: readonly string[]): string | undefined {
    return this.walks.get(nameOf(db, argv))?.pages.get(argv[1]);
  }

  /** Afterwards `find` has the reply. */
  read(db: number, argv: readonly string[], ask: Ask, done: () => void): void {
    if (this.bytes > MOST_BYTES) this.forget();
    const name = nameOf(db, argv);
    const walk = this.walks.get(name) ?? { pages: new Map<string, string>(), reads: 0 };
    this.walks.set(name, walk);
    const answer = (reply: string): void => {
      this.keep(walk, argv[1], reply);
      done();
    };
    const count = countOf(argv);
    const ahead = AHEAD[Math.min(walk.reads++, AHEAD.length) - 1] ?? 0;
    if (!LATER_CURSOR.test(argv[1]) || !(count >= 1 && count < ahead)) return ask(argv, answer);
    const first = Number(argv[1]);
    const found: Found[] = [];
    const step = (cursor: string, wanted: number, left: number): void =>
      ask([argv[0], cursor, ...argv.slice(2), 'count', String(wanted)], (reply) => {
        if (reply.startsWith('-')) return answer(reply);
        const [next, ...keys] = bulksOf(reply);
        for (const key of keys) {
          const at = cursorAt(key);
          if (at >= first) found.push({ key, at });
        }
        if (next !== '0' && Number(next) <= first) return step(argv[1], STEP, 0);
        if (next !== '0' && left > 0) return step(next, STEP, left - STEP);
        for (const [at, page] of pagesOf(argv[1], found, count, next)) this.keep(walk, at, page);
        done();
      });
    if (ahead === STEP) step('0', MOST_FROM_CACHE, 0);
    else step(argv[1], Math.min(ahead, STEP), ahead - STEP);
  }

  private keep({ pages }: Walk, cursor: string, reply: string): void {
    pages.set(cursor, reply);
    this.bytes += reply.length + PAGE_BYTES;
  }

  private forget(): void {
    for (const { pages } of this.walks.values()) pages.clear();
    this.bytes = 0;
  }
}

/**
 * Replies by their cursors. `found` are all keys that match from the cursor `first` up to the cursor `end`.
 */
function pagesOf(first: string, found: Found[], count: number, end: string): Map<string, string> {
  const pages = new Map<string, string>();
  const sorted = found.sort((a, b) => a.at - b.at);
  let cursor = first;
  let page: string[] = [];
  for (const [i, { key, at }] of sorted.entries()) {
    // No cursor lies between keys with the same hash.
    if (page.length >= Math.min(count, MOST_IN_PAGE) && at !== sorted[i - 1].at) {
      pages.set(cursor, scanReply(String(at), page));
      cursor = String(at);
      page = [];
    }
    page.push(key);
  }
  return pages.set(cursor, scanReply(end, page));
}

function nameOf(db: number, argv: readonly string[]): string {
  return JSON.stringify([db, ...argv.slice(2)]);
}

function countOf(argv: readonly string[]): number {
  return Number(optionOf(argv, 'count') ?? DEFAULT_COUNT);
}
