// The way of a command that reads an index: from the client's node to the leader, and back.

import type { ReadJob } from '../../../cluster/consensus/index.js';
import { ClusterLevel } from '../../../cluster/ring/index.js';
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
import type { SearchIndex } from '../../services/search-index/index.js';
import { askWithRoom, bytesOfSize, OUTGROWN, type Size, type Told } from './read-sizes.js';
import { checkRights, replyInOrder, SEARCH_ROW, statusReply } from './search-row.js';

/** A read with more bytes of arguments is refused, because it may be sent several times a second. */
const MOST_REQUEST_BYTES = 16 << 20;
/** A longer reply is refused, whatever `max-command-memory` allows. 0.24.0 gets it in one message. */
const MOST_REPLY_BYTES = 256 << 20;
/** A read that a dropped index or a failed disk write has interrupted runs again this often. */
const MOST_RETRIES = 3;

/** The request for a reading of the leader's clock. No command has this name. */
const MARK_REQUEST = 'clock mark';

/** One run of a command on the leader. It ends with one call of `done` or `fail`. */
export interface IndexRead {
  readonly argv: readonly string[];
  readonly reply: ReplyWriter;
  readonly index: SearchIndex;
  readonly server: ServerContext;
  /** A read that needs more memory throws a `Refusal`. It may then run again with a higher limit. */
  readonly mostBytes: number;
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
  const { server, client, rights, isInner } = call;
  const spec = call.row.spec as ReadingSpec;
  const { noCursor } = spec;
  const isRepeatable = spec.isRepeatable !== false;
  const topology = server.topology();
  if (topology !== null && (!topology.unsharded || topology.clusterLevel < ClusterLevel.Modules))
    return done(statusReply(unknownIndex(spec, argv)));
  let retries = isRepeatable ? MOST_RETRIES : 0;
  const ask = (size: Size, told: Told): void => {
    const request = packStrings([spec.name, String(call.reply.resp), size, rights.text, ...argv]);
    if (request === undefined || request.length > MOST_REQUEST_BYTES)
      return told(statusReply(`ERR the arguments of a search are longer than ${MOST_REQUEST_BYTES} bytes`));
    server.search.leader.start({
      request,
      isRepeatable,
      isEnclosed: isInner,
      isMiss: noCursor === undefined ? undefined : (reply) => reply.startsWith(`-${noCursor}`),
      // A client that has only closed its sending side still reads its replies.
      isWanted: () => !client.hasLeft || server.clients.has(client.id),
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
export function askLeaderForMark(
  { server, isInner }: ServerCall,
  done: (failure: string | null, mark: number) => void,
): void {
  server.search.leader.start({
    request: packStrings([MARK_REQUEST])!,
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
  if (name === MARK_REQUEST) return job.done(String(server.search.newMark()));
  const row = server.table.named(name);
  if (row === undefined || !('answer' in row.spec))
    return job.done(statusReply(`ERR the leader runs a version of RingKV without ${name}`));
  const spec = row.spec as ReadingSpec;
  const { search } = server;
  const indexName = argv[spec.indexAt ?? 1];
  let endTurn: (() => void) | undefined;
  const leave = (): void => {
    endTurn?.();
    endTurn = undefined;
  };
  const read = new RunningRead(server, argv, size as Size, (result) => job.done(result, leave));
  read.reply.resp = resp === '3' ? 3 : 2;
  // After each wait, the name may stand for another index.
  const advance = (): void => {
    if (job.isAbandoned) return leave();
    const listed = search.catalog.find(indexName);
    if (listed === undefined) throw new CommandError(unknownIndex(spec, argv));
    checkRights({ rights: rightsFrom(rights), row }, listed);
    read.index = search.open(listed, () => job.isAbandoned);
    if (spec.isLight) return spec.answer(read);
    if (read.index.mustWait) {
      leave();
      return read.index.afterWait(() => read.guard(advance));
    }
    if (endTurn !== undefined) return spec.answer(read);
    search.turns.take(listed.id, size !== 'small', (end) => {
      endTurn = end;
      read.guard(advance);
    });
  };
  read.guard(advance);
}

function unknownIndex({ unknown, indexAt = 1 }: Reading, argv: readonly string[]): string {
  return unknown ?? `${argv[indexAt].slice(0, 1024)}: no such index`;
}

class RunningRead implements IndexRead {
  readonly reply = new ReplyWriter();
  readonly mostBytes: number;
  index!: SearchIndex;
  private hasEnded = false;

  constructor(
    readonly server: ServerContext,
    readonly argv: readonly string[],
    private readonly size: Size,
    private readonly ended: (result: ReplyBytes) => void,
  ) {
    this.mostBytes = bytesOfSize(size, server.settings.values);
  }

  readonly done = (): void => {
    const most = Math.min(this.mostBytes, MOST_REPLY_BYTES);
    if (this.reply.length <= most) return this.end(this.reply.take());
    this.fail(
      new Refusal(`ERR the reply is longer than ${most} bytes: ask for less, or see max-command-memory`),
    );
  };

  readonly fail = (error: Error): void => {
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

  guard(run: () => void): void {
    try {
      run();
    } catch (thrown) {
      if (this.hasEnded) throw thrown;
      this.fail(thrown as Error);
    }
  }

  private end(result: ReplyBytes): void {
    this.hasEnded = true;
    this.ended(result);
  }
}
