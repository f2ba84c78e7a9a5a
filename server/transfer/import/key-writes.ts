import { patiently } from '../../cli/operator/index.js';
import { type Argv, explained, isOfItem, passes, type Skip, type Target } from './target.js';

/**
 * A batch is sent when it has so many keys or bytes, and so many batches are under way at most. A longer MSET
 * would run in pieces.
 */
const BATCH_KEYS = 1000;
const BATCH_BYTES = 512 * 1024;
const BATCHES_AT_ONCE = 3;

/**
 * Commands that replace a key, whatever it holds: they may run twice, and before or after those of other
 * keys.
 */
export type Replacement = readonly Argv[];

export function bytesOf(commands: readonly Argv[]): number {
  let bytes = 0;
  for (const argv of commands) for (const one of argv) bytes += one.length;
  return bytes;
}

/** Writes whole keys in pipelined batches, and repeats those that fail for a reason that passes. */
export class KeyWrites {
  private db = 0;
  private batch: Replacement[] = [];
  private bytes = 0;
  /** The oldest first. */
  private readonly underWay: Promise<void>[] = [];

  constructor(
    private readonly target: Target,
    private readonly skip?: Skip,
  ) {}

  /** Whether `add` may be called without `send` before it. */
  hasRoom(db: number): boolean {
    return (
      this.batch.length === 0 ||
      (db === this.db && this.batch.length < BATCH_KEYS && this.bytes < BATCH_BYTES)
    );
  }

  add(db: number, commands: Replacement): void {
    this.db = db;
    this.batch.push(commands);
    this.bytes += bytesOf(commands);
  }

  /** Lets the commands follow those of the last key, if that is this one and has yet to be sent. */
  extend(db: number, key: string, commands: readonly Argv[]): boolean {
    const last = this.batch.at(-1);
    if (db !== this.db || last?.[0][1] !== key) return false;
    this.batch[this.batch.length - 1] = [...last, ...commands];
    this.bytes += bytesOf(commands);
    return true;
  }

  /** Resolves when there is room for another batch. Rejects if an earlier one has failed. */
  async send(): Promise<void> {
    const { db, batch, bytes } = this;
    if (batch.length === 0) return;
    [this.batch, this.bytes] = [[], 0];
    const writing = this.write(db, withMsets(batch));
    // Its failure is seen when its turn comes.
    writing.catch(() => {});
    this.underWay.push(writing);
    const most = bytes > BATCHES_AT_ONCE * BATCH_BYTES ? 0 : BATCHES_AT_ONCE - 1;
    while (this.underWay.length > most) await this.underWay.shift();
  }

  /** Resolves when everything is acknowledged. */
  async flush(): Promise<void> {
    await this.send();
    while (this.underWay.length > 0) await this.underWay.shift();
  }

  private write(db: number, batch: readonly Replacement[]): Promise<void> {
    let left = batch;
    return patiently(async () => {
      const answers = await this.target.send(db, left.flat());
      let passing: Error | undefined;
      let at = 0;
      left = left.filter((commands) => {
        const first = at;
        at += commands.length;
        for (let i = first; i < at; i++) {
          const answer = answers[i];
          if (!(answer instanceof Error)) continue;
          if (this.skip !== undefined && !passes(answer) && isOfItem(answer) && commands[0][0] !== 'MSET') {
            this.skip(commands[i - first], answer);
            return false;
          }
          if (!passes(answer)) throw explained(answer, commands[i - first]);
          passing = answer;
          return true;
        }
        return false;
      });
      if (passing !== undefined) throw passing;
    }, passes);
  }
}

/** Plain strings go together: one MSET costs a node half as much as their SETs. */
function withMsets(batch: readonly Replacement[]): readonly Replacement[] {
  const joined: Replacement[] = [];
  let mset: string[] | undefined;
  for (const commands of batch) {
    const [first] = commands;
    if (commands.length > 1 || first.length !== 3 || first[0] !== 'SET') joined.push(commands);
    else if (mset !== undefined) mset.push(first[1], first[2]);
    else {
      mset = ['MSET', first[1], first[2]];
      joined.push([mset]);
    }
  }
  return joined;
}
