import type { Operation } from '../../../../cluster/replication/index.js';
import { ClusterLevel, slotOf, supportsCrossShardTransactions } from '../../../../cluster/ring/index.js';
import { RequestFailure } from '../../../../cluster/rpc/index.js';
import { runAllAndCollectResults } from '../../../../cluster/transactions/index.js';
import {
  type KeyRecord,
  visibleTypeAndExpiry,
  type WriterIdInternTable,
  withoutNonHidingTombstones,
} from '../../../../storage/values/index.js';
import { hasPeers } from '../../../call/index.js';
import {
  decodeExecAnswer,
  encodeForwardedWatch,
  type ForwardedClientState,
  MALFORMED_PEER_ANSWER_FAILURE,
} from '../call-codec.js';
import type { CommandRun } from '../command-run.js';
import type { ExecHost } from '../exec-host.js';
import { commandCallOf } from '../exec-host.js';
import { RoutableRequest } from '../routable.js';
import { measureRequestMemoryAndRoute } from '../router.js';

/**
 * Returns a string that identifies a key's versions and whether the key is visible. It stays the same until
 * the key is written or expires.
 */
export function watchFingerprint(
  record: KeyRecord | null,
  now: number,
  writers: WriterIdInternTable,
): string {
  if (record === null) return '';
  const dots = withoutNonHidingTombstones(record.siblings).map(
    ({ writer, hlc }) => `${writers.id(writer)}:${hlc}`,
  );
  // A record without any written version is left by a transaction that only read a missing key. In Redis that
  // is not a change.
  return dots.length === 0
    ? ''
    : (visibleTypeAndExpiry(record, now, writers) === undefined ? GONE : ALIVE) + dots.join();
}

const ALIVE = '+';
const GONE = '-';

export const isFingerprintOfLiveKey = (print: string): boolean => print.startsWith(ALIVE);

/** The database, flush mark and absence of a missing key. Its fingerprint, of any bytes, follows. */
const ABSENCE = /^\?(\d+),(\d+),([^,]+),/;

/** Returns what EXEC needs to tell whether the operation's `index`th key has changed. */
function stateOf({ coordinator, node }: ExecHost, operation: Operation, index: number): string {
  const print = watchFingerprint(operation.record(index), operation.request.now, coordinator.writers);
  if (isFingerprintOfLiveKey(print) || node.topology.clusterLevel < ClusterLevel.WatchedAbsences)
    return print;
  const place = operation.places[index];
  return `?${place.db},${coordinator.store.flushedUpTo(place.db)},${coordinator.absences.note(place)},${print}`;
}

/**
 * Whether the operation's `index`th key has changed since a WATCH found this state. Setting and deleting or
 * flushing it again is a change. Flushing a key that was missing is not.
 */
export function hasWatchedKeyChanged(
  { coordinator }: ExecHost,
  operation: Operation,
  index: number,
  state: string,
): boolean {
  const [head = '', db, mark, absence] = ABSENCE.exec(state) ?? [];
  const then = state.slice(head.length);
  const now = watchFingerprint(operation.record(index), operation.request.now, coordinator.writers);
  if (then !== now && !(now === '' && then.startsWith(GONE))) return true;
  if (head === '') return false;
  const place = operation.places[index];
  // The key was missing at the WATCH, and still is. A write in between would have left a tombstone, unless a
  // flush or SWAPDB has hidden it. In that case, ask whether the key has been absent all the time.
  const showsWrites =
    place.db === Number(db) &&
    coordinator.store.flushedUpTo(place.db) === Number(mark) &&
    !operation.earlierWrites?.hasFlushed(place.db);
  return (
    !showsWrites && !coordinator.absences.lasts({ db: Number(db), slot: place.slot, key: place.key }, absence)
  );
}

/** Receives a failure, or one state per key for EXEC to compare with. */
export type WatchStatesCallback = (outcome: RequestFailure | readonly string[]) => void;

/** Reads the states of a WATCH's keys. They need not be of one moment, so each shard is asked by itself. */
export function readWatchStates(
  host: ExecHost,
  command: CommandRun,
  keys: string[],
  done: WatchStatesCallback,
): void {
  const { topology } = host.node;
  const byShard = new Map<number, string[]>();
  for (const key of keys) {
    const shard = supportsCrossShardTransactions(topology) ? topology.shardOf(slotOf(key)) : 0;
    if (!byShard.has(shard)) byShard.set(shard, []);
    byShard.get(shard)!.push(key);
  }
  const groups = [...byShard.values()];
  const read = (names: string[], _: number, answered: WatchStatesCallback): void => {
    const request = new WatchRead(host, commandCallOf(command).settings, names, answered);
    request.maySpanSlots = supportsCrossShardTransactions(topology);
    measureRequestMemoryAndRoute(host, request, [command]);
  };
  runAllAndCollectResults(groups, read, (outcomes) => {
    const failure = outcomes.find((outcome) => outcome instanceof RequestFailure);
    if (failure !== undefined) return done(failure);
    const states = (outcomes as string[][]).flat();
    const byKey = new Map(groups.flat().map((key, i) => [key, states[i]]));
    done(keys.map((key) => byKey.get(key)!));
  });
}

/**
 * Reads keys and their fingerprints, for a WATCH. In a cluster a WATCH reads through the
 * slot's register, as EXEC does. So an earlier acknowledged write is never mistaken for a change, and an
 * unchanged fingerprint means an unchanged key.
 */
export class WatchRead extends RoutableRequest {
  readonly repeatable = 'reads';
  private states: readonly string[] = [];

  constructor(
    private readonly executor: ExecHost,
    private readonly settings: ForwardedClientState,
    private readonly names: readonly string[],
    private readonly done: WatchStatesCallback,
  ) {
    super();
    this.now = executor.server.nowMs();
    this.readLevel = settings.readLevel;
    this.serial = hasPeers(executor.server);
    const db = executor.server.physicalDatabases()[settings.db];
    for (const key of names) this.keys.add(db, slotOf(key), key);
  }

  run(operation: Operation): void {
    this.states = operation.places.map((_, i) => stateOf(this.executor, operation, i));
  }

  encode(): string | undefined {
    return encodeForwardedWatch(this.settings, this.names);
  }

  answered(answer: string): void {
    const outcome = decodeExecAnswer(answer).outcome;
    if (outcome instanceof RequestFailure) this.done(outcome);
    else
      this.done(outcome?.length === this.names.length ? outcome.map(String) : MALFORMED_PEER_ANSWER_FAILURE);
  }

  finish(failure: RequestFailure | null): void {
    this.done(failure === null ? this.states : failure.ofRead());
  }
}
