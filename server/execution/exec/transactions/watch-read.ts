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
import { hasPeers } from '../../call/index.js';
import type { KeyRef } from '../../table/index.js';
import { decodeAnswer, encodeWatch, GARBLED, type RemoteSettings } from '../call-codec.js';
import type { ExecHost } from '../exec-host.js';
import type { Routable } from '../routable.js';

/** Names the versions of a key and whether a client sees it: equal as long as nobody has changed it and it has not expired. */
export function fingerprint(record: KeyRecord | null, now: number, writers: WriterTable): string {
  if (record === null) return '';
  const dots = written(record.siblings)
    .map((version) => `${writers.id(version.writer)}:${version.hlc}`)
    .join();
  // A transaction has looked at a key that was not there: none of Redis's changes.
  if (dots === '') return '';
  try {
    return (visible(record, now, writers) === undefined ? GONE : ALIVE) + dots;
  } catch (error) {
    // The command that reads the page will tell of it.
    if (error instanceof UnreadablePage) return ALIVE + dots;
    throw error;
  }
}

const ALIVE = '+';
const GONE = '-';

/** Set and deleted again is a change. A deleted key that was flushed is none: nobody has touched it. */
export function isChanged(then: string, now: string): boolean {
  return then !== now && !(now === '' && then.startsWith(GONE));
}

/** A failure, or what EXEC will compare with, one `fingerprint` per key. */
export type WatchDone = (outcome: Failure | readonly string[]) => void;

/**
 * WATCH: what its keys hold. On a cluster it is asked of their slot's register, as EXEC will ask: so that nothing which was acknowledged
 * before is taken for a change, and what EXEC finds unchanged is what was there.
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
  /** Where it has run on this node. */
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

  /** The keys of a WATCH are all in its client's database. */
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
