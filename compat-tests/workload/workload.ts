import { setTimeout as pause } from 'node:timers/promises';
import { IS_LONG } from '../harness/long.js';
import { RedisServer } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';
import type { Activity, Tagged } from './activity.js';
import { benchmark } from './benchmark.js';
import { blocking, KINDS_OF_WAITS } from './blocking.js';
import { Client } from './client.js';
import { counters } from './counters.js';
import { debits } from './debits.js';
import { expiry } from './expiry.js';
import { Jobs } from './jobs.js';
import { lock } from './lock.js';
import { Messages } from './messages.js';
import { Mirrored } from './mirrored.js';
import { Nodes, type Target } from './nodes.js';
import { pipelines } from './pipelines.js';
import { type Fate, type Referee, Session } from './session.js';
import { TYPES } from './types.js';

/**
 * Settings for tests that move slots, which would otherwise yield to everything else that the machine does.
 */
export const QUICK_MOVES = { 'stream-share': '100' };

/** Between two rounds a client rests for so long on average, ms, */
const REST_MS = 100;
/**
 * and so many times as long as its round took: on a busy machine the nodes need time for the procedure too.
 */
const REST_FACTOR = IS_LONG ? 5 : 15;
const LOOK_MS = 20;
const PROGRESS_WAIT_MS = 180_000;

/**
 * What may happen to a command. `calm`: nothing. `procedure`: its connection may end, and then it was not run
 * ("Planned stops" in docs/clients.md). `outage`: any error that tells the truth, and a connection may end
 * with the command in any state.
 */
type Weather = 'calm' | 'procedure' | 'outage';

export interface Options {
  /** Begins the names of its keys. */
  readonly name?: string;
  /** With `redis-benchmark`, which has fixed names for its keys and knows no TLS. */
  readonly benchmark?: boolean;
  /** The servers are unsharded and stay so: no key has a hash tag. */
  readonly unsharded?: boolean;
  /** Makes activities that run beside the usual ones. */
  readonly further?: (referee: Referee) => readonly Activity[];
}

/**
 * Clients that use every type and every way of working at all nodes, and know what the data must be. See
 * compat-tests/README.md.
 */
export class Workload implements Referee {
  private readonly nodes: Nodes;
  private activities: readonly Activity[] = [];
  private clients: readonly Client[] = [];
  private readonly rounds = new Map<Activity, number>();
  private readonly faults: string[] = [];
  private readonly counts = { answered: 0, errors: 0, lost: 0, checks: 0 };
  private weather: Weather = 'calm';
  /** Goes up when rounds that begin from then on have to be told from earlier ones. */
  private stage = 0;
  private readonly busy = new Set<Client>();
  private isPassing = false;
  private holds = 0;
  private isOver = false;

  private constructor(
    target: Target,
    private readonly redis: RedisServer,
  ) {
    this.nodes = new Nodes(target);
  }

  static async start(target: Target, options: Options = {}): Promise<Workload> {
    const workload = new Workload(target, await RedisServer.start());
    await workload.begin(options).catch(async (error) => {
      await workload.end();
      throw error;
    });
    return workload;
  }

  /**
   * Carries out a procedure under load. Before and after it every client must get through every node, and
   * then every node must have the right data.
   */
  async through<T>(procedure: () => Promise<T>): Promise<T> {
    // What came after one procedure is what comes before the next.
    if (this.counts.checks === 0) await this.passesEveryNode();
    const result = await this.in('procedure', procedure);
    await this.passesEveryNode();
    await this.check();
    return result;
  }

  /**
   * Commands may fail while `outage` runs, and until every client has got through every node that runs then.
   */
  despite(outage: () => Promise<unknown>): Promise<unknown> {
    return this.in('outage', outage);
  }

  /** No round is under way while `meanwhile` runs. */
  async held<T>(meanwhile: () => Promise<T>): Promise<T> {
    this.holds++;
    try {
      await this.waitFor(() => [...this.busy].map(shown), 'end their rounds');
      return await meanwhile();
    } finally {
      this.holds--;
    }
  }

  /** Throws unless every node gives what the clients were told. */
  async check(): Promise<void> {
    await this.held(async () => {
      for (const address of this.nodes.target.addresses()) {
        const session = await this.open(address);
        if (session === null) throw new Error(`${address} takes no connection`);
        for (const activity of this.activities)
          await activity.check(session).catch((error) => this.blame(activity, `read at ${address}`, error));
        session.abandon();
        this.throwFaults();
        this.counts.checks++;
      }
    });
  }

  /** What was done, in lines. */
  figures(): string {
    const { answered, errors, lost, checks } = this.counts;
    const own = this.activities.flatMap((one) => (one.figures ? `${one.name}: ${one.figures()}` : []));
    const failures = `${errors} errors in outages, ${lost} lost with a connection`;
    return [`${answered} commands answered, ${failures}, ${checks} checks of a node's data`, ...own].join(
      '\n',
    );
  }

  async end(): Promise<void> {
    this.isOver = true;
    this.nodes.close();
    await Promise.all(this.activities.map((activity) => activity.end?.()));
    await this.redis.stop();
  }

  answered(): void {
    this.counts.answered++;
  }

  failed(what: string): void {
    this.counts.errors++;
    if (this.weather !== 'outage') this.faults.push(`${this.weather}: ${what}`);
  }

  lost(what: string): Fate {
    this.counts.lost++;
    if (this.weather === 'calm') this.faults.push(`calm: the connection ended: ${what}`);
    return this.weather === 'procedure' ? 'refused' : 'unknown';
  }

  private async begin({
    name = 'work',
    benchmark: withBenchmark,
    unsharded,
    further,
  }: Options): Promise<void> {
    const { nodes } = this;
    const tagged: Tagged = (text) => (unsharded ? text : `{${text}}`);
    const redis = await this.redis.connect();
    const open = (address: string): Promise<Session | null> => this.open(address);
    this.activities = [
      ...Object.entries(TYPES).map(([type, work]) => new Mirrored(type, name, tagged, work, redis)),
      ...[counters, debits, lock, pipelines, expiry].map((make) => make(name, tagged)),
      ...Array.from({ length: KINDS_OF_WAITS }, (_, kind) => blocking(name, tagged, kind)),
      new Messages(name, open),
      new Jobs(name, tagged, nodes, this, () => this.weather === 'outage'),
      ...(withBenchmark ? [benchmark(nodes.target, this)] : []),
      ...(further?.(this) ?? []),
    ];
    await this.waitFor(
      () => nodes.target.addresses().filter((one) => !nodes.serving().includes(one)),
      'serve',
    );
    const session = (await open(nodes.serving()[0]))!;
    for (const activity of this.activities) await activity.begin?.(session);
    this.clients = this.activities
      .flatMap((activity) => Array<Activity>(activity.clients ?? 1).fill(activity))
      .map((activity, i) => new Client(activity, { serving: () => nodes.serving(), open }, i));
    for (const client of this.clients) void this.run(client);
  }

  private async open(address: string): Promise<Session | null> {
    const connection = await this.nodes.open(address);
    return connection && new Session(address, connection, this);
  }

  private async run(client: Client): Promise<void> {
    const { activity } = client;
    let restsUntil = 0;
    while (!this.isOver && this.faults.length === 0) {
      // On a busy machine those that are ahead would keep the others waiting.
      const isDue = this.isPassing ? this.isBehind(client) : performance.now() >= restsUntil;
      if (this.holds === 0 && (isDue || activity.isRestless)) {
        const began = performance.now();
        const number = (this.rounds.get(activity) ?? 0) + 1;
        this.rounds.set(activity, number);
        this.busy.add(client);
        await client
          .round(number, this.stage)
          .catch((error) => this.blame(activity, `at ${client.at}`, error));
        this.busy.delete(client);
        const now = performance.now();
        restsUntil = this.isPassing ? 0 : now + REST_FACTOR * (now - began) + 2 * REST_MS * Math.random();
      }
      await pause(LOOK_MS);
    }
  }

  private async in<T>(weather: Weather, happen: () => Promise<T>): Promise<T> {
    const before = this.weather;
    this.weather = weather;
    const result = await happen().catch((error) => {
      this.throwFaults();
      throw error;
    });
    // A client may have yet to notice what has happened.
    await (weather === 'outage' ? this.passesEveryNode() : this.held(async () => {}));
    this.weather = before;
    return result;
  }

  /**
   * Resolves when every client has begun and ended a round without an error at every node. `excused` names
   * activities that need not.
   */
  async passesEveryNode(excused: readonly string[] = []): Promise<void> {
    if (this.nodes.target.addresses().length === 0) throw new Error('no node runs');
    this.stage++;
    this.isPassing = true;
    const awaited = this.clients.filter(({ activity }) => !excused.includes(activity.name));
    await this.waitFor(
      () => awaited.filter((one) => this.isBehind(one)).map(shown),
      'get through every node',
    );
    this.isPassing = false;
  }

  private isBehind({ passed }: Client): boolean {
    return this.nodes.target.addresses().some((address) => passed.get(address) !== this.stage);
  }

  private async waitFor(laggards: () => readonly string[], what: string): Promise<void> {
    const isOver = (left: readonly string[]): boolean => left.length === 0 || this.faults.length > 0;
    await settles(laggards, isOver, PROGRESS_WAIT_MS, `all ${what}`);
    this.throwFaults();
  }

  private blame({ name }: Activity, where: string, { message }: Error): void {
    this.faults.push(`${name}, ${where}: ${message}`);
  }

  private throwFaults(): void {
    if (this.faults.length > 0) throw new Error(this.faults.join('\n'));
  }
}

function shown({ activity, at }: Client): string {
  return at === null ? activity.name : `${activity.name} at ${at}`;
}
