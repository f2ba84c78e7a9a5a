import { packStrings, unpackStrings } from '../../storage/values/index.js';
import type { StepId } from '../rpc/index.js';

/** Every round rewrites the journal. So an answer of more bytes than this goes into a key of its own. */
const LONG_ANSWER = 32 << 10;
/** When the answers in a journal take this many bytes, all further ones but the short ones count as long. */
const MAX_BYTES = 2 << 20;
const SHORT_ANSWER = 256;
/** A leader that has missed more of a sender's steps trims the journal before it notes another. */
const MAX_GAP = 1024;

/** Stands for an answer that no proposal could carry. No reply looks like this marker or the next. Both are frozen. */
export const NOT_KEPT = '';
/** Stands for an answer that is in a key of its own. */
export const IN_OWN_KEY = '@';

class Note {
  /** It goes into the journal's key. The others are of steps that have changed nothing, and that may as well run again. */
  isKept = false;
  /** It has run in a `ReadBatch`, on chosen records alone. */
  isEarly = false;

  constructor(
    /** undefined: the step changed nothing, and its answer was dropped. If it is sent again, it runs again. */
    public answer: string | undefined,
    readonly after = 0,
    /** The journal had room for the answer. */
    readonly fits = true,
  ) {}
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
  /** By step number, from `first` on. */
  private notes: (Note | undefined)[] = [];
  private first: number;

  /** `saved`: what its key holds. */
  constructor(saved: string | undefined) {
    const parts = (saved !== undefined && unpackStrings(saved)) || ['0'];
    this.floor = Number(parts[0]);
    const numbers = parts.filter((_, i) => i % 2 === 1).map(Number);
    this.first = numbers.reduce((least, number) => Math.min(least, number), this.floor);
    for (const [i, number] of numbers.entries())
      this.notes[number - this.first] = Object.assign(new Note(parts[2 * i + 2]), { isKept: true });
  }

  /** The step is about to run. False: its sender has given it up, or has its answer. */
  admits({ number, floor }: StepId): boolean {
    this.floor = Math.max(this.floor, floor);
    if (this.floor > this.first + this.notes.length + MAX_GAP) this.trim();
    return number >= this.floor;
  }

  hasRun(number: number): boolean {
    return this.noteOf(number) !== undefined;
  }

  noteOf(number: number): Note | undefined {
    return number < this.first ? undefined : this.notes[number - this.first];
  }

  /** undefined: it is to run. */
  answerOf(number: number): string | undefined {
    return this.noteOf(number)?.answer;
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
    this.notes[number - this.first] = new Note(drops ? undefined : answer, after, fits);
    if (drops) return;
    this.bytes += answer.length;
    if (wrote || isRetry) this.keep(number);
  }

  /** Also those before it on its connection: run again, they would see what it has written. */
  keep(last: number): void {
    for (let number = last; ; ) {
      const note = this.noteOf(number);
      if (note?.answer === undefined || note.isKept) return;
      note.isKept = true;
      this.isChanged = true;
      if (!note.fits || note.answer.length > LONG_ANSWER) this.long.push(number);
      number = note.after;
    }
  }

  get hasLongAnswers(): boolean {
    return this.long.length > 0;
  }

  /** Hands each long answer that must be kept to `put`, once. `put` returns false if it cannot give it a key. */
  moveLongAnswers(put: (number: number, answer: string) => boolean): void {
    while (this.long.length > 0) {
      const number = this.long.pop()!;
      const note = this.noteOf(number);
      if (note?.answer === undefined) continue;
      const isMoved = put(number, note.answer);
      if (!isMoved && note.fits) continue;
      this.bytes -= note.answer.length;
      note.answer = isMoved ? IN_OWN_KEY : NOT_KEPT;
    }
  }

  /** Forgets what its sender does not wait for any more. */
  trim(): void {
    const { notes, first, floor } = this;
    this.bytes = 0;
    for (let i = 0; i < notes.length; i++) {
      if (first + i >= floor) this.bytes += notes[i]?.answer?.length ?? 0;
      else if (notes[i]?.answer === IN_OWN_KEY) this.obsolete.push(first + i);
    }
    if (floor > first) this.notes = notes.slice(floor - first);
    this.first = floor;
  }

  /** What its key is to hold. */
  save(): string {
    this.isChanged = false;
    const parts = [String(this.floor)];
    const { notes, first } = this;
    for (let i = 0; i < notes.length; i++)
      if (notes[i]?.isKept) parts.push(String(first + i), notes[i]!.answer!);
    return packStrings(parts)!;
  }
}
