import { ReplyWriter } from '../../connections/resp/index.js';
import { globMatch } from '../../formats/index.js';
import type { SettingValues } from '../../settings/config/index.js';

/** What a key costs in a reply beside its name, bytes. */
const KEY_BYTES = 16;
/** Without a limit of the operator's the reply has a bound too. */
const MOST_KEYS = 2 ** 24;

/** The keys that match, written as they are found: a million of them at the end would hold others up. */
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
