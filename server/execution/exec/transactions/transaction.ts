import { RequestFailure } from '../../../../cluster/rpc/index.js';
import { indexQueryErrorInMulti } from '../../../call/index.js';
import { type AclDenial, aclDenialError } from '../../../clients/acl/index.js';
import {
  type ClientState,
  type ClientTransaction,
  CommandExecutionTime,
  type ExecCallback,
  type QueuedCommand,
  type WatchedKey,
} from '../../../clients/state/index.js';
import type { CommandTableEntry, KeyRef } from '../../../command-table/index.js';
import { logAclDenial, searchRefusalAtExec, searchRefusalInMulti } from '../../../commands/index.js';
import { parseInt32 } from '../../../protocol/formats/index.js';
import { Refusal, stripNothingAppliedSuffix } from '../../../protocol/resp/index.js';
import type { AtomicRunCommands } from '../call-codec.js';
import type { CommandRun } from '../command-run.js';
import { commandCallOf } from '../exec-host.js';
import type { Executor } from '../executor.js';
import { ArgumentMemoryMeter, argumentMemoryBytes, ZERO_REQUEST_SIZE } from '../request-memory.js';
import { keysAllowAtomicWrite } from '../router.js';
import { keysOfCommands } from '../scripts/script-caller.js';
import { resolveScriptDefinitions } from './definitions.js';
import { FailedWatchCommands } from './failed-watches.js';
import {
  aclChangeInExecRefusal,
  scanBeforeFlushInExecRefusal,
  settingChangeInExecRefusal,
} from './keyless.js';
import { withRespVersionPerQueuedCommand } from './protocol-changes.js';
import { dryRunInfoCommandsOfExec, hasOversizedKeylessReply } from './reports.js';
import { execInputOf, startExec } from './start-run.js';
import { readWatchStates, type WatchStatesCallback } from './watch-read.js';

/** Approximate memory overhead of one argument, in addition to its bytes. */
const ARGUMENT_BYTES = 32;

/** The number of replies that are joined before yielding. */
const REPLIES_AT_ONCE = 20_000;

const UNGUARDED = 'EXECABORT Transaction discarded because a WATCH before it failed.';

const CHANGED =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to';
const REASONS = {
  command: 'execute the command or subcommand',
  key: 'touch the specified keys',
  channel: 'access one of the channels used as arguments',
} as const;

const nameOf = (db: number, key: string): string => `${db} ${key}`;

/**
 * A connection's MULTI and WATCH state (https://redis.io/docs/latest/develop/interact/transactions/). EXEC
 * runs all queued commands atomically on the coordinator of their slot. On a single node or an unsharded
 * cluster the keys may be in any slots. If they are in several slots of a sharded cluster, each slot's
 * commands run as a separate transaction, or EXEC fails with CROSSSLOT (see `ways.ts`).
 */
export class MultiState implements ClientTransaction {
  /** True between MULTI and EXEC or DISCARD. */
  active = false;
  commands: QueuedCommand[] = [];
  /** The bytes of the queued commands, as they count against `client-query-buffer-limit`. */
  bytes = 0;
  /** The size of the queued commands. */
  memory = ZERO_REQUEST_SIZE;
  /**
   * The error for a transaction that has grown too large, or null. Once it is set, commands are dropped
   * instead of queued.
   */
  private refusal: string | null = null;
  /** The database for the next queued command. A queued SELECT changes it. */
  private db = 0;
  private spoiled = false;
  /** The watched keys, by `nameOf`. Most connections never watch one. */
  private watches: Map<string, WatchedKey> | undefined;
  /** While this is set, EXEC is refused. */
  private failedWatches: FailedWatchCommands | undefined;
  private watchesRun = 0;
  /** The keys whose tombstones must not be collected, from before WATCH reads them until EXEC has run. */
  private readonly kept: string[][] = [];

  constructor(
    private readonly client: ClientState,
    private readonly executor: Executor,
  ) {}

  get watched(): WatchedKey[] {
    return [...(this.watches?.values() ?? [])];
  }

  /** The keys of all queued commands. */
  get keys(): KeyRef[] {
    return keysOfCommands(this.commands);
  }

  /** Whether the command is to be queued instead of run. */
  takes(row: CommandTableEntry): boolean {
    return this.active && !row.spec.isNeverQueued;
  }

  /** Marks the transaction as failed after an error while queueing, so that EXEC answers EXECABORT. */
  spoil(): void {
    if (this.active) this.spoiled = true;
  }

  /** Discards the transaction because its EXEC was rejected, and returns the error line for that EXEC. */
  abort(objection: string): string {
    this.discard();
    return `EXECABORT Transaction discarded because of: ${objection.replace(/^ERR /, '')}`;
  }

  queue(argv: readonly string[], row: CommandTableEntry): string | null {
    if (!this.active || this.refusal !== null) return null;
    const { server } = this.executor;
    const refusal = searchRefusalInMulti(server, row, argv) ?? indexQueryErrorInMulti(server, row);
    if (refusal !== null) return this.refuse(refusal);
    const meter = new ArgumentMemoryMeter(server, this.client);
    this.memory = meter.sizeOf(row, argv);
    if (!meter.fits(this.memory)) return meter.refuse(this.memory);
    this.bytes += argumentMemoryBytes(argv, ARGUMENT_BYTES);
    this.client.queued = this.commands.push(this.inDatabase(argv, row));
    // Queued commands count against `client-query-buffer-limit`, as in Redis.
    if (this.bytes > server.settings.values.clientQueryBufferLimit) {
      server.stats.inputLimitCloses++;
      this.client.kill();
    }
    return null;
  }

  /** Gives the next command its database. A SELECT changes that of the commands after it. */
  private inDatabase(argv: readonly string[], row: CommandTableEntry): QueuedCommand {
    const { db } = this;
    const chosen = row.spec.name === 'select' ? (parseInt32(argv[1]) ?? -1) : -1;
    if (chosen >= 0 && chosen < this.executor.server.settings.values.databases) this.db = chosen;
    return { argv, row, db, time: new CommandExecutionTime() };
  }

  refuse(reason: string): string {
    if (this.active) this.refusal ??= reason;
    this.dropCommands();
    return reason;
  }

  private dropCommands(): void {
    this.commands = [];
    this.bytes = 0;
    this.memory = ZERO_REQUEST_SIZE;
  }

  /** Begins a transaction. Returns false if one is already open. */
  begin(): boolean {
    if (this.active) return false;
    this.active = true;
    this.db = this.client.db;
    this.client.queued = 0;
    return true;
  }

  /** Forgets queued commands and watched keys. */
  discard(): void {
    this.active = false;
    this.dropCommands();
    this.refusal = null;
    this.spoiled = false;
    this.client.queued = -1;
    this.unwatch();
  }

  unwatch(): void {
    this.watches = undefined;
    this.failedWatches = undefined;
    for (const keys of this.kept.splice(0)) this.executor.node.watched.remove(keys);
    this.client.watching = 0;
  }

  /** Runs a WATCH, whose reply may come later. A key that is already watched keeps its first fingerprint. */
  watch(command: CommandRun): void {
    const keys = command.argv.slice(1);
    const late = command.later();
    const added = keys.filter((key) => !this.watches?.has(nameOf(command.db, key)));
    if (added.length > 0) this.kept.push(added);
    this.executor.node.watched.add(added);
    const done: WatchStatesCallback = (outcome) => {
      const commandsBefore = this.client.commandsRun - this.watchesRun++;
      if (outcome instanceof RequestFailure) {
        this.failedWatches ??= new FailedWatchCommands(commandsBefore);
        for (const key of added) this.failedWatches.add(nameOf(command.db, key));
        late.reply.error(outcome.line);
      } else {
        this.watches ??= new Map();
        for (const [i, key] of keys.entries()) {
          const name = nameOf(command.db, key);
          this.failedWatches?.retried(name, commandsBefore);
          if (!this.watches.has(name)) this.watches.set(name, { db: command.db, key, state: outcome[i] });
        }
        this.client.watching = this.watches.size;
        late.reply.ok();
      }
      if (this.failedWatches?.isEmpty) this.failedWatches = undefined;
      late.done();
    };
    const call = commandCallOf(command);
    const objection = this.executor.objection(call);
    if (objection !== null) return done(RequestFailure.parse(objection));
    readWatchStates(this.executor, command, keys, done);
  }

  refuseWatch(): void {
    this.failedWatches ??= new FailedWatchCommands(this.client.commandsRun - this.watchesRun);
    this.failedWatches.addUnknown();
  }

  /**
   * Whether the command reads a watched key, and all its keys share one register. Such a read goes through
   * that register, as WATCH and EXEC do, so that it never returns a value older than the one that EXEC
   * checks.
   */
  readsWatchedKey(row: CommandTableEntry, argv: readonly string[]): boolean {
    if (row.isWrite || !row.hasKeys) return false;
    const refs = row.keysOf(argv, this.client.db);
    if (!refs.some(({ db, key }) => this.watches?.has(nameOf(db, key)))) return false;
    const keys = refs.map(({ key }) => key);
    return keysAllowAtomicWrite(this.executor.node.topology, keys);
  }

  /** Runs the queued commands. `command` is the EXEC, whose reply may come later. */
  exec(command: CommandRun): void {
    const { client, executor, commands, spoiled, watched, failedWatches } = this;
    if (!this.active) return command.reply.error('ERR EXEC without MULTI');
    this.refusal ??=
      searchRefusalAtExec(executor.server, commands) ??
      settingChangeInExecRefusal(executor.server, commands) ??
      aclChangeInExecRefusal(client.user.name, commands) ??
      scanBeforeFlushInExecRefusal(command, commands);
    if (this.refusal !== null) return command.reply.error(this.abort(this.refusal));
    if (failedWatches !== undefined || spoiled) this.discard();
    if (failedWatches !== undefined) return command.reply.error(UNGUARDED);
    if (spoiled) return command.reply.error('EXECABORT Transaction discarded because of previous errors.');
    // The user's rights may have changed. As in Redis, a denied command gets an error, and the others run.
    const { name, rights } = client.user;
    const denials = rights.isAll ? [] : commands.map(({ row, argv }) => rights.denial(row, argv));
    const allowed = denials.some((denial) => denial !== null) ? this.allowedOf(commands, denials) : commands;
    const queued = this.prepared(command, allowed);
    if (queued instanceof Refusal)
      return command.reply.error(this.abort(stripNothingAppliedSuffix(queued.message)));
    const kept = this.kept.splice(0);
    this.discard();
    const { reply, done } = command.later();
    const call = commandCallOf(command);
    client.scriptsUnderWay++;
    const end: ExecCallback = (outcome) => {
      client.scriptsUnderWay--;
      for (const keys of kept.splice(0)) executor.node.watched.remove(keys);
      const { stats } = executor.server;
      if (outcome instanceof RequestFailure) {
        stats.finishedTogether(queued, call, outcome.line);
        reply.error(outcome.line);
      } else if (outcome === null) reply.nullArray();
      else if (hasOversizedKeylessReply(queued, outcome)) {
        // The transaction was applied, but a reply did not fit into memory. An error would suggest that
        // nothing was applied, so close the connection, as Redis does at its output buffer limit.
        stats.outputLimitCloses++;
        client.closeAfterReply = true;
      } else {
        reply.array(commands.length);
        let next = 0;
        const add = (_: QueuedCommand, i: number): void => {
          if (i % REPLIES_AT_ONCE === 0) stats.finishedTogether(queued, call, outcome, i, REPLIES_AT_ONCE);
          if (denials[i]) deny(command, denials[i], name);
          else reply.raw(outcome[next++]);
        };
        return executor.work.each(commands, REPLIES_AT_ONCE, add, done);
      }
      done();
    };
    resolveScriptDefinitions(executor.server, client, queued, (resolved) =>
      startExec(executor, execInputOf(call, resolved, watched), end),
    );
  }

  /** Works out what the commands without keys need to have their place. */
  private prepared(exec: CommandRun, queued: AtomicRunCommands): AtomicRunCommands | Refusal {
    const { executor, client } = this;
    try {
      return dryRunInfoCommandsOfExec(
        executor,
        commandCallOf(exec),
        withRespVersionPerQueuedCommand(executor.server, queued, client.resp),
      );
    } catch (thrown) {
      if (thrown instanceof Refusal) return thrown;
      throw thrown;
    }
  }

  /** Leaves out the denied commands. The others get their databases anew, because a SELECT may be denied. */
  private allowedOf(commands: QueuedCommand[], denials: readonly (AclDenial | null)[]): QueuedCommand[] {
    this.db = this.client.db;
    return commands.filter((_, i) => denials[i] === null).map(({ argv, row }) => this.inDatabase(argv, row));
  }
}

/** Logs the denial of a queued command, and adds it to the reply of EXEC. */
function deny({ server, client, reply }: CommandRun, denial: AclDenial, user: string): void {
  logAclDenial(server, client, denial, 'multi', user);
  reply.error(
    denial.reason === 'pattern' ? aclDenialError(denial, user) : `${CHANGED} ${REASONS[denial.reason]}`,
  );
}
