import type { Suspension } from '../../../../cluster/replication/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { QueuedCommand } from '../../../services/client/index.js';
import { busyLineOf, type LongScript, UNKILLABLE } from '../../../services/scripts/index.js';
import type { AtomicRun } from '../atomic-run.js';
import { type AttemptEnd, type ExecAttempt, PAUSED } from './exec-attempt.js';

/**
 * Continues an attempt whose script has paused, turn by turn, while its operation is suspended and holds its
 * keys. When the attempt has ended, the operation's owner runs the request once more, which commits the
 * overlay.
 */
export class LongAttempt implements LongScript {
  /**
   * Undefined until the attempt has ended, and if it was dropped because its suspension did not stay intact.
   */
  end: AttemptEnd | undefined;
  readonly sender: number | undefined;
  private command: QueuedCommand;
  private isOver = false;
  private done: () => void = () => {};

  constructor(
    private readonly run: AtomicRun,
    readonly attempt: ExecAttempt,
    private readonly suspension: Suspension,
  ) {
    this.sender = run.incoming?.from;
    this.command = attempt.script?.request ?? run.withKeys.find(({ row }) => row.isScript)!;
    run.needs.isLong = true;
    suspension.onEnd.push(() => this.stop());
  }

  get argv(): readonly string[] {
    return this.command.argv;
  }

  get isFunction(): boolean {
    return this.command.row.spec.name.startsWith('fcall');
  }

  get name(): string {
    return this.attempt.script?.name ?? '';
  }

  get durationMs(): number {
    return Math.floor(this.run.executor.server.scripts.long.elapsed() - this.attempt.pace!.begunMs);
  }

  get isOverdue(): boolean {
    const { thresholdMs } = this.run.executor.server.scripts.long;
    return thresholdMs > 0 && this.attempt.pace!.redisMs >= thresholdMs;
  }

  /** Runs the further turns, and calls `done` after the last. */
  readonly complete = (done: () => void): void => {
    this.done = done;
    this.run.executor.server.scripts.long.begin(this);
    this.wait();
  };

  kill(line: string): string | null {
    // Earlier pieces of a long transaction are applied already.
    if (this.run.hold !== undefined && this.attempt.trial === undefined) return UNKILLABLE;
    const { name } = this;
    const place = this.attempt.script?.drop() ?? '';
    this.run.needs.killed = place === '' ? line : `${line} script: ${name}, on @${place}.`;
    this.finish(Failure.parse(this.run.needs.killed));
    return null;
  }

  private wait(): void {
    const { run, suspension } = this;
    const { lack } = this.attempt.pace!;
    const turn = (): void => run.executor.server.scripts.long.soon(this.turn);
    if (lack === null) return turn();
    const isOfKeys = run.wanted.length > 0 || run.isAhead;
    lack.obtain(() => {
      if (this.isOver) return;
      run.addWanted();
      if (isOfKeys) suspension.fetchAdded(turn);
      else turn();
    });
  }

  private readonly turn = (): void => {
    const { run, attempt, suspension } = this;
    if (this.isOver) return;
    if (!suspension.isIntact) return this.finish(undefined);
    const { node, coordinator } = run.executor;
    attempt.pace!.beginTurn();
    run.advanceTime();
    const end = attempt.goOn();
    // Nobody times out behind a script that advances.
    node.progress.made();
    if (end !== PAUSED) return this.finish(end);
    this.command = attempt.script?.request ?? this.command;
    if (this.isOverdue) coordinator.holds.refuseOthers(suspension.hold, busyLineOf(this));
    this.wait();
  };

  private finish(end: AttemptEnd | undefined): void {
    this.end = end;
    this.stop();
    this.suspension.whenFetched(this.done);
  }

  private stop(): void {
    if (this.isOver) return;
    const { server, coordinator } = this.run.executor;
    this.isOver = true;
    this.attempt.script?.drop();
    coordinator.holds.refuseOthers(this.suspension.hold, null);
    server.scripts.long.end(this);
  }
}
