import { NotAtHand, Operation } from '../../../../cluster/replication/index.js';
import { slotOf } from '../../../../cluster/ring/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import { SMALL_STEP_KEYS } from '../../../settings/config/index.js';
import type { KeyRef } from '../../table/index.js';
import { AtomicRun } from '../atomic-run.js';
import type { Whole } from '../key-access.js';
import { runScript } from './script-run.js';

/**
 * Predicting a script's undeclared keys stops at about this many times the number of keys known to be needed,
 * so a wrong prediction costs little.
 */
const GUESS_FACTOR = 8;

/**
 * Runs the commands of a transaction or script on private records, so that its writes are never visible. It
 * is never handed to the coordinator.
 */
export abstract class DryRun extends AtomicRun {
  protected override readonly operation: Operation;
  /** Ignores the reads for CLIENT TRACKING, because no client sees the results of a dry run. */
  readonly draftReads: Whole['draftReads'] = { add: () => {} };

  constructor(real: AtomicRun, now = real.now, physical = real.physical, needs = real.needs) {
    super(real.executor, real.input, now, physical, needs);
    this.isWrite = real.isWrite;
    this.serial = real.serial && !real.isJoint;
    this.operation = new Operation(this, real.executor.coordinator);
    // Switch the operation to draft mode for good, so that no write is ever applied.
    this.operation.takeDrafts();
  }

  run(): void {}

  finish(): void {}

  protected add(storedDb: number, key: string, record: KeyRecord | null): void {
    this.operation.addKey(storedDb, slotOf(key), key).found = record;
  }
}

/**
 * Predicts which undeclared keys a script will need next, by running it as if they did not exist. Otherwise a
 * script that loops over a thousand unloaded keys would restart a thousand times.
 */
export class KeyGuess extends DryRun {
  private readonly most = Math.min(
    GUESS_FACTOR * (this.needs.keys.length + 1),
    this.needs.keys.length + SMALL_STEP_KEYS,
  );

  /**
   * Adds the predicted keys to `needs`. `real` is the operation of the run that stopped for a missing key.
   */
  guess(real: Operation): void {
    for (const [i, { db, key }] of real.places.entries()) this.add(db, key, real.record(i));
    try {
      runScript(this, this.takeFrame(this.input.queued[0]));
    } catch {
      // Ignore errors: this run used made-up records, and only the real run counts.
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
