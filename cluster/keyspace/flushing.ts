import { jsonRow, metaKey, type RecordStore, storedDatabases } from '../../storage/records/index.js';
import type { Clock } from '../environment.js';
import { Spreader } from '../facts/index.js';
import { READ_LEASE_MS } from '../paxos/index.js';
import type { WritePause } from '../replication/index.js';
import { majority } from '../ring/index.js';
import type { CallDone, Peers } from '../rpc/index.js';
import type { FlushMarks, HybridClock } from '../versions/index.js';
import { parse, Query } from './keyspace-questions.js';

/**
 * How long a node pauses its writes while it waits for the flush mark (the timestamp up to which versions are
 * deleted), in ms. Busy members extend the pause. It is about the time needed to detect a dead node.
 */
const PAUSE_MS = 1000;
/**
 * How far the flush mark is set ahead of the clock, in ms. Nodes whose writes are not paused can rewrite old
 * data until the mark reaches them, and this margin covers those writes.
 */
const ON_ITS_WAY_MS = 50;
/** A peer is taken to have read its wall clock at most this many ms after it was asked. */
const TOLD_WITHIN_MS = 50;
/**
 * The flush mark is moved ahead by the time that reading the peers' clocks took, but by at most this many ms.
 * Waiting for a busy member must not use up `max-clock-drift`.
 */
const MAX_LEAD_MS = 200;
/**
 * How long the reply to a flush is delayed so that peers can forward the mark to nodes that this node cannot
 * reach, in ms. A leader that nobody reaches has lost its read lease by then.
 */
const PASSED_ON_MS = READ_LEASE_MS;
export const FLUSH_ROW = metaKey('flush-marks');

type Failure = string | null;

/** The peers that have paused their writes for a flush by this node, and the unique name of that flush. */
interface AskedPause {
  readonly name: string;
  readonly peers: Set<number>;
}

/** What a node has told of its clocks. */
interface ToldClocks {
  readonly reading: number;
  /** Its wall clock, as the distance from this node's `elapsed`, so that it runs on while others answer. */
  readonly wallOffset: number;
}

/**
 * Implements FLUSHALL and FLUSHDB. A flush sets a mark: a timestamp that voids all older versions. The mark
 * is resent until every node has it.
 *
 * Each reachable node pauses its writes from the moment it reports its clock until it has the mark. So none
 * of them can bring flushed data back by modifying it during the flush.
 */
export class Flushing {
  /**
   * Resends the flush marks until each peer confirms them. A peer whose clock is behind refuses them for a
   * while.
   */
  readonly spreader: Spreader;
  /**
   * Counts the flushes for which this node has asked its peers to pause their writes. The count makes the
   * flushes' names unique.
   */
  private begun = 0;
  /** The names of this node's unfinished flushes. */
  private readonly underWay = new Set<string>();
  /** Why the marks are not on disk. Several peers send the same marks, and each must hear of a failure. */
  private saveError: Error | null = null;

  constructor(
    private readonly node: Peers,
    private readonly store: RecordStore,
    private readonly marks: FlushMarks,
    private readonly clock: Clock,
    private readonly hlc: HybridClock,
    private readonly databases: number,
    private readonly pause: WritePause,
    /** Called with the flushed databases, so that their records get deleted and their key counts reset. */
    private readonly flushed: (dbs: readonly number[]) => void,
  ) {
    // Start the clock above the stored marks. They can be ahead of it if the clock was set back or is slower
    // than the flushing node's.
    hlc.startAbove(Math.max(...marks.all));
    this.spreader = new Spreader(
      node,
      () => (marks.all.every((mark) => mark === 0) ? null : JSON.stringify(marks.all)),
      (peer, done) =>
        node.query(peer, Query.Flush, JSON.stringify(marks.all), (answer) => done(answer === '1')),
    );
  }

  /** Flushes one database, or all of them if `db` is undefined. */
  flush(db: number | undefined, done: (f: Failure) => void): void {
    const others = this.node.topology.peers;
    const peers = others.filter((peer) => this.node.isUp(peer));
    const members = others.length + 1;
    if (peers.length + 1 < majority(members)) {
      done(
        `NOQUORUM ${peers.length + 1} of ${members} nodes are reachable, and a flush needs a majority; nothing was flushed`,
      );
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
      this.cancel(pause);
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

  /**
   * Reads the peers' clocks and computes a mark above every acknowledged write, even on a node whose clock is
   * ahead. `done` gets the mark or an error reply.
   */
  private askClocks(
    peers: readonly number[],
    pause: AskedPause,
    done: (mark: number | string) => void,
  ): void {
    let mark = this.aboveAll();
    let earliest = mark;
    const told: ToldClocks[] = [];
    let left = peers.length;
    let failed = false;
    const begun = this.clock.elapsed();
    for (const peer of peers) {
      this.node.query(peer, Query.Clock, pause.name, (answer) => {
        // A node of 0.32.8 or older tells no wall clock.
        const clocks = parse<[reading: number, wallMs?: number]>(answer);
        const reading = clocks?.[0];
        if (reading === undefined) failed = true;
        else {
          pause.peers.add(peer);
          mark = Math.max(mark, reading);
          earliest = Math.min(earliest, reading);
          // If this node was busy, the answer has waited here. That must not make the peer's clock seem slow.
          const toldAt = Math.min(this.clock.elapsed(), begun + TOLD_WITHIN_MS);
          if (clocks?.[1] !== undefined) told.push({ reading, wallOffset: clocks[1] - toldAt });
        }
        if (--left > 0) return;
        if (failed)
          return done(
            'NOQUORUM a node did not answer, and is not known to be down yet: try again; nothing was flushed',
          );
        const tookMs = Math.ceil(this.clock.elapsed() - begun);
        // Read the local clock again, because this node kept writing while it waited.
        mark = Math.max(mark, this.aboveAll());
        // Estimate the slowest clock at this moment by adding the time since the clocks were requested.
        const { timeScale } = this.hlc;
        const slowest = timeScale.timeOf(earliest) + tookMs;
        // Refuse a mark too far ahead of the slowest clock. That node would accept it only later, and would
        // then lose the writes made in between.
        if (this.hlc.isTooFarAhead(mark, slowest) || told.some((one) => this.wouldRefuse(one, mark)))
          return done(NOTHING_FLUSHED);
        // Add `ON_ITS_WAY_MS` to the wall clock, not to the flush mark, or repeated flushes would push all
        // clocks ever further ahead. The mark gets only the query time added, in case a peer's clock is
        // ahead; that is less than a flush takes.
        const leadMs = Math.min(tookMs, MAX_LEAD_MS);
        const above = Math.max(
          timeScale.readingAt(timeScale.timeOf(mark) + leadMs),
          timeScale.readingAt(Math.floor(this.clock.now()) + leadMs + ON_ITS_WAY_MS),
        );
        // A node judges the mark by its wall clock, which may lie far behind the readings that it has seen.
        const walls = [this.clock.now(), ...told.map(({ wallOffset }) => wallOffset + this.clock.elapsed())];
        const furthest = this.hlc.furthest(Math.floor(Math.min(slowest, ...walls)));
        done(Math.max(mark, Math.min(above, furthest)));
      });
    }
  }

  /** Judges a mark as the peer's `HybridClock.observe` will, with the latest time that its clock may show. */
  private wouldRefuse({ reading, wallOffset }: ToldClocks, mark: number): boolean {
    const wallMs = Math.ceil(wallOffset + this.clock.elapsed()) + TOLD_WITHIN_MS;
    return mark > reading && this.hlc.isTooFarAhead(mark, wallMs);
  }

  /**
   * Returns this node's clock reading for a flushing node. Unless `name` is empty, it adds the wall clock,
   * and pauses local writes until that flush's mark arrives or the pause times out.
   */
  tellClock(name: string): string {
    if (name === '') return JSON.stringify(this.aboveAll());
    this.pause.begin(name, PAUSE_MS, (done) => this.askFlusher(name, done));
    return JSON.stringify([this.aboveAll(), Math.floor(this.clock.now())]);
  }

  /**
   * Applies the marks of a flush for which writes were paused, and resumes the writes. An empty list means
   * that the flush was cancelled. `done` gets an error if the pause had already ended.
   */
  raisePaused(name: string, marks: readonly number[], done: (f: Failure) => void): void {
    const isInTime = this.pause.has(name);
    this.raise(marks, (failure) => done(failure ?? (isInTime ? null : TOO_LATE)));
    this.pause.end(name);
  }

  /**
   * Returns a timestamp at least as high as any write that this node has acknowledged. It does not advance
   * the hybrid clock, so a wrong wall clock has no lasting effect.
   */
  aboveAll(): number {
    return Math.max(this.hlc.timeScale.readingAt(this.clock.now()), this.hlc.highest);
  }

  /**
   * Raises the local flush marks to the given ones. `done` gets null once they are on disk, or an error
   * reply.
   */
  raise(marks: readonly number[], done: (f: Failure) => void): void {
    const now = this.clock.now();
    if (marks.some((mark) => mark > 0 && !this.hlc.observe(mark, now))) return done(TOO_FAR_AHEAD);
    const raised = this.marks.raise(marks);
    if (raised.length > 0) {
      for (const db of raised) this.store.readmit(db, this.marks.all[db]);
      this.store.tap?.flushed(raised);
      this.save();
      this.flushed(raised);
      // Forward the marks to all peers, including new members that the flushing node does not know yet and
      // that might gain slots. They must go ahead of this node's next vote: a leader without them would
      // take the flushed record for a missing one, and build on an older record of its own.
      if (this.node.ready) this.spreader.tellAll();
      else this.spreader.hurry();
    } else if (this.saveError !== null) this.save();
    this.store.whenSettled((later) => {
      const error = later ?? this.saveError;
      done(
        error === null
          ? null
          : `MISCONF Errors writing to disk: ${error.message}; a restart may undo the flush`,
      );
    });
  }

  private save(): void {
    // Later votes and records rest on the marks. If the disk kept those alone, this node would judge
    // proposals without the marks after a restart, and could drop a chosen one.
    this.store.putUntilLogged(FLUSH_ROW, jsonRow(this.marks.all));
    this.store.whenSettled((error) => {
      this.saveError = error;
    });
  }

  private flushEverywhere(
    db: number | undefined,
    mark: number,
    peers: readonly number[],
    pause: AskedPause | null,
    done: (f: Failure) => void,
  ): void {
    if (!this.hlc.observe(mark, this.clock.now())) {
      if (pause !== null) this.cancel(pause);
      return done(NOTHING_FLUSHED);
    }
    const stored = storedDatabases(this.databases);
    const marks: number[] = Array(stored.at(-1)! + 1).fill(0);
    for (const one of db === undefined ? stored : [db]) marks[one] = mark;
    let left = peers.length + 1;
    let missed = 0;
    let ownFailure: Failure = null;
    const one = (ok: boolean): void => {
      if (!ok) missed++;
      if (--left > 0) return;
      // Delay the reply if some nodes were unreachable. Until they get the mark, they serve flushed data and
      // their new writes can be flushed.
      if (missed === 0 && peers.length < this.node.topology.peers.length)
        this.clock.setTimer(PASSED_ON_MS, () => done(null));
      else if (missed === 0) done(null);
      else
        done(
          ownFailure ??
            `NOQUORUM ${missed} of the nodes did not confirm the flush, and may still hold the old keys: repeat the command to be sure, which also deletes keys written since`,
        );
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

  /** Lets the peers write again, which would otherwise wait `PAUSE_MS` for a mark that never comes. */
  private cancel({ name, peers }: AskedPause): void {
    for (const peer of peers) this.tellPaused(peer, name, [], () => {});
  }

  private tellPaused(peer: number, name: string, marks: readonly number[], done: CallDone): void {
    this.node.query(peer, Query.FlushPaused, `${name} ${JSON.stringify(marks)}`, done);
  }
}

const NOTHING_FLUSHED =
  'NOQUORUM the clocks of two nodes differ by more than max-clock-drift: check time synchronisation; nothing was flushed';
const TOO_LATE =
  'NOQUORUM the flush reached a node late, so keys that were written while it was under way may still exist: repeat the command to delete them too';
const TOO_FAR_AHEAD =
  'NOQUORUM a node refused the flush because the clocks differ by more than max-clock-drift; other nodes may have been flushed: check the clocks of all nodes, and repeat the command';
