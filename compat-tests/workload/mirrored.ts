import type { RespConnection } from '../harness/connection.js';
import { parseReply, type Reply } from '../harness/replies.js';
import { type Activity, mustBe, type Round, type Tagged } from './activity.js';
import { inOrder, Ledger } from './ledger.js';
import type { Session } from './session.js';
import type { Step, TypeWork } from './types.js';

/** Keys of one type that are in use, each in a slot of its own. */
const KEYS = 7;

/**
 * Whatever is acknowledged is done on a real Redis too, and both must answer alike, then and at every check.
 * A refused step is not done there. A step of unknown fate is the last of its key, which may hold what Redis
 * held before it or after it, and nothing in between.
 */
export class Mirrored implements Activity {
  private readonly ledger = new Ledger();
  private readonly keys: string[];

  constructor(
    readonly name: string,
    private readonly prefix: string,
    private readonly tagged: Tagged,
    private readonly work: TypeWork,
    private readonly redis: RespConnection,
  ) {
    this.keys = Array.from({ length: KEYS }, (_, i) => this.keyOf(-i));
  }

  async round({ number, session }: Round): Promise<void> {
    const key = this.keys[number % KEYS];
    for (const step of this.work.steps(key, number)) {
      const { fate, reply } = await ('multi' in step
        ? session.transaction(step.multi)
        : session.send(...step));
      if (fate === 'refused') return;
      if (fate === 'unknown') {
        const before = await this.stateOf(key);
        await this.mirror(step);
        this.ledger.note(this.work.reads(key), [before, await this.stateOf(key)]);
        this.keys[number % KEYS] = this.keyOf(number);
        return;
      }
      mustBe(JSON.stringify(step).slice(0, 80), reply, await this.mirror(step));
    }
  }

  async check(session: Session): Promise<void> {
    for (const key of this.keys) this.ledger.note(this.work.reads(key), [await this.stateOf(key)]);
    await this.ledger.check(session);
  }

  private keyOf(number: number): string {
    return this.tagged(`${this.prefix} ${this.name} ${number}`);
  }

  private async mirror(step: Step): Promise<Reply> {
    const replies = await this.redis.pipeline(
      'multi' in step ? [['MULTI'], ...step.multi, ['EXEC']] : [step],
    );
    return parseReply(replies.at(-1)!);
  }

  private async stateOf(key: string): Promise<Reply[]> {
    const reads = this.work.reads(key);
    return inOrder(reads, (await this.redis.pipeline(reads)).map(parseReply));
  }
}
