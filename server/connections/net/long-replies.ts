import type { CommandCall, Executor } from '../../execution/exec/index.js';
import type { ClientState } from '../client/index.js';
import type { ReplyBytes } from '../resp/index.js';

/** Writes bytes behind the session's replies so far, and calls `next` when the client has room for more. */
export type SendPart = (bytes: ReplyBytes, next: () => void) => void;

/**
 * Sends the replies of a session that are made in steps (`Call.replyInSteps`): one at a time, as fast as the client reads, and with other clients served
 * in between. Each is made of the version that its command has found. An error halfway cannot be told, so it closes the connection.
 */
export class LongReplies {
  /** Of the calls whose replies have yet to end: what lets go of their pages. */
  private readonly releases = new Map<CommandCall, () => void>();
  private sending: CommandCall | null = null;

  constructor(
    private readonly executor: Executor,
    private readonly client: ClientState,
    private readonly send: SendPart,
    private readonly sent: () => void,
  ) {}

  /** The client has the beginning of a reply: nothing else may be written. */
  get isSending(): boolean {
    return this.sending !== null;
  }

  /** The call has finished. */
  keep(call: CommandCall): void {
    this.releases.set(call, this.executor.coordinator.hold(call.restOfReply!.record));
  }

  /** The replies before the call's are written. `sent` follows. */
  start(call: CommandCall): void {
    if (this.sending !== null) return;
    this.sending = call;
    this.stepSoon(call);
  }

  close(): void {
    for (const release of this.releases.values()) release();
    this.releases.clear();
  }

  private stepSoon(call: CommandCall): void {
    this.executor.work.soon(() => this.step(call));
  }

  private step(call: CommandCall): void {
    if (!this.releases.has(call)) return;
    if (this.client.replyMode !== 'on') return this.end(call);
    try {
      if (call.restOfReply!.steps.next().done !== true) {
        if (call.reply.empty) this.stepSoon(call);
        else this.send(call.reply.take(), () => this.stepSoon(call));
        return;
      }
    } catch (error) {
      call.server.failed(call.row.spec.name, error as Error);
      return this.client.kill();
    }
    this.end(call);
  }

  private end(call: CommandCall): void {
    this.releases.get(call)!();
    this.releases.delete(call);
    call.restOfReply = null;
    this.sending = null;
    this.sent();
  }
}
