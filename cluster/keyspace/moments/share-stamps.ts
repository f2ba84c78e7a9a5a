// Lets a read of a search index show each transaction across shards whole. Unlike a watch, a stamp is kept by
// the reader, and minds only transactions. So single writes of documents never make a search hold writers.

import type { TextParts } from '../../../storage/values/index.js';
import type { ReadJob } from '../../consensus/index.js';
import type { PartNumber, SavedQueue } from '../../transactions/index.js';

/** The state of a share before it was read. */
export interface ShareStamp {
  readonly set: string;
  readonly db: number;
  /** The number of shards, by which parts are numbered. */
  readonly shards: number;
  /** Changes with all that replaces records without a put. */
  readonly state: string;
  readonly puts: number | undefined;
  readonly ran: readonly PartNumber[];
  /** The parts of other shards that belong to the transactions which the result may show, if known. */
  readonly partners?: readonly PartNumber[] | undefined;
}

export type ShareQueues = ReadonlyMap<number, SavedQueue>;

export function ranIn(queues: ShareQueues): PartNumber[] {
  return Array.from(queues, ([shard, { ran }]) => [shard, ran]);
}

/** A part between its stages has written already, but names its partners only at its end. */
export function partnersIn(queues: ShareQueues): PartNumber[] | undefined {
  const latest = new Map<number, number>();
  for (const [own, { partners, parts }] of queues) {
    if (parts.some(({ stage }) => stage > 0)) return undefined;
    for (const [shard, number] of partners)
      if (shard !== own && number > (latest.get(shard) ?? 0)) latest.set(shard, number);
  }
  return [...latest];
}

/** Whether the stamps of all shares prove that these show no part without the others of its transaction. */
export function showWholeTransactions(stamps: readonly ShareStamp[]): boolean {
  const ran = new Map(stamps.flatMap((stamp) => stamp.ran));
  return stamps.every(
    ({ shards, partners }) =>
      shards === ran.size && partners?.every(([shard, number]) => number <= (ran.get(shard) ?? 0)),
  );
}

/** Whether no transaction can have written a document between the two stamps. */
export function isUntouched(before: ShareStamp, after: ShareStamp): boolean {
  return (
    before.state === after.state && (before.puts === after.puts || String(before.ran) === String(after.ran))
  );
}

/**
 * Returns the job that puts a line ahead of its first text. `headOf` gives that line, and is told whether the
 * read has ended. If the share `isHeld`, the read may have it sent early.
 */
export function withHead(
  job: ReadJob,
  request: string,
  isHeld: boolean,
  headOf: (hasEnded: boolean, done: (head: string) => void) => void,
): ReadJob {
  /** What waits until the head has been fetched. Undefined before it is sent, and null afterwards. */
  let waiting: (() => void)[] | undefined | null;
  const opened = (goOn: () => void): void => {
    if (waiting === null) return goOn();
    if (waiting !== undefined) return void waiting.push(goOn);
    const all = [goOn];
    waiting = all;
    headOf(false, (head) =>
      job.send(`${head}\n`, () => {
        waiting = null;
        for (const one of all) one();
      }),
    );
  };
  const done = (result: TextParts, freed?: () => void): void => {
    if (waiting !== undefined) opened(() => job.done(result, freed));
    else headOf(true, (head) => job.done([`${head}\n`].concat(result), freed));
  };
  const send = (piece: string, goOn: () => void): void => opened(() => job.send(piece, goOn));
  return Object.assign(Object.create(job) as ReadJob, { request, done, send }, isHeld && { opened });
}
