import { LOST_TEXT, type LoadWaiter, type RecordEntry } from '../../../storage/records/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import { DEFAULT, type Level } from '../../ring/index.js';
import { type RecordDots, sameRecord } from '../../versions/index.js';
import { comesInParts } from '../large/sides.js';
import { join, ONLY_EMPTY, ReadAnswer, TOO_FAR, UNCONFIRMED, Want } from './read-answer.js';
import type { ReadEffects } from './read-effects.js';
import { WriteBack } from './write-back.js';

/** Who asked for the read, told once. `failure` is a whole error line. */
export interface ReadOwner {
  readDone(read: KeyRead, record: KeyRecord | null, failure: string | null): void;
}

/**
 * One key read from R replicas (Dynamo 4.5): the full record from one, digests from the others; where a digest differs the
 * full record is fetched as well, all are merged, and whoever lacked something is repaired without delaying the reply.
 *
 * Where a later read must never see less (`mustHold`), a difference does delay the reply: until so many replicas have what is
 * told that every later quorum meets one of them (`write-back.ts`).
 *
 * A replica that is late gets a stand-by: one more replica is asked, and whoever completes the quorum first counts. What
 * comes after the reply still repairs.
 *
 * Of a large collection replicas tell which versions they have instead. While it is written to, one replica or the other nearly always lacks the
 * latest change, which is on its way: that is waited for, and the collection is sent only to who does not get it.
 */
export class KeyRead implements LoadWaiter {
  /** By `Clock.elapsed`, as all times here. */
  startedMs: number;
  /** The topology's epoch of trust when it began; -1: the owner itself sees to another try. */
  epoch = -1;
  /** How many replicas another try needs. */
  level: Level = DEFAULT;
  /** It waits for the outcome of every pending proposal: see `Certainty`. */
  isFinal = false;
  /** Chosen versions that this node's disk has refused. They are part of its answer. */
  unwritten: KeyRecord | null = null;
  /** When it last went on: what it asks is timed from here. */
  elapsedMs: number;
  /** The number by which its owner knows the fetch of its own copy. */
  ownRequest = 0;
  /** Why this node's own copy could not be read: a whole error line. It may have held more, and must not be written over. */
  loadFailure: string | null = null;
  /** The group commit that carries what this node's own copy said. */
  ownSeq = 0;
  /** `RecordStore.failedSeq` when this node's own copy answered. */
  private failedSeq = 0;
  private readonly answers: ReadAnswer[] = [];
  private spare: readonly number[] = [];
  private nextSpare = 0;
  /** So many of the first spares are replicas. */
  private backups = 0;
  /** One spare was asked besides those the quorum needs. */
  private doubled = false;
  private finished = false;
  /** What the owner was told; kept as long as late answers may have to be held against it. */
  private told: KeyRecord | null = null;
  /** What the owner will be told once enough replicas have it. */
  reply: KeyRecord | null = null;
  /** Sees to that; undefined: enough have it. */
  private writeBack: WriteBack | undefined;
  /** The owner was told. */
  private concluded = false;
  private damagedCopies = 0;
  private over = false;

  constructor(
    readonly owner: ReadOwner,
    /** The owner's: which of its keys this is. */
    readonly index: number,
    readonly db: number,
    readonly slot: number,
    readonly key: string,
    /** This node's own entry, pinned, when it is a replica. */
    readonly entry: RecordEntry | undefined,
    private readonly self: number,
    /** Replicas it was to have an answer from. */
    private needed: number,
    /** Replicas of the key, dead or alive. */
    private readonly replicas: number,
    /** This node's own copy has to be among the answers, however long it takes. */
    readonly ownIsNeeded: boolean,
    /** Replicas that must have what is told before it is told; 0: whoever lacks it gets it without delaying the reply. */
    private mustHold: number,
    private readonly effects: ReadEffects<KeyRead>,
    elapsedMs: number,
    /** The state of the ring that it was begun under. */
    readonly ringEpoch: number,
  ) {
    this.startedMs = elapsedMs;
    this.elapsedMs = elapsedMs;
  }

  /** `candidates`: others to ask, best first, of which the first `backups` are replicas. */
  start(candidates: readonly number[], backups: number): void {
    this.spare = candidates;
    this.backups = backups;
    const { entry } = this;
    if (entry !== undefined) {
      this.answers.push(new ReadAnswer(this.self, Want.Record));
      this.answers[0].answered = entry.record !== undefined && !entry.unsettled;
      this.failedSeq = this.effects.failedSeq;
    }
    while (this.answers.length < this.needed) {
      if (!this.askNext(entry === undefined && this.answers.length === 0)) break;
    }
    if (this.answers.length < this.needed) this.fail();
    // Not before the others are asked: it may be there before this returns.
    else if (entry !== undefined && !this.answers[0].answered) this.effects.loadOwn(this, entry);
    else this.check();
  }

  loaded(entry: RecordEntry): void {
    this.effects.ownLoaded(this);
    const own = this.find(this.self);
    if (own === undefined) return;
    if (entry.record === undefined) return this.goWithoutOwn(entry);
    own.answered = true;
    this.failedSeq = this.effects.failedSeq;
    this.proceed(own);
  }

  digest(replica: number, a: number, b: number): void {
    const answer = this.find(replica);
    if (answer === undefined || answer.answered || answer.full) return;
    answer.answered = true;
    answer.a = a;
    answer.b = b;
    this.proceed(answer);
  }

  /** Which versions the replica has. */
  dots(replica: number, dots: RecordDots): void {
    if (this.writeBack?.isWaitingFor(replica)) return this.writeBack.heard(replica, dots);
    const answer = this.find(replica);
    if (answer === undefined || answer.answered || answer.want === Want.Digest) return;
    answer.hear(dots);
    this.proceed(answer);
  }

  full(replica: number, record: KeyRecord | null): void {
    const answer = this.find(replica);
    if (answer === undefined || answer.answered || !answer.full) return;
    answer.answered = true;
    answer.record = record;
    this.proceed(answer);
  }

  /** What the replica has of a large collection is in our own copy by now. */
  completed(replica: number): void {
    const answer = this.find(replica);
    if (answer === undefined || answer.answered || answer.full) return;
    answer.answered = true;
    answer.isCompleted = true;
    this.proceed(answer);
  }

  /** The replica will not answer: another one is asked, if the quorum needs it. */
  lost(replica: number): void {
    if (this.writeBack?.isWaitingFor(replica)) return this.confirmed(replica, false);
    const at = this.answers.findIndex((answer) => answer.replica === replica && !answer.answered);
    if (at < 0) return;
    const [gone] = this.answers.splice(at, 1);
    if (this.finished) return this.closeIfComplete();
    while (this.answers.length < this.needed) {
      if (this.askNext(gone.full)) continue;
      this.giveUp();
      return;
    }
    this.check();
  }

  /** The replica's copy is damaged: it counts as if there were one replica less. A fallback never counted as one. */
  damaged(replica: number): void {
    if (this.spare.indexOf(replica) < this.backups) this.countDamaged();
    this.lost(replica);
  }

  /** Whether a spare may be asked in addition to this replica, which has not answered yet. */
  mayDouble(replica: number): boolean {
    if (this.finished || this.doubled || this.nextSpare >= this.backups) return false;
    if (replica === this.self && this.ownIsNeeded) return false;
    const late = this.find(replica);
    return late !== undefined && !late.answered;
  }

  /** Asks the next replica for what the late one was asked. False: it cannot be asked. */
  double(late: number): boolean {
    this.doubled = true;
    return this.askNext(this.find(late)!.full);
  }

  /** The owner has yet to be told. */
  get isAwaited(): boolean {
    return !this.concluded;
  }

  /** No more waiting. */
  expire(): void {
    if (this.concluded) this.close();
    else if (this.finished) this.failUnconfirmed();
    else this.fail();
  }

  private proceed(answer: ReadAnswer): void {
    if (this.finished) this.takeLate(answer);
    else this.check();
  }

  private check(): void {
    if (this.finished) return;
    let answered = 0;
    let full = false;
    for (const answer of this.answers) {
      if (!answer.answered) continue;
      answered++;
      if (answer.full) full = true;
    }
    if (answered < this.needed) return;
    const [first] = this.answers;
    if (first.replica === this.self) {
      if (!first.answered && this.ownIsNeeded) return;
      const isReopened = this.entry!.unsettled && this.failedSeq !== this.effects.failedSeq;
      if (first.answered && (this.entry!.record === undefined || isReopened)) {
        // Taken out of the cache again by a group commit that failed.
        first.answered = false;
        this.effects.loadOwn(this, this.entry!);
        return;
      }
    }
    // The one that was to send the record is late, the others have outrun it.
    if (!full) return this.askFull(this.answers.find((answer) => answer.answered)!);
    const merged = this.merged();
    if (this.askDiffering(merged)) return;
    if (merged !== null || !this.effects.provesNothing(this, this.answers, this.needed)) this.finish(merged);
    else if (answered === this.answers.length && !this.askNext(true)) this.fail(ONLY_EMPTY);
  }

  /** What all records that are there make together. */
  private merged(): KeyRecord | null {
    let merged: KeyRecord | null = null;
    for (const answer of this.answers)
      if (answer.answered && answer.full) merged = join(merged, this.recordOf(answer), this.effects.writers);
    return merged;
  }

  /** Fetches the record of whoever said that it has another one. False: nobody did. */
  private askDiffering(merged: KeyRecord | null): boolean {
    let differs = false;
    for (const answer of this.answers) {
      if (!answer.answered || answer.full || answer.isWithin(merged, this.effects.writers)) continue;
      differs = true;
      if (comesInParts(merged) && answer.maySayMore) this.askDots(answer);
      else this.askFull(answer);
      if (this.finished) break;
    }
    return differs;
  }

  private askDots(answer: ReadAnswer): void {
    answer.want = Want.Dots;
    answer.answered = false;
    answer.asked++;
    // What it has, and we have not, is on its way to us.
    if (answer.dots !== undefined) this.effects.askSoon(this, answer.replica);
    else if (!this.effects.ask(this, answer.replica, Want.Dots)) this.lost(answer.replica);
  }

  private finish(merged: KeyRecord | null): void {
    this.finished = true;
    const own = this.find(this.self);
    // Before a repair of ours: what came from others is not our log's to confirm.
    if (own?.answered === true) this.ownSeq = this.entry?.dirtySeq ?? 0;
    this.told = merged;
    this.reply = merged;
    if (merged !== null) this.spread(merged);
    if (this.writeBack === undefined) this.conclude();
  }

  /** Gives the merged record to those that lack it. */
  private spread(merged: KeyRecord): void {
    const stale: number[] = [];
    /** Who lacks a change that is on its way. */
    const late: number[] = [];
    let holders = 0;
    for (const answer of this.answers) {
      if (!answer.answered) continue;
      if (answer.full ? sameRecord(this.recordOf(answer), merged) : answer.hasAll(merged)) holders++;
      else (answer.full ? stale : late).push(answer.replica);
    }
    // Enough other replicas have logged it, so the reply does not depend on this node's disk.
    if (holders > Math.max(1, this.mustHold)) this.ownSeq = 0;
    let missing = Math.max(0, this.mustHold - holders);
    // This node's own copy is as good as repaired; the reply waits for its log.
    const ownCounts = missing > 0 && stale.includes(this.self);
    if (ownCounts) missing--;
    for (const replica of stale)
      if (missing === 0 || replica === this.self) this.effects.repair(this, replica, merged);
    if (ownCounts) this.ownSeq = this.entry?.dirtySeq ?? 0;
    if (missing === 0) for (const replica of late) this.effects.offerLate(this, replica, merged);
    if (missing === 0) return;
    this.writeBack = new WriteBack(merged, missing, {
      confirm: (replica) => this.effects.confirm(this, replica),
      askSoon: (replica) => this.effects.askSoon(this, replica),
      nextReplica: () => (this.nextSpare < this.backups ? this.spare[this.nextSpare++] : undefined),
      ended: (isHeld) => (isHeld ? this.conclude() : this.failUnconfirmed()),
    });
    const others = stale.filter((replica) => replica !== this.self);
    this.writeBack.start(others, late);
  }

  /** A replica has, or has not, what will be told in its log. */
  confirmed(replica: number, ok: boolean): void {
    if (!this.concluded) this.writeBack?.confirmed(replica, ok);
  }

  private conclude(): void {
    if (this.concluded) return;
    this.concluded = true;
    const { reply } = this;
    this.closeIfComplete();
    this.owner.readDone(this, reply, null);
  }

  private failUnconfirmed(): void {
    if (this.concluded) return;
    if (this.effects.mayBegin(this)) return this.again();
    this.concluded = true;
    this.close();
    this.owner.readDone(this, null, UNCONFIRMED);
  }

  /** An answer behind the reply: who lacks something is repaired, it or those who were quicker. */
  private takeLate(answer: ReadAnswer): void {
    const { told, effects } = this;
    const { writers } = effects;
    if (!answer.full) {
      if (comesInParts(told) && !answer.hasAll(told!)) effects.offerLate(this, answer.replica, told!);
      if (comesInParts(told) || answer.refused !== undefined || answer.isWithin(told, writers))
        this.closeIfComplete();
      else this.askFull(answer);
      return;
    }
    const all = join(told, this.recordOf(answer), writers);
    if (all !== null) {
      const toldAll = sameRecord(told, all);
      for (const { replica, answered } of this.answers) {
        const lacks = replica === answer.replica ? !sameRecord(this.recordOf(answer), all) : !toldAll;
        if (answered && lacks) effects.repair(this, replica, all);
      }
      this.told = all;
    }
    this.closeIfComplete();
  }

  /** There is nobody left to ask. */
  private giveUp(): void {
    return this.effects.mayBegin(this) ? this.again() : this.fail();
  }

  private again(): void {
    this.finished = true;
    this.concluded = true;
    this.close();
    this.effects.beginAgain(this);
  }

  private fail(failure?: string): void {
    this.finished = true;
    this.concluded = true;
    const answered = this.answers.filter((answer) => answer.answered).length;
    this.close();
    if (this.damagedCopies === this.replicas) return this.owner.readDone(this, null, LOST_TEXT);
    const text = `NOQUORUM ${answered} of ${this.needed} needed replicas answered; nothing was read or written`;
    this.owner.readDone(this, null, failure ?? text);
  }

  private closeIfComplete(): void {
    if (!this.concluded) return;
    for (const answer of this.answers) if (!answer.answered) return;
    this.close();
  }

  private close(): void {
    if (this.over) return;
    this.over = true;
    this.answers.length = 0;
    this.told = null;
    this.reply = null;
    this.effects.done(this);
  }

  /** Our own copy cannot be read and so is no answer: another replica is asked in its place. */
  private goWithoutOwn(entry: RecordEntry): void {
    this.answers.shift();
    if (this.finished) return this.closeIfComplete();
    if (entry.loadError === null) this.countDamaged();
    this.loadFailure = entry.loadFailure;
    // One of them has to send the record itself.
    const { answers } = this;
    if (answers.length >= this.needed && !answers.some(({ full }) => full)) this.askFull(answers[0]);
    while (!this.finished && this.answers.length < this.needed) {
      if (!this.askNext(true)) return this.fail();
    }
    this.check();
  }

  /** More than all the others have, nobody will ever have again. */
  private countDamaged(): void {
    const left = this.replicas - ++this.damagedCopies;
    this.needed = Math.max(1, Math.min(this.needed, left));
    if (this.mustHold > 0) this.mustHold = Math.max(1, this.mustHold - 1);
  }

  private askNext(full: boolean): boolean {
    const want = full ? Want.Record : comesInParts(this.entry?.record ?? null) ? Want.Dots : Want.Digest;
    while (this.nextSpare < this.spare.length) {
      const replica = this.spare[this.nextSpare++];
      this.answers.push(new ReadAnswer(replica, want));
      if (this.effects.ask(this, replica, want)) return true;
      this.answers.pop();
    }
    return false;
  }

  private askFull(answer: ReadAnswer): void {
    answer.answered = false;
    const hasOwn =
      answer.refused === undefined ? this.entry?.record != null : this.entry?.record !== undefined;
    if (answer.mayComplete && hasOwn && this.effects.complete(this, answer.replica)) return;
    if (answer.refused === Want.Whole) return this.fail(TOO_FAR);
    answer.want = answer.refused === undefined ? Want.Record : Want.Whole;
    if (!this.effects.ask(this, answer.replica, answer.want)) this.lost(answer.replica);
  }

  private recordOf(answer: ReadAnswer): KeyRecord | null {
    if (answer.replica !== this.self) return answer.record;
    return join(this.entry?.record ?? null, this.unwritten, this.effects.writers);
  }

  private find(replica: number): ReadAnswer | undefined {
    for (const answer of this.answers) if (answer.replica === replica) return answer;
    return undefined;
  }
}
