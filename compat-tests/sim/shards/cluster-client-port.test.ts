import { describe, expect, it } from 'vitest';
import { slotOf } from '../../../cluster/ring/index.js';
import { ClientLink, type Reply } from '../commands/client-link.js';
import { grow } from '../growth/cut-scenes.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { topologyOf } from './scenes.js';

const PORT = 6380;
const KEYS = Array.from({ length: 120 }, (_, i) => `key:${i}`).sort();

/** The scene that the running test has made. */
let current: Scene;

class Client extends ClientLink {
  readonly heard: Reply[][] = [];
  override onMessage = (message: Reply): void => void this.heard.push(message as Reply[]);

  constructor(node: SimNode, isOnClusterPort = true) {
    super(node, 'QUORUM', isOnClusterPort);
  }

  ask(...argv: string[]): Reply {
    return this.pipeline(argv)[0];
  }

  pipeline(...commands: string[][]): Reply[] {
    let replies: Reply[] | undefined;
    this.send(commands, (all) => {
      replies = all.map((one) => (one instanceof Error ? one.message : one));
    });
    current.world.runUntil(() => replies !== undefined);
    return replies!;
  }

  /** Returns once the node has seen the connection, and has answered all of its greeting. */
  connected(): this {
    this.ask('PING');
    return this;
  }

  page(cursor: string): [cursor: string, keys: string[]] {
    return this.ask('SCAN', cursor, 'COUNT', '2') as [string, string[]];
  }

  scan(from = '0'): string[] {
    const [next, keys] = this.page(from);
    return next === '0' ? keys : [...keys, ...this.scan(next)];
  }
}

class Scene extends ThreeNodes {
  constructor(sharding: 'auto' | 'consensus' | 'dynamo' = 'consensus') {
    super(1, { sharding, sloppy: 'default', clusterClientPort: PORT });
    current = this;
    this.fill();
  }

  fill(): void {
    const replies = this.ask(this.first, 'SELECT 0', ...KEYS.map((key) => `SET ${key} v`));
    expect(replies).toMatch(/^(OK ?)+$/);
    this.world.runFor(100);
  }

  clients(): Client[] {
    return this.world.nodes.filter(({ instance }) => instance).map((node) => new Client(node));
  }

  keysOf(node: SimNode): string[] {
    const { masters, self } = topologyOf(node);
    return KEYS.filter((key) => masters[slotOf(key)] === self);
  }

  masterOf(key: string): SimNode {
    return this.world.nodes.find((node) => node.instance && this.keysOf(node).includes(key))!;
  }

  after(change: () => void): void {
    change();
    this.world.runFor(2 * NOTICED_MS);
  }
}

const movedTo = ({ address }: SimNode, key: string): string =>
  `MOVED ${slotOf(key)} ${address.split(':')[0]}:${PORT}`;
/** The first command of a `Client` arrives with its greeting, which would make it part of a pipeline. */
const askAlone = (node: SimNode, ...argv: string[]): Reply => new Client(node).connected().ask(...argv);
const distinct = (keys: string[]): string[] => [...new Set(keys)].sort();

describe.each(['auto', 'consensus', 'dynamo'] as const)('with sharding %s', (sharding) => {
  it('each master lists, counts and flushes its own keys, also while a node is dead', () => {
    const scene = new Scene(sharding);
    const check = (): void => {
      for (const client of scene.clients()) {
        // The followers of an unsharded cluster are replicas of all keys.
        const own = sharding === 'auto' ? KEYS : scene.keysOf(client.node);
        expect(client.scan().sort()).toEqual(own);
        expect([...(client.ask('KEYS', '*') as string[])].sort()).toEqual(own);
        expect(client.ask('DBSIZE')).toBe(own.length);
        expect(own.length > 0 ? own : [null]).toContain(client.ask('RANDOMKEY'));
      }
    };
    check();
    scene.after(() => scene.first.crash());
    check();
    let left = KEYS.length;
    for (const client of scene.clients()) {
      scene.after(() => expect(client.ask('FLUSHALL')).toBe('OK'));
      left = sharding === 'auto' ? 0 : left - scene.keysOf(client.node).length;
      expect(scene.ask(scene.second, 'SELECT 0', 'DBSIZE')).toBe(`OK ${left}`);
    }
    expect([left, scene.ask(scene.second, 'GET begun')]).toEqual([0, 'nil']);
  });

  it('an event comes once from its master and each replica, wherever the write runs', () => {
    const scene = new Scene(sharding);
    scene.ask(scene.first, 'CONFIG SET notify-keyspace-events E$');
    const [plain, masters] = [new Client(scene.third, false), scene.clients()];
    for (const client of [plain, ...masters]) client.ask('SUBSCRIBE', '__keyevent@0__:set');
    const heardBy = ({ heard }: Client): Reply[] =>
      heard
        .splice(0)
        .map(([, , key]) => key)
        .sort();
    const check = (): void => {
      scene.fill();
      expect(heardBy(plain)).toEqual(KEYS);
      for (const master of masters)
        expect(heardBy(master)).toEqual(sharding === 'auto' ? KEYS : scene.keysOf(master.node));
    };
    check();
    if (sharding === 'auto') scene.after(() => scene.putFirst(scene.second));
    else
      for (const topology of scene.world.nodes.map(topologyOf))
        topology.setPreferred(
          topology.members.findIndex(({ busAddress }) => busAddress === scene.second.address),
          true,
        );
    check();
    scene.after(() => scene.ask(scene.first, 'PUBLISH __keyevent@0__:set faked'));
    for (const master of masters) expect(heardBy(master)).toEqual(['faked']);
  });
});

describe('scans of all masters miss no key', () => {
  const changes: [string, (scene: Scene) => () => void][] = [
    [
      'a node joins',
      ({ world }) =>
        () =>
          grow(world, 1),
    ],
    [
      'a node returns',
      (scene) => {
        scene.after(() => scene.third.crash());
        return () => scene.third.start();
      },
    ],
  ];

  it.each(changes)('if %s between their calls', (_, prepare) => {
    const scene = new Scene();
    const change = prepare(scene);
    const begun = scene.clients().map((client) => ({ node: client.node, page: client.page('0') }));
    scene.after(change);
    const found = begun.flatMap(({ node, page }) => [...page[1], ...new Client(node).scan(page[0])]);
    expect(distinct(found)).toEqual(KEYS);
    expect(
      scene
        .clients()
        .flatMap((client) => client.scan())
        .sort(),
    ).toEqual(KEYS);
  });

  it.each(changes)('if %s after the program has connected to its masters', (_, prepare) => {
    const scene = new Scene();
    const change = prepare(scene);
    const clients = scene.clients();
    for (const client of clients) client.ask('PING');
    scene.after(change);
    expect(distinct(clients.flatMap((client) => client.scan()))).toEqual(KEYS);
    for (const client of clients) expect(client.scan().sort()).toEqual(scene.keysOf(client.node));
  });

  it.each([1, 2])('if the program skips %i masters that have vanished', (count) => {
    const scene = new Scene();
    const client = new Client(scene.first);
    const found: string[] = [];
    let cursor = '0';
    for (const node of [scene.second, scene.third].slice(0, count)) {
      for (let i = 0; i < 8; i++) {
        const [next, keys] = client.page(cursor);
        found.push(...keys);
        cursor = next;
      }
      scene.after(() => node.crash());
      scene.after(() => node.start());
    }
    expect(
      distinct([...found, ...client.scan(cursor), ...(count === 1 ? scene.keysOf(scene.third) : [])]),
    ).toEqual(KEYS);
  });

  it('if the leader restarts between their calls, and leads nothing afterwards', () => {
    const scene = new Scene('auto');
    const [cursor, keys] = new Client(scene.first).page('0');
    scene.after(() => scene.first.crash());
    scene.after(() => scene.first.start());
    expect(scene.keysOf(scene.first)).toEqual([]);
    expect([...keys, ...new Client(scene.first).scan(cursor)].sort()).toEqual(KEYS);
  });
});

describe('when the lead moves', () => {
  it('blocked clients and subscribers of shard channels stay with the former leader', () => {
    const scene = new Scene('auto');
    const [subscriber, popped] = [new Client(scene.first), [] as Reply[]];
    subscriber.ask('SSUBSCRIBE', 'news');
    new Client(scene.first).send([['BLPOP', 'jobs', '0']], ([reply]) => popped.push(String(reply)));
    scene.world.runFor(100);
    scene.after(() => scene.putFirst(scene.second));
    scene.after(() => scene.ask(scene.third, 'SPUBLISH news hello', 'SELECT 0', 'RPUSH jobs one'));
    expect([subscriber.heard, popped]).toEqual([[['smessage', 'news', 'hello']], ['jobs,one']]);
  });

  it.each(['an older', 'a new'])('a flush on %s connection still deletes the keys that have moved', (age) => {
    const scene = new Scene('auto');
    const older = new Client(scene.first).connected();
    scene.after(() => scene.putFirst(scene.second));
    const client = age === 'a new' ? new Client(scene.first) : older;
    expect([client.ask('FLUSHALL'), new Client(scene.second).ask('DBSIZE')]).toEqual(['OK', 0]);
  });

  it('the former master redirects only once all nodes can know', () => {
    const scene = new Scene('auto');
    scene.putFirst(scene.second);
    scene.world.runFor(100);
    expect(askAlone(scene.first, 'GET', KEYS[0])).toBe('v');
    expect(new Client(scene.third).ask('GET', KEYS[0])).toBe(movedTo(scene.second, KEYS[0]));
    scene.world.runFor(1000);
    expect(askAlone(scene.first, 'GET', KEYS[0])).toBe(movedTo(scene.second, KEYS[0]));
  });
});

describe('when a node joins', () => {
  it('every client of a moved slot is told, except on the ordinary port', () => {
    const scene = new Scene();
    const keys = scene.keysOf(scene.first);
    const [client, subscriber, plain] = [true, true, false].map((is) => new Client(scene.first, is));
    // A slot may have a third master in the middle of the change.
    const popped = new Map<string, [reply: string, due: string]>();
    for (const key of keys) {
      for (const one of [subscriber, plain]) one.ask('SSUBSCRIBE', key);
      new Client(scene.first).send([['BLPOP', `{${key}}`, '0']], ([reply]) =>
        popped.set(key, [String(reply), `ReplyError: ${movedTo(scene.masterOf(key), key)}`]),
      );
    }
    scene.after(() => grow(scene.world, 1));
    const moved = keys.filter((key) => !scene.keysOf(scene.first).includes(key));
    const redirects = moved.map((key) => movedTo(scene.masterOf(key), key));
    expect(moved.length).toBeGreaterThan(0);
    expect(client.pipeline(...moved.map((key) => ['GET', key]))).toEqual(redirects);
    expect([...popped.keys()].sort()).toEqual(moved);
    for (const [reply, due] of popped.values()) expect(reply).toBe(due);
    expect(subscriber.heard.map(([kind, key]) => `${kind} ${key}`).sort()).toEqual(
      moved.map((key) => `sunsubscribe ${key}`).sort(),
    );
    expect(plain.heard).toEqual([]);
  });
});

describe.each(['auto', 'consensus', 'dynamo'] as const)('a former master with sharding %s', (sharding) => {
  interface Change {
    readonly scene: Scene;
    readonly former: SimNode;
    /** A key whose master was `former`. */
    readonly key: string;
    readonly old: Client;
  }

  /** The lead goes elsewhere with a handover, or with shards back to a node that returns. */
  function changed(): Change {
    const scene = new Scene(sharding);
    const [key] = scene.keysOf(scene.first);
    scene.after(() => scene.first.crash());
    const former = scene.masterOf(key);
    const old = new Client(former).connected();
    scene.after(() => scene.first.start());
    scene.after(() => sharding === 'auto' && scene.putFirst(scene.first));
    expect(scene.masterOf(key)).toBe(scene.first);
    return { scene, former, key, old };
  }

  function expectBatchesServed(node: SimNode, key: string): void {
    const pipeline = [
      ['SET', key, 'a'],
      ['APPEND', key, 'b'],
      ['GET', key],
    ];
    expect(new Client(node).connected().pipeline(...pipeline)).toEqual(['OK', 2, 'ab']);
    const client = new Client(node).connected();
    const steps = [['WATCH', key], ['GET', key], ['MULTI'], ['APPEND', key, 'c'], ['EXEC']];
    expect(steps.map((argv) => client.ask(...argv))).toEqual(['OK', 'ab', 'OK', 'QUEUED', [3]]);
  }

  it('serves its connections until they ask for the slots, and lists the keys for them', () => {
    const { scene, key, old } = changed();
    expect(old.ask('APPEND', key, '1')).toBe(2);
    expect(old.ask('EVAL', `return redis.call('get', '${key}')`, '0')).toBe('v1');
    expect(old.ask('KEYS', '*')).toContain(key);
    for (let i = 0; i < 2; i++) expect(old.scan()).toContain(key);
    old.ask('CLUSTER', 'SLOTS');
    expect(old.ask('APPEND', key, '2')).toBe(movedTo(scene.first, key));
  });

  it('serves the batches of a new connection, unless they would overtake a redirected command', () => {
    const { scene, former, key } = changed();
    expectBatchesServed(former, key);
    const [client, moved] = [new Client(former).connected(), movedTo(scene.first, key)];
    expect(client.ask('SET', key, 'old')).toBe(moved);
    expect(client.pipeline(['SET', key, 'new'], ['GET', key])).toEqual([moved, moved]);
  });

  it('serves batches after its own restart', () => {
    const { scene, former, key } = changed();
    former.crash();
    scene.after(() => former.start());
    expectBatchesServed(former, key);
    expect(askAlone(former, 'GET', key)).toBe(movedTo(scene.first, key));
  });
});

it('the masters have their own slots again after a rolling restart', () => {
  const scene = new Scene();
  const shares = (): string[][] => scene.world.nodes.map((node) => scene.keysOf(node));
  const before = shares();
  for (const node of scene.world.nodes) {
    scene.after(() => node.crash());
    for (const client of scene.clients()) client.ask('GET', scene.keysOf(client.node)[0]);
    scene.after(() => node.start());
  }
  expect(shares()).toEqual(before);
  expect(before).not.toContainEqual([]);
});

it('a client that cannot reach a master is served after some futile redirects', () => {
  const scene = new Scene();
  const [client, [key]] = [new Client(scene.second).connected(), scene.keysOf(scene.first)];
  const replies = Array.from({ length: 5 }, () => client.ask('APPEND', key, '1'));
  expect(replies).toEqual([...Array(4).fill(movedTo(scene.first, key)), 2]);
});

it('a follower that is cut off still names the other nodes, and gives no old value', () => {
  const scene = new Scene('auto');
  const client = new Client(scene.third);
  expect(client.pipeline(['READONLY'], ['GET', KEYS[0]])).toEqual(['OK', 'v']);
  scene.after(() => scene.isolate(scene.third));
  expect(client.ask('GET', KEYS[0])).toMatch(/^CLUSTERDOWN /);
  expect((client.ask('CLUSTER', 'SLOTS') as Reply[][])[0].slice(2)).toHaveLength(3);
});

it('a script that touches another slot of its master is told why it may not', () => {
  const scene = new Scene();
  const [key, other] = scene.keysOf(scene.first);
  const script = `#!lua flags=allow-cross-slot-keys\nreturn redis.call('del', '${other}')`;
  expect(askAlone(scene.first, 'EVAL', script, '1', key)).toMatch(
    /must share one slot, even with allow-cross/,
  );
});

it('a starting node names no ports before it knows those of the others', () => {
  const scene = new Scene();
  scene.after(() => scene.first.crash());
  scene.first.start();
  scene.world.runUntil(() => scene.first.instance?.node.ready === true);
  expect(String(new Client(scene.first).ask('CLUSTER', 'NODES')).match(/:\d+@/g)).toEqual(
    Array(3).fill(`:${PORT}@`),
  );
});

it('a script that scans page by page gets the keys of its master', () => {
  const scene = new Scene();
  const script =
    "local c, n = 0, 0 repeat local r = redis.call('scan', tostring(c), 'count', 3) c, n = tonumber(r[1]), n + #r[2] until c == 0 return n";
  expect(new Client(scene.first).ask('EVAL', script, '0')).toBe(scene.keysOf(scene.first).length);
});

it('a master that is cut off says that the cluster is down', () => {
  const scene = new Scene();
  scene.after(() => scene.isolate(scene.first));
  const client = new Client(scene.first);
  for (const argv of [['GET', 'k'], ['SET', 'k', 'v'], ['DBSIZE']])
    expect(client.ask(...argv)).toMatch(/^CLUSTERDOWN /);
  expect(client.ask('CLUSTER', 'INFO')).toContain('cluster_state:fail');
});

it('the state stays ok while only some shards have no majority', () => {
  const scene = new Scene();
  grow(scene.world, 2);
  const dead = scene.world.replicasOf('k').slice(0, 2);
  for (const node of dead) scene.after(() => node.crash());
  for (const client of scene.clients())
    expect(client.ask('CLUSTER', 'INFO')).toMatch(/cluster_state:ok.*cluster_slots_pfail:[1-9]/s);
});
