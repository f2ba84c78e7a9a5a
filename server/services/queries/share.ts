// A leader's share of a query: the parts of the matching keys in its slots.

import type { ReadJob } from '../../../cluster/consensus/index.js';
import { runTask, type Task, wait } from '../../../cluster/long-work.js';
import { slotOf } from '../../../cluster/ring/index.js';
import {
  chunksOf,
  type KeyRecord,
  NamedElements,
  packStrings,
  UnreadablePage,
  visible,
} from '../../../storage/values/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import { Candidates, filledSet, type Lookup, lookUp } from './lookup.js';
import { candidatesOfMajority, refresh } from './majority.js';
import { Moment } from './moment.js';
import type { Query } from './query.js';
import { Interrupted, type QueryWorld } from './world.js';

/** The first character of a share's result. The last piece follows `Parts`, and an error line `Failed`. */
export const Result = { Parts: 'P', Failed: 'F' } as const;

/** Tests lower these limits. */
export const SHARE = {
  /** A piece has keys and texts of about this many bytes, in pairs. A text may go on in the next piece. */
  pieceBytes: 256 * 1024,
  /** The most memory for records that writes replace meanwhile. Further ones are read from the disk. */
  oldBytes: 8 << 20,
};
const KEYS_AT_ONCE = 128;
/** Other work may run after this many keys or pieces of a part. */
const STEPS_AT_ONCE = 16;

export class Share {
  private piece: string[] = [];
  private pieceBytes = 0;
  private steps = 0;
  private now: number;
  private moment: Moment | undefined;

  constructor(
    private readonly world: QueryWorld,
    private readonly job: ReadJob,
    private readonly query: Query,
    private readonly lookup: Lookup,
    private readonly failed: (error: Error) => void,
  ) {
    this.now = world.clock.now();
  }

  /** Call this when the job has passed its barrier. */
  start(): void {
    runTask(this.answer());
  }

  private *answer(): Task<void> {
    const { job } = this;
    try {
      const { alone, hasSteps } = this.world.node.topology;
      if (!alone && !hasSteps) yield* this.catchUp();
      yield* this.sendParts();
    } catch (error) {
      if (error instanceof Interrupted) return job.giveUp();
      if (error instanceof CommandError) return job.done(Result.Failed + error.message);
      if (!(error instanceof UnreadablePage)) this.failed(error as Error);
      return job.done(`${Result.Failed}ERR read failed: ${(error as Error).message}`);
    } finally {
      this.moment?.close();
    }
    job.done(Result.Parts + packStrings(this.piece));
  }

  /** Where each slot has a register of its own, the coordinator may lack writes. */
  private *catchUp(): Task<void> {
    const { world, lookup } = this;
    const keys = yield* candidatesOfMajority(world, lookup);
    const links = new Set<string>();
    yield* refresh(world, lookup.db, [...keys], (key, record) => {
      if (this.job.isAbandoned) throw new Interrupted();
      const link = this.query.linkOf && this.linkOf(key, this.elementsOf(record));
      if (link !== undefined && !keys.has(link)) links.add(link);
    });
    yield* refresh(world, lookup.db, [...links], () => {});
  }

  private *sendParts(): Task<void> {
    const { world, job, query, lookup } = this;
    const isAbandoned = (): boolean => job.isAbandoned;
    const set = yield* filledSet(world, lookup, isAbandoned);
    if (set === undefined) return;
    // The moment precedes the lookup, because writers may have to wait until all leaders have theirs.
    let left: Set<string> | undefined;
    const isNeeded = (key: string): boolean =>
      left === undefined ? lookup.slots.has(slotOf(key)) : query.linkOf !== undefined || left.has(key);
    const moment = new Moment(world.store, set, Math.min(SHARE.oldBytes, lookup.mostBytes), isNeeded);
    const changes = world.store.derived.ofKinds.changesFromNow();
    this.moment = moment;
    this.now = world.clock.now();
    if (job.opened) yield* wait(job.opened);
    left = new Candidates(lookup, (yield* lookUp(world, lookup, isAbandoned)).now(), changes).now();
    const keys = [...left].sort();
    for (let at = 0; at < keys.length; )
      for (const record of yield* moment.read(keys.slice(at, at + KEYS_AT_ONCE))) {
        const key = keys[at++];
        left.delete(key);
        const elements = this.elementsOf(record);
        if (elements !== undefined && query.matches(elements)) yield* this.sendPart(key, elements);
        if (this.isDue()) yield* this.pause();
      }
    yield* moment.end();
  }

  private *sendPart(key: string, elements: NamedElements): Task<void> {
    const link = this.linkOf(key, elements);
    const linked = link === undefined ? undefined : this.elementsOf((yield* this.moment!.read([link]))[0]);
    this.add(key, '');
    for (const text of this.query.partOf(key, elements, linked)) {
      this.add(key, text);
      if (this.isDue()) yield* this.pause();
    }
  }

  private add(key: string, text: string): void {
    const { piece } = this;
    if (piece.at(-2) === key) piece[piece.length - 1] += text;
    else {
      piece.push(key, text);
      this.pieceBytes += key.length + 1;
    }
    this.pieceBytes += text.length;
  }

  private isDue(): boolean {
    return ++this.steps >= STEPS_AT_ONCE || this.pieceBytes >= SHARE.pieceBytes;
  }

  private *pause(): Task<void> {
    const { job } = this;
    if (this.pieceBytes >= SHARE.pieceBytes) {
      const piece = packStrings(this.piece)!;
      [this.piece, this.pieceBytes] = [[], 0];
      yield* wait((resume) => job.send(piece, resume));
    }
    this.steps = 0;
    yield* wait((resume) => this.world.work.soon(resume));
    if (job.isAbandoned) throw new Interrupted();
    this.moment!.expectIntact();
  }

  private elementsOf(record: KeyRecord | null): NamedElements | undefined {
    const version = visible(record, this.now, this.world.store.writers);
    return version?.type === this.query.kind
      ? NamedElements.in(chunksOf(version) ?? version.payload)
      : undefined;
  }

  private linkOf(key: string, elements: NamedElements | undefined): string | undefined {
    const link = elements && this.query.linkOf?.(elements);
    if (link === undefined || this.world.node.topology.allowsCrossSlot) return link;
    return slotOf(link) === slotOf(key) ? link : undefined;
  }
}
