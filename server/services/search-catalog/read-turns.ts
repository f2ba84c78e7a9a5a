/** This many reads share the memory of one command. Further reads wait. */
export const READS_AT_ONCE = 16;
/** One index takes at most this many of those places, so that its slow reads leave room for other indexes. */
const READS_OF_INDEX = 4;

/** Starts a piece of work, which must call `end` exactly once. */
export type Work = (end: () => void) => void;

/** Runs work in the order of its arrival, at most `width` pieces at a time for each key. */
export class Lines<Key> {
  private readonly lines = new Map<Key, { running: number; isStarting: boolean; waiting: Set<Work> }>();

  constructor(private readonly width: number) {}

  join(key: Key, work: Work): void {
    const line = this.lines.get(key) ?? { running: 0, isStarting: false, waiting: new Set() };
    this.lines.set(key, line);
    line.waiting.add(work);
    this.advance(key);
  }

  private advance(key: Key): void {
    const line = this.lines.get(key)!;
    // Work may end before its call returns. The loop then goes on, so that the stack does not grow.
    if (line.isStarting) return;
    line.isStarting = true;
    for (const work of line.waiting) {
      if (line.running === this.width) break;
      line.waiting.delete(work);
      line.running++;
      work(() => {
        line.running--;
        this.advance(key);
      });
    }
    line.isStarting = false;
    if (line.running === 0) this.lines.delete(key);
  }
}

/** Bounds the reads that run on this node, and so their memory. */
export class ReadTurns {
  private readonly byIndex = new Lines<string>(READS_OF_INDEX);
  private readonly small = new Lines<null>(READS_AT_ONCE);
  private readonly large = new Lines<null>(1);

  take(indexId: string, isLarge: boolean, read: Work): void {
    if (isLarge) return this.large.join(null, read);
    this.byIndex.join(indexId, (leaveIndex) =>
      this.small.join(null, (leave) =>
        read(() => {
          leave();
          leaveIndex();
        }),
      ),
    );
  }
}
