import { type Operation, RequestKeys, type Route } from '../../../../cluster/replication/index.js';
import { DEFAULT, type Level, slotOf } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import {
  type KeyRecord,
  UnreadablePage,
  visible,
  type WriterTable,
  written,
} from '../../../../storage/values/index.js';
import { hasPeers } from '../../../services/call/index.js';
import type { KeyRef } from '../../../services/table/index.js';
import { decodeAnswer, encodeWatch, GARBLED, type RemoteSettings } from '../call-codec.js';
import type { ExecHost } from '../exec-host.js';
import type { Routable } from '../routable.js';

/**
 * Returns a string that identifies a key's versions and whether the key is visible. It stays the same until
 * the key is written or expires.
 */
export function fingerprint(record: KeyRecord | null, now: number, writers: WriterTable): string {
  if (record === null) return '';
  const dots = written(record.siblings)
    .map((version) => `${writers.id(version.writer)}:${version.hlc}`)
    .join();
  // A record without any written version is left by a transaction that only read a missing key. In Redis that
  // is not a change.
  if (dots === '') return '';
  try {
    return (visible(record, now, writers) === undefined ? GONE : ALIVE) + dots;
  } catch (error) {
    // Treat the key as existing. The command that reads the unreadable page will report the error.
    if (error instanceof UnreadablePage) return ALIVE + dots;
    throw error;
  }
}

const ALIVE = '+';
const GONE = '-';

/**
 * Whether a watched key has changed between two fingerprints. Setting and deleting it again is a change.
 * Flushing a key that was already deleted is not.
 */
export function isChanged(then: string, now: string): boolean {
  return then !== now && !(now === '' && then.startsWith(GONE));
}

/** Receives a failure, or one `fingerprint` per key for EXEC to compare with. */
export type WatchDone = (outcome: Failure | readonly string[]) => void;

/**
 * Reads keys and their fingerprints, for a WATCH or a long script. In a cluster a WATCH reads through the
 * slot's register, as EXEC does. So an earlier acknowledged write is never mistaken for a change, and an
 * unchanged fingerprint means an unchanged key.
 */
export class WatchRead implements Routable {
  readonly keys = new RequestKeys();
  readonly isWrite = false;
  serial: boolean;
  readonly repeatable = 'reads';
  doubtful = false;
  readonly readLevel: Level;
  readonly writeLevel: Level = DEFAULT;
  deadline = 0;
  moved: Route['moved'];
  /** The records that were read. They are set only if the read ran on this node. */
  records: readonly (KeyRecord | null)[] = [];
  private states: readonly string[] = [];

  constructor(
    private readonly executor: ExecHost,
    private readonly settings: RemoteSettings,
    private readonly refs: readonly KeyRef[],
    public now: number,
    private readonly done: WatchDone,
    physical = executor.server.physicalDatabases(),
  ) {
    this.readLevel = settings.readLevel;
    this.serial = hasPeers(executor.server);
    for (const { db, key } of refs) this.keys.add(physical[db], slotOf(key), key);
  }

  run(operation: Operation): void {
    this.records = operation.places.map((_, i) => operation.record(i));
    this.states = this.records.map((record) =>
      fingerprint(record, this.now, this.executor.coordinator.writers),
    );
  }

  /** Encodes only the keys' names, because all keys of a WATCH are in the client's current database. */
  encode(): string | undefined {
    const keys = this.refs.map(({ key }) => key);
    return encodeWatch(this.settings, keys);
  }

  answered(answer: string): void {
    const outcome = decodeAnswer(answer).outcome;
    if (outcome instanceof Failure) this.done(outcome);
    else this.done(outcome?.length === this.refs.length ? outcome.map(String) : GARBLED);
  }

  finish(failure: Failure | null): void {
    this.done(failure === null ? this.states : failure.ofRead());
  }
}
