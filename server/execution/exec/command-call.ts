import type { Operation, Route, WriteOrder } from '../../../cluster/replication/index.js';
import { DEFAULT, type Level, ONE, SERIAL } from '../../../cluster/ring/index.js';
import { Failure } from '../../../cluster/rpc/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { ReplyBytes } from '../../connections/resp/index.js';
import { hasPeers, type LateReply, MARKS_DB, withInternal } from '../call/index.js';
import {
  bytesIn,
  type CommandRow,
  type Elements,
  isSerial,
  type Levels,
  namedElements,
  TEXT_STEP,
} from '../table/index.js';
import { encodeCommand, encodeReply, type RemoteSettings } from './call-codec.js';
import { CommandFrame, LONG_REPLY } from './command-frame.js';
import { readsApart } from './joint.js';
import type { Routable } from './routable.js';
import { NOT_BEGUN } from './staging.js';

/** Who is told how a call goes on: a session, a fan-out, a transaction or another node's request. */
export interface CallOwner {
  /** The command has had its effect on records (or will not have any): what follows on the same keys may start. */
  ran(call: CommandCall): void;
  /** The reply is final, in `call.reply`. */
  finished(call: CommandCall): void;
}

export const NOBODY_ELSE: CallOwner = { ran: () => {}, finished: () => {} };

/** An owner that wants nothing but the reply. */
export function replyingTo(done: (reply: ReplyBytes) => void): CallOwner {
  return { ran: NOBODY_ELSE.ran, finished: (call) => done(call.reply.take()) };
}

/** A client's command on its route: the request that the coordinator gets, around the frame in which the handler runs. */
export class CommandCall extends CommandFrame implements Routable {
  serial = false;
  overwrites = false;
  readLevel: Level = DEFAULT;
  writeLevel: Level = DEFAULT;
  deadline = 0;
  hold: Route['hold'];
  incoming: Route['incoming'];
  moved: Route['moved'];
  step: Route['step'];
  onForward: Routable['onForward'];
  /** It goes through a register, though its level does not ask for that. */
  isPromoted = false;
  isJoint = false;
  /** Other commands of its connection may be under way beside it. */
  isPipelined = false;
  /** A script in a sharded cluster that goes as a step of its slot, so that the next need not wait for its round. */
  isSlotStep = false;
  owner!: CallOwner;
  /** Its effect is past; only the reply may be outstanding. */
  hasRun = false;
  done = false;
  /** Its session's: see `server/connections/net/pending-slots.ts`. */
  slotHold: 'read' | 'write' | 'exclusive' | 'step' | 'slot step' | null = null;
  countedKeys = 0;
  /** Its weight in `server/connections/net/admission.ts`; 0: it is not counted there. */
  admittedBytes = 0;
  /** An earlier try of it, on another node, may have been applied. */
  doubtful = false;
  /** A read of a hot key whose answer is kept for others: when it began by `Clock.elapsed` (0: not such a read), and the stamp it had. */
  hotSince = 0;
  hotStamp = 0;
  /** Its keys' answers are kept no more when it is over. */
  endsHotReads = false;
  /** The error line it gets instead of being run. */
  refusal: string | null = null;
  /** False: it was refused, or is only queued for an EXEC. The statistics know nothing of it, as in Redis. */
  inStats = true;
  /** When it was let in, by `preciseNow`: for the slow log, and for the node to notice that it was asleep. */
  startedAt = 0;
  /** Its session can send a reply in steps. */
  mayReplyInSteps = false;
  /** The steps that write what follows `reply`, from the record of its one key. Its session runs them. */
  restOfReply: { readonly steps: Iterator<void>; readonly record: KeyRecord | null } | null = null;
  /** Takes it over if its run has ended with `STAGE_FIRST`. */
  storeLong: ((call: CommandCall) => void) | undefined;
  private isLate = false;

  init(argv: readonly string[], row: CommandRow, client: ClientState, owner: CallOwner, now: number): void {
    this.load(argv, row, client, now);
    this.owner = owner;
    this.overwrites = row.spec.overwrites?.(argv) === true;
    this.takeSettings(client);
    this.hasRun = false;
    this.done = false;
    this.refusal = null;
    this.inStats = true;
    this.doubtful = false;
    this.isPipelined = false;
    this.isSlotStep = false;
    this.hotSince = 0;
    this.endsHotReads = false;
    this.mayReplyInSteps = false;
    this.restOfReply = null;
    this.isLate = false;
    this.staging = NOT_BEGUN;
    this.leaveRoute();
  }

  override letGo(): void {
    super.letGo();
    this.leaveRoute();
  }

  private leaveRoute(): void {
    this.operation = null;
    this.found = null;
    this.deadline = 0;
    this.moved = undefined;
    this.step = undefined;
    this.incoming = undefined;
  }

  /** The database, protocol and levels that the client's commands have from here on. */
  takeSettings(client: ClientState): void {
    this.db = client.db;
    this.physical = this.server.physicalDatabases();
    this.reply.resp = client.resp;
    this.noTouch = client.noTouch;
    this.isFollower = client.followRun !== 0;
    this.takeLevels(client);
    this.remembered = client.tracking?.remembers === true && (this.row.isRead || this.row.isScript);
    if (client.watching > 0 && client.transaction.looksAtWatched(this.row, this.argv))
      this.takeLevels({ readLevel: SERIAL, writeLevel: this.writeLevel });
  }

  /** What goes along with it to another node. */
  get settings(): RemoteSettings {
    const { db, readLevel, writeLevel, reply, noTouch, isFollower, isStaged } = this;
    const stage = this.isJoint ? 'joint' : undefined;
    return { db, resp: reply.resp, readLevel, writeLevel, stage, noTouch, isFollower, isStaged };
  }

  /** In the place of its client's own. */
  applySettings(settings: RemoteSettings): void {
    this.db = settings.db;
    this.reply.resp = settings.resp;
    this.noTouch = settings.noTouch === true;
    this.isFollower = settings.isFollower === true;
    this.takeLevels(settings);
    if (settings.isStaged) this.makeStaged();
  }

  /** Before its keys are taken. */
  makeStaged(): void {
    this.isStaged = true;
    this.physical = withInternal(this.physical);
  }

  /** Takes the keys that its row names, and that of a staged value. */
  takeOwnKeys(): void {
    const { row, argv } = this;
    if (row.oneKey) this.takeKey(argv[1]);
    else this.takeKeys(row.keysOf(argv, this.db));
    const { valueAt } = row.spec;
    if (this.isStaged && valueAt !== undefined) this.takeKeys([{ db: MARKS_DB, key: argv[valueAt] }]);
  }

  takeLevels(levels: Levels): void {
    this.readLevel = levels.readLevel;
    this.writeLevel = levels.writeLevel;
    this.serial = isSerial(this.row, this.argv, this) && hasPeers(this.server);
    this.isPromoted = false;
    this.isJoint = false;
  }

  /** `isJoint`: see `Request`. */
  promote(isJoint = false): void {
    this.isJoint = isJoint;
    this.isPromoted = !this.serial;
    this.serial = true;
  }

  override replyInSteps(elements: Elements, count: number, steps: Iterator<void>): void {
    const isLong = count > LONG_REPLY.elements || bytesIn(elements, count) > LONG_REPLY.bytes;
    if (isLong && this.mayReplyLater) this.restOfReply = { steps, record: this.record(0) };
    else super.replyInSteps(elements, count, steps);
  }

  override replyFromText(bytes: number, steps: Iterator<void>): void {
    if (bytes > TEXT_STEP.bytes && this.mayReplyLater) this.restOfReply = { steps, record: this.record(0) };
    else super.replyFromText(bytes, steps);
  }

  /** A register may run a command again, and keeps its answer. */
  private get mayReplyLater(): boolean {
    return this.mayReplyInSteps && !this.isWrite && !this.serial && this.keys.count === 1;
  }

  override later(): LateReply {
    this.isLate = true;
    return { reply: this.reply, done: () => this.finish(null) };
  }

  // --- what the coordinator sees ---

  run(operation: Operation | null): void {
    this.operation = operation;
    this.notices = null;
    // What a try replied that was certainly not applied.
    if (this.serial || this.isPromoted) this.reply.take();
    if (this.hotSince > 0)
      this.server.hotReads.keep(this.keys.at(0), this.record(0), this.hotStamp, this.hotSince);
    this.execute(operation);
    if (this.restOfReply !== null && this.reply.errorLine !== undefined) this.restOfReply = null;
    // What goes through a register takes effect when the register says so.
    if (!this.serial && !this.mustStage) this.markRun();
  }

  /** A piece of a long command has none: it would wait for writes that wait for the command's end. */
  get order(): WriteOrder | undefined {
    const isPlain = this.isWrite && !this.serial && this.hold === undefined;
    return isPlain && this.keys.count === 1 ? this.client.order : undefined;
  }

  get elementNames(): readonly string[] | undefined {
    return namedElements(this.row.spec, this.argv);
  }

  readAtOnce(record: KeyRecord | null): void {
    this.found = record;
    this.run(null);
    this.finish(null);
  }

  answer(): string | null {
    return this.reply.short;
  }

  /** A blocking command takes or gives up a place in a queue when it runs. */
  get mayRunDry(): boolean {
    return this.isWrite && this.row.fetchesKeys;
  }

  wholeAnswer(): string {
    if (this.reply.short !== null) return this.reply.short;
    const reply = this.reply.take();
    this.reply.raw(reply);
    return encodeReply(reply);
  }

  /** A linearizable write takes effect once, at one moment: twice may be seen, whatever it writes. */
  get repeatable(): Routable['repeatable'] {
    if (!this.isWrite) return 'reads';
    if (this.serial) return 'no';
    // A piece may be written twice. A second try of the last step would not find the staged value.
    if (this.isStaged) return this.row.spec.valueAt === undefined ? 'yes' : 'no';
    return this.overwrites && this.row.answersAlike ? 'yes' : 'no';
  }

  encode(): string | undefined {
    return encodeCommand(this.settings, this.argv);
  }

  answered(answer: string): void {
    // What a try on this node replied that its register handed on.
    this.reply.take();
    this.notices = null;
    const failure = this.doubtful ? Failure.inReply(answer) : undefined;
    this.reply.raw(failure === undefined ? answer : `-${failure.doubted().line}\r\n`);
    this.finish(null);
  }

  /** Ends the call with an error line. */
  fail(line: string): void {
    this.finish(Failure.parse(line));
  }

  finish(failure: Failure | null): void {
    if (this.mustStage) {
      this.mustStage = false;
      if (failure === null && this.hold === undefined) return this.storeLong!(this);
    }
    if (failure !== null) {
      this.reply.take();
      this.restOfReply = null;
      if (readsApart(this.coordinator, this, failure)) return;
      this.reply.error(
        (this.isWrite ? (this.doubtful ? failure.doubted() : failure) : failure.ofRead()).line,
      );
    }
    if (this.endsHotReads) this.server.hotReads.written(this.keys);
    if (this.isWrite && failure === null && this.inStats && !this.isInner) this.noteWrite();
    const notices = failure === null ? this.notices : null;
    this.markRun();
    this.done = true;
    this.owner.finished(this);
    if (notices !== null) for (const tell of notices) tell();
  }

  /** Levels do not apply to a write without keys. */
  private noteWrite(): void {
    const level = !this.row.hasKeys ? ONE : this.serial ? SERIAL : this.writeLevel;
    this.server.syncedCopies.wrote(this.client, level, this.startedAt);
  }

  /** Runs a command without keys; it finishes now, or later if its handler said so. */
  runWithoutKeys(): void {
    this.runHandler();
    if (!this.isLate) this.finish(null);
  }

  protected override get mayGiveWay(): boolean {
    const isAlone = this.server.topology()?.alone === true && !this.serial && this.incoming === undefined;
    // A piece of a long transaction cannot wait for the end of that.
    const isFree = this.staging !== NOT_BEGUN || (this.hold === undefined && this.storeLong !== undefined);
    return isAlone && isFree && !this.isInner && this.operation?.isDraft === true;
  }

  markRun(): void {
    if (this.hasRun) return;
    this.hasRun = true;
    this.owner.ran(this);
  }
}
