// Directed runs in which the short way must decline a read, or must count it. Each returns its violations.
import { ClientLink, type Reply } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { LeaseScene } from '../read-lease/scenes.js';
import { commandsOf } from '../service/link-client.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

/** Three nodes that have cached `k`, and a client of each node that has nothing under way. */
export class ShortScene extends LeaseScene {
  readonly pushes: Reply[] = [];
  private readonly links = new Map<SimNode, ClientLink>();

  constructor(...parameters: ConstructorParameters<typeof LeaseScene>) {
    super(...parameters);
    this.ask(this.first, 'SET k old');
    this.read(this.first, 200);
  }

  /** Sends commands, which are separated by semicolons, in one chunk. */
  say(node: SimNode, text: string): string {
    if (!this.links.has(node)) {
      this.links.set(
        node,
        Object.assign(new ClientLink(node), { onMessage: (one: Reply) => this.pushes.push(one) }),
      );
      this.say(node, 'PING');
    }
    let replies: readonly Reply[] | undefined;
    this.links.get(node)!.send(commandsOf(text), (all) => {
      replies = all;
    });
    this.world.runUntil(() => replies !== undefined);
    return (replies ?? [])
      .map((one) => (one instanceof Error ? one.message.split(' ')[0] : String(one)))
      .join(' ');
  }

  /** Returns how many of the commands took the short way. */
  short(node: SimNode, text: string): number {
    const { counters } = node.instance!.node.coordinator;
    const before = counters.shortReads;
    this.say(node, text);
    return counters.shortReads - before;
  }

  /** Returns all that the leader writes to a new connection that sends these lines. */
  bytesFor(...lines: string[]): string {
    const heard: Buffer[] = [];
    this.first
      .instance!.server!.connect((bytes) => heard.push(bytes))
      .emit('data', Buffer.from(`${lines.join('\r\n')}\r\n`));
    this.world.runFor(10);
    return heard.join('');
  }

  check(node: SimNode, text: string, due: string): void {
    this.expect(text, this.say(node, text), due);
  }

  /** Makes the second node deaf to proposals and their records, although it still hears all else. */
  deafen(): void {
    const { assembly, node } = this.second.instance!;
    assembly.registers.onMessage = () => true;
    Object.assign(node.replica, { onWrite: () => true, onHint: () => true });
  }
}

const sceneOf =
  (play: (scene: ShortScene) => void, settings: ConstructorParameters<typeof LeaseScene>[1] = {}) =>
  (seed: number): readonly string[] => {
    const scene = new ShortScene(seed, settings);
    play(scene);
    return scene.violations;
  };

export const rightsChange = sceneOf((scene) => {
  scene.check(scene.first, 'ACL SETUSER u on nopass +@all ~*; AUTH u x; GET k', 'OK OK old');
  scene.check(scene.first, 'ACL SETUSER u resetkeys; GET k', 'OK NOPERM');
  scene.check(scene.first, 'GET k', 'NOPERM');
});

export const insideMulti = sceneOf((scene) =>
  scene.check(scene.first, 'MULTI; GET k; EXEC', 'OK QUEUED old'),
);

export const trackedRead = sceneOf((scene) => {
  const { first, second, pushes, world } = scene;
  const [id] = scene.say(second, 'CLIENT ID; SUBSCRIBE __redis__:invalidate').split(' ');
  scene.ask(second, `CLIENT TRACKING ON REDIRECT ${id} OPTIN`, 'CLIENT CACHING yes', 'GET k', 'GET begun');
  scene.ask(first, 'SET begun 2', 'SET k new');
  world.runFor(500);
  scene.expect('the invalidations', String(pushes), 'message,__redis__:invalidate,k');
});

export const skippedReply = sceneOf((scene) =>
  scene.expect('the replies', scene.bytesFor('CLIENT REPLY SKIP', 'ECHO a', 'ECHO b'), '$1\r\nb\r\n'),
);

export const resp3 = sceneOf((scene) =>
  scene.expect('a null', scene.bytesFor('HELLO 3', 'GET none').slice(-3), '_\r\n'),
);

export const monitored = sceneOf((scene) => {
  scene.say(scene.first, 'MONITOR');
  scene.ask(scene.first, 'GET k');
  scene.world.runFor(10);
  scene.expect('the last line', String(scene.pushes.at(-1)).slice(-9), '"GET" "k"');
});

export const pausedClients = sceneOf((scene) => {
  const begunAt = scene.world.queue.now;
  scene.check(scene.first, 'CLIENT PAUSE 100; GET k', 'OK old');
  scene.expect('a wait for the pause', `${scene.world.queue.now - begunAt >= 99}`, 'true');
});

export const levelAll = sceneOf((scene) => {
  scene.isolate(scene.third);
  scene.check(scene.first, 'KV.CONSISTENCY READ ALL; GET k', 'OK NOQUORUM');
});

export const redirected = sceneOf((scene) => {
  const replies = scene.world.nodes.map((node) => scene.say(node, 'CONFIG SET cluster-redirects yes; GET k'));
  scene.expect('the three nodes', replies.sort().join(), 'OK MOVED,OK MOVED,OK old');
});

export const behindWrite = sceneOf((scene) =>
  scene.check(scene.first, 'GET k; SET k new; GET k', 'old OK new'),
);

/** `GET k k` lacks a short row, and the user may not read `secret`: both interrupt the reads around them. */
export const interruptedPipeline = sceneOf((scene) => {
  scene.ask(scene.first, 'ACL SETUSER u on nopass +@all ~k');
  for (const node of [scene.first, scene.second]) {
    scene.check(node, 'AUTH u x', 'OK');
    for (let place = 0; place < 20; place++) {
      const steps = Array.from({ length: 20 }, (_, i) => (i % 2 ? ['GET k', 'old'] : [`ECHO ${i}`, `${i}`]));
      steps[place] = place % 3 ? ['GET secret', 'NOPERM'] : ['GET k k', 'ERR'];
      scene.check(node, steps.map(([text]) => text).join('; '), steps.map(([, due]) => due).join(' '));
    }
  }
});

export const evictedEntry = sceneOf((scene) => {
  const { first, world } = scene;
  scene.check(first, 'GET k', 'old');
  const { cache } = first.instance!.assembly.store;
  cache.pack(cache.size);
  scene.ask(first, 'SET k new');
  world.runFor(10);
  scene.check(first, 'GET k', 'new');
});

export const missedRound = sceneOf((scene) => {
  scene.deafen();
  scene.ask(scene.first, 'SET k new');
  scene.check(scene.second, 'GET k', 'new');
});

export const missedFlush = sceneOf((scene) => {
  scene.second.instance!.assembly.records.marks.raise = () => [];
  scene.check(scene.first, 'FLUSHALL', 'OK');
  scene.check(scene.second, 'GET k; GET k', 'null null');
});

/** The follower's clock is ahead, so a key or a field has expired only there. */
export const expiryAtFollower = (write: string, read: string): ReturnType<typeof sceneOf> =>
  sceneOf((scene) => {
    scene.ask(scene.first, ...write.split('; '));
    scene.world.runFor(20);
    const { server } = scene.second.instance!.server!.frontend;
    const { nowMs } = server;
    server.nowMs = () => nowMs() + 300;
    scene.check(scene.second, read, 'alive');
  });

export const frozenLeader = sceneOf((scene) => {
  scene.first.freeze();
  const begunAt = scene.world.queue.now;
  scene.check(scene.second, 'GET k', 'old');
  scene.expect('a read within 200 ms', `${scene.world.queue.now - begunAt < 200}`, 'true');
});

export const siblings = sceneOf((scene) => {
  scene.ask(scene.first, 'KV.PUT cart  book', 'KV.PUT cart  pen');
  scene.expect('short reads of siblings', `${scene.short(scene.first, 'GET cart')}`, '0');
});

export const hotKey = sceneOf((scene) => {
  scene.ask(scene.first, 'SET hot 1');
  for (let i = 0; i < 5; i++) scene.say(scene.first, Array(100).fill('GET hot').join('; '));
  scene.first.instance!.server!.frontend.sample();
  scene.expect('a hot key', `${scene.say(scene.first, 'KV.HOTKEYS').includes('hot')}`, 'true');
});

export const usedKey = sceneOf((scene) => {
  for (const { eviction } of scene.world.nodes)
    Object.assign(eviction, { maxmemory: 1e9, maxmemoryPolicy: 'allkeys-lru' });
  scene.world.runFor(NOTICED_MS);
  scene.ask(scene.first, 'SET used 1');
  scene.read(scene.first, 2 * NOTICED_MS);
  scene.check(scene.first, 'GET used', '1');
  scene.expect('a recent use', `${Number(scene.say(scene.first, 'OBJECT IDLETIME used')) < 2}`, 'true');
});

export const leadFollowsReaders = sceneOf(
  (scene) => {
    scene.read(scene.second, 10_000);
    scene.expect('leased reads at the readers', `${scene.leased(scene.second, ['GET k'])}`, '1');
  },
  { handoverMinWrites: 10 },
);

/**
 * A pipeline's replies are built a part at a time, so that the connection can yield and see a slow reader.
 */
export const longPipeline = sceneOf((scene) => {
  const { first } = scene;
  scene.ask(first, `SET long ${'x'.repeat(20_000)}`);
  const { node, server } = first.instance!;
  const before = node.coordinator.counters.shortReads;
  server!
    .connect(() => {})
    .emit('data', Buffer.from(`SELECT ${COMMANDS_DB}\r\n${'GET long\r\n'.repeat(500)}`));
  const built = node.coordinator.counters.shortReads - before;
  scene.expect('a part of the replies at once', `${built > 0 && built < 100}`, 'true');
});

/** Only the usual way counts a long reply's memory, loads pages, and sends the reply in parts. */
export const longValues = sceneOf((scene) => {
  const { first } = scene;
  const fields = Array.from({ length: 2000 }, (_, i) => `f${i} ${'v'.repeat(50)}`);
  scene.ask(first, `SET long ${'x'.repeat(20_000)}`, `HSET paged ${fields.join(' ')}`, 'HSET small f v');
  scene.read(first, 200);
  const reads = [
    'GET long',
    `MGET ${Array(20).fill('long').join(' ')}`,
    'HGET paged f1',
    'HRANDFIELD small -20000',
  ];
  scene.expect('the short reads', `${reads.map((read) => scene.short(first, read))}`, '1,0,0,0');
});

/** A majority of two proves nothing while a replica may have lost what it accepted. */
export const lostVotes = sceneOf((scene) => {
  const { second, third, world } = scene;
  scene.expect('short reads before', `${scene.short(second, 'GET k')}`, '1');
  third.crash();
  third.loseDisk();
  third.start();
  world.runUntil(() => second.instance!.node.topology.voteless.size > 0);
  scene.expect('short reads meanwhile', `${scene.short(second, 'GET k')}`, '0');
});
