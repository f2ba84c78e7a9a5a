import { packStrings, unpackStrings } from '../../storage/values/index.js';
import type { StepId } from '../rpc/index.js';

/** Every round rewrites the journal. So an answer of more bytes than this goes into a key of its own. */
const LONG_ANSWER = 32 << 10;
/** When the answers in a journal take this many bytes, all further ones but the short ones count as long. */
const MAX_BYTES = 2 << 20;
const SHORT_ANSWER = 256;

/** Stands for an answer that no proposal could carry. No reply looks like this marker or the next. Both are frozen. */
export const NOT_KEPT = '';
/** Stands for an answer that is in a key of its own. */
export const IN_OWN_KEY = '@';

interface Note {
  /** undefined: the step changed nothing, and its answer was dropped. If it is sent again, it runs again. */
  answer: string | undefined;
  readonly after: number;
  /** The journal had room for the answer. */
  readonly fits: boolean;
  /** It goes into the journal's key. The others are of steps that have changed nothing, and that may as well run again. */
  isKept: boolean;
}

/**
 * The answers to one sender's steps that it may still wait for (`rpc/steps.ts`). They are a key of the proposal that applies the steps, so every
 * later leader finds them.
 *
 * Promises: no step is applied twice; a step that is sent again gets the answer of the try that counted.
 */
export class Journal {
  /** It differs from what its key holds. */
  isChanged = false;
  /** When a step last named it, by `Clock.elapsed`. */
  usedMs = 0;
  /** The numbers of forgotten steps whose answers are still in keys of their own. */
  readonly obsolete: number[] = [];
  /** The numbers of kept steps whose long answers have yet to be moved out. */
  private readonly long: number[] = [];
  private floor = 0;
  private bytes = 0;
  private notes = new Map<number, Note>();

  /** `saved`: what its key holds. */
  constructor(saved: string | undefined) {
    const parts = (saved !== undefined && unpackStrings(saved)) || ['0'];
    this.floor = Number(parts[0]);
    for (let i = 1; i < parts.length; i += 2)
      this.notes.set(Number(parts[i]), { answer: parts[i + 1], after: 0, fits: true, isKept: true });
  }

  /** The step is about to run. False: its sender has given it up, or has its answer. */
  admits({ number, floor }: StepId): boolean {
    this.floor = Math.max(this.floor, floor);
    return number >= this.floor;
  }

  hasRun(number: number): boolean {
    return this.notes.has(number);
  }

  /** undefined: it is to run. */
  answerOf(number: number): string | undefined {
    return this.notes.get(number)?.answer;
  }

  /** Whether the step would run again. No write of its connection may run until the sender has the answer. */
  isDropped(number: number): boolean {
    return this.hasRun(number) && this.answerOf(number) === undefined;
  }

  /**
   * A step has run. The answer of a step that changed nothing is kept too if an earlier try might still run, or if the
   * leader keeps no journal in memory, as that of a slot.
   */
  note({ number, after, isRetry, isOfSlot }: StepId, answer: string, wrote: boolean, mayWrite = true): void {
    const fits = answer.length <= SHORT_ANSWER || this.bytes + answer.length <= MAX_BYTES;
    const isNeeded = wrote || isOfSlot || (isRetry && mayWrite);
    // A read behind a dropped one runs again too: otherwise it would show an older state than that one.
    const drops = !isNeeded && (!fits || (isRetry && answer.length > LONG_ANSWER) || this.isDropped(after));
    this.notes.set(number, { answer: drops ? undefined : answer, after, fits, isKept: false });
    if (drops) return;
    this.bytes += answer.length;
    if (wrote || isRetry) this.keep(number);
  }

  /** Also those before it on its connection: run again, they would see what it has written. */
  keep(last: number): void {
    for (let number = last; ; ) {
      const note = this.notes.get(number);
      if (note?.answer === undefined || note.isKept) return;
      note.isKept = true;
      this.isChanged = true;
      if (!note.fits || note.answer.length > LONG_ANSWER) this.long.push(number);
      number = note.after;
    }
  }

  /** Hands each long answer that must be kept to `put`, once. `put` returns false if it cannot give it a key. */
  moveLongAnswers(put: (number: number, answer: string) => boolean): void {
    while (this.long.length > 0) {
      const number = this.long.pop()!;
      const note = this.notes.get(number);
      if (note?.answer === undefined) continue;
      const isMoved = put(number, note.answer);
      if (!isMoved && note.fits) continue;
      this.bytes -= note.answer.length;
      note.answer = isMoved ? IN_OWN_KEY : NOT_KEPT;
    }
  }

  /** Forgets what its sender does not wait for any more. */
  trim(): void {
    const notes = new Map<number, Note>();
    this.bytes = 0;
    for (const [number, note] of this.notes) {
      if (number < this.floor && note.answer === IN_OWN_KEY) this.obsolete.push(number);
      if (number < this.floor) continue;
      notes.set(number, note);
      this.bytes += note.answer?.length ?? 0;
    }
    this.notes = notes;
  }

  /** What its key is to hold. */
  save(): string {
    this.isChanged = false;
    const parts = [String(this.floor)];
    for (const [number, { answer, isKept }] of this.notes) if (isKept) parts.push(String(number), answer!);
    return packStrings(parts)!;
  }
}
