import { jsonRow, metaKey, type RecordStore, storedDatabases } from '../../storage/records/index.js';
import type { Clock } from '../environment.js';
import { Spreader } from '../facts/index.js';
import type { WritePause } from '../replication/index.js';
import { majority } from '../ring/index.js';
import type { CallDone, Peers } from '../rpc/index.js';
import { type FlushMarks, type HybridClock, hlcFromMs, hlcToMs } from '../versions/index.js';
import { parse, Query } from './keyspace-questions.js';

/** Writes wait this long for the mark unless members are busy, ms. It is about the time to notice a dead node. */
const PAUSE_MS = 1000;
/** Nodes whose writes do not wait may write anew what was there, until the flush has come: it may take so long, ms. */
const ON_ITS_WAY_MS = 50;
/** The most that slow answers put a mark ahead, ms. A wait for a busy member must not use up `max-clock-drift`. */
const MAX_LEAD_MS = 200;
/** Whom the flusher cannot reach others may: so long they have to pass the mark on, ms. */
const PASSED_ON_MS = 250;
export const FLUSH_ROW = metaKey('flush-marks');

type Failure = string | null;

/** The nodes whose writes wait for our mark, and the name under which they do. */
interface AskedPause {
  readonly name: string;
  readonly peers: Set<number>;
}

/**
 * FLUSHALL and FLUSHDB: a mark in time, below which everything is gone, is given to all nodes, and told until each has it.
 *
 * Promise: nothing that is flushed comes back because a node that the flushing one reaches has changed it meanwhile. From the moment it tells its
 * clock until it has the mark, its writes wait.
 */
export class Flushing {
  /** A peer whose clock is behind refuses the marks for a while. */
  readonly spreader: Spreader;
  /** FLUSHALLs that this node has asked others to wait for. */
  private begun = 0;
  /** The names of those that have not ended. */
  private readonly underWay = new Set<string>();

  constructor(
    private readonly node: Peers,
    private readonly store: RecordStore,
    private readonly marks: FlushMarks,
    private readonly clock: Clock,
    private readonly hlc: HybridClock,
    private readonly databases: number,
    private readonly pause: WritePause,
    /** The sweeper and the counter have something to do. */
    private readonly flushed: (dbs: readonly number[]) => void,
  ) {
    // What was flushed before a crash may lie ahead of a clock that was set back, or of one slower than the flusher's.
    hlc.startAbove(Math.max(...marks.all));
    this.spreader = new Spreader(
      node,
      () => (marks.all.every((mark) => mark === 0) ? null : JSON.stringify(marks.all)),
      (peer, done) =>
        node.query(peer, Query.Flush, JSON.stringify(marks.all), (answer) => done(answer === '1')),
    );
  }

  /** `db` undefined = all databases. */
  flush(db: number | undefined, done: (f: Failure) => void): void {
    const others = this.node.topology.peers;
    const peers = others.filter((peer) => this.node.isUp(peer));
    const members = others.length + 1;
    if (peers.length + 1 < majority(members)) {
      done(`NOQUORUM ${peers.length + 1} of ${members} nodes are reachable; nothing was flushed`);
      return;
    }
    if (peers.length === 0) return this.flushEverywhere(db, this.aboveAll(), peers, null, done);
    const { members: all, self } = this.node.topology;
    const pause: AskedPause = { name: `${all[self].nodeId}.${++this.begun}`, peers: new Set() };
    this.underWay.add(pause.name);
    const end = (failure: Failure): void => {
      this.underWay.delete(pause.name);
      done(failure);
    };
    this.askClocks(peers, pause, (mark) => {
      if (typeof mark === 'number') return this.flushEverywhere(db, mark, peers, pause, end);
      for (const peer of pause.peers) this.tellPaused(peer, pause.name, [], () => {});
      end(mark);
    });
  }

  isUnderWay(name: string): boolean {
    return this.underWay.has(name);
  }

  private askFlusher(name: string, done: (isUnderWay: boolean) => void): void {
    const { node } = this;
    const isFlusher = (peer: number): boolean => name.startsWith(node.topology.members[peer].nodeId);
    const flusher = node.ready ? node.topology.peers.find(isFlusher) : undefined;
    if (flusher === undefined || !node.isUp(flusher)) return done(false);
    node.query(flusher, Query.FlushUnderWay, name, (answer) => done(answer === '1'));
  }

  /** The mark has to lie above every write acknowledged so far, also those of a node whose clock is ahead of ours. Or why there is none. */
  private askClocks(
    peers: readonly number[],
    pause: AskedPause,
    done: (mark: number | string) => void,
  ): void {
    let mark = this.aboveAll();
    let earliest = mark;
    let left = peers.length;
    let failed = false;
    const begun = this.clock.elapsed();
    for (const peer of peers) {
      this.node.query(peer, Query.Clock, pause.name, (answer) => {
        const reading = parse<[number]>(answer)?.[0];
        if (reading === undefined) failed = true;
        else {
          pause.peers.add(peer);
          mark = Math.max(mark, reading);
          earliest = Math.min(earliest, reading);
        }
        if (--left > 0) return;
        if (failed) return done('NOQUORUM a node did not answer; nothing was flushed');
        const tookMs = Math.ceil(this.clock.elapsed() - begun);
        // This node has gone on writing.
        mark = Math.max(mark, this.aboveAll());
        // Somebody may have been asked a while after us.
        const slowest = hlcToMs(earliest) + tookMs;
        // Refused by some now, and taken by them later: with it would go what was written until then.
        if (this.hlc.isTooFarAhead(mark, slowest)) return done(NOTHING_FLUSHED);
        // By the time of day: counted from the mark, one flush after the other would push all clocks further ahead. But for what asking has
        // taken, which is less than a flush takes: somebody's clock may be ahead of ours.
        const leadMs = Math.min(tookMs, MAX_LEAD_MS);
        const above = Math.max(
          hlcFromMs(hlcToMs(mark) + leadMs),
          hlcFromMs(Math.floor(this.clock.now()) + leadMs + ON_ITS_WAY_MS),
        );
        done(Math.max(mark, Math.min(above, this.hlc.furthest(slowest))));
      });
    }
  }

  /** To a node that has asked for our clock: from then on our writes wait for its mark. */
  tellClock(name: string): string {
    if (name === '') return JSON.stringify(this.aboveAll());
    this.pause.begin(name, PAUSE_MS, (done) => this.askFlusher(name, done));
    return JSON.stringify([this.aboveAll()]);
  }

  /** The marks that our writes have waited for; none: nothing is flushed. */
  raisePaused(name: string, marks: readonly number[], done: (f: Failure) => void): void {
    const isInTime = this.pause.has(name);
    this.raise(marks, (failure) => done(failure ?? (isInTime ? null : TOO_LATE)));
    this.pause.end(name);
  }

  /** No lower than any dot of what this node has acknowledged. To ask for it does not take a clock that is wrong along. */
  aboveAll(): number {
    return Math.max(hlcFromMs(this.clock.now()), this.hlc.highest);
  }

  /** Takes marks over, another node's or new ones. `done`: they are on the disk, or why not. */
  raise(marks: readonly number[], done: (f: Failure) => void): void {
    const now = this.clock.now();
    if (marks.some((mark) => mark > 0 && !this.hlc.observe(mark, now))) return done(TOO_FAR_AHEAD);
    const raised = this.marks.raise(marks);
    if (raised.length > 0) {
      for (const db of raised) this.store.readmit(db, this.marks.all[db]);
      this.store.putRow(FLUSH_ROW, jsonRow(this.marks.all));
      this.flushed(raised);
      // Also those that whoever flushed does not know of yet: slots may come to them next.
      this.spreader.hurry();
    }
    this.store.whenSettled((error) => {
      done(
        error === null
          ? null
          : `MISCONF Errors writing to disk: ${error.message}; a restart may undo the flush`,
      );
    });
  }

  private flushEverywhere(
    db: number | undefined,
    mark: number,
    peers: readonly number[],
    pause: AskedPause | null,
    done: (f: Failure) => void,
  ): void {
    if (!this.hlc.observe(mark, this.clock.now())) return done(NOTHING_FLUSHED);
    const stored = storedDatabases(this.databases);
    const marks: number[] = Array(stored.at(-1)! + 1).fill(0);
    for (const one of db === undefined ? stored : [db]) marks[one] = mark;
    let left = peers.length + 1;
    let missed = 0;
    let ownFailure: Failure = null;
    const one = (ok: boolean): void => {
      if (!ok) missed++;
      if (--left > 0) return;
      // Who has yet to hear of it would go on with what was flushed, and see its own new writes flushed then.
      if (missed === 0 && peers.length < this.node.topology.peers.length)
        this.clock.setTimer(PASSED_ON_MS, () => done(null));
      else if (missed === 0) done(null);
      else
        done(ownFailure ?? `NOQUORUM ${missed} nodes did not confirm; they may still hold what was flushed`);
    };
    this.raise(marks, (failure) => {
      ownFailure = failure;
      one(failure === null);
    });
    for (const peer of peers) {
      const told = (answer: string | null): void => one(answer === '1');
      if (pause?.peers.has(peer)) this.tellPaused(peer, pause.name, marks, told);
      else this.node.query(peer, Query.Flush, JSON.stringify(marks), told);
    }
  }

  private tellPaused(peer: number, name: string, marks: readonly number[], done: CallDone): void {
    this.node.query(peer, Query.FlushPaused, `${name} ${JSON.stringify(marks)}`, done);
  }
}

const NOTHING_FLUSHED =
  "NOQUORUM a node's clock is further ahead of another's than max-clock-drift; nothing was flushed";
const TOO_LATE = 'NOQUORUM the flush arrived late; keys changed meanwhile may still exist';
const TOO_FAR_AHEAD =
  "NOQUORUM a node's clock is further ahead of ours than max-clock-drift; others may have been flushed";
