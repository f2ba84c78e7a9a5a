import { KEY_HASHES_PER_SLOT } from '../../storage/records/index.js';
import { SLOTS } from '../../storage/values/index.js';
import { KEYSPACE_READ_REQUEST_PREFIX, type KeylessLeaderReads, SlotRanges } from '../consensus/index.js';
import type { Random } from '../environment.js';
import { ClusterLevel, supportsCrossShardTransactions, type Topology } from '../ring/index.js';
import { disksPreventCatchUp, type PeerQueryService } from '../rpc/index.js';
import { parseJsonAnswer, parseScanAnswer } from './keyspace-questions.js';
import type { ScanFilter } from './listed-scan.js';
import type { PointInTimeReadAttempt } from './moments/moment-try.js';
import { pickRandomKey } from './random-key.js';
import { SLOT_PREFIX_MISMATCH_SCAN_FAILURE } from './rehashed-walks.js';
import {
  KEYSPACE_READ_BLOCKED_BY_TXN,
  KEYSPACE_READ_RECORD_UNREADABLE,
  type LeaderKeyspaceReadRequest,
} from './share-walks.js';
import { type ScanPageCallback, scanKeysInSelectedSlots } from './slot-runs.js';
import type { KeyspaceListingCollector, KeyspaceReader } from './walks.js';

const TOO_LONG = 'ERR the names of the keys are longer than a message between nodes may be';
const PART_STUCK =
  'NOQUORUM a transaction across shards cannot end, because the shard of slot 0 lacks a majority or its disks fail; nothing was read';

type Done = (failure: string | null) => void;

/** The client request on whose behalf the keys are walked. */
export interface KeyspaceReadCaller {
  /** True for a script or transaction. Neither it nor the requests behind it may time out meanwhile. */
  readonly isEnclosed: boolean;
  /** The time by which expiry is judged, in Unix ms. The default is the leader's clock. */
  readonly now?: number | undefined;
  /** With shards, true if it may wait for transactions, and keep writers waiting. It must hold no key. */
  readonly mayHoldWriters?: boolean;
  /** Returns false once the client has left. */
  isWanted(): boolean;
}

export interface LeaderKeyspaceReaderWorld {
  readonly node: PeerQueryService;
  readonly random: Random;
  /** Serves the slots whose leader has a failing disk. */
  readonly withoutLeader: Omit<KeyspaceReader, 'randomKey'>;
  readonly leaderReads: Pick<KeylessLeaderReads, 'start' | 'sharesOf'>;
  /** Set if `leaderReads` is this try. */
  readonly moment?: PointInTimeReadAttempt;
}

/** One try of a leader's answer. */
interface Part {
  /** Returns false if the text is malformed. */
  take(text: string): boolean;
  drop(): void;
}

/** A walk that all leaders answer at the same time. */
interface Gathered {
  readonly question: LeaderKeyspaceReadRequest;
  newPart(): Part;
  isFull(): boolean;
  withoutLeader(slots: Uint8Array, done: Done): void;
}

/** Whether each slot has a leader that catches up, and so can know of every acknowledged write. */
export function canReadKeyspaceOnLeaders({ alone, hasSteps, clusterLevel }: Topology): boolean {
  return alone || (hasSteps && clusterLevel >= ClusterLevel.LeaderWalks);
}

/**
 * Walks the keys of each slot on its leader, as a read without keys (`consensus/leader-reads`).
 *
 * Promise: a walk sees every write that a majority had acknowledged before it began.
 */
export class LeaderKeyspaceReader implements KeyspaceReader {
  constructor(
    private readonly world: LeaderKeyspaceReaderWorld,
    private readonly walker: KeyspaceReadCaller,
  ) {}

  scan(db: number, cursor: number, count: number, done: ScanPageCallback, filter: ScanFilter = {}): void {
    const isBehindParts =
      this.walker.mayHoldWriters && supportsCrossShardTransactions(this.world.node.topology);
    const { type, texts, prefixesVersion } = filter;
    const scanRun = (from: number, end: number, left: number, scanned: ScanPageCallback): void =>
      this.scanRun(
        { walk: 'scan', db, from, end, count: left, type, texts, isBehindParts, prefixesVersion },
        scanned,
      );
    scanKeysInSelectedSlots(filter.slots ?? SlotRanges.ALL.marks, cursor, count, scanRun, done, (slot) =>
      this.endOfRun(slot),
    );
  }

  /** Returns the first slot behind `slot` that has another leader, or `SLOTS`. */
  private endOfRun(slot: number): number {
    return this.world.leaderReads.sharesOf(SlotRanges.between(slot, SLOTS))[0].firstEnd;
  }

  private scanRun(
    question: LeaderKeyspaceReadRequest & { from: number; end: number; count: number },
    done: ScanPageCallback,
  ): void {
    const { db, from, end, count, type, texts = [] } = question;
    const first = Math.floor(from / KEY_HASHES_PER_SLOT);
    const slots = SlotRanges.between(first, end);
    let found: ReturnType<typeof parseScanAnswer>;
    const take = (text: string): boolean => {
      found = parseScanAnswer(text);
      return found !== undefined;
    };
    const behind = (end * KEY_HASHES_PER_SLOT) % (SLOTS * KEY_HASHES_PER_SLOT);
    this.ask(slots, question, () => ({ take, drop: () => {} }), {
      done: (failure) => (failure === null ? done(null, ...found!) : done(failure, 0, [])),
      fallApart: () => this.scanRun({ ...question, end: Math.min(end, this.endOfRun(first)) }, done),
      withoutLeader: () => {
        const scanned: ScanPageCallback = (failure, next, keys) => done(failure, next || behind, keys);
        this.world.withoutLeader.scan(db, from, count, scanned, { type, texts, slots: slots.marks });
      },
    });
  }

  list(
    db: number,
    list: KeyspaceListingCollector,
    done: Done,
    { type, texts = [], slots }: ScanFilter = {},
  ): void {
    const newPart = (): Part => {
      const part = list.newPart();
      const take = (text: string): boolean => {
        const found = parseScanAnswer(text);
        if (found !== undefined) part.add(found[1]);
        return found !== undefined;
      };
      return { take, drop: () => part.drop() };
    };
    this.gather(slots, done, {
      question: { walk: 'list', db, type, texts },
      newPart,
      isFull: () => list.isFull,
      withoutLeader: (marks, ended) =>
        // The walk of a majority cannot filter by type, so fail in that case. Only a SCAN that runs while
        // rows are rehashed asks for a list by type.
        type === undefined
          ? this.world.withoutLeader.list(db, list, ended, { texts, slots: marks })
          : ended(SLOT_PREFIX_MISMATCH_SCAN_FAILURE),
    });
  }

  size(db: number, done: (failure: string | null, keys: number) => void, slots?: Uint8Array): void {
    let total = 0;
    const take = (text: string): boolean => {
      const keys = parseJsonAnswer<number>(text);
      total += keys ?? 0;
      return keys !== undefined;
    };
    this.gather(slots, (failure) => done(failure, total), {
      question: { walk: 'size', db },
      newPart: () => ({ take, drop: () => {} }),
      isFull: () => false,
      withoutLeader: (marks, ended) => {
        const add = (failure: string | null, keys: number): void => {
          total += keys;
          ended(failure);
        };
        this.world.withoutLeader.size(db, add, marks);
      },
    });
  }

  randomKey(
    db: number,
    done: (failure: string | null, key: string | undefined) => void,
    slots?: Uint8Array,
  ): void {
    pickRandomKey(this, this.world.random, db, done, slots);
  }

  private gather(marks: Uint8Array | undefined, done: Done, walk: Gathered): void {
    let [asking, isOver] = [0, false];
    const ended: Done = (failure) => {
      if (isOver || (--asking > 0 && failure === null && !walk.isFull())) return;
      isOver = true;
      done(failure);
    };
    const askLeaders = (slots: SlotRanges): void => {
      for (const share of this.world.leaderReads.sharesOf(slots)) {
        asking++;
        this.ask(share, walk.question, walk.newPart, {
          done: ended,
          fallApart: () => askLeaders(share),
          withoutLeader: () => {
            const run = (then: Done): void => walk.withoutLeader(share.marks, then);
            if (this.world.moment === undefined) run(ended);
            else this.world.moment.withoutLeader(share, run, ended);
          },
          isOver: () => isOver || walk.isFull(),
        });
      }
      ended(null);
    };
    asking++;
    askLeaders(marks === undefined ? SlotRanges.ALL : SlotRanges.of(marks));
  }

  /** Asks the leader of the slots. It ends with one of `done`, `fallApart` and `withoutLeader`. */
  private ask(slots: SlotRanges, question: LeaderKeyspaceReadRequest, newPart: () => Part, ends: Ends): void {
    const { world, walker } = this;
    const isDiskless = (): boolean => {
      const { topology } = world.node;
      return !topology.alone && slots.samples(topology).some((slot) => disksPreventCatchUp(topology, slot));
    };
    if (isDiskless()) return ends.withoutLeader();
    let part = newPart();
    let hasEnded = false;
    const end = (how: () => void): void => {
      if (hasEnded) return;
      hasEnded = true;
      how();
    };
    const instead = (how: () => void): void =>
      end(() => {
        part.drop();
        how();
      });
    world.leaderReads.start({
      request:
        KEYSPACE_READ_REQUEST_PREFIX +
        JSON.stringify({ ...question, isEnclosed: walker.isEnclosed, now: walker.now }),
      isRepeatable: true,
      isEnclosed: walker.isEnclosed,
      isWanted: () => !hasEnded && !ends.isOver?.() && walker.isWanted() && !isDiskless(),
      share: {
        slots,
        take: (piece, goOn) => {
          if (!hasEnded && !ends.isOver?.() && !part.take(piece)) end(() => ends.done(TOO_LONG));
          if (ends.isOver?.()) end(() => ends.done(null));
          goOn();
        },
        restart: () => {
          part.drop();
          part = newPart();
        },
        fallApart: () => instead(ends.fallApart),
      },
      done: (failure, result) => {
        if (ends.isOver?.()) end(() => ends.done(null));
        else if (result === SLOT_PREFIX_MISMATCH_SCAN_FAILURE)
          end(() => ends.done(SLOT_PREFIX_MISMATCH_SCAN_FAILURE));
        else if (result === KEYSPACE_READ_BLOCKED_BY_TXN) end(() => ends.done(PART_STUCK));
        else if (result === KEYSPACE_READ_RECORD_UNREADABLE || (failure !== null && isDiskless()))
          instead(ends.withoutLeader);
        else end(() => ends.done(failure ?? (part.take([result].flat().join('')) ? null : TOO_LONG)));
      },
    });
  }
}

interface Ends {
  done(failure: string | null): void;
  /** The slots have come to have several leaders. */
  fallApart(): void;
  withoutLeader(): void;
  /** Whether the walk needs this answer no more. */
  isOver?(): boolean;
}
