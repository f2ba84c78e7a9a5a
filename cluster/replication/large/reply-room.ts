import type { RecordStore } from '../../../storage/records/index.js';
import { type KeyRecord, LargeVersion, SingleRecord } from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import type { Operation, Request } from '../operation.js';

/** A request that has read no more than this many bytes of large values is not counted. */
const FEW_BYTES = 1 << 20;

/** What the server knows about the memory for replies. */
export interface ReplyBudget {
  /** The memory that the replies of unfinished requests may take. The last request may exceed it. */
  mostBytes(): number;
  /** Whether finished replies that clients have not read yet leave no room for another long one. */
  isFull(): boolean;
}

export function hasLargeValue(record: KeyRecord | null | undefined): boolean {
  if (record == null || record instanceof SingleRecord) return false;
  return record.siblings.some((version) => version instanceof LargeVersion);
}

const isLarge = ({ record }: Operation['places'][number]): boolean => hasLargeValue(record);

/**
 * Holds back plain operations that may build a whole reply from a large value, while earlier such replies
 * fill the memory. Admission cannot do that, because a request does not show how long its values are.
 *
 * A reply counts here until it has been handed to its connection, and from then on as unread output. Neither
 * depends on a waiting operation, so the wait ends.
 */
export class ReplyRoom {
  budget: ReplyBudget = { mostBytes: () => Number.POSITIVE_INFINITY, isFull: () => false };
  /** The memory that ended requests have left as garbage. Whoever collects the garbage resets it. */
  endedBytes = 0;
  private bytes = 0;
  private readonly built = new Map<Operation, number>();
  /** The function that resumes each waiting operation, oldest first. */
  private readonly waiting = new Map<Operation, () => void>();
  private current: Operation | null = null;

  constructor(
    private readonly store: Pick<RecordStore, 'bodies'>,
    private readonly clock: Pick<Clock, 'defer' | 'now' | 'elapsed'>,
    private readonly options: { requestTimeout(): number },
    private readonly resume: (operation: Operation) => void,
  ) {}

  /** Called before a plain operation runs. Returns true if it must wait; it is then resumed later. */
  delays(operation: Operation): boolean {
    const { request, places } = operation;
    if (operation === this.current || !places.some(isLarge)) return false;
    if (this.waiting.size === 0 && this.hasRoomFor(request)) return false;
    // The sender of a forwarded request would time out, and a long command's locks would keep others waiting.
    if (request.incoming !== undefined || operation.hold !== undefined) return false;
    if (request.mayBuildLongReply !== true) return false;
    const releases = places.filter(isLarge).map(({ record }) => this.store.bodies.hold(record));
    operation.pending = 1;
    this.waiting.set(operation, () => {
      this.renew(operation);
      this.resume(operation);
      for (const release of releases) release();
    });
    if (this.hasRoomFor(request)) this.clock.defer(this.letIn);
    return true;
  }

  /** Counts what the operation has built. Call this after it has run, and before it ends. */
  ran(operation: Operation): void {
    const bytes = operation.request.builtBytes ?? 0;
    if (bytes <= FEW_BYTES) return;
    this.built.set(operation, bytes);
    this.bytes += bytes;
  }

  ended(operation: Operation): void {
    if (operation.request.serial) this.countGarbage(operation.request.builtBytes ?? 0);
    const bytes = this.bytes === 0 ? undefined : this.built.get(operation);
    if (bytes === undefined) return;
    this.built.delete(operation);
    const free = (): void => {
      this.bytes -= bytes;
      this.endedBytes += bytes;
      this.letIn();
    };
    // The reply is written at the end of a turn, which may itself be deferred after this call.
    this.clock.defer(() => this.clock.defer(free));
  }

  /** Resumes the waiting operations for which there is room. Call this on every tick. */
  readonly letIn = (): void => {
    for (const [operation, resume] of this.waiting) {
      if (!this.hasRoomFor(operation.request)) continue;
      this.waiting.delete(operation);
      this.current = operation;
      resume();
      this.current = null;
    }
  };

  /**
   * Whether the leader of a register may build another long reply, while `bytes` of replies wait for their
   * round or for the network. Unread replies do not count here, because steps would time out behind them.
   */
  hasRoomBeside(bytes: number): boolean {
    return bytes <= FEW_BYTES || bytes < this.budget.mostBytes() / 2;
  }

  /** Counts the reply that a register's operation has built, which `ran` does not see. */
  private countGarbage(bytes: number): void {
    if (bytes > FEW_BYTES) this.endedBytes += bytes;
  }

  /** Gives an operation that has waited a fresh time and deadline. */
  private renew(operation: Operation): void {
    const { clock, options } = this;
    // A record from a quorum is as old as the request. By a later time, it could wrongly seem expired.
    if (operation.places.every(({ entry }) => entry !== undefined)) operation.request.now = clock.now();
    if (operation.deadline !== 0) operation.deadline = Math.floor(clock.elapsed()) + options.requestTimeout();
  }

  private hasRoomFor({ isAheadOfClient }: Request): boolean {
    const { bytes, budget } = this;
    return (bytes === 0 || bytes < budget.mostBytes()) && !isAheadOfClient && !budget.isFull();
  }
}
