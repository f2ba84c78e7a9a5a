import { Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type {
  ClientState,
  ClientTransaction,
  QueuedCommand,
  WatchedKey,
} from '../../../services/client/index.js';
import type { CommandRow, KeyRef } from '../../../services/table/index.js';
import type { CommandCall } from '../command-call.js';
import type { Executor } from '../executor.js';
import { argumentBytes, argumentsRefusal, commandMemory, NO_SIZE } from '../request-memory.js';
import { inOneGroup, routeAnySize } from '../router.js';
import { keysOf } from '../scripts/script-caller.js';
import { databaseAfter, recheck } from './recheck.js';
import { inputOf, startExec } from './start-run.js';
import { type WatchDone, WatchRead } from './watch-read.js';

/** Approximate memory overhead of one argument, in addition to its bytes. */
const ARGUMENT_BYTES = 32;

/** The number of replies that are joined before yielding. */
const REPLIES_AT_ONCE = 20_000;

const UNGUARDED = 'EXECABORT Transaction discarded because a WATCH before it failed.';

/**
 * A connection's MULTI and WATCH state (https://redis.io/docs/latest/develop/interact/transactions/). EXEC
 * runs all queued commands atomically on the coordinator of their slot. On a single node or an unsharded
 * cluster the keys may be in any slots. If they are in several slots of a sharded cluster, each slot's
 * commands run as a separate transaction, or EXEC fails with CROSSSLOT (see `ways.ts`).
 */
export class Transaction implements ClientTransaction {
  private queued: QueuedCommand[] | null = null;
  private queuedBytes = 0;
  /** The size of the queued commands. */
  memory = NO_SIZE;
  /**
   * The error for a transaction that has grown too large, or null. Once it is set, commands are dropped
   * instead of queued.
   */
  private refusal: string | null = null;
  /** The database for the next queued command. A queued SELECT changes it. */
  private db = 0;
  private spoiled = false;
  private watches: WatchedKey[] = [];
  /** The watched keys, each as its database number, a space and its name. */
  private watchedNames: Set<string> | undefined;
  /** The keys whose WATCH failed. While there are any, EXEC is refused. */
  private failedWatches: KeyRef[] = [];
  /** The keys whose tombstones must not be collected, from before WATCH reads them until EXEC has run. */
  private readonly kept: string[][] = [];

  constructor(
    private readonly client: ClientState,
    private readonly executor: Executor,
  ) {}

  get active(): boolean {
    return this.queued !== null;
  }

  get commands(): readonly QueuedCommand[] {
    return this.queued ?? [];
  }

  /** Whether a queued command is a write. */
  get writes(): boolean {
    return this.queued?.some(({ row }) => row.isWrite) ?? false;
  }

  get bytes(): number {
    return this.queued === null ? 0 : this.queuedBytes;
  }

  get watched(): readonly KeyRef[] {
    return this.watches;
  }

  /** The keys of all queued commands. */
  get keys(): KeyRef[] {
    return keysOf(this.commands);
  }

  /** Whether the command is to be queued instead of run. */
  takes(row: CommandRow): boolean {
    return this.queued !== null && !row.spec.isNeverQueued;
  }

  /** Marks the transaction as failed after an error while queueing, so that EXEC answers EXECABORT. */
  spoil(): void {
    if (this.queued !== null) this.spoiled = true;
  }

  /** Discards the transaction because its EXEC was rejected, and returns the error line for that EXEC. */
  abort(objection: string): string {
    this.discard();
    return `EXECABORT Transaction discarded because of: ${objection.replace(/^ERR /, '')}`;
  }

  queue(argv: readonly string[], row: CommandRow): string | null {
    if (this.queued === null || this.refusal !== null) return null;
    this.memory = commandMemory(this.executor.server, row, argv, true, this.memory);
    const refusal = argumentsRefusal(this.executor.server, this.client, this.memory);
    if (refusal !== null) return this.refuse(refusal);
    this.queuedBytes += argumentBytes(argv, ARGUMENT_BYTES);
    const { clientQueryBufferLimit } = this.executor.server.settings.values;
    // Queued commands count against `client-query-buffer-limit`, as in Redis.
    if (this.queuedBytes > clientQueryBufferLimit) {
      this.executor.server.stats.inputLimitCloses++;
      this.client.kill();
      return null;
    }
    const command = { argv, row, db: this.db };
    this.client.queued = this.queued.push(command);
    this.db = databaseAfter(command, this.executor.server);
    return null;
  }

  refuse(reason: string): string {
    if (this.queued === null) return reason;
    this.refusal ??= reason;
    this.queued = [];
    this.queuedBytes = 0;
    this.memory = NO_SIZE;
    return reason;
  }

  /** Begins a transaction. Returns false if one is already open. */
  begin(): boolean {
    if (this.queued !== null) return false;
    this.queued = [];
    this.queuedBytes = 0;
    this.db = this.client.db;
    this.client.queued = 0;
    return true;
  }

  /** Forgets queued commands and watched keys. */
  discard(): void {
    this.queued = null;
    this.memory = NO_SIZE;
    this.refusal = null;
    this.spoiled = false;
    this.client.queued = -1;
    this.unwatch();
  }

  unwatch(): void {
    this.watches = [];
    this.watchedNames = undefined;
    this.failedWatches = [];
    this.letGo(this.kept.splice(0));
    this.client.watching = 0;
  }

  private letGo(kept: readonly string[][]): void {
    for (const keys of kept) this.executor.node.watched.remove(keys);
  }

  /** Runs a WATCH, whose reply may come later. A key that is already watched keeps its first fingerprint. */
  watch(call: CommandCall): void {
    const keys = call.argv.slice(1);
    const late = call.later();
    const added = keys.filter((key) => !this.isWatched(call.db, key));
    if (added.length > 0) this.kept.push(added);
    this.executor.node.watched.add(added);
    this.readFingerprints(call, keys, (outcome) => {
      const named = new Set(keys);
      const isOfThis = ({ db, key }: KeyRef): boolean => db === call.db && named.has(key);
      this.failedWatches = this.failedWatches.filter((ref) => !isOfThis(ref));
      if (outcome instanceof Failure) {
        // Remember the failure, so that EXEC is refused. WATCH cannot fail in Redis, so pipelining clients do
        // not check its reply.
        for (const key of keys) this.failedWatches.push({ db: call.db, key });
        late.reply.error(outcome.line);
      } else {
        keys.forEach((key, i) => {
          if (this.isWatched(call.db, key)) return;
          this.watches.push({ db: call.db, key, state: outcome[i] });
          this.watchedNames ??= new Set();
          this.watchedNames.add(`${call.db} ${key}`);
        });
        this.client.watching = this.watches.length;
        late.reply.ok();
      }
      late.done();
    });
  }

  /**
   * Whether the command reads a watched key, and all its keys share one register. Such a read goes through
   * that register, as WATCH and EXEC do, so that it never returns a value older than the one that EXEC
   * checks.
   */
  readsWatchedKey(row: CommandRow, argv: readonly string[]): boolean {
    if (row.isWrite || !row.hasKeys) return false;
    const refs = row.keysOf(argv, this.client.db);
    if (!refs.some(({ db, key }) => this.isWatched(db, key))) return false;
    const keys = refs.map(({ key }) => key);
    return inOneGroup(this.executor.node.topology, keys);
  }

  /** Runs the queued commands. `call` is the EXEC, whose reply may come later. */
  exec(call: CommandCall): void {
    const { queued: all, spoiled, watches, failedWatches } = this;
    if (all === null) return call.reply.error('ERR EXEC without MULTI');
    if (this.refusal !== null) return call.reply.error(this.abort(this.refusal));
    const kept = failedWatches.length > 0 || spoiled ? [] : this.kept.splice(0);
    this.discard();
    if (failedWatches.length > 0) return call.reply.error(UNGUARDED);
    if (spoiled) return call.reply.error('EXECABORT Transaction discarded because of previous errors.');
    const rechecked = recheck(all, this.client, call.server);
    const queued = rechecked?.allowed ?? all;
    // Load the scripts of queued SCRIPT LOAD commands early. Keyless commands run last, but the transaction's
    // EVALSHA may need these scripts.
    for (const { row, argv } of queued)
      if (row.spec.name === 'script|load') call.server.scripts.take(argv[2], this.client.user.rights);
    const late = call.later();
    this.client.scriptsUnderWay++;
    startExec(this.executor, call, inputOf(call, queued, watches), (outcome) => {
      this.client.scriptsUnderWay--;
      this.letGo(kept.splice(0));
      const { stats } = this.executor.server;
      if (outcome instanceof Failure) {
        stats.finishedTogether(queued, call, outcome.line);
        late.reply.error(outcome.line);
      } else if (outcome === null) {
        late.reply.nullArray();
      } else if (rechecked !== null) {
        stats.finishedTogether(queued, call, outcome, 0, outcome.length);
        late.reply.array(all.length);
        for (const reply of rechecked.withDenials(outcome)) late.reply.raw(reply);
      } else {
        late.reply.array(outcome.length);
        const add = (reply: ReplyBytes, i: number): void => {
          if (i % REPLIES_AT_ONCE === 0) stats.finishedTogether(queued, call, outcome, i, REPLIES_AT_ONCE);
          late.reply.raw(reply);
        };
        return this.executor.work.each(outcome, REPLIES_AT_ONCE, add, () => late.done());
      }
      late.done();
    });
  }

  private isWatched(db: number, key: string): boolean {
    return this.watchedNames?.has(`${db} ${key}`) === true;
  }

  private readFingerprints(call: CommandCall, keys: readonly string[], done: WatchDone): void {
    const { executor } = this;
    const objection = this.executor.objection(call);
    if (objection !== null) return done(Failure.parse(objection));
    routeAnySize(executor, new WatchRead(executor, call.settings, keys, call.now, done), [call]);
  }
}
