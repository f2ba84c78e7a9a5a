import { KEY_HASHES_PER_SLOT } from '../../storage/records/index.js';
import { SLOTS, type VersionType } from '../../storage/values/index.js';
import { SlotRanges } from '../consensus/index.js';
import type { NodeContext } from '../context/index.js';
import { NO_MEMBER, type Topology } from '../ring/index.js';
import { type PeerCallCallback, type PeerQueryService, SELF_PEER_ID } from '../rpc/index.js';
import {
  DISK_REFILLING_ANSWER,
  encodeScanAnswer,
  isPeerUnreachableFailure,
  KeyspaceQuery,
  parseJsonAnswer,
  parseJsonIntegerArray,
  parseScanAnswer,
  retryKeyspaceQuery,
  SLOTS_MOVED_ANSWER,
} from './keyspace-questions.js';
import { canReadKeyspaceOnLeaders } from './leader-walks.js';
import type { ScanFilter } from './listed-scan.js';
import type { LocalKeyspace } from './local-keyspace.js';
import { pickRandomKey } from './random-key.js';
import { type ScanPageCallback, scanKeysInSelectedSlots } from './slot-runs.js';
import type { StaleReplicas } from './stale-replicas.js';
import {
  forEachScanPage,
  KEYS_PER_SCAN,
  type KeyspaceListingCollector,
  type KeyspaceReader,
  listByScans,
  scanCursorOfKey,
} from './walks.js';

const ALL_SLOTS = SlotRanges.ALL.list;
/** After this node has failed to read its disk, walks ask other replicas for this many ms. */
const UNREADABLE_MS = 1000;

type Failure = string | null;

/**
 * Walks the keys of each slot on one replica: in Dynamo mode, and at levels below a majority. That is this
 * node if it is a replica, and otherwise the first live one. A replica that is still filling a new disk
 * (`healing/filling.ts`) is the last resort. The result misses keys that the chosen replica lacks.
 */
export class OneReplicaKeyspaceReader implements KeyspaceReader {
  private unreadableUntilMs = 0;

  constructor(
    private readonly node: PeerQueryService,
    private readonly local: LocalKeyspace,
    private readonly stale: StaleReplicas,
    private readonly context: Pick<NodeContext, 'clock' | 'random' | 'progress'>,
  ) {}

  /**
   * With more nodes than replicas, a node holds only short runs of adjacent slots. If one run has too few
   * keys and no type is given, the following slots are requested from their nodes in parallel.
   */
  scan(db: number, cursor: number, count: number, end: ScanPageCallback, filter: ScanFilter = {}): void {
    if (filter.slots?.includes(0)) {
      const scanRun = (from: number, endSlot: number, left: number, scanned: ScanPageCallback): void =>
        this.scanBefore(endSlot, db, from, left, scanned, undefined, filter);
      // Defer the scan to bound the stack: ranges of slots without keys finish synchronously, and the caller
      // may start the next scan from its callback.
      return this.context.clock.defer(() =>
        scanKeysInSelectedSlots(filter.slots!, cursor, count, scanRun, end),
      );
    }
    const scanned: ScanPageCallback = (failure, next, keys) => {
      const isStretch = filter.type === undefined && next !== 0 && next % KEY_HASHES_PER_SLOT === 0;
      if (failure !== null || !isStretch || keys.length >= count) return end(failure, next, keys);
      this.scanAhead(db, next / KEY_HASHES_PER_SLOT, count - keys.length, (further, more) =>
        end(null, further, keys.concat(more)),
      );
    };
    this.scanBefore(SLOTS, db, cursor, count, scanned, undefined, filter);
  }

  /**
   * Scans as many slots from `first` on as should hold `count` keys, on their nodes in parallel. If any node
   * fails, it returns no keys and a cursor at `first`, so that the next call scans that slot normally.
   */
  private scanAhead(
    db: number,
    first: number,
    count: number,
    done: (next: number, keys: readonly string[]) => void,
  ): void {
    const { topology } = this.node;
    const held = topology.isReplica.reduce((sum, one) => sum + one, 0);
    const last = Math.min(SLOTS, first + this.local.slotsWith(db, count, held));
    const slotsOf = this.byServer(ALL_SLOTS.slice(first, last));
    const start = first * KEY_HASHES_PER_SLOT;
    if (slotsOf === null) return done(start, []);
    const share = Math.ceil(count / slotsOf.size);
    const found: string[] = [];
    let next = last * KEY_HASHES_PER_SLOT;
    let left = slotsOf.size;
    const take: ScanPageCallback = (failure, upTo, keys) => {
      if (failure !== null) next = start;
      else if (upTo !== 0) next = Math.min(next, upTo);
      for (const key of keys) found.push(key);
      if (--left > 0) return;
      const isBefore = (key: string): boolean => scanCursorOfKey(key) < next;
      done(next >= SLOTS * KEY_HASHES_PER_SLOT ? 0 : next, found.filter(isBefore));
    };
    for (const [server, slots] of slotsOf) {
      if (server === SELF_PEER_ID) this.scanOwn(db, slots, share, take);
      else
        this.node.query(server, KeyspaceQuery.ScanSlots, JSON.stringify([db, share, ...slots]), (answer) => {
          const parsed =
            answer === SLOTS_MOVED_ANSWER || answer === DISK_REFILLING_ANSWER
              ? undefined
              : parseScanAnswer(answer);
          if (parsed === undefined) take(SLOTS_MOVED_ANSWER, 0, []);
          else take(null, ...parsed);
        });
    }
  }

  /** Groups the slots by the node to ask for them. Returns null if some slot has no available replica. */
  private byServer(slots: readonly number[]): ReadonlyMap<number, readonly number[]> | null {
    const slotsOf = new Map<number, number[]>();
    for (const slot of slots) {
      const server = this.serverOf(slot);
      if (server === NO_MEMBER) return null;
      const others = slotsOf.get(server);
      if (others === undefined) slotsOf.set(server, [slot]);
      else others.push(slot);
    }
    return slotsOf;
  }

  /** Scans one node's run of adjacent slots from the cursor, stopping before `endSlot`. */
  private scanBefore(
    endSlot: number,
    db: number,
    cursor: number,
    count: number,
    done: ScanPageCallback,
    until?: number,
    filter: ScanFilter = {},
  ): void {
    const slot = Math.floor(cursor / KEY_HASHES_PER_SLOT);
    if (slot >= SLOTS) return done(null, 0, []);
    const hash = cursor % KEY_HASHES_PER_SLOT;
    const { membershipVersion, epoch } = this.node.topology;
    const server = this.serverOf(slot);
    if (server === NO_MEMBER) return done(unreachable(slot), 0, []);
    const end = Math.min(endSlot, this.endOfRun(slot, server));
    if (server === SELF_PEER_ID) {
      this.local.scan({ db, from: cursor, end, count, ...filter }, (failure, next, keys) => {
        if (failure !== null) this.noteUnreadable();
        // After a read error or a ring change, retry if another replica has taken over some of these slots.
        const isDoubtful = failure !== null || this.node.topology.epoch !== epoch;
        if (isDoubtful && (this.serverOf(slot) !== SELF_PEER_ID || this.endOfRun(slot, SELF_PEER_ID) < end))
          return this.scanBefore(endSlot, db, cursor, count, done, until, filter);
        done(failure, next, keys);
      });
      return;
    }
    const kind = this.isFilling(server) ? KeyspaceQuery.ScanAnyway : KeyspaceQuery.Scan;
    const question = [db, slot, hash, end, count, ...(filter.type === undefined ? [] : [filter.type])];
    this.node.query(server, kind, JSON.stringify(question), (answer, failure) => {
      if (answer === DISK_REFILLING_ANSWER) {
        this.node.topology.setFilling(server, true);
        return this.scanBefore(endSlot, db, cursor, count, done, until, filter);
      }
      if (answer === SLOTS_MOVED_ANSWER || isPeerUnreachableFailure(failure)) {
        const again = (next?: number) => this.scanBefore(endSlot, db, cursor, count, done, next, filter);
        const giveUp = () => done(unreachable(slot), 0, []);
        return retryKeyspaceQuery(this.node, membershipVersion, this.context, until, again, giveUp);
      }
      const parsed = parseScanAnswer(answer);
      if (parsed === undefined) done(unanswered(slot), 0, []);
      else done(null, parsed[0], parsed[1]);
    });
  }

  list(db: number, list: KeyspaceListingCollector, done: (f: Failure) => void, filter?: ScanFilter): void {
    listByScans(this, db, list, done, filter);
  }

  size(db: number, done: (f: Failure, keys: number) => void, slots?: Uint8Array): void {
    const wanted = slots === undefined ? ALL_SLOTS : SlotRanges.of(slots).list;
    if (wanted.length === 0) done(null, 0);
    else this.sizeOf(db, wanted, done);
  }

  private sizeOf(
    db: number,
    wanted: readonly number[],
    done: (f: Failure, keys: number) => void,
    until?: number,
  ): void {
    const { membershipVersion } = this.node.topology;
    const slotsOf = this.byServer(wanted);
    if (slotsOf === null) {
      const lost = wanted.find((slot) => this.serverOf(slot) === NO_MEMBER);
      return done(unreachable(lost!), 0);
    }
    let left = slotsOf.size;
    let total = 0;
    let failed: Failure = null;
    let moved = false;
    let learnt = false;
    let isUnreadable = false;
    const end = (): void => {
      if (--left > 0) return;
      // The other answers may have taken so long that the next try would choose this node again.
      if (isUnreadable) this.noteUnreadable();
      if (learnt && !moved && failed === null) return this.sizeOf(db, wanted, done, until);
      if (!moved || failed !== null) return done(failed, total);
      const again = (next?: number) => this.sizeOf(db, wanted, done, next);
      retryKeyspaceQuery(this.node, membershipVersion, this.context, until, again, () => done(UNCOUNTED, 0));
    };
    const add = (keys: number | undefined): void => {
      if (keys === undefined) failed = UNCOUNTED;
      else total += keys;
      end();
    };
    for (const [server, slots] of slotsOf) {
      if (server === SELF_PEER_ID)
        this.countOwn(db, slots, (keys) => {
          moved ||= this.hasLost(slots);
          if (keys !== undefined || this.serverOf(slots[0]) === SELF_PEER_ID) return add(keys);
          [learnt, isUnreadable] = [true, true];
          end();
        });
      else
        this.askSize(server, db, slots, (answer, failure) => {
          if (answer === DISK_REFILLING_ANSWER) learnt = true;
          else if (answer === SLOTS_MOVED_ANSWER || isPeerUnreachableFailure(failure)) moved = true;
          else return add(parseJsonAnswer<number>(answer));
          end();
        });
    }
  }

  /** Adds up this node's counters, but lists the slots whose counters may be wrong. Undefined on failure. */
  private countOwn(db: number, slots: readonly number[], done: (keys: number | undefined) => void): void {
    this.local.whenCounted(() => {
      const { trusted, doubted } = this.local.splitByDoubt(db, slots);
      this.local.size(db, trusted, (keys) => {
        if (doubted === undefined) done(keys);
        else this.countByNames(db, doubted, (more) => done(more === undefined ? undefined : keys + more));
      });
    });
  }

  private countByNames(db: number, marks: Uint8Array, done: (keys: number | undefined) => void): void {
    let total = 0;
    const scanRun = (from: number, end: number, count: number, scanned: ScanPageCallback): void =>
      this.local.scan({ db, from, end, count }, scanned);
    const scan = (cursor: number, scanned: ScanPageCallback): void =>
      scanKeysInSelectedSlots(marks, cursor, KEYS_PER_SCAN, scanRun, scanned);
    const take = (keys: readonly string[]): boolean => {
      total += keys.length;
      return true;
    };
    forEachScanPage(scan, 0, take, (failure) => {
      if (failure !== null) this.noteUnreadable();
      done(failure === null ? total : undefined);
    });
  }

  private noteUnreadable(): void {
    this.unreadableUntilMs = this.context.clock.elapsed() + UNREADABLE_MS;
  }

  private askSize(server: number, db: number, slots: readonly number[], done: PeerCallCallback): void {
    const kind = this.isFilling(server) ? KeyspaceQuery.SizeAnyway : KeyspaceQuery.Size;
    this.node.query(server, kind, JSON.stringify([db, ...slots]), (answer, failure) => {
      if (answer === DISK_REFILLING_ANSWER) this.node.topology.setFilling(server, true);
      done(answer, failure);
    });
  }

  randomKey(db: number, done: (f: Failure, key: string | undefined) => void, slots?: Uint8Array): void {
    pickRandomKey(this, this.context.random, db, done, slots);
  }

  /** Answers a query from another node. */
  answer(kind: number, payload: string, reply: (answer: string) => void): void {
    if (kind === KeyspaceQuery.Scan || kind === KeyspaceQuery.ScanAnyway) {
      const question = parseJsonIntegerArray(payload);
      if (question.length < 5) return reply('');
      const [db, slot, hash, end, count, type] = question;
      const slots = Array.from({ length: Math.min(end, SLOTS) - slot }, (_, i) => slot + i);
      const objection = this.objection(slots, kind === KeyspaceQuery.ScanAnyway);
      if (objection !== null) return reply(objection);
      const request = {
        db,
        from: slot * KEY_HASHES_PER_SLOT + hash,
        end,
        count,
        type: type as VersionType | undefined,
      };
      this.local.scan(request, (failure, next, keys) => {
        if (failure === null && !this.hasLost(slots)) reply(encodeScanAnswer(next, keys));
        else reply(this.objection(slots, kind === KeyspaceQuery.ScanAnyway) ?? '');
      });
    } else if (kind === KeyspaceQuery.ScanSlots) {
      const [db, count, ...slots] = parseJsonIntegerArray(payload);
      if (count === undefined) return reply('');
      const objection = this.objection(slots, false);
      if (objection !== null) return reply(objection);
      this.scanOwn(db, slots, count, (failure, next, keys) =>
        reply(failure === null ? encodeScanAnswer(next, keys) : ''),
      );
    } else if (kind === KeyspaceQuery.Size || kind === KeyspaceQuery.SizeAnyway) {
      const [db, ...slots] = parseJsonIntegerArray(payload);
      if (db === undefined) return reply('');
      const objection = this.objection(slots, kind === KeyspaceQuery.SizeAnyway);
      if (objection !== null) return reply(objection);
      this.countOwn(db, slots, (keys) => reply(this.hasLost(slots) ? SLOTS_MOVED_ANSWER : `${keys ?? ''}`));
    } else {
      reply('');
    }
  }

  /**
   * Checks whether this node can answer a peer's query about these slots. Returns `SLOTS_MOVED_ANSWER` if it
   * is not ready or not an established replica of all of them. Returns `DISK_REFILLING_ANSWER` if a more
   * complete replica is up and `anyway` is false, and otherwise null.
   */
  private objection(slots: readonly number[], anyway: boolean): string | null {
    const { node } = this;
    if (!node.ready || this.hasLost(slots)) return SLOTS_MOVED_ANSWER;
    return anyway || slots.every((slot) => node.topology.isSource(slot)) ? null : DISK_REFILLING_ANSWER;
  }

  /** A walk asks again at its end, because a ring change may have dropped rows under it. */
  private hasLost(slots: readonly number[]): boolean {
    const { topology } = this.node;
    return slots.some((slot) => slot >= SLOTS || !isPlaced(topology, slot));
  }

  private isFilling(peer: number): boolean {
    return this.node.topology.filling[peer] === 1;
  }

  /**
   * Scans local slots. It fails with `SLOTS_MOVED_ANSWER` if the ring changes during the scan, because the
   * node might have begun to drop their rows.
   */
  private scanOwn(db: number, slots: readonly number[], count: number, done: ScanPageCallback): void {
    const { epoch } = this.node.topology;
    this.local.scanSlots(db, slots, count, (failure, next, keys) =>
      done(this.node.topology.epoch === epoch ? failure : SLOTS_MOVED_ANSWER, next, keys),
    );
  }

  private serverOf(slot: number): number {
    const { topology } = this.node;
    const usual =
      this.leaderInUpgrade(slot) ?? (topology.isSource(slot) ? SELF_PEER_ID : topology.firstLiveSource(slot));
    const server = this.readableFor(slot, this.stale.freshest(topology, slot, usual));
    // Do not ask a node with an empty disk while another replica is down: it would report no keys, although
    // that replica might have many.
    return topology.empty.has(server) && topology.missesReplica(slot) ? NO_MEMBER : server;
  }

  /** Returns `server`, or another live replica if that is this node, and it cannot read its disk. */
  private readableFor(slot: number, server: number): number {
    if (server !== SELF_PEER_ID || this.unreadableUntilMs === 0) return server;
    if (this.context.clock.elapsed() >= this.unreadableUntilMs) {
      this.unreadableUntilMs = 0;
      return server;
    }
    const { topology } = this.node;
    const canServe = (other: number): boolean =>
      other !== server && topology.alive[other] === 1 && !this.isFilling(other);
    return topology.sources(slot).find(canServe) ?? server;
  }

  /**
   * Until the cluster `canReadKeyspaceOnLeaders`, its leaders are at least the likeliest to have every write.
   */
  private leaderInUpgrade(slot: number): number | undefined {
    const { topology } = this.node;
    if (!topology.hasSteps || canReadKeyspaceOnLeaders(topology)) return undefined;
    const leader = topology.firstLive[slot];
    return topology.sources(slot).includes(leader) && !this.isFilling(leader) ? leader : undefined;
  }

  /** Returns the first slot after `slot` that is not read from `server`, or `SLOTS` if there is none. */
  private endOfRun(slot: number, server: number): number {
    if (this.node.topology.samples.every((sample) => this.serverOf(sample.slot) === server)) return SLOTS;
    const width = this.node.topology.rangeWidth;
    let end = slot - (slot % width) + width;
    while (end < SLOTS && this.serverOf(end) === server) end += width;
    return end;
  }
}

const UNCOUNTED =
  'NOQUORUM a replica did not answer or could not count its keys; the number of keys is unknown: try again';
function isPlaced(topology: Topology, slot: number): boolean {
  return topology.sources(slot).includes(topology.self);
}

function unreachable(slot: number): string {
  return `NOQUORUM no replica of slot ${slot} that has its data is reachable: start or reconnect the nodes that are down; nothing was read`;
}

function unanswered(slot: number): string {
  return `NOQUORUM a replica of slot ${slot} did not answer or could not list its keys: try again, and check the nodes if this repeats; nothing was read`;
}
