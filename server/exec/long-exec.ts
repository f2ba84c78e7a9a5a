import type { Hold } from '../../cluster/replication/index.js';
import type { ClientState, ExecDone, QueuedCommand, WatchedKey } from '../client/index.js';
import type { ReplyBytes } from '../resp/index.js';
import type { RemoteSettings } from './call-codec.js';
import { ExecRun } from './exec-run.js';
import type { Executor } from './executor.js';
import { Pieces, STOPPED } from './pieces.js';

/** Commands of one piece: fewer than keys, since each costs more. */
const COMMANDS_AT_ONCE = 256;

/** An EXEC of very many commands on a node alone: in pieces, and as if in one step. */
export class LongExec {
  private at = 0;
  private aborted = false;
  /** Why nothing of it was done. */
  private refusal: string | null = null;
  private readonly replies: ReplyBytes[] = [];

  constructor(
    private readonly executor: Executor,
    private readonly client: ClientState,
    private readonly settings: RemoteSettings,
    private readonly queued: readonly QueuedCommand[],
    private readonly watches: readonly WatchedKey[],
    private readonly done: ExecDone,
  ) {}

  start(): void {
    const { executor } = this;
    const { holds } = executor.coordinator;
    holds.take(true, (hold) => {
      const physical = executor.server.physicalDatabases();
      const end = (): void => {
        holds.release(hold, (run) => executor.work.soon(run));
        this.done(this.refusal ?? (this.aborted ? null : this.replies));
      };
      new Pieces(executor.writeWork, (ran, ended) => this.begin(hold, physical, ran, ended), end);
    });
  }

  private begin(hold: Hold, physical: readonly number[], ran: () => void, ended: () => void): boolean {
    const { executor, client, settings, queued, at } = this;
    if (at === queued.length) return false;
    if (executor.node.stopped) this.refusal ??= STOPPED;
    if (this.aborted || this.refusal !== null) return false;
    const commands = queued.slice(at, at + COMMANDS_AT_ONCE);
    this.at += commands.length;
    // Whoever changes a watched key later on has to wait.
    const watches = at === 0 ? this.watches : [];
    let hasRun = false;
    const done: ExecDone = (outcome) => {
      // The watched keys were not looked at: nothing may follow.
      if (at === 0 && !hasRun && typeof outcome === 'string') this.refusal = outcome;
      // What could not be done has an error in the place of each reply.
      const replyOf = (i: number) => (typeof outcome === 'string' ? `-${outcome}\r\n` : outcome![i]);
      if (outcome !== null) for (let i = 0; i < commands.length; i++) this.replies[at + i] = replyOf(i);
      ended();
    };
    const run = new ExecRun(executor, client, settings, commands, watches, hold.now, done, physical);
    run.hold = hold;
    run.hasRun = (aborted) => {
      hasRun = true;
      this.aborted = aborted;
      ran();
    };
    run.start();
    return true;
  }
}
