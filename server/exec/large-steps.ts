import type { LongWork } from '../../cluster/long-work.js';
import type { RequestKeys } from '../../cluster/replication/index.js';
import { loadAll, type RecordEntry, type RecordStore } from '../../storage/records/index.js';
import type { ServerContext } from '../call/index.js';
import { loadedBytes, registerRefusal } from './step-memory.js';

/** Records that are in memory together while a step is measured. */
const KEYS_AT_ONCE = 512;

/** A request for a register, with more than `SMALL_STEP_KEYS` keys. */
export interface LargeStep {
  readonly keys: RequestKeys;
  readonly argumentBytes: number;
  /** The step fits, with arguments and stored values of `textBytes`. The next step waits for the call of `ended`. */
  start(ended: () => void, textBytes: number): void;
  refuse(line: string): void;
}

/**
 * Lets the large steps of this node's clients go to their leader, one at a time.
 *
 * Every replica holds all records of a step in memory at once, and the request does not tell how long the stored
 * values are. So this node first measures its own copies, a few at a time, while it serves other clients. A step that
 * is refused here was never sent.
 */
export class LargeSteps {
  /** The first one is being measured, or is under way. */
  private readonly queue: LargeStep[] = [];

  constructor(
    private readonly server: ServerContext,
    private readonly store: () => RecordStore,
    private readonly work: LongWork,
  ) {}

  add(step: LargeStep): void {
    const refusal = registerRefusal(this.server, step.keys.count, step.argumentBytes);
    if (refusal !== null) step.refuse(refusal.message);
    else if (this.queue.push(step) === 1) this.measure(step, 0, step.argumentBytes);
  }

  private measure(step: LargeStep, from: number, textBytes: number): void {
    const { keys } = step;
    const refusal = registerRefusal(this.server, keys.count, textBytes);
    if (refusal !== null) {
      this.end(step);
      return step.refuse(refusal.message);
    }
    if (from >= keys.count) return step.start(() => this.end(step), textBytes);
    const store = this.store();
    const { isReplica } = this.server.topology()!;
    const entries: RecordEntry[] = [];
    for (let i = from; i < Math.min(keys.count, from + KEYS_AT_ONCE); i++) {
      const { db, slot, key } = keys.at(i);
      if (isReplica[slot] === 1) entries.push(store.pin(db, slot, key));
    }
    loadAll(store, entries, () => {
      const bytes = entries.reduce((sum, { record }) => sum + loadedBytes(record), textBytes);
      for (const entry of entries) store.unpin(entry);
      this.work.soon(() => this.measure(step, from + KEYS_AT_ONCE, bytes));
    });
  }

  private end(step: LargeStep): void {
    if (this.queue[0] !== step) return;
    this.queue.shift();
    const [next] = this.queue;
    if (next !== undefined) this.work.soon(() => this.measure(next, 0, next.argumentBytes));
  }
}
