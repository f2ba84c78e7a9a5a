import { HintAnswer } from './hints.js';

/** What a call of this node's client is answered once its write is safe here. */
interface DueAnswer {
  readonly call: number;
  readonly text: string;
}

/** A group of writes on its way in from one coordinator, or a hint, which is a group of one. */
export class IncomingGroup {
  received = 0;
  /** Said by WriteEnd; -1 before it. */
  expected = -1;
  /** Records that wait for their old version to be read. */
  loading = 0;
  /** The group commit of ours that carries the last of them. */
  seq = 0;
  ok = true;
  isTurnedAway = false;
  /** A copy of ours is damaged, and the others have yet to make it good. */
  isDamaged = false;
  answers: DueAnswer[] | null = null;

  constructor(
    readonly isHint: boolean,
    /** The state of the ring that it was begun under. */
    readonly epoch: number,
    /** By `Clock.elapsed`. */
    readonly startedMs: number,
  ) {}

  /** Who sent a group of writes asks no more than whether it is a yes. */
  get answer(): HintAnswer {
    if (this.ok) return HintAnswer.Yes;
    return this.isHint && this.isDamaged ? HintAnswer.Damaged : HintAnswer.No;
  }

  /** The record was counted, and the group will not be confirmed. */
  refuse(): boolean {
    this.received++;
    this.ok = false;
    return true;
  }

  /** What of it was applied may be lost. */
  mistrust(): void {
    if (this.seq > 0) this.ok = false;
  }
}
