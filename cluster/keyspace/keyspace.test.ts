import { describe, expect, it } from 'vitest';
import type { StoreBench } from '../../storage/records/record-store.test-support.js';
import type { Clock } from '../environment.js';
import { membersOf, testProgress } from '../kit.test-support.js';
import { TICK_MS } from '../node-part.js';
import { WritePause } from '../replication/write-pause.js';
import { Topology } from '../ring/topology.js';
import { Forwarder } from '../rpc/forwarder.js';
import type { CallDone } from '../rpc/peer-calls.js';
import type { Peers } from '../rpc/peers.js';
import { FlushMarks } from '../versions/flush-marks.js';
import { HybridClock, hlcFromMs } from '../versions/hlc.js';
import { ReplicaStoreBench } from '../versions/replica-store.test-support.js';
import { ClusterKeyspace } from './keyspace.js';
import { MOVED, Query } from './keyspace-questions.js';

const NOW = Date.UTC(2026, 0, 1);

const ALONE = { topology: new Topology(membersOf(1), 0, 3, 8), isUp: () => true } as unknown as Peers;

function keyspaceOf(
  bench: StoreBench,
  hlc: HybridClock,
  marks: FlushMarks,
  node = ALONE,
  elapsed = () => 0,
): ClusterKeyspace {
  const clock = { now: () => NOW, elapsed } as Clock;
  const listener = { flushed: () => {}, unreadable: () => {} };
  const { store, counts } = bench;
  const recounter = { known: false, isRight: false, whenCounted: (run: () => void) => run() };
  return new ClusterKeyspace(
    node,
    {
      store,
      counts,
      marks,
      hlc,
      recounter,
      pause: new WritePause(
        clock,
        testProgress(() => 0),
      ),
      parts: {
        registers: { isCaughtUp: false, whenCurrent: (run) => run() },
        gossip: { cutFrom: () => [], factsOf: () => undefined },
        sweeper: { unsweptFrom: 0 },
      },
    },
    { clock, random: { next: () => 0 }, progress: testProgress(() => clock.elapsed()) },
    listener,
    1,
  );
}

describe('FLUSHALL', () => {
  it('does not say OK while its mark is not on the disk', () => {
    const marks = new FlushMarks(1);
    const bench = new ReplicaStoreBench((db, record) => marks.admit(db, record));
    const keyspace = keyspaceOf(bench, new HybridClock(0, () => 1000), marks);
    const ends: (string | null)[] = [];
    bench.writeFailure = new Error('the disk is full');
    keyspace.flush(undefined, (failure) => ends.push(failure));
    bench.settle();
    bench.writeFailure = null;
    keyspace.flush(undefined, (failure) => ends.push(failure));
    bench.settle();
    expect(ends).toEqual([expect.stringContaining('MISCONF Errors writing to disk: the disk is full'), null]);
  });

  it('does not void writes made after a restart, even if the clock was set back', () => {
    const mark = hlcFromMs(NOW + 5000);
    const hlc = new HybridClock(0, () => 1000);
    keyspaceOf(new ReplicaStoreBench(), hlc, new FlushMarks(1, [mark]));
    expect(hlc.next(NOW, 0)).toBeGreaterThan(mark);
  });
});

describe('a replica that does not yet know the ring of a request', () => {
  /** When, and how, SCAN and DBSIZE end for a client of another node, if it learns after so many ms. */
  function ends(learnsAt: number): { scan: string; size: string } {
    let now = 0;
    const topology = new Topology(membersOf(2), 0, 1, 8);
    topology.setAlive(1, true);
    const forwarder = new Forwarder(
      () => topology,
      () => {},
      () => now,
      () => 2000,
      testProgress(() => now),
      { ofClient: () => 0 },
      { count: () => {} },
      () => {},
    );
    forwarder.tick(now);
    const query = (_peer: number, kind: number, _payload: string, done: CallDone): void => {
      if (now < learnsAt) done(MOVED, null);
      else done(kind === Query.Scan ? '[0,["key"]]' : '1', null);
    };
    const node = { topology, forwarder, query } as unknown as Peers;
    const hlc = new HybridClock(0, () => 1000);
    const keyspace = keyspaceOf(new ReplicaStoreBench(), hlc, new FlushMarks(1), node, () => now);
    const told = { scan: '', size: '' };
    const slot = topology.isReplica.indexOf(0);
    keyspace.scan(0, slot * 2 ** 32, 10, (failure, _, [found]) => {
      told.scan = `${now} ${failure ?? found.key}`;
    });
    keyspace.slotSize(0, slot, (failure, size) => {
      told.size = `${now} ${failure ?? size}`;
    });
    for (; now < 5000; now += TICK_MS) forwarder.tick(now);
    return told;
  }

  it("is asked again soon, even if the asker's ring stays the same", () => {
    expect(ends(120)).toEqual({ scan: '150 key', size: '150 1' });
  });

  it('is given up after 2 s', () => {
    const told = ends(Number.POSITIVE_INFINITY);
    expect(told.scan).toMatch(/^2000 NOQUORUM no replica of slot/);
    expect(told.size).toMatch(/^2000 NOQUORUM a replica did not answer/);
  });
});
