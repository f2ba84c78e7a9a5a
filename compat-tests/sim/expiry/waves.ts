import { ClientLink, errorIn, type Reply } from '../commands/client-link.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import { CALM_MS, DOTS_MS, Expiring, LAYOUTS, type Layout } from './expiring.js';

const WAVES = 3;
const KEYS_PER_WAVE = 60;
/** The keys of a wave expire within so many ms. */
const SPREAD_MS = 2000;
const NOTICED_MS = 5000;

const ABSENCES: Readonly<Record<string, (node: SimNode, scene: Expiring) => void>> = {
  crash: (node) => node.crash(),
  'power loss': (node) => node.crash(true),
  partition: (node, scene) => scene.cut(node),
  freeze: (node) => node.freeze(),
};

const isHash = (key: string): boolean => key.startsWith('hash');
const write = (key: string, value: string): string =>
  isHash(key) ? `HSET ${key} ${value} ${value}` : `SET ${key} ${value}`;

/**
 * One seed of `--expiries`. In each wave keys get a value that lasts, and then an expiry, a renewal or a
 * deletion, which an absent node may miss. While they expire, clients write some anew, and a node may fail in
 * the middle of a round. No ended key may come back or keep a row, no other key may be lost, and without a
 * fault each expiry is one event.
 */
export class Waves {
  readonly scene: Expiring;
  acknowledged = 0;
  reads = 0;
  dropped = 0;
  private readonly random: SimRandom;
  private readonly expiries = new Map<string, number>();
  /** The value that each key must end with, or '' for none. A key leaves the map when a write of it fails. */
  private readonly due = new Map<string, string>();

  constructor(seed: number) {
    const random = new SimRandom(`expiries ${seed}`);
    const layouts = Object.keys(LAYOUTS) as Layout[];
    this.random = random;
    this.scene = new Expiring(seed, layouts[seed % layouts.length], {
      syncMode: 'always',
      repairIntervalSeconds: random.pick([0, 2, 600]),
      maxHintsBytes: random.pick([0, 1 << 20]),
      cacheBytes: random.pick([4096, 1 << 20]),
      commitLog: random.pick([null, { longBytes: 20_000, turnEveryMs: 500 }]),
      rests: random.chance(0.5),
    });
    const { world } = this.scene;
    const slowestMs = random.pick([2, 30]);
    world.network.delay = () => random.between(0.2, slowestMs);
    for (const node of world.nodes) {
      node.disk.delay = () => random.between(0.1, 5);
      node.skewMs = random.below(200);
    }
    for (let wave = 0; wave < WAVES; wave++) this.wave(wave);
    world.runFor(DOTS_MS);
    this.judgeKeys();
    for (const node of world.nodes) this.scene.send(node, 'KV.REPAIR');
    const ended = [...this.due.keys()].filter((key) => this.due.get(key) === '');
    for (let waits = 0; waits < 30 && this.scene.rows(ended) > 0; waits++) world.runFor(NOTICED_MS);
    this.scene.expect('the number of rows of ended keys', this.scene.rows(ended), 0);
    this.judgeKeys();
  }

  private wave(wave: number): void {
    const { scene, random } = this;
    const { world } = scene;
    const [absent, client] = random.shuffled(world.nodes);
    const keys = Array.from(
      { length: KEYS_PER_WAVE },
      (_, i) => `${random.pick(['hash', 'text'])}${wave}:${i}`,
    );
    for (const key of keys) this.due.set(key, 'old');
    for (const key of keys) this.send(client, key, write(key, 'old'), 'old');
    world.runFor(NOTICED_MS);
    const dueAt = scene.timeIn(3 * CALM_MS);
    const expiring = keys.slice(0, KEYS_PER_WAVE / 2).filter((key) => this.giveEnd(client, key, dueAt));
    world.runFor(NOTICED_MS);
    this.strike(absent);
    world.runFor(NOTICED_MS);
    for (const key of expiring.splice(0, 5)) this.send(client, key, `PERSIST ${key}`, 'old');
    expiring.push(...keys.slice(KEYS_PER_WAVE / 2).filter((key) => this.giveEnd(client, key, dueAt)));
    world.runFor(NOTICED_MS);
    const trouble = random.pick(['none', 'none', 'absent', 'in a round', 'in a round']);
    if (trouble !== 'absent') this.heal();
    scene.runTo(dueAt - 2000);
    scene.subscribe(client);
    scene.runTo(dueAt);
    const before = scene.dropped;
    for (const key of random.shuffled(expiring).slice(0, 10))
      world.queue.after(this.expiries.get(key)! - dueAt + random.between(10, 800), () =>
        this.send(client, key, write(key, 'anew'), 'anew'),
      );
    if (trouble === 'in a round') this.strikeInRound();
    scene.runTo(dueAt + SPREAD_MS + NOTICED_MS);
    this.dropped += Math.max(0, scene.dropped - before);
    // A coordinator that has missed an expiry cannot report it.
    if (trouble === 'none') this.judgeEvents(expiring.filter((key) => keys.indexOf(key) < KEYS_PER_WAVE / 2));
    this.heal();
  }

  /** Returns true if the key gets an expiry, and false if it is deleted. */
  private giveEnd(client: SimNode, key: string, dueAt: number): boolean {
    const expires = this.random.chance(0.85);
    const time = dueAt + this.random.below(SPREAD_MS);
    this.expiries.set(key, time);
    this.send(client, key, expires ? `PEXPIREAT ${key} ${time}` : `DEL ${key}`, '');
    return expires;
  }

  private send(node: SimNode, key: string, line: string, result: string): void {
    const link = new ClientLink(node);
    const isKnown = this.due.delete(key);
    link.send([line.split(' ')], (replies: Reply) => {
      link.close();
      if (errorIn(replies) !== undefined) return;
      this.acknowledged++;
      if (isKnown) this.due.set(key, result);
    });
  }

  private strike(node: SimNode): void {
    const { struck } = this.scene.world;
    const name = this.random.pick(Object.keys(ABSENCES));
    struck.set(name, (struck.get(name) ?? 0) + 1);
    ABSENCES[name](node, this.scene);
  }

  /** Strikes a moment after a round has begun, or as soon as the first replica has dropped its keys. */
  private strikeInRound(): void {
    const { scene, random } = this;
    const isEarly = random.chance(0.4);
    const progress = (): number =>
      scene.sum(({ expiryCollector, sweeper }) =>
        isEarly ? expiryCollector.counters.rounds : sweeper.counters.expired,
      );
    scene.world.runFor(random.below(SPREAD_MS));
    const before = progress();
    scene.creepUntil(() => progress() > before);
    scene.world.runFor(random.between(0, isEarly ? 20 : 3));
    this.strike(random.pick(scene.world.nodes));
  }

  private heal(): void {
    for (const node of this.scene.world.nodes) if (node.frozen) node.thaw();
    this.scene.heal();
  }

  private judgeEvents(keys: readonly string[]): void {
    const { scene } = this;
    for (const key of keys.filter((one) => this.due.has(one)))
      scene.expect(`the number of events of ${key}`, scene.events.filter((one) => one === key).length, 1);
  }

  private judgeKeys(): void {
    const { scene, random } = this;
    for (const [key, value] of this.due) {
      const read = `KV.AT ALL ${isHash(key) ? 'HKEYS' : 'GET'} ${key}`;
      scene.expect(key, `"${scene.send(random.pick(scene.world.nodes), read) ?? ''}"`, `"${value}"`);
      this.reads++;
    }
  }
}
