import { Drafts, NotAtHand } from '../../../../cluster/replication/index.js';
import { DEFAULT, type Level, ONE, QUORUM, SERIAL } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import {
  type ElementMap,
  type KeyRecord,
  LargeElements,
  SingleRecord,
  visibleCollection,
} from '../../../../storage/values/index.js';
import type { QueuedCommand, WatchedKey } from '../../../connections/client/index.js';
import type { ReplyBytes } from '../../../connections/resp/index.js';
import { effectOf, JoinedCommands, ScriptNeeds } from '../../../scripts/index.js';
import { commandBytes, longScriptBytes, SMALL_STEP_KEYS } from '../../../settings/config/index.js';
import { hasPeers } from '../../call/index.js';
import type { KeyRef } from '../../table/index.js';
import type { AtomicRun } from '../atomic-run.js';
import { haveDatabases } from '../key-access.js';
import { fingerprint, isChanged, type WatchDone, WatchRead } from '../transactions/watch-read.js';
import { DryRun } from './dry-run.js';
import { asText } from './script-run.js';

/** Memory overhead of one key or command, in addition to its strings. */
const ENTRY_BYTES = 256;
/** Memory overhead of one argument, in addition to its text. */
const ARGUMENT_BYTES = 32;
/** The most keys fetched by one read. */
const KEYS_AT_ONCE = 1024;

/** Ends an `OptimisticRun`. Its message is the error line for the client. */
export class RunAborted extends Error {}

/**
 * The read phase of optimistic concurrency control. The run fetches each key when it first needs it, and
 * records what it has read and what it would write.
 */
export class OptimisticRun extends DryRun {
  /** Every key that the run has touched, with its fingerprint when first read. */
  readonly reads: WatchedKey[] = [];
  /** The write commands that reproduce this run's changes. */
  private readonly effects: (QueuedCommand & { argv: string[] })[] = [];
  private readonly joined = new JoinedCommands();
  private wanted: readonly KeyRef[] = [];
  /**
   * The earliest expiry of a hash field that the run has read, in Unix ms. It is checked separately, because
   * a watch does not notice expired fields.
   */
  private fieldsLastUntil = Number.POSITIVE_INFINITY;
  private bytes = 0;
  private readonly releases: (() => void)[] = [];
  override readonly draftReads = { add: (place: number): void => this.remember(place) };
  /**
   * For each key index, the unapplied write of this run that the script read last. It is kept only for a
   * client with CLIENT TRACKING.
   */
  private readonly draftsRead = new Drafts();

  constructor(
    real: AtomicRun,
    private readonly isFirstTry: boolean,
  ) {
    const { server } = real.executor;
    super(real, server.nowMs(), server.physicalDatabases(), new ScriptNeeds());
  }

  get hasExpiredFields(): boolean {
    return this.fieldsLastUntil <= this.executor.server.nowMs();
  }

  /** Runs `work`. Whenever it throws `NotAtHand`, fetches the missing keys or answer and runs it again. */
  async retryUntilLoaded<Result>(work: () => Result): Promise<Result> {
    for (;;) {
      try {
        return work();
      } catch (thrown) {
        if (!(thrown instanceof NotAtHand)) throw thrown;
        await new Promise<void>((resolve) => thrown.obtain(resolve));
        await this.fetch(this.wanted);
        this.wanted = [];
      }
    }
  }

  async fetch(refs: readonly KeyRef[]): Promise<void> {
    for (let at = 0; at < refs.length; at += KEYS_AT_ONCE) {
      if (at > 0) await new Promise<void>((resolve) => this.executor.work.soon(resolve));
      await this.executor.server.scripts.long.waitFor(() =>
        this.fetchAtOnce(refs.slice(at, at + KEYS_AT_ONCE)),
      );
      if (this.serial) this.expectKeys(0);
    }
  }

  /** Fetches the keys of upcoming commands together, so that each command does not need its own read. */
  async prefetch(commands: readonly string[][], db: number): Promise<void> {
    const { server, node } = this.executor;
    // Do not prefetch in a sharded cluster, where each command's keys must first be checked against the
    // script's slot.
    if ((hasPeers(server) && !node.topology.unsharded) || this.input.caller?.renames.length) return;
    const keys = new Set<string>();
    for (const argv of commands) {
      const row = server.table.find(argv);
      if (!row?.arityFits(argv.length) || row.spec.name === 'select') break;
      if (row.oneKey && this.rights.denial(row, argv) === null) keys.add(argv[1]);
    }
    await this.fetch(Array.from(keys, (key) => ({ db, key })).filter((ref) => !this.has(ref)));
  }

  private async fetchAtOnce(refs: readonly KeyRef[]): Promise<void> {
    const { writers } = this.executor.coordinator;
    for (const [i, record] of (await this.read(refs)).entries()) {
      const { db, key } = refs[i];
      if (this.has(refs[i])) continue;
      this.keep([key]);
      this.add(this.physical[db], key, record);
      if (record !== null && !(record instanceof SingleRecord))
        this.releases.push(this.executor.coordinator.hold(record));
      this.reads.push({ db, key, state: fingerprint(record, this.now, writers) });
      const elements = visibleCollection(record, this.now, writers)?.collection.elements;
      if (elements !== undefined)
        this.fieldsLastUntil = Math.min(this.fieldsLastUntil, firstExpiry(elements));
    }
  }

  /** Releases the pages of the collections that the run has read. Until this call, the disk keeps them. */
  release(): void {
    for (const release of this.releases.splice(0)) release();
  }

  /** Whether all keys are unchanged since the run read them. If so, the run saw a consistent snapshot. */
  async isCurrent(): Promise<boolean> {
    const { server, coordinator } = this.executor;
    for (let at = 0; at < this.reads.length; at += KEYS_AT_ONCE) {
      const reads = this.reads.slice(at, at + KEYS_AT_ONCE);
      const records = await this.read(reads);
      const now = server.nowMs();
      if (reads.some(({ state }, i) => isChanged(state, fingerprint(records[i], now, coordinator.writers))))
        return false;
    }
    return true;
  }

  override runCommand(command: QueuedCommand, resp?: 2 | 3): ReplyBytes {
    this.wantKeysOf(command);
    const { draftWrites } = this.operation;
    const reply = super.runCommand(command, resp);
    this.notices = null;
    if (this.operation.draftWrites === draftWrites) return reply;
    const { name } = command.row.spec;
    const argv = effectOf(name, command.argv, asText(reply));
    if (argv === null)
      throw new RunAborted(
        `ERR the script was aborted, because only short scripts may write with '${name === 'xadd' ? 'xadd idmp' : name}': make it shorter, or send that command separately`,
      );
    this.addEffect([...argv], command.db);
    return reply;
  }

  async effectsInPieces(): Promise<QueuedCommand[]> {
    const all: QueuedCommand[] = [];
    for (const effect of this.effects) {
      const pieces = this.joined.piecesOf(effect.argv);
      for (const argv of pieces) all.push(pieces.length === 1 ? effect : { ...effect, argv });
      if (pieces.length > 1) await new Promise<void>((resolve) => this.executor.work.soon(resolve));
    }
    return all;
  }

  /**
   * Counts memory that the run holds until it ends, and aborts the run if that exceeds the limit: a third of
   * `max-command-memory`, but at least `longScriptBytes`.
   */
  keep(texts: readonly string[], entryBytes = ENTRY_BYTES): void {
    this.bytes += texts.reduce((sum, { length }) => sum + length, entryBytes);
    const { server } = this.executor;
    const { values } = server.settings;
    if (this.bytes > longScriptBytes(values, hasPeers(server)) && this.bytes > commandBytes(values) / 3)
      throw new RunAborted(
        'ERR the keys and writes of the script need more memory than max-command-memory allows: split the script, or raise that setting',
      );
  }

  protected reach(refs: readonly KeyRef[]): void {
    if (refs.length > SMALL_STEP_KEYS && this.serial) this.expectKeys(refs.length);
    this.wanted = refs;
    throw new NotAtHand();
  }

  /**
   * Requests all keys of the command in one read, because the command restarts after each read. The run's
   * very first key is fetched alone, since it decides the slot.
   */
  private wantKeysOf({ row, argv, db }: QueuedCommand): void {
    if (!row.hasKeys || this.keys.count === 0) return;
    const refs = row.keysOf(argv, db);
    if (refs.length > 1 && haveDatabases(refs, this.physical)) this.placesOf(refs);
  }

  /**
   * Records a read for CLIENT TRACKING. Applying a write removes its key from the tracking table, so a read
   * that follows a write is replayed after it, as an `EXISTS`.
   */
  private remember(place: number): void {
    const { db, key, slot, record } = this.operation.places[place];
    const draft = this.operation.record(place);
    if (draft === record) return this.executor.server.tracking.remember(this.input.client, key, slot);
    if (this.draftsRead.get(place) === draft) return;
    this.draftsRead.set(place, draft);
    this.addEffect(['exists', key], this.physical.indexOf(db));
  }

  private addEffect(argv: string[], db: number): void {
    const { table, keyEvents } = this.executor.server;
    if (!keyEvents.isOn && this.joined.join(argv, db)) return this.keep(argv.slice(2), ARGUMENT_BYTES);
    this.keep(argv);
    this.effects.push({ argv, row: table.find(argv)!, db, isOfScript: true });
  }

  /**
   * The consistency level for fetching keys. If the run has to be applied on a coordinator, the final
   * transaction compares the keys with a majority's copies. The local copy is nearly always the same and
   * saves a round trip per key, so the first attempt reads at ONE once it has many keys. A stale copy only
   * makes the script run again.
   */
  private get levelOfReads(): Level {
    const { settings, watches } = this.input;
    if (!this.isCoordinated) return settings.readLevel === SERIAL ? DEFAULT : settings.readLevel;
    const isLong = this.keys.count >= KEYS_AT_ONCE + watches.length;
    return isLong && this.isFirstTry ? ONE : QUORUM;
  }

  private read(refs: readonly KeyRef[]): Promise<readonly (KeyRecord | null)[]> {
    if (refs.length === 0) return Promise.resolve([]);
    const { executor, input, now, physical } = this;
    const readLevel = this.levelOfReads;
    return new Promise((resolve, reject) => {
      const done: WatchDone = (outcome) =>
        outcome instanceof Failure ? reject(new RunAborted(outcome.reasonOfRead)) : resolve(read.records);
      const read = new WatchRead(executor, { ...input.settings, readLevel }, refs, now, done, physical);
      read.serial = false;
      executor.coordinator.begin(read);
    });
  }
}

function firstExpiry(elements: ElementMap): number {
  const times =
    elements instanceof LargeElements
      ? [elements.sum.firstExpiry]
      : Array.from(elements, ([, { expireAt }]) => expireAt);
  return times.reduce((first, at) => (at === 0 ? first : Math.min(first, at)), Number.POSITIVE_INFINITY);
}
