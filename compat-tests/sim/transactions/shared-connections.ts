// Connections that many callers share send batches of reads and writes on many keys, beside transactions and
// walks. The seeded runs of `transactionPlan` have too few keys for their batches to borrow any reads.
import { ClientLink, type Command, errorIn, type Reply } from '../commands/client-link.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import { type CounterOperation, faultsOfCounterHistory } from './counter-history.js';
import { Across } from './scenes.js';

const RUN_MS = 3000;
const BATCHING_CLIENTS = 3;
const LONE_CLIENTS = 3;
/** A key falls out of use, and a new one comes, this often. Only a key that comes shows in a walk. */
const NEW_KEY_MS = 15;

interface Request {
  readonly commands: readonly Command[];
  effectsOf(reply: Reply): Pick<CounterOperation, 'wrote' | 'read'>;
}

const valuesOf = (keys: readonly string[], reply: Reply) =>
  keys.map((key, i) => [key, Number([reply].flat()[i])] as const);

const reading = (keys: readonly string[]): Request => ({
  commands: [[keys.length === 1 ? 'GET' : 'MGET', ...keys]],
  effectsOf: (reply) => ({ wrote: [], read: valuesOf(keys, reply) }),
});

const incrementing = (keys: readonly string[]): Request => {
  const commands = keys.map((key) => ['INCR', key]);
  return {
    commands: keys.length === 1 ? commands : [['MULTI'], ...commands, ['EXEC']],
    effectsOf: (reply) => ({ wrote: valuesOf(keys, reply), read: [] }),
  };
};

const walking = (keys: readonly string[]): Request => ({
  commands: [['KEYS', 'n*']],
  effectsOf: (reply) => {
    const found = new Set(reply as string[]);
    return { wrote: [], read: keys.map((key) => [key, Number(found.has(key)), found.has(key)] as const) };
  },
});

/** Returns the violations of one run. In every other seed a node crashes and comes back. */
export function sharedConnections(seed: number): readonly string[] {
  const scene = new Across(seed, 6);
  const { world } = scene;
  const { queue } = world;
  const random = new SimRandom(`shared connections ${seed}`);
  const keysInUse = random.pick([40, 100, 300]);
  const beganMs = queue.now;
  const history: CounterOperation[] = [];
  let running = 0;

  const firstKey = (): number => Math.floor((queue.now - beganMs) / NEW_KEY_MS);
  const someKeys = (count: number): string[] => [
    ...new Set(Array.from({ length: count }, () => `n${firstKey() + random.below(keysInUse)}`)),
  ];
  const batch = (): Request[] =>
    Array.from({ length: 2 + random.below(24) }, () =>
      random.chance(0.3) ? incrementing(someKeys(1)) : reading(someKeys(random.chance(0.1) ? 2 : 1)),
    );
  const lone = (): Request[] => {
    if (random.chance(0.03))
      return [walking(Array.from({ length: firstKey() + keysInUse }, (_, i) => `n${i}`))];
    return [random.pick([incrementing, reading])(someKeys(1 + random.below(4)))];
  };

  const work = (name: string, choose: () => Request[], last?: ClientLink): void => {
    if (queue.now >= beganMs + RUN_MS) return void running--;
    const link = last?.isOpen ? last : new ClientLink(random.pick(world.nodes));
    const [requests, sentMs] = [choose(), queue.now];
    const record = (replies: readonly Reply[]): void => {
      let follows: CounterOperation | undefined;
      let at = -1;
      for (const { commands, effectsOf } of requests) {
        at += commands.length;
        const text = `${name} ${commands.flat().join(' ')}`;
        const error = errorIn(replies[at]);
        if (error !== undefined && seed % 2 === 1) world.checker.violation(`${text} failed: ${error}`);
        if (error !== undefined) continue;
        follows = { text, beganMs: sentMs, endedMs: queue.now, follows, ...effectsOf(replies[at]) };
        history.push(follows);
      }
      queue.after(1 + random.below(30), () => work(name, choose, link));
    };
    link.send(
      requests.flatMap(({ commands }) => commands),
      record,
    );
  };

  world.network.delay = () => random.between(0.2, 2);
  for (const node of world.nodes) delayOrders(node, random);
  for (; running < BATCHING_CLIENTS + LONE_CLIENTS; running++)
    work(`client ${running}`, running < BATCHING_CLIENTS ? batch : lone);
  if (seed % 2 === 0) {
    const victim = random.pick(world.nodes);
    world.runFor(random.below(RUN_MS / 2));
    victim.crash();
    world.runFor(random.below(NOTICED_MS / 2));
    victim.start();
  }
  scene.expect('all clients end', String(world.runUntil(() => running === 0)), 'true');
  for (const { address, instance } of world.nodes)
    scene.expect(`the loans of ${address}`, String(instance!.assembly.reads.borrowed['loansBytes']), '0');
  return [...scene.violations, ...faultsOfCounterHistory(history)];
}

/** Leaves others the time to overtake a transaction between its storing and its order. */
function delayOrders({ instance }: SimNode, random: SimRandom): void {
  const { transactions } = instance!.assembly;
  const { send } = transactions;
  transactions.send = (shard, step, done) => {
    if (step.kind !== 'order' || random.chance(0.6)) return send(shard, step, done);
    instance!.node['context'].clock.setTimer(random.below(100), () => send(shard, step, done));
  };
}
