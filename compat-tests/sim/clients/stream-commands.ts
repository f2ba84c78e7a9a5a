import type { Edit } from '../../../cluster/versions/collection-edit.js';
import { streamCommands } from '../../../server/commands/streams/streams.js';
import { ReplyWriter } from '../../../server/connections/resp/reply.js';
import type { ServerCall } from '../../../server/execution/call/server-call.js';
import { CollectionView, NO_ELEMENTS } from '../../../server/execution/table/collection-view.js';
import type { ElementMap } from '../../../storage/values/collections/collection.js';

const rows = new Map(
  streamCommands.flatMap((row) => [row, ...(row.subcommands ?? [])]).map((row) => [row.name, row]),
);

/** Where and when a command runs. */
export interface Moment {
  /** Unix ms. */
  readonly now: number;
  /** The node's, in hexadecimal. */
  readonly runId: string;
}

export interface StreamAnswer {
  /** What is to be done to the stream. */
  readonly edits: readonly Edit[];
  /** In RESP2. */
  readonly reply: string;
}

/**
 * Runs one of the server's own stream commands, with its words parted by spaces, on what its only stream
 * holds: what is to be proved of streams lies in the commands as much as in how versions come together.
 */
export function runStreamCommand(
  line: string,
  elements: ElementMap | undefined,
  { now, runId }: Moment,
): StreamAnswer {
  const argv = line.split(' ');
  const name = argv[0].toLowerCase();
  const row = rows.get(`${name}|${argv[1].toLowerCase()}`) ?? rows.get(name)!;
  const reply = new ReplyWriter();
  const view = elements === undefined || elements.size === 0 ? NO_ELEMENTS : new CollectionView(elements);
  let edits: readonly Edit[] = [];
  const call = {
    ...{ argv, now, db: 0, reply, keys: { count: 1 } },
    server: {
      runId,
      topology: () => ({ alone: false }),
      nowMs: () => now,
    },
    elements: () => view,
    edit: (_key: string, _type: unknown, made: readonly Edit[]) => {
      edits = made;
    },
  };
  row.run(call as unknown as ServerCall);
  return { edits, reply: String(reply.take()) };
}
