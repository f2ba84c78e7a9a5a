import { doubted, ForwardedRequest } from '../../cluster/rpc/index.js';
import { encodeCommand } from './call-codec.js';
import type { CommandCall } from './command-call.js';
import type { ExecHost } from './exec-host.js';

/** A command of one slot on its way to the node that coordinates it. */
export class ForwardedCall extends ForwardedRequest {
  constructor(
    protected readonly executor: ExecHost,
    protected readonly call: CommandCall,
  ) {
    super(call.keys.slot, repeatable(call), call.serial);
  }

  payload(): string | undefined {
    const { db, readLevel, writeLevel, argv, reply } = this.call;
    return encodeCommand({ db, resp: reply.resp, readLevel, writeLevel }, argv);
  }

  runHere(moved: () => void): void {
    const { call } = this;
    call.moved = moved;
    call.deadline = this.deadline;
    call.doubtful = this.doubtful;
    this.executor.coordinator.begin(call);
  }

  answered(answer: string): void {
    // What a try on this node replied that its register handed on.
    this.call.reply.take();
    this.call.reply.raw(this.doubtful && answer.startsWith('-') ? doubted(answer) : answer);
    this.call.finish(null);
  }

  failed(failure: string): void {
    this.call.finish(failure);
  }
}

/** A linearizable write takes effect once, at one moment: twice may be seen, whatever it writes. */
function repeatable({ isWrite, serial, overwrites, row }: CommandCall): 'yes' | 'reads' | 'no' {
  if (!isWrite) return 'reads';
  return !serial && overwrites && row.answersAlike ? 'yes' : 'no';
}
