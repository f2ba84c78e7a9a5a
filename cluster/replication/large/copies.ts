import { type DataKey, PIECES } from '../../../storage/records/index.js';
import {
  CORRUPT,
  type Context,
  collectionVersion,
  type Difference,
  decodeRecord,
  type KeyRecord,
  LargeElements,
  liesByName,
  makeRecord,
  type Version,
} from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import type { FrameReader } from '../../rpc/index.js';
import { contextDominates } from '../../versions/index.js';
import { type CollectionChange, decodeChange } from './collection-change.js';
import { CopiedElements } from './copied-elements.js';
import { type CopyTold, Form, readCopyTold, Step, type ToldVersion, writeCopyAsk } from './copy-wire.js';
import { largestOf } from './huge.js';
import { OpenRanges, type Range } from './ranges.js';
import { ifReadable } from './readable.js';

/** Gets the size of each piece, and calls `next` when the following one may be requested. */
export type Pace = (bytes: number, next: () => void) => void;

export const AT_ONCE: Pace = (_, next) => next();

/** A copy whose peer has begun to answer is given up after so long a silence, ms. */
const SILENCE_MS = 30_000;
/** While this node stages its own elements it asks nothing so often, so that the peer keeps its record, ms. */
const ALIVE_MS = 10_000;
/** Requests do not wait for a copy that has taken so long, ms: other replicas serve them. */
export const LONG_COPY_MS = 500;
/** A staged copy fetches what has changed meanwhile at most so often: clients may write faster than it catches up. */
const MOST_PASSES = 16;

export interface CopyOrder {
  readonly peer: number;
  readonly key: DataKey;
  /** What this node has, and need not be sent. */
  readonly base: KeyRecord | null;
  readonly pace?: Pace;
  /**
   * With the peer's record; undefined: it did not come. Never before `start` returns. The record has to be put, or held, at once. `bytes` were
   * exchanged.
   */
  done(record: KeyRecord | null | undefined, bytes: number): void;
  /** The copy has ended without `done`, and must be ordered anew. Either `present` has changed, or another copy of the key was being staged. */
  again?(wasOutdated: boolean): void;
  /** With `again`: the record that the copy will be merged into. Without it the copy uses no fork, and is never outdated. */
  present?(): KeyRecord | null | undefined;
}

export interface Copy {
  /** The peer has chosen the record: what it writes from here on may not be in it. */
  readonly isBegun: boolean;
}

interface Running extends Copy {
  readonly order: CopyOrder;
  readonly number: number;
  /** Ends the hold on the pages of the base. */
  readonly release: () => void;
  isBegun: boolean;
  own: LargeElements;
  ranges: OpenRanges;
  copied: CopiedElements | undefined;
  /** Of the peer's record, once it has answered. */
  told: Context;
  /** Both by `Clock.elapsed`. */
  readonly sinceMs: number;
  askedMs: number;
  /** See `CopyTold`; undefined: no answer has come. */
  loan: number | undefined;
  /** Questions that were asked, */
  asked: number;
  /** those without an answer, */
  open: number;
  /** and how many of them only keep the peer waiting. */
  idle: number;
  /** How often it has asked for what is newer, and the differences since. */
  passes: number;
  differences: number;
  bytes: number;
  /** Copies of the same key that wait for this one. */
  readonly parked: CopyOrder[];
}

/**
 * Copies a peer's record, whatever the size of its collection. The peer keeps the record as it was (`copy-source.ts`). This node finds the differences
 * to what it has (`ranges.ts`), in questions and answers of bounded size, and gathers them (`copied-elements.ts`). With nothing to build on, all
 * elements are differences.
 *
 * A copy that had to be staged may have taken minutes. It then fetches what has changed meanwhile, again and again, until that is little.
 */
export class Copies {
  private readonly running = new Map<number, Running>();

  constructor(
    private readonly context: Pick<NodeContext, 'store' | 'transport' | 'clock' | 'requests' | 'progress'>,
  ) {}

  /** Whether a copy of many differences has taken a while: this node lacks much of a collection, or of the one with this key. */
  isBehind(key?: string): boolean {
    if (this.running.size === 0) return false;
    const limitMs = this.context.clock.elapsed() - LONG_COPY_MS;
    for (const { copied, differences, order, sinceMs } of this.running.values()) {
      const isMuch = copied?.isStaged || differences > PIECES.scattered;
      if (isMuch && sinceMs <= limitMs && (key ?? order.key.key) === order.key.key) return true;
    }
    return false;
  }

  start(order: CopyOrder): Copy {
    if (this.parks(order)) return { isBegun: false };
    const { store, requests } = this.context;
    const own = largestOf(order.base)?.collection.elements ?? LargeElements.inOrder([], false);
    const copy: Running = {
      order,
      number: requests.next(),
      release: store.bodies.hold(order.base),
      isBegun: false,
      own,
      ranges: new OpenRanges(own, store.writers),
      copied: undefined,
      told: [],
      sinceMs: this.context.clock.elapsed(),
      askedMs: 0,
      loan: undefined,
      asked: 0,
      open: 0,
      idle: 0,
      passes: 0,
      differences: 0,
      bytes: 0,
      parked: [],
    };
    this.running.set(copy.number, copy);
    const ranges = ifReadable(() => copy.ranges.next()) ?? this.withoutBase(copy, false).next();
    this.ask(copy, Step.Begin, ranges);
    return copy;
  }

  /** False: the message is garbled. */
  onTold(peer: number, body: FrameReader): boolean {
    const { left } = body;
    const told = readCopyTold(body);
    if (told === undefined) return false;
    const copy = this.running.get(told.number);
    if (copy?.order.peer !== peer || copy.open === 0) return true;
    const turn = copy.asked - copy.open;
    if (told.turn < turn) return true;
    copy.loan ??= told.loan;
    copy.open--;
    copy.bytes += left;
    copy.isBegun = true;
    if (told.isFailed || told.turn > turn || told.loan !== copy.loan) this.end(copy, undefined);
    else if (copy.idle > 0) copy.idle--;
    else if (told.change.length === 0) this.end(copy, this.recordOf(copy, undefined, told.versions ?? []));
    else {
      const change = decodeChange(told.change, copy.order.key.hash, this.context.store.writers);
      if (change === undefined) return false;
      this.take(copy, told, change, left);
    }
    return true;
  }

  /** Gives up on copies that were asked for at `limitMs` or before and have not begun, and on those whose peer has fallen silent. */
  expire(limitMs: number): void {
    const silentMs = Math.min(limitMs, this.context.clock.elapsed() - SILENCE_MS);
    for (const copy of [...this.running.values()])
      if (copy.open > 0 && copy.askedMs <= (copy.isBegun ? silentMs : limitMs)) this.end(copy, undefined);
  }

  peerDown(peer: number): void {
    for (const copy of [...this.running.values()]) if (copy.order.peer === peer) this.end(copy, undefined);
  }

  private take(copy: Running, told: CopyTold, change: CollectionChange, bytes: number): void {
    const { order } = copy;
    const areByName = liesByName(change.type);
    if (copy.own.areByName !== areByName) {
      const hadBase = copy.own.size > 0;
      this.withoutBase(copy, areByName);
      if (hadBase) return this.goOn(copy);
      copy.ranges.next();
    }
    copy.told = change.context;
    if (copy.asked > 1) this.context.progress.made();
    const onPiece = (): void => (this.isOutdated(copy) ? this.restart(copy) : this.keepAlive(copy));
    copy.copied ??= new CopiedElements(this.context.store, order.key, change.type, copy.own, onPiece);
    const { copied } = copy;
    const differences = copy.passes > 0 ? change.differences : this.differencesIn(copy, told, change);
    if (differences === undefined) return this.end(copy, undefined);
    copy.differences += differences.length;
    const pace = (isDone: boolean): void =>
      isDone ? (order.pace ?? AT_ONCE)(bytes, () => this.goOn(copy)) : this.end(copy, undefined);
    copied.change(differences, (isDone) => {
      if (this.isOutdated(copy)) this.restart(copy);
      else if (isDone && told.versions !== undefined) this.passEnds(copy, change, told.versions);
      else if (!isDone || !copied.isFull) pace(isDone);
      else if (!copied.isStaged && this.parks(order)) this.close(copy);
      else copied.stage(() => this.isReplacing(copy, change), pace);
    });
  }

  /** Whether the peer's record has seen all of this node's, which is still the base, and is of the same type. */
  private isReplacing({ order: { base, present } }: Running, { context, type }: CollectionChange): boolean {
    return present?.() === base && largestOf(base)?.type === type && contextDominates(context, base!.context);
  }

  /** A staged copy has lost the record that it has forked from, or is of a collection that has been deleted. */
  private isOutdated({ order: { base, present }, copied, told }: Running): boolean {
    if (present === undefined || !copied?.isStaged) return false;
    const record = present();
    if (record === base) return copied.hasLostFork;
    if (copied.isForked) return true;
    return record != null && largestOf(record) === undefined && contextDominates(record.context, told);
  }

  private restart(copy: Running): void {
    if (this.close(copy))
      for (const order of [copy.order, ...copy.parked]) order.again!(order === copy.order);
  }

  private differencesIn(
    { ranges }: Running,
    { verdicts, next }: CopyTold,
    { differences }: CollectionChange,
  ): Difference[] | undefined {
    const elements = differences.flatMap(({ element }) => element ?? []);
    return ifReadable(() => ranges.take({ verdicts, next, elements }));
  }

  private goOn(copy: Running): void {
    if (!this.running.has(copy.number)) return;
    if (copy.passes > 0) return this.ask(copy, Step.More);
    const ranges = ifReadable(() => copy.ranges.next());
    if (ranges === undefined) this.end(copy, undefined);
    else this.ask(copy, Step.Ranges, ranges);
  }

  private passEnds(copy: Running, change: CollectionChange, versions: readonly ToldVersion[]): void {
    const isBehind = copy.passes === 0 || copy.differences > PIECES.scattered;
    const copied = copy.copied!;
    if (copied.isStaged && isBehind && copy.passes < MOST_PASSES) {
      copy.passes++;
      copy.differences = 0;
      return this.ask(copy, Step.Newer);
    }
    const record = ifReadable(() => this.recordOf(copy, change, versions));
    if (!copied.isForked || !keepsOwn(record, copy.order.base!)) return this.end(copy, record);
    // Siblings in one body would have all their differences in the key's row.
    copied.stage(
      () => false,
      (isDone) => (isDone ? this.passEnds(copy, change, versions) : this.end(copy, undefined)),
    );
  }

  /** undefined: a version is garbled. */
  private recordOf(
    { order, copied }: Running,
    head: CollectionChange | undefined,
    told: readonly ToldVersion[],
  ): KeyRecord | null | undefined {
    const { writers } = this.context.store;
    const { hash } = order.key;
    const versions: Version[] = [];
    let context = head?.context;
    for (const { form, bytes } of told) {
      if (form === Form.Whole) {
        const record = decodeRecord(hash, writers, bytes, 0, bytes.length);
        if (record === CORRUPT) return undefined;
        versions.push(...record.siblings);
        context = record.context;
        continue;
      }
      const change = form === Form.Copied ? head : decodeChange(bytes, hash, writers);
      if (change === undefined || copied === undefined) return undefined;
      const elements = copied.elements.withDifferences(change === head ? [] : change.differences);
      const collection = { context: change.collectionContext, elements };
      versions.push(collectionVersion(change, change.type, change.expireAt, collection, writers));
    }
    return context === undefined ? null : makeRecord(context, versions);
  }

  private withoutBase(copy: Running, areByName: boolean): OpenRanges {
    copy.own = LargeElements.inOrder([], areByName);
    copy.ranges = new OpenRanges(copy.own, this.context.store.writers);
    return copy.ranges;
  }

  /** Two peers would send the same elements. Afterwards the second one sends only what differs. */
  private parks(order: CopyOrder): boolean {
    if (order.again === undefined) return false;
    for (const { order: other, copied, parked } of this.running.values())
      if (copied?.isStaged && other.key.key === order.key.key && other.key.db === order.key.db)
        return parked.push(order) > 0;
    return false;
  }

  private keepAlive(copy: Running): void {
    if (this.context.clock.elapsed() - copy.askedMs < ALIVE_MS) return;
    copy.idle++;
    this.ask(copy, Step.Ranges);
  }

  private ask(copy: Running, step: number, ranges: readonly Range[] = []): void {
    const { order, number } = copy;
    copy.askedMs = this.context.clock.elapsed();
    copy.open++;
    const turn = copy.asked++;
    const out = this.context.transport.writer(order.peer, true);
    if (out === undefined) return;
    const before = out.length;
    const isLast = ranges.length > 0 && copy.ranges.areAllAsked;
    writeCopyAsk(out, { number, turn, step, key: order.key, isLast, ranges });
    copy.bytes += out.length - before;
  }

  private end(copy: Running, record: KeyRecord | null | undefined): void {
    if (!this.close(copy)) return;
    copy.order.done(record, copy.bytes);
    for (const order of copy.parked) order.again!(false);
  }

  /** Returns false if it has ended before. The pages of its base stay until the reclaimer's next turn. */
  private close(copy: Running): boolean {
    if (!this.running.delete(copy.number)) return false;
    this.ask(copy, Step.End);
    copy.copied?.end();
    copy.release();
    return true;
  }
}

/** Whether a version of this node's record is also one of the peer's. */
function keepsOwn(told: KeyRecord | null | undefined, { siblings }: KeyRecord): boolean {
  const isOwn = ({ writer, hlc }: Version): boolean =>
    siblings.some((own) => own.writer === writer && own.hlc === hlc);
  return told?.siblings.some(isOwn) === true;
}
