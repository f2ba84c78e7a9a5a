import type { LongWork } from '../../../cluster/long-work.js';
import type { Request } from '../../../cluster/replication/index.js';
import { Failure } from '../../../cluster/rpc/index.js';
import { loadAll, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import type { ServerContext } from '../../services/call/index.js';
import { requestBytes, SMALL_STEP_KEYS, unmeasuredKeys } from '../../settings/config/index.js';
import { argumentBytes, loadedBytes, registerRefusal, valueMemory, valuesRefusal } from './step-memory.js';

/** The most records that are loaded at once to measure a step. */
const KEYS_AT_ONCE = 512;
/**
 * A request is light if it needs less than this share of one request's memory limit, and has at most
 * `SMALL_STEP_KEYS` keys. The next request in the queue does not wait for a light one to finish.
 */
const LIGHT_SHARE = 1 / 32;

export type Commands = readonly { readonly argv: readonly string[] }[];

/** A request with so many keys that their records might not fit into memory together. */
interface LargeStep {
  readonly request: Request;
  readonly sentBytes: number;
  /** Starts the step once it is known to fit. `textBytes` is the size of its arguments and stored values. */
  start(textBytes: number): void;
  refuse(failure: Failure): void;
}

/**
 * Measures the memory of requests with very many keys from this node's clients, and runs the heavy ones one
 * at a time.
 *
 * Every replica holds all records of a step in memory at once, and the request does not show how long the
 * stored values are. So this node first measures its own copies, a few at a time, while it serves other
 * clients. A request that is refused here has not been sent to any other node.
 */
export class LargeSteps {
  /** The waiting steps. The first one is being measured or is running. */
  private readonly queue: LargeStep[] = [];

  constructor(
    private readonly server: ServerContext,
    private readonly store: () => RecordStore,
    private readonly work: LongWork,
  ) {}

  /**
   * Whether the request has to be measured before it starts. `isFollowed` means that later requests of its
   * connection would overtake it during the measuring.
   */
  takes(
    { keys, serial, hold, isFollower }: Request & { readonly isFollower?: boolean },
    isFollowed = false,
  ): boolean {
    if (serial && keys.count > SMALL_STEP_KEYS) return true;
    if (keys.count === 1 || isFollowed || isFollower || hold !== undefined) return false;
    return keys.count > unmeasuredKeys(this.server.settings.values);
  }

  /**
   * Queues a request to be measured, and then started or refused. Unless the request turns out to be light
   * (`LIGHT_SHARE`), the next one waits until `end` is called.
   */
  add(
    request: Request,
    commands: Commands,
    start: LargeStep['start'],
    refuse: LargeStep['refuse'] = (failure) => request.finish(failure),
  ): void {
    const sentBytes = commands.reduce((sum, { argv }) => sum + argumentBytes(argv), 0);
    const step = { request, sentBytes, start, refuse };
    if (this.fits(step, sentBytes) && this.queue.push(step) === 1) this.measure(step, 0, sentBytes);
  }

  /** Lets the next step start. Does nothing unless `request` is first in the queue. */
  end(request: Request): void {
    if (this.queue[0]?.request !== request) return;
    this.queue.shift();
    const [next] = this.queue;
    if (next !== undefined) this.work.soon(() => this.measure(next, 0, next.sentBytes));
  }

  /**
   * Returns whether the step fits into memory, and calls its `refuse` if not. A refused step that is already
   * queued stays there until `end` is called, because it may run in pieces instead.
   */
  private fits({ request, sentBytes, refuse }: LargeStep, textBytes: number): boolean {
    const refusal =
      (request.serial ? registerRefusal(this.server, request.keys.count, textBytes) : null) ??
      valuesRefusal(this.server, textBytes - sentBytes);
    if (refusal === null) return true;
    refuse(Failure.parse(refusal.message));
    return false;
  }

  private measure(step: LargeStep, from: number, textBytes: number): void {
    const { keys } = step.request;
    if (!this.fits(step, textBytes)) return;
    if (from >= keys.count) return this.start(step, textBytes);
    const end = Math.min(
      keys.count,
      from + Math.min(KEYS_AT_ONCE, unmeasuredKeys(this.server.settings.values)),
    );
    const store = this.store();
    const { isReplica } = this.server.topology()!;
    const entries: RecordEntry[] = [];
    for (let i = from; i < end; i++) {
      const { db, slot, key } = keys.at(i);
      if (isReplica[slot] === 1) entries.push(store.pin(db, slot, key));
    }
    loadAll(store, entries, () => {
      const bytes = entries.reduce((sum, { record }) => sum + loadedBytes(record), textBytes);
      for (const entry of entries) store.unpin(entry);
      this.work.soon(() => this.measure(step, end, bytes));
    });
  }

  private start({ request, start }: LargeStep, textBytes: number): void {
    const isLight =
      valueMemory(this.server, textBytes) < requestBytes(this.server.settings.values) * LIGHT_SHARE;
    if (isLight && request.keys.count <= SMALL_STEP_KEYS) this.end(request);
    start(textBytes);
  }
}
