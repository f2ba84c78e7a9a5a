import { NotAtHand, type Operation } from '../../../cluster/replication/index.js';
import { DEFAULT, type Level, slotOf } from '../../../cluster/ring/index.js';
import { LargeVersion, SingleRecord } from '../../../storage/values/index.js';
import { STAGED_VALUE_LOST } from '../../commands/index.js';
import { CommandError, Refusal, ReplyWriter } from '../../protocol/resp/index.js';
import { type LateReply, MARKS_DB, runCommand, type ServerCall } from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import { bytesIn, type CommandRow, type Elements, textIn } from '../../services/table/index.js';
import { LargeValues } from './large-values.js';
import { STAGE_FIRST } from './staging.js';
import { withPagesExplained } from './working-set.js';

/** A reply with more elements or bytes than this is sent in slices, if the connection allows that. */
export const LONG_REPLY = { elements: 10_000, bytes: 4 << 20 };
/** A reply that is built in one piece is in memory twice, because sending copies it. */
const REPLY_COPIES = 2;
const NOTHING: readonly string[] = [];
/** The writes that reply with a stored string, or with any number of elements. */
const RETURNING_WRITES = /^(getdel|getex|getset|hgetdel|hgetex|xreadgroup|xclaim|xautoclaim|[lz]mpop)$/;
/** The reads that have `hasShortReply`, but whose client may ask for a long part. */
const RANGES = /^(getrange|substr)$/;
/** The writes that reply with many elements if they are given a count. */
const POPS = /^([lrs]pop|zpopm(in|ax))$/;

/** Whether the command's reply may be long if one of its keys has a large value. */
export function mayReplyAtLength({ spec, isWrite, reaches }: CommandRow, argv: readonly string[]): boolean {
  if (!isWrite || reaches) return spec.hasShortReply !== true || RANGES.test(spec.name);
  if (spec.name === 'set') return argv.some((word, i) => i > 2 && /^get$/i.test(word));
  return RETURNING_WRITES.test(spec.name) || (argv.length > 2 && POPS.test(spec.name));
}

/**
 * A handler's view of its command: the arguments, the keys and the reply. A frame has no routing state, so
 * scripts and transactions can reuse one frame for many commands.
 */
export class CommandFrame extends LargeValues implements ServerCall {
  readonly reply = new ReplyWriter();
  argv: readonly string[] = [];
  client!: ClientState;
  writeLevel: Level = DEFAULT;
  /** True if CLIENT TRACKING must remember the keys that the command reads. */
  remembered = false;
  /** True if the command must not update its keys' access statistics (CLIENT NO-TOUCH). */
  noTouch = false;
  /**
   * True if the command is part of a long `SET`, and so may use the internal database. See
   * `pieces/long-set.ts`.
   */
  isStaged = false;
  /**
   * True if the handler's last run threw `STAGE_FIRST`: its new collection has to be written to disk first.
   */
  protected mustStage = false;

  load(argv: readonly string[], row: CommandRow, client: ClientState, now: number): void {
    this.argv = argv;
    this.row = row;
    this.client = client;
    this.now = now;
    this.isWrite = row.isWrite;
    this.whole = this;
    this.operationIndexes = null;
    this.notices = null;
    this.isStaged = false;
    this.keys.clear();
  }

  /** Drops the references to the arguments and keys, so that an unused frame does not keep them in memory. */
  letGo(): void {
    this.argv = NOTHING;
    this.keys.letGo();
    this.whole = this;
    this.operation = null;
  }

  execute(operation: Operation | null): void {
    this.operation = operation;
    if (this.client.tracking === null) this.runHandler();
    else this.runTracked();
  }

  later(): LateReply {
    throw new Error('a command with keys must answer at once');
  }

  get isInner(): boolean {
    return this.whole !== this;
  }

  whenCertain(tell: () => void): void {
    const { whole } = this;
    whole.notices ??= [];
    whole.notices.push(tell);
  }

  restoreUse(key: string, idleMs: number | undefined, frequency: number | undefined): void {
    const { uses } = this.server.memory;
    const stored = { db: this.physical[this.db], slot: slotOf(key), key };
    if (uses.isOn) this.whenCertain(() => uses.restore(stored, idleMs, frequency));
  }

  replyInSlices(elements: Elements, count: number, slices: Iterator<void>): void {
    const { reply } = this;
    const bytes = bytesIn(elements, count);
    if (count > LONG_REPLY.elements) elements.meter?.expect(REPLY_COPIES * bytes);
    for (let isDone = false; !isDone; ) {
      const { length } = reply;
      isDone = slices.next().done === true;
      elements.meter?.take(REPLY_COPIES * (reply.length - length));
    }
  }

  replyFromText(bytes: number, slices: Iterator<void>): void {
    const { reply } = this;
    const meter = bytes > LONG_REPLY.bytes ? this.whole.workingSet.meterOf(this.argv[1]) : undefined;
    for (let isDone = false; !isDone; ) {
      const { length } = reply;
      isDone = slices.next().done === true;
      meter?.take(REPLY_COPIES * (reply.length - length));
      this.countInRegister(reply.length - length);
    }
  }

  protected runHandler(): void {
    if (this.whole === this) this.workingSet.clear();
    try {
      if (!this.needsDraft) return this.handle();
      const lacking = this.operation!.runAsDraft(() => this.handle());
      if (lacking instanceof NotAtHand) throw lacking;
    } catch (thrown) {
      if (thrown instanceof NotAtHand) throw thrown;
      // The error can become a reply only if the command has left no partial write. Handlers read before they
      // write, so that is the usual case.
      if (this.operationIndexes === null && this.operation?.wrote) throw thrown;
      this.reply.take();
      this.mustStage = thrown === STAGE_FIRST;
      if (this.mustStage) return;
      const error = withPagesExplained(thrown);
      const told = error instanceof CommandError ? error : this.failed(error as Error);
      if (told instanceof Refusal && this.operation?.isDraft) throw told;
      this.reply.error(told.message);
    }
  }

  private handle(): void {
    const { keyEvents, memory } = this.server;
    if (memory.uses.isOn && this.row.usesKeys) this.noteUses();
    if (this.isStaged) this.handleStaged();
    else if (keyEvents.isOn && this.keys.count > 0) keyEvents.run(this);
    else runCommand(this);
  }

  /**
   * Runs a part of a long `SET`. In the final part, the value argument is the name of the internal key that
   * holds the value. That name ends with the value's expected length.
   */
  private handleStaged(): void {
    const { valueAt } = this.row.spec;
    if (valueAt === undefined) return runCommand(this);
    const name = this.argv[valueAt];
    const value = this.read(name, MARKS_DB);
    if (!name.endsWith(` ${textIn(value).length}`)) return this.reply.error(STAGED_VALUE_LOST);
    this.stagedValue = value;
    try {
      if (this.server.keyEvents.isOn) this.server.keyEvents.run(this);
      else runCommand(this);
    } finally {
      this.stagedValue = undefined;
    }
    this.remove(name, MARKS_DB);
  }

  /**
   * Whether the command's writes must be held back as drafts until it has succeeded. A write to a large value
   * can fail after its first change, on an unreadable page or for lack of memory.
   */
  private get needsDraft(): boolean {
    if (!this.isWrite || this.operation === null || this.operation.isDraft) return false;
    for (let i = 0; i < this.keys.count; i++) {
      const record = this.record(i);
      if (record !== null && !(record instanceof SingleRecord) && record.siblings.some(isLarge)) return true;
    }
    return false;
  }

  private noteUses(): void {
    const { keys, server, now } = this;
    if (this.noTouch && this.row.spec.name !== 'touch') return;
    for (let i = 0; i < keys.count; i++)
      server.memory.uses.touch(keys.at(i), this.record(i), this.isWrite, now);
  }

  /**
   * Logs an unexpected exception of a handler, and turns it into an error reply. The usual cause is a string
   * longer than JavaScript allows.
   */
  private failed(error: Error): CommandError {
    this.server.failed(this.row.spec.name, error);
    const reason = `ERR ${this.row.spec.name} failed: ${error.message}`;
    return this.operation?.isDraft ? new Refusal(reason) : new CommandError(reason);
  }

  private runTracked(): void {
    const { client } = this;
    const { tracking } = this.server;
    tracking.writing(client, () => this.runHandler());
    if (!this.remembered) return;
    const { draftReads } = this.whole;
    for (let i = 0; i < this.keys.count; i++) {
      if (draftReads === undefined) tracking.remember(client, this.keys.at(i).key, this.keys.at(i).slot);
      else draftReads.add(this.operationIndex(i));
    }
  }
}

function isLarge(version: unknown): boolean {
  return version instanceof LargeVersion;
}
