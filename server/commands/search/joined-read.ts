// The client's side of a command that reads an index with shards. It joins the shares of all leaders.

import { packStrings } from '../../../storage/values/index.js';
import { type ReplyBytes, ReplyWriter } from '../../protocol/resp/index.js';
import type { ServerCall, ServerContext } from '../../services/call/index.js';
import { type ListedIndex, versionOf } from '../../services/search/catalog/index.js';
import { type Join, Joining } from '../../services/search/shares/index.js';
import { bytesOfSize, type Size, type Told } from './read-sizes.js';
import {
  DROPPED,
  type IndexJoin,
  READING_REQUEST,
  type ReadingSpec,
  replyToError,
  SHARE_REQUEST,
  TIMED_OUT,
  takeReply,
  timeoutIn,
  unknownIndex,
} from './reading.js';
import { checkRights, statusReply } from './search-row.js';

/** A command as a single leader would get it. */
export interface AskedRead {
  readonly argv: readonly string[];
  readonly size: Size;
  /** The request, which ends with `argv`. */
  readonly words: readonly string[];
  isWanted(): boolean;
}

export function joinShares(call: ServerCall, asked: AskedRead, told: Told): void {
  const { server } = call;
  const spec = call.row.spec as ReadingSpec;
  server.search.refresh((failure) => {
    const index = server.search.catalog.find(asked.argv[1]);
    if (failure !== null || index === undefined) told(statusReply(failure ?? unknownIndex(spec, asked.argv)));
    else new JoinedRead(call, asked, index, told).start();
  });
}

class JoinedRead {
  private isOver = false;
  private cancelTimer: (() => void) | undefined;

  constructor(
    private readonly call: ServerCall,
    private readonly asked: AskedRead,
    private readonly index: ListedIndex,
    private readonly told: Told,
  ) {}

  start(): void {
    const { call, asked, index } = this;
    const { search } = call.server;
    const spec = call.row.spec as ReadingSpec;
    try {
      checkRights(call, index);
      const timeoutMs = timeoutIn(spec, index.definition, asked.argv);
      if (timeoutMs > 0) this.cancelTimer = search.setTimer(timeoutMs, () => this.end(TIMED_OUT));
    } catch (error) {
      return this.fail(error as Error);
    }
    if (spec.isLight) this.run(() => {});
    else
      search.places.joins.join(index.id, (leave) => (this.isWanted() ? this.run(leave) : this.skip(leave)));
  }

  /** Clients that time out and ask again would otherwise fill all places with searches that nobody reads. */
  private readonly isWanted = (): boolean => {
    const { client, server, now } = this.call;
    const hasLongLeft = client.hasLeft && server.nowMs() - now > server.settings.values.requestTimeout;
    if (hasLongLeft && server.search.places.joins.hasWaiting(this.index.id)) this.end(DROPPED);
    return !this.isOver && this.asked.isWanted();
  };

  private skip(leave: () => void): void {
    leave();
    this.end(DROPPED);
  }

  private run(leave: () => void): void {
    const { call, asked, index, isWanted } = this;
    const join = joinOf(call, { ...asked, isWanted }, index);
    let reply: ReplyBytes;
    function* answer(): Join {
      yield* (call.row.spec as ReadingSpec).shared!.join(join);
      reply = takeReply(join.reply, join.mostBytes);
    }
    join.run(answer(), (error) => {
      leave();
      if (error === null) this.end(reply);
      else this.fail(error);
    });
  }

  private fail(error: Error): void {
    this.end(replyToError(this.call.server, this.asked.argv, this.asked.size, error));
  }

  private end(reply: ReplyBytes): void {
    if (this.isOver) return;
    this.isOver = true;
    this.cancelTimer?.();
    this.told(reply);
  }
}

function joinOf({ server, row, reply }: ServerCall, asked: AskedRead, index: ListedIndex): IndexJoin {
  const { argv, size, words, isWanted } = asked;
  const requestOf = (wish: string): string => SHARE_REQUEST + packStrings([versionOf(index), wish, ...words]);
  const subject = (row.spec as ReadingSpec).isLight ? undefined : server.search.subjectOf(index);
  const joining = new Joining(
    server.queries,
    { requestOf, subject, isWanted },
    bytesOfSize(size, server.settings.values),
  );
  return Object.assign(joining, {
    argv,
    index,
    server,
    isLarge: size !== 'small',
    reply: new ReplyWriter(reply.resp),
  });
}

/** Gets the highest reading of the leaders' clocks, after each of them has passed the `known` one. */
export function gatherReadings(
  { queries }: ServerContext,
  known: number,
  done: (failure: string | null, reading: number) => void,
): void {
  const request = SHARE_REQUEST + packStrings(['', String(known), READING_REQUEST]);
  queries.gatherShares({ request, mostBytes: Infinity, isWanted: () => true }, undefined, (result) => {
    if (typeof result === 'string') return done(result, 0);
    const readings = result.parts.map(({ text }) => Number(text.slice(0, text.length)));
    result.close();
    done(null, Math.max(...readings));
  });
}
