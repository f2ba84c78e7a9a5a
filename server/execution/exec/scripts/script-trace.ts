import { partOf } from '../../../../storage/values/index.js';
import { isError } from '../../../protocol/resp/index.js';
import type { Denial } from '../../../services/acl/index.js';
import type { ScriptReport } from '../../../services/client/index.js';
import { ScriptCounts, scriptLine } from '../../../services/observe/index.js';
import type { CommandRow } from '../../../services/table/index.js';
import type { ScriptCaller } from '../call-codec.js';

/** MONITOR shows at most this many bytes of one script's calls. Further calls are only counted. */
const MAX_SHOWN_BYTES = 4 << 20;
/**
 * The most denials of one script that reach ACL LOG. `MAX_OBJECT_CHARS` limits the key or channel name in
 * each.
 */
const MAX_DENIALS = 256;
const MAX_OBJECT_CHARS = 4096;

/**
 * Records the commands that one run of a script has called. The counts stay on the node that ran it, and the
 * report goes to the client's node.
 */
export class ScriptTrace {
  readonly counts = new ScriptCounts();
  private readonly shown: string[] = [];
  private shownBytes = 0;
  private notShown = 0;
  private reads: Set<string> | undefined;
  private readonly denials: Denial[] = [];

  constructor(private readonly caller: ScriptCaller | undefined) {}

  get report(): ScriptReport {
    const rest = this.notShown === 0 ? [] : [scriptLine([`... (${this.notShown} more calls)`], 0)];
    return { shown: this.shown.concat(rest), reads: [...(this.reads ?? [])], denials: this.denials };
  }

  /** Records a command that the script has run. `db` is the script's database after that command. */
  ran(row: CommandRow, argv: readonly string[], db: number, reply: string): void {
    const { caller } = this;
    this.counts.ran(row, isError(reply) ? reply : undefined);
    if (caller === undefined) return;
    if (caller.isMonitored && !row.spec.flags.includes('admin')) this.show(argv, db);
    if (caller.reads !== 'reported' || !row.isRead) return;
    this.reads ??= new Set();
    for (const { key } of row.keysOf(argv, db)) this.reads.add(key);
  }

  denied({ reason, object }: Denial): void {
    if (this.denials.length < MAX_DENIALS)
      this.denials.push({ reason, object: partOf(object, 0, MAX_OBJECT_CHARS) });
  }

  private show(argv: readonly string[], db: number): void {
    if (this.shownBytes >= MAX_SHOWN_BYTES) return void this.notShown++;
    const line = scriptLine(argv, db);
    this.shown.push(line);
    this.shownBytes += line.length;
  }
}
