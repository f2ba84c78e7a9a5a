import { NotAtHand, Operation } from '../../../../cluster/replication/index.js';
import { slotOf } from '../../../../cluster/ring/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import { SMALL_STEP_KEYS } from '../../../settings/config/index.js';
import type { KeyRef } from '../../table/index.js';
import type { Whole } from '../key-access.js';
import { Step } from '../step.js';
import { runScript } from './script-run.js';

/** A guess finds so many times the keys that are known to be needed: one that is wrong costs little. */
const GUESS_FACTOR = 8;

/** Runs the commands of a real step on records of its own, which nobody else ever sees. It is never given to the coordinator. */
export abstract class DryRun extends Step {
  protected override readonly operation: Operation;
  /** No client sees what it reads. */
  readonly draftReads: Whole['draftReads'] = { add: () => {} };

  constructor(real: Step, now = real.now, physical = real.physical, needs = real.needs) {
    super(real.executor, real.input, now, physical, needs);
    this.isWrite = real.isWrite;
    this.serial = real.serial && !real.isJoint;
    this.operation = new Operation(this, real.executor.coordinator);
    // From here on its writes are drafts, for ever.
    this.operation.takeDrafts();
  }

  run(): void {}

  finish(): void {}

  protected add(storedDb: number, key: string, record: KeyRecord | null): void {
    this.operation.addKey(storedDb, slotOf(key), key).found = record;
  }
}

/**
 * Finds out which keys a script will lack next, by running it as if these did not exist. Otherwise a loop over a thousand keys that are not at hand
 * would run a thousand times.
 */
export class KeyGuess extends DryRun {
  private readonly most = Math.min(
    GUESS_FACTOR * (this.needs.keys.length + 1),
    this.needs.keys.length + SMALL_STEP_KEYS,
  );

  /** Adds them to `needs`. `real`: the operation of the run that has lacked one. */
  guess(real: Operation): void {
    for (const [i, { db, key }] of real.places.entries()) this.add(db, key, real.record(i));
    try {
      runScript(this, this.takeFrame(this.input.queued[0]));
    } catch {
      // However it ends on keys that are made up, the real run decides.
    }
  }

  protected reach(refs: readonly KeyRef[]): void {
    const { keys } = this.needs;
    if (keys.length >= this.most) throw new NotAtHand();
    if (this.serial || refs.length > SMALL_STEP_KEYS) this.expectKeys(refs.length);
    for (const ref of refs) {
      keys.push(ref);
      this.add(this.physical[ref.db], ref.key, null);
    }
  }
}
