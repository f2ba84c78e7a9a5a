import { HASHES } from '../../storage/records/index.js';
import { type KeyRecord, SLOTS, type VersionType } from '../../storage/values/index.js';
import { type Registers, SlotRanges } from '../consensus/index.js';
import type { Clock, Random } from '../environment.js';
import type { Coordinator } from '../replication/index.js';
import { slotOf } from '../ring/index.js';
import type { Peers } from '../rpc/index.js';
import { parse, Query } from './keyspace-questions.js';
import type { ScanFilter } from './listed-scan.js';
import type { LocalKeyspace } from './local-keyspace.js';
import { pickKey } from './random-key.js';
import { type Scanned, scanRuns } from './slot-runs.js';
import { cursorAt, type KeyList, type ListFilter, listByScans, type Walks } from './walks.js';

const READS_AT_ONCE = 256;
const NO_MAJORITY =
  'NOQUORUM too few replicas could list their keys: check for nodes that are down, or whose disks fail; nothing was read';

type Done = (failure: string | null) => void;

/** It travels as JSON, so the names must not change. */
interface PageQuestion {
  readonly db: number;
  readonly from: number;
  readonly end: number;
  readonly count: number;
  readonly type?: VersionType | undefined;
}

/** The cursor behind a replica's page, its keys, and the keys of proposals whose rows it may lack. */
type Page = [next: number, keys: readonly string[], pending: readonly string[]];

interface MajorityWorld {
  readonly node: Peers & { readonly coordinator: Pick<Coordinator, 'reads'> };
  readonly local: LocalKeyspace;
  readonly registers: Pick<Registers, 'held'>;
  readonly clock: Pick<Clock, 'now' | 'defer'>;
  readonly random: Random;
}

/**
 * Walks without a leader, and needs no disk to take a write. It compares the pages of a majority of the
 * replicas, and reads each key on which they differ from a majority. So even a count reads all names.
 *
 * Promise: a walk sees every write that a majority had acknowledged before it began.
 */
export class MajorityWalks implements Walks {
  constructor(private readonly world: MajorityWorld) {}

  scan(db: number, cursor: number, count: number, done: Scanned, { slots, type }: ScanFilter = {}): void {
    const scanRun = (from: number, end: number, left: number, scanned: Scanned): void =>
      this.scanRun({ db, from, end, count: left, type }, scanned);
    const endOfRun = (slot: number): number => {
      const width = this.world.node.topology.rangeWidth;
      return slot - (slot % width) + width;
    };
    scanRuns(slots ?? SlotRanges.ALL.marks, cursor, count, scanRun, done, endOfRun);
  }

  list(db: number, list: KeyList, done: Done, filter?: ListFilter): void {
    listByScans(this, db, list, done, filter);
  }

  size(db: number, done: (failure: string | null, keys: number) => void, slots?: Uint8Array): void {
    let size = 0;
    const add = (keys: readonly string[]): void => {
      size += keys.length;
    };
    const list = { newPart: () => ({ add, drop: (): void => {} }), isFull: false };
    this.list(db, list, (failure) => done(failure, size), { slots });
  }

  randomKey(
    db: number,
    done: (failure: string | null, key: string | undefined) => void,
    slots?: Uint8Array,
  ): void {
    pickKey(this, this.world.random, db, done, slots);
  }

  private scanRun(question: PageQuestion, done: Scanned): void {
    const { node } = this.world;
    const { topology } = node;
    const replicas = topology.sources(Math.floor(question.from / HASHES));
    const asked = replicas.filter((member) => topology.alive[member] === 1);
    const pages: Page[] = [];
    let left = asked.length + 1;
    const take = (answer: string | null): void => {
      const page = parse<Page>(answer);
      if (page !== undefined) pages.push(page);
      if (--left > 0) return;
      if (2 * pages.length > replicas.length) this.compare(question, pages, done);
      else done(NO_MAJORITY, 0, []);
    };
    const text = JSON.stringify(question);
    for (const member of asked)
      if (member === topology.self) this.answer(text, take);
      else node.query(member, Query.MajorityPage, text, take);
    take(null);
  }

  private compare({ db, type }: PageQuestion, pages: readonly Page[], done: Scanned): void {
    const next = Math.min(...pages.map(([behind]) => behind));
    const votes = new Map<string, number>();
    for (const [, keys] of pages) for (const key of keys) votes.set(key, (votes.get(key) ?? 0) + 1);
    for (const [, , pending] of pages) for (const key of pending) votes.set(key, 0);
    const [keys, unsure]: string[][] = [[], []];
    for (const [key, count] of votes)
      if (cursorAt(key) < next) (count === pages.length ? keys : unsure).push(key);
    const isThere = this.world.local.thereIn(db, type, this.world.clock.now());
    const judge = (key: string, record: KeyRecord | null): void => {
      if (isThere(key, record)) keys.push(key);
    };
    this.read(db, unsure, judge, (failure) => done(failure, next % (SLOTS * HASHES), keys));
  }

  private read(
    db: number,
    keys: string[],
    visit: (key: string, record: KeyRecord | null) => void,
    done: Done,
  ): void {
    const { node, clock } = this.world;
    const { topology, coordinator } = node;
    const some = keys.splice(-READS_AT_ONCE);
    let left = some.length;
    let failure: string | null = null;
    if (left === 0) return done(null);
    const readDone = ({ key }: { key: string }, record: KeyRecord | null, failed: string | null): void => {
      failure ??= failed;
      visit(key, record);
      if (--left === 0)
        clock.defer(() => (failure === null ? this.read(db, keys, visit, done) : done(failure)));
    };
    for (const key of some) {
      const slot = slotOf(key);
      coordinator.reads.start({ readDone }, 0, db, slot, key, topology.majorityOf(slot), topology, false);
    }
  }

  /** Answers a `MajorityPage` query. A replica that may lack what it has once confirmed gives no page. */
  answer(payload: string, reply: (answer: string) => void): void {
    const { node, local } = this.world;
    const question = parse<PageQuestion>(payload);
    if (question === undefined || !node.ready) return reply('');
    const slot = Math.floor(question.from / HASHES);
    const pending = this.pendingKeys(question);
    local.scan(question, (failure, next, keys) => {
      const { topology } = node;
      const isWhole = topology.sources(slot).includes(topology.self) && topology.filling[topology.self] === 0;
      const page: Page = [next || SLOTS * HASHES, keys, pending.concat(this.pendingKeys(question))];
      reply(failure === null && isWhole ? JSON.stringify(page) : '');
    });
  }

  /** A full disk may have taken the vote for an acknowledged write, and refused its rows. */
  private pendingKeys({ db, from }: PageQuestion): string[] {
    const keys: string[] = [];
    this.world.registers.held.forEach(({ entries }) => {
      for (const entry of entries) if (entry.db === db && cursorAt(entry.key) >= from) keys.push(entry.key);
    });
    return keys;
  }
}
