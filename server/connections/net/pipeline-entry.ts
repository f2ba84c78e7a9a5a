import type { CallOwner, CommandCall } from '../../execution/exec/index.js';
import type { Booking } from './admission.js';
import type { Hold, Pending } from './pending-slots.js';

/** The part of a session to which its entries report. `CallOwner` explains the members. */
export interface Pipeline {
  readonly isBehind: boolean;
  ran(entry: PipelineEntry): void;
  finished(entry: PipelineEntry): void;
}

/**
 * A call in a session's pipeline, with the connection's bookkeeping for it: the slots that it holds
 * (`Pending`) and the memory that it has reserved (`Booking`). An entry is reused together with its call.
 */
export class PipelineEntry implements CallOwner, Pending, Booking {
  readonly endsTracked = true;
  /** The error line to reply with instead of running the command, or null if the command may run. */
  refusal: string | null = null;
  isSlotStep = false;
  slotHold: Hold | null = null;
  countedKeys = 0;
  admittedBytes = 0;
  admittedReads = 0;
  isLarge = false;

  constructor(
    private readonly pipeline: Pipeline,
    readonly call: CommandCall,
  ) {}

  /** Prepares the entry for its next command. The previous one has released its slots and its memory. */
  reset(): void {
    this.refusal = null;
    this.isSlotStep = false;
  }

  get keys(): Pending['keys'] {
    return this.call.keys;
  }

  get isShardStep(): boolean {
    return this.slotHold === 'step';
  }

  get isBehind(): boolean {
    return this.pipeline.isBehind;
  }

  ran(): void {
    this.pipeline.ran(this);
  }

  finished(): void {
    this.pipeline.finished(this);
  }
}
