import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import type { Clock } from '../environment.js';
import type { Topology } from '../ring/index.js';
import { type Progress, renewed } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import { applyRecord } from './apply.js';
import type { Operation } from './operation.js';
import { mayOverwrite } from './overwrite.js';
import type { ReadOwner } from './reads/key-read.js';
import type { QuorumReads } from './reads/quorum-reads.js';

const GAVE_UP =
  "NOQUORUM the key's newest version could not be determined in time; the write was not applied";
const TOO_LATE = 'NOQUORUM its coordinator could not begin the write in time; it was not applied';

/** Operations let in before others may have their turn. */
const LET_IN_AT_ONCE = 256;

/** Operations that wait for one key's copy to be read and verified before they may write it, first come first served. */
interface FreshnessGate {
  readonly entry: RecordEntry;
  operations: Operation[];
}

/**
 * Keeps writes waiting until this node's copy of their key is known to be the newest: a quorum read at least as wide as it takes
 * to meet every acknowledged write. One read serves all that wait for the key.
 */
export class FreshnessGates {
  private open = new Map<RecordEntry, FreshnessGate>();

  constructor(
    private readonly store: RecordStore,
    private readonly reads: QuorumReads,
    private readonly progress: Progress,
    /** Gives a deadline to an operation that has none. */
    private readonly setDeadline: (operation: Operation) => void,
    private readonly topology: () => Topology,
    /** One of the fetches an operation waited for has ended. */
    private readonly fetched: (operation: Operation) => void,
    private readonly counters: { verified: number; timeouts: number },
    /** This node may have been stopped until a moment ago, and what it is told now be old: then the epoch of trust goes up. */
    private readonly noticeAbsence: () => void,
    private readonly clock: Pick<Clock, 'defer'>,
  ) {}

  /** Keys with a gate. */
  get size(): number {
    return this.open.size;
  }

  /** The operation goes on when the entry may be written; perhaps before this returns. */
  wait(entry: RecordEntry, operation: Operation, topology: Topology): void {
    this.setDeadline(operation);
    const gate = this.open.get(entry);
    if (gate === undefined) this.begin(entry, operation, topology);
    else gate.operations.push(operation);
  }

  /**
   * Just before a write runs: what was verified of its keys may be outdated, for it has waited since for one key longer than for another, or
   * for the last answers. True: it waits once more, and goes on by itself.
   */
  holdsBack(operation: Operation): boolean {
    const topology = this.topology();
    operation.pending = 1;
    for (let i = 0; i < operation.count; i++) {
      const entry = operation.places[i].entry!;
      // Without a record it is refused, or replaces what is lost.
      if (entry.record === undefined || topology.sizeOf(entry.slot) === 1) continue;
      const isVerified = stateOf(entry).verifiedEpoch === topology.membershipVersion;
      if (isVerified && !entry.unsettled) continue;
      operation.pending++;
      if (isVerified) this.waitForRound(entry, operation);
      else this.wait(entry, operation, topology);
    }
    return --operation.pending > 0 || this.asksSender(operation);
  }

  /** Another node sent it, and may have given it up while it waited here. */
  private asksSender(operation: Operation): boolean {
    const { incoming } = operation.request;
    if (incoming === undefined || !incoming.isDoubtful) return false;
    operation.pending = 1;
    incoming.confirm((isAwaited) => {
      incoming.isGivenUp = !isAwaited || operation.deadline <= this.progress.cutoff();
      if (incoming.isGivenUp) operation.failure ??= TOO_LATE;
      this.fetched(operation);
    });
    return true;
  }

  /**
   * A round of the key's register has begun since its copy was verified: what that chooses comes first. The operation goes on while the round
   * is settled, before the next one can begin: a key that is swapped all the time would let it wait for ever.
   */
  private waitForRound(entry: RecordEntry, operation: Operation): void {
    this.setDeadline(operation);
    this.store.listener.whenRecordSettles(entry, (settled) => {
      this.noticeAbsence();
      if (!settled || operation.deadline <= this.progress.cutoff()) operation.failure ??= GAVE_UP;
      this.fetched(operation);
    });
  }

  /** Operations that nobody waits for any more give up; those behind them go on waiting. */
  expire(cutoff: number): void {
    this.open = renewed(this.open);
    for (const gate of this.open.values()) {
      const late = gate.operations.filter((operation) => operation.deadline <= cutoff);
      if (late.length === 0) continue;
      gate.operations = gate.operations.filter((operation) => operation.deadline > cutoff);
      this.counters.timeouts += late.length;
      for (const operation of late) {
        operation.failure ??= GAVE_UP;
        this.fetched(operation);
      }
    }
  }

  private begin(entry: RecordEntry, operation: Operation, topology: Topology): void {
    const gate: FreshnessGate = { entry, operations: [operation] };
    stateOf(entry).gated = true;
    this.open.set(entry, gate);
    entry.pins++;
    if (topology.sizeOf(entry.slot) === 1 && !entry.unsettled) {
      this.store.loadWhole(entry, { loaded: (own) => this.pass(gate, notApplied(own.loadFailure)) });
      return;
    }
    this.verify(gate, operation.needed, topology);
  }

  private verify(gate: FreshnessGate, writeNeeds: number, topology: Topology): void {
    const { entry } = gate;
    this.counters.verified++;
    // Enough replicas that one of them has every acknowledged write, as far as they are alive.
    const overlap = Math.max(topology.majorityOf(entry.slot), topology.meeting(entry.slot, writeNeeds));
    // A fallback may know nothing of the key: whoever asks it asks one more. And this node's own copy, if it has no part in the slot any more.
    const { reachable, fallbacks } = topology.setOf(entry.slot);
    const own = topology.holds(entry.slot) ? 0 : 1;
    const needed = Math.min(reachable, overlap + fallbacks.length) + own;
    const epoch = topology.membershipVersion;
    const owner: ReadOwner = {
      readDone: (read, record, failed) => {
        this.noticeAbsence();
        const failure = notApplied(read.loadFailure ?? entry.loadFailure) ?? failed;
        // Whom it asked has died meanwhile, and others are there now.
        const now = this.topology();
        if (failed !== null && now.membershipVersion !== epoch && gate.operations.length > 0)
          return this.verify(gate, writeNeeds, now);
        // What could not be read, or is being read again, may hold more than the others do.
        if (failure === null && entry.record !== undefined) {
          if (record !== null) applyRecord(this.store, entry, record);
          stateOf(entry).verifiedEpoch = epoch;
        }
        this.pass(gate, failure);
      },
    };
    this.reads.start(owner, 0, entry.db, entry.slot, entry.key, needed, topology, true);
  }

  private pass(gate: FreshnessGate, failure: string | null): void {
    if (failure === null) return this.letIn(gate);
    this.close(gate);
    const cutoff = this.progress.cutoff();
    for (const operation of gate.operations) {
      if (operation.deadline > cutoff && !mayOverwrite(operation, gate.entry)) operation.failure ??= failure;
      this.goOn(operation, cutoff);
    }
  }

  /**
   * Thousands may have gathered on a busy node. In one turn they would take so long that this node counts as one that was stopped: its copies would be
   * verified again, and as many gather meanwhile.
   */
  private letIn(gate: FreshnessGate): void {
    const cutoff = this.progress.cutoff();
    for (let left = LET_IN_AT_ONCE; left > 0 && gate.operations.length > 0; left--) {
      const topology = this.topology();
      const [{ request, needed }] = gate.operations;
      // What is linearizable goes to the key's register now that there are several replicas.
      if (!request.serial && !isFresh(gate.entry, topology)) return this.verify(gate, needed, topology);
      this.goOn(gate.operations.shift()!, cutoff);
    }
    if (gate.operations.length > 0) this.clock.defer(() => this.letIn(gate));
    else this.close(gate);
  }

  private goOn(operation: Operation, cutoff: number): void {
    if (operation.deadline <= cutoff) operation.failure ??= GAVE_UP;
    this.fetched(operation);
  }

  private close({ entry }: FreshnessGate): void {
    this.open.delete(entry);
    stateOf(entry).gated = false;
    this.store.unpin(entry);
  }
}

/** Whether a write may run on the entry, or be refused for what it lacks. */
function isFresh(entry: RecordEntry, topology: Topology): boolean {
  const { record, slot, verifiedEpoch } = stateOf(entry);
  return record === undefined || topology.sizeOf(slot) === 1 || verifiedEpoch === topology.membershipVersion;
}

function notApplied(failure: string | null): string | null {
  return failure === null ? null : `${failure}; the write was not applied`;
}
