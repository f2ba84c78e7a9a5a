import { globMatch, globTexts } from '../../protocol/formats/index.js';
import { ReplyWriter } from '../../protocol/resp/index.js';
import type { Walks } from '../../services/call/index.js';
import type { SettingValues } from '../../settings/config/index.js';

/** The number of keys to request in each call of `keyspace.scan`. */
const KEYS_PER_SCAN = 10_000;
/** The estimated bytes that a key adds to a reply, in addition to its name. */
const KEY_BYTES = 16;
/** The most keys in one reply. This applies even if `client-output-buffer-limit` sets no limit. */
const MOST_KEYS = 2 ** 24;

/**
 * Collects the keys that match a pattern, for KEYS and SCAN. Each key is encoded when it is found, because
 * encoding a million at the end would block other clients.
 */
export class FoundKeys {
  private readonly names = new ReplyWriter();
  private count = 0;
  private bytes = 0;
  private readonly mostBytes: number;

  constructor(
    private readonly pattern: string,
    { clientOutputBufferLimit }: SettingValues,
  ) {
    this.mostBytes = clientOutputBufferLimit.normal.hard || Number.POSITIVE_INFINITY;
  }

  get areTooMany(): boolean {
    return this.bytes > this.mostBytes || this.count > MOST_KEYS;
  }

  /**
   * Scans the database from its start, until it ends or the keys take `enoughBytes` or are too many. `done`
   * gets the cursor from which to continue.
   */
  collect(
    keyspace: Walks,
    db: number,
    enoughBytes: number,
    done: (error: string | null, next: number) => void,
  ): void {
    const filter = { texts: globTexts(this.pattern) };
    let cursor = 0;
    let running = false;
    let goOn = true;
    const scanned = (error: string | null, next: number, keys: readonly string[]): void => {
      if (error !== null) return done(error, 0);
      for (const key of keys) this.take(key);
      cursor = next;
      if (next === 0 || this.areTooMany || this.bytes >= enoughBytes) done(null, next);
      else scanOn();
    };
    // `keyspace.scan` may call back synchronously. Loop instead of recursing, so that the stack does not
    // overflow.
    const scanOn = (): void => {
      goOn = true;
      if (running) return;
      running = true;
      while (goOn) {
        goOn = false;
        keyspace.scan(db, cursor, KEYS_PER_SCAN, scanned, filter);
      }
      running = false;
    };
    scanOn();
  }

  private take(key: string): void {
    if (this.areTooMany || !globMatch(this.pattern, key)) return;
    this.count++;
    this.bytes += key.length + KEY_BYTES;
    this.names.bulk(key);
  }

  tell(reply: ReplyWriter): void {
    reply.array(this.count);
    reply.raw(this.names.take());
  }
}
