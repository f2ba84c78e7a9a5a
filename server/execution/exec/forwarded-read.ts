import type { CommandCall } from './command-call.js';
import type { ExecHost } from './exec-host.js';
import { Forwarded } from './router.js';
import { NEEDS_MEMORY } from './working-set.js';

/** A plain read that goes to a replica, because this node may lack the large value that it reads. */
export class ForwardedRead extends Forwarded {
  constructor(
    private readonly executor: ExecHost,
    private readonly call: CommandCall,
  ) {
    super(executor, call);
    // In a pipeline, only the coordinator is certain to have the connection's earlier writes.
    this.avoidsFilling = !call.isPipelined;
  }

  /**
   * A replica must build a forwarded reply whole, and refuses if that takes too much memory. This node can
   * usually send the reply in slices, so it copies the value and runs the read itself.
   */
  override answered(answer: string): void {
    const { call } = this;
    if (call.keys.count === 1 && answer.startsWith(`-${NEEDS_MEMORY} `))
      this.executor.coordinator.begin(call);
    else super.answered(answer);
  }
}
