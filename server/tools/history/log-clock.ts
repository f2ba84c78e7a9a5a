import { type Checkpoint, covers, JUMP_SECONDS, type Span } from './generation.js';
import { secondText } from './second-text.js';

/** A leader that runs freely sends times that are at most so many seconds apart. */
const STEADY_SECONDS = 2;

export type Stamps = Pick<
  Checkpoint,
  'firstStamp' | 'firstOffset' | 'lastStamp' | 'clockSecond' | 'gaps' | 'repeats'
>;

/**
 * Turns the leader's times into a log's timestamps. These only rise, as Redis's tools expect, so the seconds
 * that they would misrepresent are noted beside them.
 */
export class LogClock {
  stamps: Stamps;
  /** The seconds of the last short pause between two times. It was a jump if the clock then comes back. */
  private pause: Span | undefined;

  constructor(
    { firstStamp, firstOffset, lastStamp, clockSecond, gaps, repeats }: Stamps,
    private readonly say: (line: string) => void,
  ) {
    this.stamps = { firstStamp, firstOffset, lastStamp, clockSecond, gaps, repeats };
  }

  get lastRestorable(): number {
    const { lastStamp, gaps = [] } = this.stamps;
    return gaps.reduceRight((second, { from, to }) => (second === to ? from - 1 : second), lastStamp - 1);
  }

  /** Takes the time that ends at this offset of the stream. Returns true if the log needs a timestamp. */
  shows(second: number, offset: number, isInTransaction: boolean): boolean {
    const { lastStamp, clockSecond: before = lastStamp } = this.stamps;
    if (second === before) return false;
    if (lastStamp === 0) this.note({ firstStamp: second, firstOffset: offset, lastStamp: second });
    else if (second > lastStamp) this.advance(second, before, isInTransaction);
    else this.repeat(second, before);
    this.note({ clockSecond: second });
    return second > lastStamp;
  }

  private advance(second: number, before: number, isInTransaction: boolean): void {
    const passed = { from: this.stamps.lastStamp, to: second - 1 };
    const { gaps = [] } = this.stamps;
    const last = gaps.at(-1);
    // While the clock of a shard's leader is wrong, every second is a gap.
    if (isInTransaction && last?.to === passed.from - 1)
      this.note({ gaps: gaps.with(-1, { ...last, to: passed.to }) });
    else if (isInTransaction)
      this.addGap(
        passed,
        "the lead changed just then, a flush reached the shards in different seconds, or the clocks of the shards' leaders differ",
      );
    else if (second - before > JUMP_SECONDS)
      this.addGap(passed, "the leader's clock has jumped ahead, or the leader has stood still");
    else if (second - before > STEADY_SECONDS) this.pause = passed;
    this.note({ lastStamp: second });
  }

  private repeat(second: number, before: number): void {
    const { repeats = [] } = this.stamps;
    const last = repeats.at(-1);
    if (second < before) {
      this.say(`the leader's clock was set back from ${secondText(before)} to ${secondText(second)}`);
      if (this.pause !== undefined && second < this.pause.to + JUMP_SECONDS)
        this.addGap(this.pause, "the leader's clock had jumped ahead");
      this.pause = undefined;
    }
    const goesOn = last?.to === before && second > before && second - before <= JUMP_SECONDS;
    if (goesOn) this.note({ repeats: repeats.with(-1, { from: last.from, to: second }) });
    else if (!covers(repeats, second)) this.note({ repeats: [...repeats, { from: second, to: second }] });
  }

  private addGap(gap: Span, cause: string): void {
    this.note({ gaps: [...(this.stamps.gaps ?? []), gap].sort((a, b) => a.from - b.from) });
    this.say(`a gap lasts from ${secondText(gap.from)} to ${secondText(gap.to)}: ${cause}`);
  }

  private note(changes: Partial<Stamps>): void {
    this.stamps = { ...this.stamps, ...changes };
  }
}
