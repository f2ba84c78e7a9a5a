// The way of a command that reads an index: from the client's node to the leader, and back.

import type { ReadJob } from '../../../cluster/consensus/index.js';
import { packStrings, unpackStrings } from '../../../storage/values/index.js';
import {
  CommandError,
  isError,
  joined,
  Refusal,
  type ReplyBytes,
  ReplyWriter,
} from '../../protocol/resp/index.js';
import { rightsFrom } from '../../services/acl/index.js';
import type { ServerCall, ServerCommandSpec, ServerContext } from '../../services/call/index.js';
import { ReadTurn } from '../../services/search/catalog/index.js';
import type { SearchIndex } from '../../services/search/indexes/index.js';
import type { IndexDefinition } from '../../services/search/query/index.js';
import type { CommandRow } from '../../services/table/index.js';
import { askWithRoom, bytesOfSize, OUTGROWN, type Size, type Told } from './read-sizes.js';
import { checkRights, replyInOrder, SEARCH_ROW, statusReply } from './search-row.js';

/** A read with more bytes of arguments is refused, because it may be sent several times a second. */
const MOST_REQUEST_BYTES = 16 << 20;
/** A longer reply is refused, whatever `max-command-memory` allows. */
const MOST_REPLY_BYTES = 256 << 20;
/** A read that a dropped index or a failed disk write has interrupted runs again this often. */
const MOST_RETRIES = 3;
/** No timer takes a longer time, so a longer TIMEOUT means no limit. */
const MOST_TIMEOUT_MS = 2 ** 31 - 1;
const TIMED_OUT = statusReply('Timeout limit was reached');
const DROPPED = statusReply(
  'ERR the search was dropped, because its client has closed the connection and others wait',
);

/** The request for a reading of the leader's clock. No command has this name. */
const READING_REQUEST = 'clock mark';

/** One run of a command on the leader. It ends with one call of `done` or `fail`. */
export interface IndexRead {
  readonly argv: readonly string[];
  readonly reply: ReplyWriter;
  readonly index: SearchIndex;
  readonly server: ServerContext;
  /** A read that needs more memory throws a `Refusal`. It may then run again with a higher limit. */
  readonly mostBytes: number;
  /** The read asks this at each pause, and fails with any `CommandError` if it is true. */
  readonly isAbandoned: () => boolean;
  done(): void;
  fail(error: Error): void;
  /** Returns a callback for the index, which has `write` write the reply and then ends the read. */
  after<Result>(write: (result: Result) => void): (error: Error | null, result?: Result) => void;
}

export interface Reading {
  /** The place of the index's name among the arguments. The default is 1. */
  readonly indexAt?: number;
  /** The error for a missing index, unless it is the usual one. */
  readonly unknown?: string;
  /** False if a second run would give another reply. */
  readonly isRepeatable?: false;
  /** The start of the error of a node that lacks the command's cursor. A former leader may still have it. */
  readonly noCursor?: string;
  /** True if the command reads no documents, and so waits neither for a fill nor for a turn. */
  readonly isLight?: true;
  /** True if a query and its options follow the index. */
  readonly hasQuery?: true;
  /** Returns the milliseconds of the command's TIMEOUT, or 0. */
  timeoutOf?(definition: IndexDefinition, argv: readonly string[]): number;
  answer(read: IndexRead): void;
}

export type ReadingSpec = ServerCommandSpec & Reading;

export function indexRead(
  row: Omit<ServerCommandSpec, keyof typeof SEARCH_ROW | 'flags' | 'run'> & Reading,
): ReadingSpec {
  return {
    ...SEARCH_ROW,
    flags: ['readonly', 'module'],
    ...row,
    run(call) {
      const argv = row.hasQuery ? withDialect(call) : call.argv;
      replyInOrder(call, (done) => askLeader(call, argv, done));
    },
  };
}

/** The leader may have another default, so this node names its own. A later DIALECT overrides that one. */
function withDialect({ argv, server }: ServerCall): readonly string[] {
  const dialect = server.settings.values.searchDefaultDialect;
  return dialect === 1 ? argv : argv.toSpliced(3, 0, 'DIALECT', String(dialect));
}

/** Has the leader run the `answer` of the call's row with these arguments. */
export function askLeader(call: ServerCall, argv: readonly string[], done: Told): void {
  const { server, client, rights, isInner, now } = call;
  const spec = call.row.spec as ReadingSpec;
  const { noCursor } = spec;
  const isRepeatable = spec.isRepeatable !== false;
  const topology = server.topology();
  if (topology !== null && !topology.unsharded) return done(statusReply(unknownIndex(spec, argv)));
  let retries = isRepeatable ? MOST_RETRIES : 0;
  const ask = (size: Size, told: Told): void => {
    const request = packStrings([spec.name, String(call.reply.resp), size, rights.text, ...argv]);
    if (request === undefined || request.length > MOST_REQUEST_BYTES)
      return told(statusReply(`ERR the arguments of a search are longer than ${MOST_REQUEST_BYTES} bytes`));
    server.search.leader.start({
      request,
      isRepeatable,
      isEnclosed: isInner,
      now,
      isMiss: noCursor === undefined ? undefined : (reply) => reply.startsWith(`-${noCursor}`),
      // A client that has only closed its sending side still reads its replies.
      isWanted: () => !client.hasLeft || server.clients.has(client.id),
      // An error would change what the rest of a script does.
      hasLeft: () => client.hasLeft && !isInner,
      done: (failure, reply) => {
        if (failure !== null) told(statusReply(failure));
        else if (typeof reply === 'string' && reply.startsWith('-TRYAGAIN') && retries-- > 0) ask(size, told);
        else told(reply);
      },
    });
  };
  askWithRoom(call, isRepeatable ? 'small' : 'large', ask, done);
}

/** Gets a clock reading above all acknowledged writes, and below the leader's later ones. */
export function askLeaderForReading(
  { server, isInner }: ServerCall,
  done: (failure: string | null, reading: number) => void,
): void {
  server.search.leader.start({
    request: packStrings([READING_REQUEST])!,
    isRepeatable: true,
    isEnclosed: isInner,
    isWanted: () => true,
    done: (failure, reply) =>
      done(failure ?? (isError(reply) ? joined(reply).slice(1, -2) : null), Number(reply)),
  });
}

/** Runs a request of `askLeader` on this node, which has caught up. */
export function runIndexRead(server: ServerContext, job: ReadJob): void {
  const [name = '', resp, size, rights, ...argv] = unpackStrings(job.request) ?? [];
  if (name === READING_REQUEST) return job.done(String(server.search.newReading()));
  const row = server.table.named(name);
  if (row === undefined || !('answer' in row.spec))
    return job.done(statusReply(`ERR the leader runs a version of RingKV without ${name}`));
  const read = new RunningRead(server, job, row, rights, argv, size as Size);
  read.reply.resp = resp === '3' ? 3 : 2;
  read.resume();
}

function unknownIndex({ unknown, indexAt = 1 }: Reading, argv: readonly string[]): string {
  return unknown ?? `${argv[indexAt].slice(0, 1024)}: no such index`;
}

class RunningRead implements IndexRead {
  readonly reply = new ReplyWriter();
  readonly mostBytes: number;
  index!: SearchIndex;
  private hasEnded = false;
  private turn: ReadTurn | undefined;
  private timeoutMs: number | undefined;
  private cancelTimer: (() => void) | undefined;
  /** The reply of a read that must end early. */
  private cutShort: string | undefined;

  constructor(
    readonly server: ServerContext,
    private readonly job: ReadJob,
    private readonly row: CommandRow,
    private readonly rights: string,
    readonly argv: readonly string[],
    private readonly size: Size,
  ) {
    this.mostBytes = bytesOfSize(size, server.settings.values);
  }

  readonly resume = (): void => this.guard(() => this.advance());

  readonly isAbandoned = (): boolean =>
    this.job.isAbandoned || this.earlyReply() !== undefined || this.turn?.mustGiveWay() === true;

  readonly done = (): void => {
    const most = Math.min(this.mostBytes, MOST_REPLY_BYTES);
    if (this.reply.length <= most) return this.end(this.reply.take());
    this.fail(
      new Refusal(`ERR the reply is longer than ${most} bytes: ask for less, or see max-command-memory`),
    );
  };

  readonly fail = (error: Error): void => {
    if (error instanceof CommandError && this.cutShort !== undefined) return this.end(this.cutShort);
    if (error instanceof CommandError && this.turn?.state === 'givingWay') return this.turn.gaveWay();
    if (error instanceof Refusal && this.size !== 'large') return this.end(OUTGROWN);
    if (error instanceof CommandError) return this.end(statusReply(error.message));
    const name = this.argv[0].toLowerCase();
    this.server.failed(name, error);
    this.end(statusReply(`ERR ${name} failed: ${error.message}`));
  };

  readonly after: IndexRead['after'] = (write) => (error, result) =>
    this.guard(() => {
      if (error !== null) throw error;
      write(result!);
      this.done();
    });

  /** Clients that time out and ask again would otherwise fill all places with searches that nobody reads. */
  private earlyReply(): string | undefined {
    if (this.job.mayBeUnwanted && this.turn?.holdsUpOthers) this.cutShort ??= DROPPED;
    return this.cutShort;
  }

  /** Begins the read, or its next wait. After each wait, the name may stand for another index. */
  private advance(): void {
    const early = this.job.isAbandoned ? TIMED_OUT : this.earlyReply();
    if (early !== undefined) return this.end(early);
    const { search } = this.server;
    const spec = this.row.spec as ReadingSpec;
    const listed = search.catalog.find(this.argv[spec.indexAt ?? 1]);
    if (listed === undefined) throw new CommandError(unknownIndex(spec, this.argv));
    checkRights({ rights: rightsFrom(this.rights), row: this.row }, listed);
    this.index = search.open(listed, this.isAbandoned, this.job.now);
    if (spec.isLight) return spec.answer(this);
    if (this.timeoutMs === undefined) this.startTimeout(spec);
    if (this.index.mustWait) {
      this.leave();
      return this.index.afterWait(this.resume);
    }
    if (this.turn !== undefined) return spec.answer(this);
    this.turn = new ReadTurn(search.places, this.resume);
    this.turn.join(listed.id, this.size !== 'small');
  }

  /** A waiting read keeps no parsed query, so a command with a TIMEOUT is parsed twice. */
  private startTimeout({ timeoutOf }: Reading): void {
    const mayHaveOne = timeoutOf !== undefined && this.argv.some((word) => /^timeout$/i.test(word));
    this.timeoutMs = mayHaveOne ? timeoutOf(this.index.definition, this.argv) : 0;
    if (this.timeoutMs === 0 || this.timeoutMs > MOST_TIMEOUT_MS) return;
    this.cancelTimer = this.server.search.setTimer(this.timeoutMs, () => {
      this.cutShort = TIMED_OUT;
      if (this.turn?.state !== 'waiting') return;
      this.leave();
      this.end(TIMED_OUT);
    });
  }

  private readonly leave = (): void => {
    this.turn?.leave();
    this.turn = undefined;
  };

  private guard(run: () => void): void {
    try {
      run();
    } catch (thrown) {
      if (this.hasEnded) throw thrown;
      this.fail(thrown as Error);
    }
  }

  private end(result: ReplyBytes): void {
    this.hasEnded = true;
    this.cancelTimer?.();
    this.job.done(result, this.leave);
  }
}
