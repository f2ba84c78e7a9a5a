import { NotAtHand, type Operation } from '../../../cluster/replication/index.js';
import { slotOf } from '../../../cluster/ring/index.js';
import { LargeVersion, SingleRecord } from '../../../storage/values/index.js';
import { STAGED_VALUE_LOST } from '../../commands/index.js';
import type { ClientState } from '../../connections/client/index.js';
import { CommandError, Refusal, ReplyWriter } from '../../connections/resp/index.js';
import { type LateReply, MARKS_DB, runCommand, type ServerCall } from '../call/index.js';
import { bytesIn, type CommandRow, type Elements, textIn } from '../table/index.js';
import { LargeValues } from './large-values.js';
import { STAGE_FIRST } from './staging.js';
import { withPagesExplained } from './working-set.js';

/** A reply with more elements or bytes is sent in steps, where it can be. */
export const LONG_REPLY = { elements: 10_000, bytes: 4 << 20 };
/** A reply that is made whole is copied once more on its way. */
const REPLY_COPIES = 2;
const NOTHING: readonly string[] = [];

/**
 * The view that a handler has of its command: arguments, keys and reply. A frame knows no route and no level, so scripts and transactions run
 * one command after the other in the same frame.
 */
export class CommandFrame extends LargeValues implements ServerCall {
  readonly reply = new ReplyWriter();
  argv: readonly string[] = [];
  client!: ClientState;
  /** The keys it reads are to be remembered for its client: CLIENT TRACKING. */
  remembered = false;
  /** Its keys do not count as used: CLIENT NO-TOUCH. */
  noTouch = false;
  /** A notice may refer to the frame, so it must not serve another command. */
  isCaptured = false;
  /** It is a part of a long `SET`, and may use the internal database: see `pieces/long-set.ts`. */
  isStaged = false;
  /** The last run has ended with `STAGE_FIRST`. */
  protected mustStage = false;

  load(argv: readonly string[], row: CommandRow, client: ClientState, now: number): void {
    this.argv = argv;
    this.row = row;
    this.client = client;
    this.now = now;
    this.isWrite = row.isWrite;
    this.whole = this;
    this.placesThere = null;
    this.notices = null;
    this.isStaged = false;
    this.keys.clear();
  }

  /** Its command need not stay in memory until it is used again. */
  letGo(): void {
    this.argv = NOTHING;
    this.keys.letGo();
    this.whole = this;
    this.operation = null;
  }

  /** Runs the handler on the operation's records. */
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
    this.isCaptured = true;
    whole.notices ??= [];
    whole.notices.push(tell);
  }

  restoreUse(key: string, idleMs: number | undefined, frequency: number | undefined): void {
    const { uses } = this.server.memory;
    const stored = { db: this.physical[this.db], slot: slotOf(key), key };
    if (uses.isOn) this.whenCertain(() => uses.restore(stored, idleMs, frequency));
  }

  replyInSteps(elements: Elements, count: number, steps: Iterator<void>): void {
    const { reply } = this;
    const bytes = bytesIn(elements, count);
    if (count > LONG_REPLY.elements) elements.meter?.expect(REPLY_COPIES * bytes);
    for (let isDone = false; !isDone; ) {
      const { length } = reply;
      isDone = steps.next().done === true;
      elements.meter?.take(REPLY_COPIES * (reply.length - length));
    }
  }

  replyFromText(bytes: number, steps: Iterator<void>): void {
    const { reply } = this;
    const meter = bytes > LONG_REPLY.bytes ? this.whole.workingSet.meterOf(this.argv[1]) : undefined;
    for (let isDone = false; !isDone; ) {
      const { length } = reply;
      isDone = steps.next().done === true;
      meter?.take(REPLY_COPIES * (reply.length - length));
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
      // Commands read before they write: nothing has been done.
      if (this.placesThere === null && this.operation?.wrote) throw thrown;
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

  /** The name of the staged key stands in the place of the value, and ends with the value's length. */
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

  /** With a large collection a write may fail after its first change: at a page that is unreadable, or for lack of memory. */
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

  /** Most likely a text became longer than JavaScript allows. */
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
      else draftReads.add(this.placeThere(i));
    }
  }
}

function isLarge(version: unknown): boolean {
  return version instanceof LargeVersion;
}
