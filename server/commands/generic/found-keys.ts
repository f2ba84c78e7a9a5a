import { globMatch } from '../../protocol/formats/index.js';
import { ReplyWriter } from '../../protocol/resp/index.js';
import type { SettingValues } from '../../settings/config/index.js';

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

  readonly take = (key: string): void => {
    if (this.areTooMany || !globMatch(this.pattern, key)) return;
    this.count++;
    this.bytes += key.length + KEY_BYTES;
    this.names.bulk(key);
  };

  tell(reply: ReplyWriter): void {
    reply.array(this.count);
    reply.raw(this.names.take());
  }
}
