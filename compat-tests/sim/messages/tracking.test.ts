import { describe, expect, it } from 'vitest';
import { encode } from '../../harness/connection.js';
import { scenes } from '../../tracking/scenes.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import type { SimSocket } from '../commands/sim-socket.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import { SimWorld } from '../world/sim-world.js';

/** Longer than a peer's report of a change is ever held back, and than an expired key stays unswept. */
const QUIET_MS = 1500;

/** A connection that keeps every byte that it gets. */
class Actor {
  received = '';
  private socket: SimSocket | undefined;

  constructor(
    private readonly world: SimWorld,
    private readonly node: SimNode,
  ) {
    this.send(`SELECT ${COMMANDS_DB}`);
  }

  /** Sends commands in one chunk, and waits for their replies. */
  send(text: string): void {
    const before = this.received.length;
    const commands = `${text} ; ECHO over`.split(' ; ').map((command) => encode(command.split(' ')));
    this.use((socket) => socket.emit('data', Buffer.from(commands.join(''), 'latin1')));
    expect(this.world.runUntil(() => this.received.includes('over', before))).toBe(true);
  }

  use(work: (socket: SimSocket) => void): void {
    this.node.serve(
      ({ server }, _, served) => {
        this.socket ??= server!.connect((bytes) => {
          this.received += bytes.toString('latin1');
        });
        work(this.socket);
        served({ failure: null, dots: [], sights: [] });
      },
      () => {},
    );
  }
}

/** Plays a scene with `b` on one node and the others on another, and returns what each has got. */
function play(
  lines: readonly string[],
  world: SimWorld,
  [node, nodeOfB = node]: readonly SimNode[],
  pauseMs: number,
): string[][] {
  const actors = new Map<string, Actor>();
  for (const line of ['b> FLUSHALL', ...lines]) {
    const [name, text] = line.split('> ');
    if (!actors.has(name)) actors.set(name, new Actor(world, name === 'b' ? nodeOfB : node));
    actors.get(name)!.send(text);
    world.runFor(text.includes(' PX ') ? QUIET_MS : pauseMs);
  }
  world.runFor(QUIET_MS);
  for (const actor of actors.values()) actor.use((socket) => socket.destroy());
  return [...actors.values()].map(({ received }) =>
    received
      .replace(/%7\r\n.*?over|\$4\r\nover\r\n/gs, '')
      .replaceAll('\r\n', ' ')
      .split('>2'),
  );
}

const READS = ['GET k', 'GET l', 'MGET k l', 'LLEN q', "EVAL_RO return(redis.call('get','k')) 1 l"];
const WRITES = [
  ...['SET k 1', 'INCR k', 'DEL k', 'SET k 2 NX', 'MSET k 3 l 4', 'KV.AT SERIAL SET l 5'],
  "EVAL redis.call('get','k')return(redis.call('incr','k')) 1 l",
  "EVAL redis.call('incr','k')return(redis.call('get','k')) 0",
  'MULTI ; INCR k ; GET k ; GET l ; INCR l ; EXEC',
  'GET k ; INCR k ; GET k',
];

function randomScene(options: string): string[] {
  const random = new SimRandom(1);
  const lines = Array.from({ length: 120 }, () =>
    random.chance(0.5) ? `a> ${random.pick(READS)}` : `${random.pick(['a', 'b'])}> ${random.pick(WRITES)}`,
  );
  const last = ['a> MGET k l', 'b> RPUSH q 1 2', 'a> LLEN q', 'a> BLPOP q 0', 'a> SET e 1 PX 100 ; GET e'];
  return ['a> HELLO 3', `a> CLIENT TRACKING ${options}`, ...lines, ...last];
}

describe('tracking on three nodes sends what one node sends', () => {
  let worlds: { one: SimWorld; three: ThreeNodes } | undefined;
  function compare(lines: readonly string[], pauseMs: number): void {
    if (worlds === undefined) {
      const world = new SimWorld(1, 1, { servesCommands: true });
      world.form();
      worlds = { one: world, three: new ThreeNodes(1) };
    }
    const { world, first, second, third } = worlds.three;
    const due = play(lines, worlds.one, worlds.one.nodes, 20);
    expect(play(lines, world, [first, second], pauseMs), 'on the leader').toEqual(due);
    expect(play(lines, world, [second, third], pauseMs), 'on a follower').toEqual(due);
  }

  it.each(scenes.filter(({ lines }) => !/REDIRECT|CLIENT REPLY|SELECT/.test(lines)))('$what', ({ lines }) => {
    compare(
      lines
        .trim()
        .replace(/CLIENT (INFO|ID)/g, 'CLIENT GETREDIR')
        .split('\n'),
      20,
    );
  });

  it.each(['ON', 'ON NOLOOP', 'ON BCAST', 'ON BCAST NOLOOP'])('random commands with %s', (options) => {
    compare(randomScene(options), 20);
  });

  it('a read of a key that has expired, but is not swept yet', () => {
    compare(['a> HELLO 3', 'a> CLIENT TRACKING ON', 'b> PSETEX e 5 1', 'a> GET e'], 20);
  });

  it.each(['ON', 'ON NOLOOP'])('reads that overtake the reports of writes, with %s', (options) => {
    const round = ['b> INCR k', 'a> GET k', 'a> INCR k', 'a> GET k', 'b> INCR k', 'a> INCR k', 'a> GET k'];
    compare(['a> HELLO 3', `a> CLIENT TRACKING ${options}`, ...round, ...round, ...round], 0);
  });
});

it('a read that races with writes is never left stale', () => {
  const scene = new ThreeNodes(1);
  const { world } = scene;
  world.network.delay = () => 0.2 + world.random.below(4);
  const reader = new Actor(world, scene.second);
  reader.send('HELLO 3 ; CLIENT TRACKING ON NOLOOP ; SET k v0');
  const reads = ['GET k', 'KV.AT ONE GET k', 'MULTI ; GET k ; EXEC', 'SET k v0 ; GET k', READS[4]];
  for (let i = 1; i <= 100; i++) {
    const written = scene.send(world.random.pick(world.nodes), `SET k v${i}`);
    world.runFor(world.random.below(8));
    reader.send(world.random.pick(reads));
    written();
    world.runFor(50);
    const cached = reader.received.match(/v\d+|invalidate/g)!.at(-1);
    expect(['invalidate', scene.ask(scene.first, 'GET k')]).toContain(cached);
  }
});
