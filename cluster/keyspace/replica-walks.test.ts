import { describe, expect, it } from 'vitest';
import type { StoreBench } from '../../storage/records/record-store.test-support.js';
import { SlotRanges } from '../consensus/index.js';
import { TICK_MS } from '../context/index.js';
import type { Clock } from '../environment.js';
import { membersOf, testProgress } from '../kit.test-support.js';
import { Topology } from '../ring/topology.js';
import { Forwarder } from '../rpc/forwarder.js';
import type { PeerCallCallback } from '../rpc/peer-calls.js';
import type { PeerQueryService } from '../rpc/peers.js';
import { ReplicaStoreBench } from '../versions/replica-store.test-support.js';
import { UnsweptExpiredKeyCounter } from './expired-keys.js';
import { KeyspaceQuery, SLOTS_MOVED_ANSWER } from './keyspace-questions.js';
import { LocalKeyspace } from './local-keyspace.js';
import { OneReplicaKeyspaceReader } from './replica-walks.js';
import { StaleReplicas } from './stale-replicas.js';

const NOW = Date.UTC(2026, 0, 1);

function keyspaceOf(
  { store, counts }: StoreBench,
  node: PeerQueryService,
  elapsed: () => number,
): OneReplicaKeyspaceReader {
  const clock = { now: () => NOW, elapsed } as Clock;
  const recounter = {
    known: false,
    isRight: false,
    isMiscounted: () => false,
    miscountedIn: () => [],
    whenCounted: (run: () => void) => run(),
  };
  const expired = new UnsweptExpiredKeyCounter(store, counts, () => 0);
  const local = new LocalKeyspace(store, counts, recounter, expired, clock, undefined, () => {});
  const context = { clock, random: { next: () => 0 }, progress: testProgress(() => clock.elapsed()) };
  return new OneReplicaKeyspaceReader(node, local, new StaleReplicas(() => ({ cutFrom: () => [] })), context);
}

/** The counters say one key for each slot, but the doubted slot has two. The doubt comes with the count. */
function localWithWrongCounter(canRead: boolean, doubted = 5): LocalKeyspace {
  const slots: number[] = [];
  const counted = {
    miscountedIn: () => slots,
    whenCounted: (run: () => void) => {
      slots[0] = doubted;
      run();
    },
  };
  const reads = {
    size: (_db, slots, done) => done(slots.length, true),
    scan: (_request, done) => (canRead ? done(null, 0, ['a', 'b']) : done('ERR read failed', 0, [])),
  } satisfies Partial<LocalKeyspace>;
  return Object.assign(Object.create(LocalKeyspace.prototype), { counted }, reads);
}

it('a count does not return to an unreadable disk, however late the other replicas answer', () => {
  const topology = new Topology(membersOf(3), 0, 2, 8);
  for (const peer of [1, 2]) topology.setAlive(peer, true);
  let now = 0;
  const questions: PeerCallCallback[] = [];
  const query = (_peer: number, _kind: number, _payload: string, done: PeerCallCallback) =>
    questions.push(done);
  const keyspace = new OneReplicaKeyspaceReader(
    { topology, query, ready: true } as unknown as PeerQueryService,
    localWithWrongCounter(false, topology.isReplica.indexOf(1)),
    new StaleReplicas(() => ({ cutFrom: () => [] })),
    { clock: { elapsed: () => now } as Clock, random: { next: () => 0 }, progress: testProgress(() => now) },
  );
  const failures: unknown[] = [];
  keyspace.size(0, (failure) => failures.push(failure));
  for (let round = 0; round < 2; round++) {
    now += 1500;
    for (const answer of questions.splice(0)) answer('1', null);
  }
  expect(failures).toEqual([null]);
});

describe('a replica with a wrong counter in slot 5', () => {
  /** The other replica counts seven keys. */
  function walks({ canRead = true, hasPeer = true }) {
    const topology = new Topology(membersOf(2), 0, 2, 8);
    topology.setAlive(1, hasPeer);
    const query = (_peer: number, kind: number, _payload: string, done: PeerCallCallback): void =>
      done(kind === KeyspaceQuery.Scan ? '[0,["theirs"]]' : '7', null);
    const local = localWithWrongCounter(canRead);
    const clock = { now: () => NOW, elapsed: () => 0 } as Clock;
    const keyspace = new OneReplicaKeyspaceReader(
      { topology, query, ready: true } as unknown as PeerQueryService,
      local,
      new StaleReplicas(() => ({ cutFrom: () => [] })),
      { clock, random: { next: () => 0 }, progress: testProgress(() => 0) },
    );
    const told: unknown[] = [];
    return {
      size: () => {
        keyspace.size(0, (failure, keys) => told.push(failure ?? keys), SlotRanges.between(4, 7).marks);
        return told;
      },
      scan: () => {
        keyspace.scan(0, 0, 1, (failure, _, keys) => told.push(failure ?? keys));
        return told;
      },
      answer: () => {
        keyspace.answer(KeyspaceQuery.Size, '[0,4,5,6]', (answer) => told.push(answer));
        return told;
      },
    };
  }

  it('counts the keys of that slot by their names, also for a peer', () => {
    expect(walks({}).size()).toEqual([4]);
    expect(walks({}).answer()).toEqual(['4']);
  });

  it('asks another replica if it cannot read its disk', () => {
    expect(walks({ canRead: false }).size()).toEqual([7]);
    expect(walks({ canRead: false }).scan()).toEqual([['theirs']]);
  });

  it('tells no number if it cannot read its disk, and has no other replica to ask', () => {
    expect(walks({ canRead: false, hasPeer: false }).size()).toEqual([expect.stringMatching(/^NOQUORUM/)]);
    expect(walks({ canRead: false }).answer()).toEqual(['']);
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
    const query = (_peer: number, kind: number, _payload: string, done: PeerCallCallback): void => {
      if (now < learnsAt) done(SLOTS_MOVED_ANSWER, null);
      else done(kind === KeyspaceQuery.Scan ? '[0,["key"]]' : '1', null);
    };
    const node = { topology, forwarder, query } as unknown as PeerQueryService;
    const keyspace = keyspaceOf(new ReplicaStoreBench(), node, () => now);
    const told = { scan: '', size: '' };
    const slot = topology.isReplica.indexOf(0);
    keyspace.scan(0, slot * 2 ** 32, 10, (failure, _, [found]) => {
      told.scan = `${now} ${failure ?? found}`;
    });
    const counted = (failure: string | null, size: number): void => {
      told.size = `${now} ${failure ?? size}`;
    };
    keyspace.size(0, counted, SlotRanges.between(slot, slot + 1).marks);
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
