import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { EventQueue, ProcessClock } from '../../compat-tests/sim/world/sim-clock.js';
import { SimRandom } from '../../compat-tests/sim/world/sim-random.js';
import { LIST } from '../../storage/values/version-type.js';
import type { Topology } from '../ring/topology.js';
import type {
  BlockedClient,
  BlockingOutcome,
  CoordinatorPopCallback,
  CoordinatorPopRequest,
} from './blocked-client.js';
import { BlockedClients } from './blocked-clients.js';
import { type AwaitedKey, WaitQueues } from './wait-queues.js';

/**
 * Clients of one node that wait for elements of one list, which has a coordinator and, after a failover,
 * another.
 */

const KEY: AwaitedKey = { db: 0, slot: 7, key: 'jobs', type: LIST };
const NODE = 9;

class World {
  readonly events = new EventQueue();
  readonly random: SimRandom;
  readonly clock: ProcessClock;
  readonly list: string[] = [];
  readonly topology = { firstLive: new Uint16Array(16).fill(1), membershipVersion: 1 };
  readonly coordinators: Readonly<Record<number, WaitQueues>> = { 1: this.queues(1), 2: this.queues(2) };
  readonly clients: BlockedClients;
  /** Part of the calls that are lost on the way. */
  loss = 0;
  /** Every message takes so much longer, in ms. */
  lagMs = 0;
  /**
   * What the next visit that takes is told instead of being answered; it has taken an element all the same.
   */
  nextFailure: string | null = null;
  readonly visits: CoordinatorPopRequest[] = [];

  constructor(seed: number) {
    this.random = new SimRandom(seed);
    this.clock = new ProcessClock(
      this.events,
      () => 0,
      (error) => {
        throw error;
      },
    );
    const leave = (peer: number, id: number): void =>
      this.send(() => this.coordinators[peer].leave({ peer: NODE, id }));
    this.clients = new BlockedClients(this.clock, () => this.topology as unknown as Topology, leave);
    const tick = (): void => {
      this.events.after(50, tick);
      for (const queues of Object.values(this.coordinators)) queues.tick();
      this.clients.tick(this.events.now);
    };
    tick();
  }

  push(...elements: string[]): void {
    this.list.push(...elements);
    this.changed();
  }

  failover(): void {
    this.topology.firstLive.fill(2);
    this.topology.membershipVersion++;
  }

  run(ms: number): void {
    this.events.runUntil(this.events.now + ms);
  }

  wait(timeoutMs = 0, most = 1): Waiting {
    return new Waiting(this, timeoutMs, most);
  }

  visit(
    visit: CoordinatorPopRequest,
    most: number,
    take: (element: string) => void,
    done: CoordinatorPopCallback,
  ): void {
    const coordinator = this.topology.firstLive[KEY.slot];
    this.visits.push(visit);
    this.send(() => {
      const queues = this.coordinators[coordinator];
      const waiter = { peer: NODE, id: visit.id };
      if (visit.takes && queues.mayTake({ ...KEY, most }, waiter, this.list.length)) {
        queues.leave(waiter);
        const element = this.list.splice(0, most).join('');
        this.changed();
        const failure = this.nextFailure;
        this.nextFailure = null;
        return this.send(() => {
          if (failure === null) take(element);
          done(0, failure);
        });
      }
      const ticket = queues.join({ ...KEY, most }, null, waiter, visit.ticket);
      this.send(() => done(ticket, null));
    });
  }

  private changed(): void {
    for (const queues of Object.values(this.coordinators)) queues.changed(KEY, null);
  }

  private queues(peer: number): WaitQueues {
    const queues: WaitQueues = new WaitQueues({
      stockOf: () => ({ type: LIST, count: this.list.length }),
      call: ({ id }, slot) => {
        if (!this.random.chance(this.loss)) this.send(() => this.clients.called(peer, id, slot));
      },
      now: () => 1_000_000 + Math.floor(this.events.now),
      plan: () => this.events.defer(() => queues.flush()),
      watch: () => {},
    });
    return queues;
  }

  private send(arrives: () => void): void {
    this.events.after(this.lagMs + this.random.between(0.1, 3), arrives);
  }
}

class Waiting {
  got: string | null = null;
  ending: BlockingOutcome | null = null;
  readonly slots = [KEY.slot];
  readonly client: BlockedClient;

  constructor(
    private readonly world: World,
    readonly timeoutMs: number,
    private readonly most: number,
  ) {
    this.client = world.clients.add(this);
    this.client.go();
  }

  visit(visit: CoordinatorPopRequest, done: CoordinatorPopCallback): void {
    this.world.visit(visit, this.most, (element) => (this.got = element), done);
  }

  blocked(): void {}

  ended(how: BlockingOutcome): void {
    expect(this.ending).toBe(null);
    this.ending = how;
  }
}

function waiting(world: World, count: number): Waiting[] {
  return Array.from({ length: count }, () => {
    const one = world.wait();
    world.run(10);
    return one;
  });
}

it.each([1, 2, 3])('seed %i: clients are served in the order of their arrival', (seed) => {
  const world = new World(seed);
  const [a, b, c] = waiting(world, 3);
  world.push('1');
  // It comes while the first is on its way.
  const late = world.wait();
  world.run(20);
  expect([a.got, b.got, c.got, late.got]).toEqual(['1', null, null, null]);
  world.push('2', '3');
  world.run(20);
  expect([b.got, c.got].sort()).toEqual(['2', '3']);
  expect(late.ending).toBe(null);
});

it.each([1, 2, 3, 4, 5, 6])(
  'seed %i: a client that pops many elements leaves earlier clients their share',
  (seed) => {
    const world = new World(seed);
    const all = [1, 5, 1].map((most) => {
      const one = world.wait(0, most);
      world.run(10);
      return one;
    });
    world.push('1', '2', '3');
    const late = world.wait(0, 5);
    world.run(50);
    expect([...all, late].map(({ got }) => got)).toEqual(['1', '23', null, null]);
  },
);

it('one push wakes a thousand clients in small groups, and serves them all', () => {
  const world = new World(1);
  const all = Array.from({ length: 1000 }, () => world.wait());
  world.run(10);
  world.push(...all.map((_, i) => `${i}`));
  world.run(3);
  expect(world.visits.length - all.length).toBeLessThan(600);
  world.run(200);
  expect(new Set(all.map(({ got }) => got)).size).toBe(1000);
  expect(world.list).toEqual([]);
});

it('nothing is taken for a client that is gone, and the next one is served in its place', () => {
  const world = new World(1);
  const [gone, next] = waiting(world, 2);
  gone.client.end('gone');
  world.push('job');
  world.run(20);
  expect([gone.got, next.got]).toEqual([null, 'job']);
  expect(world.coordinators[1].size).toBe(0);
});

it('the first client gets the element though every pop takes seconds', () => {
  const world = new World(1);
  const all = waiting(world, 8);
  world.lagMs = 1300;
  world.push('job');
  world.run(5000);
  expect(all[0].got).toBe('job');
});

it('a blocked client keeps its place across a failover', () => {
  const world = new World(1);
  const all = waiting(world, 20);
  world.failover();
  world.run(200);
  for (const [i, one] of all.entries()) {
    world.push(`${i}`);
    world.run(20);
    expect(one.got).toBe(`${i}`);
  }
});

it('a client times out on time during a failover, and gets an element that was already popped', () => {
  const world = new World(1);
  const idle = world.wait(100);
  const served = world.wait(100);
  world.run(99);
  world.failover();
  expect(idle.ending).toBe(null);
  world.run(10);
  expect([idle.ending, served.ending]).toEqual(['timeout', 'timeout']);
  const late = world.wait(100);
  world.run(99.9);
  world.push('job');
  world.run(20);
  expect(late.got === 'job' ? late.ending : world.list).toEqual(late.got === 'job' ? 'served' : ['job']);
});

it('a pop that may have been applied ends in an error, and one that was not applied is retried', () => {
  const world = new World(1);
  const [doubtful] = waiting(world, 1);
  world.nextFailure =
    "NOQUORUM the key's coordinator was lost before it answered; the write may have been applied";
  world.push('perhaps');
  world.run(20);
  expect(doubtful.ending).toEqual({ error: expect.stringMatching(/^UNBLOCKED .* may have been taken$/) });
  const [patient] = waiting(world, 1);
  world.nextFailure = "NOQUORUM the key's coordinator is not reachable; the write was not applied";
  world.push('again');
  world.run(20);
  expect(patient.ending).toBe(null);
  world.push('there');
  world.run(2000);
  expect(patient.got).toBe('there');
});

it.each([1, 2, 3, 4])('seed %i: calls that are lost on the way keep nobody waiting for ever', (seed) => {
  const world = new World(seed);
  world.loss = 0.5;
  const all = waiting(world, 30);
  for (let i = 0; i < 30; i++) {
    world.push(`${i}`);
    world.run(world.random.between(0, 100));
    if (i === 15) world.failover();
  }
  world.run(600_000);
  expect(world.list).toEqual([]);
  expect(new Set(all.map(({ got }) => got)).size).toBe(30);
});

it('a blocked client costs only one check every five minutes', () => {
  const world = new World(1);
  waiting(world, 100);
  world.visits.length = 0;
  world.run(300_000);
  expect(world.visits.length).toBeGreaterThan(90);
  expect(world.visits.length).toBeLessThan(110);
  expect(world.visits.some(({ takes }) => takes)).toBe(false);
});

it('a long task during the first visit causes no second one', () => {
  const world = new World(1);
  world.lagMs = 500;
  world.wait();
  world.topology.membershipVersion++;
  world.run(3000);
  expect(world.visits).toHaveLength(1);
});

// A search through the client's places for each key would not end within the test's time.
it('a client that waits for very many keys regains its place in their queues', () => {
  const queues = new World(1).coordinators[1];
  for (const ticket of [0, 1])
    for (let i = 0; i < 150_000; i++)
      queues.join({ ...KEY, key: `${i}` }, null, { peer: NODE, id: 1 }, ticket);
  expect(queues.size).toBe(1);
});

it('frees the clients that came and went between two ticks', async () => {
  setFlagsFromString('--expose-gc');
  const world = new World(1);
  const command = { slots: [KEY.slot], timeoutMs: 0, visit: () => {}, blocked: () => {}, ended: () => {} };
  const passThrough = () => {
    const clients = Array.from({ length: 1000 }, () => world.clients.add(command));
    for (const client of clients) client.end('gone');
    return clients.map((client) => new WeakRef(client));
  };
  const ended = passThrough();
  world.run(100);
  await new Promise(setImmediate);
  runInNewContext('gc')();
  expect(ended.filter((one) => one.deref() !== undefined).length).toBeLessThan(10);
  expect(world.clients.size).toBe(0);
});
