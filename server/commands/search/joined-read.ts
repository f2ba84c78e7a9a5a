// The client's side of a command that reads an index with shards. It joins the shares of all leaders.

import { packStrings } from '../../../storage/values/index.js';
import { type ReplyBytes, ReplyWriter } from '../../protocol/resp/index.js';
import type { ServerCall, ServerContext } from '../../services/call/index.js';
import { type ListedIndex, versionOf } from '../../services/search/catalog/index.js';
import { type Join, Joining } from '../../services/search/shares/index.js';
import { bytesOfSize, type Size, type Told } from './read-sizes.js';
import {
  type IndexJoin,
  READING_REQUEST,
  type ReadingSpec,
  replyToError,
  SHARE_REQUEST,
  takeReply,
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
  server.search.places.joins.join(null, (leave) =>
    server.search.refresh((failure) => {
      const index = server.search.catalog.find(asked.argv[1]);
      const end: Told = (reply) => {
        leave();
        told(reply);
      };
      if (failure !== null || index === undefined)
        return end(statusReply(failure ?? unknownIndex(spec, asked.argv)));
      const join = joinOf(call, asked, index);
      let reply: ReplyBytes;
      function* answer(): Join {
        checkRights(call, join.index);
        yield* spec.shared!.join(join);
        reply = takeReply(join.reply, join.mostBytes);
      }
      join.run(answer(), (error) => end(error ? replyToError(server, asked.argv, asked.size, error) : reply));
    }),
  );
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
  return Object.assign(joining, { argv, index, server, reply: new ReplyWriter(reply.resp) });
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
