import { HASHES } from '../../storage/records/index.js';
import { fnv1a } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import type { ScanFilter } from './listed-scan.js';
import type { Scanned } from './slot-runs.js';
import { cursorAt, type KeyList, type KeyListPart, type Walks } from './walks.js';

/**
 * A cursor is a multiple of this, plus the version of the slot prefixes modulo this. No higher bit is free,
 * because Lua prints only 14 digits.
 */
export const CURSOR_VERSIONS = 4;
/** The failure of a leader's scan if its rows are not placed by the prefixes that the question names. */
export const REHASHING = 'rehashing';

/** Under any prefixes but the first, this cursor stands for the first key, as 0 does. */
const FROM_START = 1;
const AGAIN_MS = 20;
/** A scan that has waited so long returns an empty page, so that no client times out. */
const WAIT_MAX_MS = 200;

export interface RehashedWalksWorld {
  readonly clock: Clock;
  /** The version of the slot prefixes, or undefined while this node's rows move. */
  version(): number | undefined;
  /** A script must wait without a limit: it would get the same empty page for ever. */
  readonly mayEndEmpty: boolean;
  isWanted(): boolean;
}

/**
 * Makes scans survive a change of the slot prefixes, after which keys have other places in the order. A scan
 * reads no page while rows move, and a cursor of other prefixes begins it anew.
 */
export function scansAcrossRehash(walks: Walks, world: RehashedWalksWorld): Walks {
  const { clock } = world;
  const scan: Walks['scan'] = (db, cursor, count, done, filter) => {
    const until = clock.elapsed() + WAIT_MAX_MS;
    const again = (): void => {
      const isOver = !world.isWanted() || (world.mayEndEmpty && clock.elapsed() >= until);
      if (isOver) done(null, cursor || FROM_START, []);
      else clock.setTimer(AGAIN_MS, attempt);
    };
    const attempt = (): void => {
      const version = world.version();
      if (version === undefined) return again();
      const stamp = version % CURSOR_VERSIONS;
      const from = version === 0 ? cursor : cursor % CURSOR_VERSIONS === stamp ? cursor - stamp : 0;
      const scanned: Scanned = (failure, next, keys) => {
        if (failure === REHASHING || world.version() !== version) again();
        else done(failure, next && next + stamp, keys);
      };
      scanWhole(walks, { db, from, count, filter: { ...filter, prefixesVersion: version } }, scanned);
    };
    attempt();
  };
  return { ...bound(walks), scan };
}

/** Makes a `list` that goes page by page begin anew if rows have moved meanwhile. */
export function listsAcrossRehash(walks: Walks, world: RehashedWalksWorld): Walks {
  const list: Walks['list'] = (db, into, done, filter) => {
    const version = world.version();
    const again = (): void => void world.clock.setTimer(AGAIN_MS, () => list(db, into, done, filter));
    if (version === undefined) return again();
    const parts: KeyListPart[] = [];
    const noted: KeyList = {
      newPart: () => parts[parts.push(into.newPart()) - 1],
      get isFull(): boolean {
        return into.isFull;
      },
    };
    const listed = (failure: string | null): void => {
      if (failure !== null || world.version() === version) return done(failure);
      for (const part of parts) part.drop();
      again();
    };
    walks.list(db, noted, listed, filter);
  };
  return { ...bound(walks), list };
}

function bound(walks: Walks): Walks {
  return {
    scan: (...page) => walks.scan(...page),
    list: (...all) => walks.list(...all),
    size: (...all) => walks.size(...all),
    randomKey: (...all) => walks.randomKey(...all),
  };
}

interface Page {
  readonly db: number;
  readonly from: number;
  readonly count: number;
  readonly filter: ScanFilter;
}

/** Scans a page that ends at a multiple of `CURSOR_VERSIONS`. Later keys are left to the next page. */
function scanWhole(
  walks: Walks,
  page: Page,
  done: Scanned,
  at = page.from,
  earlier: readonly string[] = [],
): void {
  const scanned: Scanned = (failure, next, found) => {
    const keys = earlier.length === 0 ? found : earlier.concat(found);
    const end = next - (next % CURSOR_VERSIONS);
    if (failure !== null || end === next) return done(failure, next, keys);
    if (end <= page.from) return scanWhole(walks, page, done, next, keys);
    // The hash costs less than the slot, and nearly always decides.
    const isBehind = (key: string): boolean => {
      const gap = fnv1a(key) - (end % HASHES);
      return gap >= 0 && gap < CURSOR_VERSIONS && cursorAt(key) >= end;
    };
    done(null, end, keys.some(isBehind) ? keys.filter((key) => !isBehind(key)) : keys);
  };
  walks.scan(page.db, at, page.count, scanned, page.filter);
}
