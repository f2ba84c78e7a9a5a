import { type Answer, patiently, Unreachable } from '../../cli/operator/index.js';
import { isRefusal } from '../../connections/resp/index.js';
import { bytesOf } from './key-writes.js';
import { type Argv, explained, isOfItem, passes, type Skip, type Target } from './target.js';

/** A batch is sent when it has so many commands or bytes. A node serves nobody else while it runs one. */
const BATCH_COMMANDS = 200;
const BATCH_BYTES = 512 * 1024;
/** Keys that a transaction of a cluster may name. */
const MOST_KEYS = 20_000;
/** The write took effect, and only its reply is missing. */
const WAS_RUN = /^ERR the command was run/;
/** Errors of a script that the source cannot have had. */
const OF_THE_TARGET =
  /^(OOM|NOPERM|MISCONF|CROSSSLOT|SIBLINGS) |slot|non local|ACL failure|Unknown Redis command/i;

/** A write of a log, with what its order and its repetition depend on. */
export interface Write {
  readonly db: number;
  readonly argv: Argv;
  readonly keys: number;
  /** Writes of one lane keep their order. It is the slot in a sharded cluster, and 0 elsewhere. */
  readonly lane: number;
  /** Running it again, with all writes behind it, changes nothing. */
  readonly isIdempotent: boolean;
  /** An error of its own may follow writes, as it did in the source. */
  readonly isScript: boolean;
}

/**
 * Runs writes in their order, each once. A pipeline would go on behind a write that was turned down, so they
 * go as transactions, one at a time. What was certainly not applied is sent again; what may have been applied
 * only if it is idempotent.
 */
export class Replay {
  private batch: Write[] = [];
  private bytes = 0;
  private keys = 0;
  private underWay: Promise<void> | undefined;

  constructor(
    private readonly target: Target,
    private readonly skip?: Skip,
  ) {}

  /** The writes stay in one transaction, as far as the target has such transactions. */
  async add(writes: readonly Write[]): Promise<void> {
    if (this.batch.length + writes.length > BATCH_COMMANDS || this.bytes >= BATCH_BYTES) await this.send();
    for (const write of writes) {
      if (!this.mayJoin(write)) await this.send();
      this.batch.push(write);
      this.bytes += bytesOf([write.argv]);
      this.keys += write.keys;
    }
  }

  /** Resolves when everything is acknowledged. */
  async flush(): Promise<void> {
    await this.send();
    await this.underWay;
  }

  /** A cluster runs commands without keys last in a transaction. A sharded one cuts it at each SELECT. */
  private mayJoin({ db, keys }: Write): boolean {
    const last = this.batch.at(-1);
    const { mode } = this.target.limits;
    if (last === undefined) return true;
    if (keys === 0 || last.keys === 0) return false;
    return mode === 'single' || (this.keys + keys <= MOST_KEYS && (mode !== 'sharded' || db === last.db));
  }

  private async send(): Promise<void> {
    const { batch } = this;
    if (batch.length === 0) return;
    [this.batch, this.bytes, this.keys] = [[], 0, 0];
    await this.underWay;
    this.underWay = this.run(batch);
    // Its failure is seen by the next batch.
    this.underWay.catch(() => {});
  }

  private run(batch: readonly Write[]): Promise<void> {
    let left = batch;
    return patiently(async () => {
      const answers = await this.outcomes(left);
      const waiting = new Map<number, Error>();
      left = left.filter((write, i) => {
        const answer = answers[i];
        const isAgain = answer instanceof Error && passes(answer);
        const overtaken = isAgain ? undefined : waiting.get(write.lane);
        if (overtaken)
          throw new Error(
            `a write failed and cannot be retried in order, since a later write has already run: ${overtaken.message}`,
          );
        if (!isAgain) return this.settle(write, answer);
        if (!write.isIdempotent && isInDoubt(answer))
          throw new Error(
            `${write.argv[0]} may have been applied and must not run twice, so the load stopped: ${answer.message}`,
          );
        waiting.set(write.lane, answer);
        return true;
      });
      for (const error of waiting.values()) throw error;
    }, passes);
  }

  private settle(write: Write, answer: Answer): false {
    if (!(answer instanceof Error) || WAS_RUN.test(answer.message)) return false;
    const isOwnError =
      write.isScript && / script: \w+, on /.test(answer.message) && !OF_THE_TARGET.test(answer.message);
    if (isOwnError && !isRefusal(answer.message)) return false;
    if (this.skip === undefined || !isOfItem(answer)) throw explained(answer, write.argv);
    this.skip(write.argv, answer);
    return false;
  }

  /** An answer for each write. */
  private async outcomes(writes: readonly Write[]): Promise<readonly Answer[]> {
    const [{ db, argv }] = writes;
    if (writes.length === 1) return this.target.send(db, [argv]);
    const commands: Argv[] = [];
    const places = writes.map((write, i) => {
      if (write.db !== (writes[i - 1]?.db ?? db)) commands.push(['SELECT', String(write.db)]);
      return commands.push(write.argv) - 1;
    });
    if (writes.at(-1)!.db !== db) commands.push(['SELECT', String(db)]);
    const [begun, ...queued] = await this.target.send(db, [['MULTI'], ...commands, ['EXEC']]);
    const ended = queued.pop()!;
    if (begun instanceof Error && !passes(begun)) throw explained(begun, ['MULTI']);
    // Without MULTI each command has run by itself.
    const answers = begun instanceof Error ? queued : ended;
    if (Array.isArray(answers)) return places.map((place) => answers[place]);
    const refused = queued.findIndex((one) => one instanceof Error && !(one instanceof Unreachable));
    const error = (queued[refused] ?? ended) as Error;
    if (passes(error) || WAS_RUN.test(error.message)) return writes.map(() => error);
    // One refusal has undone the whole transaction. Sent one by one, only the refused write is left out.
    if (this.skip !== undefined && isRefusal(error.message)) {
      for (const write of writes) await this.run([write]);
      return writes.map(() => null);
    }
    throw explained(error, commands[refused] ?? ['EXEC']);
  }
}

function isInDoubt(error: Error): boolean {
  return error instanceof Unreachable || /may have been|applied in part/.test(error.message);
}
