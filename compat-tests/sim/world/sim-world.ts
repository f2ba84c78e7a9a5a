import type { Log } from '../../../cluster/environment.js';
import { slotOf } from '../../../cluster/ring/slot.js';
import { hlcToMs } from '../../../cluster/versions/hlc.js';
import { fnv1a } from '../../../storage/values/writers.js';
import { Checker } from '../checks/checker.js';
import { Gauges } from '../checks/gauges.js';
import { RingWatch } from '../checks/ring-watch.js';
import { ServiceWatch } from '../checks/service-watch.js';
import { VoteWatch } from '../linearizability/vote-watch.js';
import { LossBudget } from './loss-budget.js';
import { Operator } from './operator.js';
import type { Setup } from './setup.js';
import type { Outcome, Request } from './sim-call.js';
import { EventQueue, WORLD_BEGINS } from './sim-clock.js';
import { type SimSettings, USUAL } from './sim-instance.js';
import { type NetworkObserver, SimNetwork } from './sim-network.js';
import { SimNode, type Surroundings } from './sim-node.js';
import { SimRandom } from './sim-random.js';
import { Timeline } from './timeline.js';

const FORM_WITHIN_MS = 30_000;
const LAST_TRIES = 5;
const BETWEEN_TRIES_MS = 3000;
const FAR_OFF_MS = 1000;
/** Average length of each freeze of a starved process, in ms. It then runs for a ninth of that time. */
const HELD_BACK_MS = 90;
/**
 * Time after a lost, duplicated or reordered message during which a malformed message is no violation, in ms.
 */
const AFTER_STRAYS_MS = 30_000;

/** A fault that makes a leader miss a flush. */
export interface MissedFlush {
  /** If true, only `FlushWitness` sends steps. Other writes would block the leader, or beat its proposal. */
  readonly isQuiet: boolean;
  /** Strikes the leader of the key, and returns it. Returns undefined if the fault is called off. */
  strike(key: string): SimNode | undefined;
  endSoon(): void;
}

export interface WorldOptions {
  /** The key whose timeline is recorded. */
  readonly traced?: string;
  /** Most machines that may lose data between two full repairs. See `LossBudget`. */
  readonly losses?: number;
  /**
   * True (the default) if losing an unsynced log can lose acknowledged writes. If false, any number of
   * machines may lose power.
   */
  readonly logsMatter?: boolean;
  /**
   * True if the run uses registers. Faults must then not make a node lose its Paxos votes without noticing.
   */
  readonly votesMatter?: boolean;
  /** Largest offset that a node's clock may have during the run, in ms. The checks allow for it. */
  readonly clocksOffMs?: number;
  /** Number of racks, to which machines are assigned in turn. 0 means no racks. */
  readonly racks?: number;
  /** The operator does not shrink the ring below this many members. */
  readonly leastMembers?: number;
  /** The operator does not grow the ring beyond this many members. */
  readonly mostMembers?: number;
  /** Replica counts (N) that the operator may switch to. */
  readonly replicaCounts?: readonly number[];
  /** If true, a machine that was removed as dead may start again. That is harmless with majority quorums. */
  readonly deadMayReturn?: boolean;
}

/** One simulated run: its nodes, network, clock and random numbers. */
export class SimWorld {
  readonly queue = new EventQueue();
  readonly random: SimRandom;
  readonly network: SimNetwork;
  readonly checker: Checker;
  readonly service: ServiceWatch;
  /** Machines that are ring members or are about to join. */
  readonly nodes: SimNode[] = [];
  /** Machines that have been retired from the cluster. */
  readonly gone: SimNode[] = [];
  readonly rings: RingWatch;
  readonly operator = new Operator(this);
  readonly settings: SimSettings;
  /** A hash of all events so far. Two runs of the same seed must give the same hash. */
  hash = 0;
  /** Errors that nodes have logged. */
  readonly logged: string[] = [];
  /** Number of times that each fault has struck, by name. */
  readonly struck = new Map<string, number>();
  private readonly starvedUntil = new Map<SimNode, number>();
  /** Observers that are called for every parcel that reaches a node. */
  readonly watchers = new Set<NetworkObserver>();
  readonly gauges: Gauges;
  readonly timeline: Timeline | undefined;
  /** True outside the periods of fault injection. No fault may begin while it is true. */
  calm = true;
  /** Factor for the duration of faults. */
  faultLength = 1;
  /** Set during each of `flushFaults`. */
  missedFlush: MissedFlush | undefined;
  private readonly budget: LossBudget;
  private isFounded = false;
  private readonly logsMatter: boolean;
  readonly votesMatter: boolean;
  readonly leastMembers: number;
  readonly mostMembers: number;
  readonly replicaCounts: readonly number[];
  readonly deadMayReturn: boolean;
  private readonly surroundings: Surroundings;
  private readonly racks: number;
  /**
   * How far ahead a node's clock may have been when it removed expired keys, in ms. It is 0 in runs without
   * clock faults.
   */
  readonly clocksAheadMs: number;
  /**
   * Largest offset by which a clock was ahead while a majority of clocks were ahead, in ms. The cluster
   * cannot tell that from the true time, so keys may expire this much early.
   */
  mostAheadMs = 0;

  constructor(
    seed: number | string,
    nodeCount: number,
    settings: Partial<SimSettings> = {},
    {
      traced,
      losses = 0,
      logsMatter = true,
      votesMatter = false,
      clocksOffMs = 0,
      racks = 0,
      leastMembers = nodeCount,
      mostMembers = Number.POSITIVE_INFINITY,
      replicaCounts = [],
      deadMayReturn = false,
    }: WorldOptions = {},
  ) {
    this.logsMatter = logsMatter;
    this.votesMatter = votesMatter;
    this.racks = racks;
    this.leastMembers = leastMembers;
    this.mostMembers = mostMembers;
    this.replicaCounts = replicaCounts;
    this.deadMayReturn = deadMayReturn;
    this.clocksAheadMs = clocksOffMs > FAR_OFF_MS ? clocksOffMs : 0;
    this.random = new SimRandom(seed);
    this.settings = { ...USUAL, ...settings };
    this.budget = new LossBudget(losses);
    const { queue } = this;
    this.timeline = traced === undefined ? undefined : new Timeline(traced, () => queue.now);
    this.checker = new Checker({
      now: () => queue.now,
      flushed: (hlc) => this.nodes.some(({ instance }) => instance?.hasFlushed(hlc)),
      hasExpired: (expireAt) => expireAt <= WORLD_BEGINS + queue.now + this.mostAheadMs,
      timeOf: (hlc) => hlcToMs(hlc) - WORLD_BEGINS,
      graceMs: this.settings.gcGraceMs,
      clocksOffMs,
    });
    this.network = new SimNetwork(queue, this.random);
    this.network.observe = (from, to, parcel) => {
      const bytes = parcel.kind === 'frame' ? parcel.bytes.latin1Slice() : parcel.kind;
      this.note(`${from.address}>${to.address} ${bytes}`);
      this.timeline?.parcel(from.address, to.address, parcel);
      for (const watch of this.watchers) watch(from, to, parcel);
    };
    this.network.nonsense = (peer, to, type) => {
      const text = `${to.address} could not make sense of a message of type ${type} of its peer ${peer}`;
      this.tell(text);
      if (queue.now - this.network.strayedAt > AFTER_STRAYS_MS) this.checker.violation(text);
    };
    const seeds = Array.from({ length: nodeCount }, (_, i) => `n${i + 1}:1`);
    const { random, network, checker } = this;
    const log: Log = { info: () => {}, warn: () => {}, error: (_, text) => void this.logged.push(text) };
    const tell = (text: string): void => this.tell(text);
    const votes = new VoteWatch(checker);
    this.rings = new RingWatch(checker, tell);
    this.service = new ServiceWatch(checker, () => queue.now);
    const { rings, service } = this;
    this.surroundings = {
      queue,
      random,
      network,
      checker,
      votes,
      rings,
      service,
      settings: this.settings,
      log,
      tell,
    };
    for (const _ of seeds) this.addNode({ seeds });
    this.gauges = new Gauges(this.nodes);
  }

  /** Adds a machine with an empty disk, and returns it. The caller must start it. */
  addNode(given: Partial<Setup> = {}): SimNode {
    const number = this.nodes.length + this.gone.length + 1;
    const nodeId = number.toString(16).padStart(2, '0').repeat(16);
    const rack = this.racks === 0 ? '' : `r${number % this.racks}`;
    const seeds = this.nodes.slice(0, 2).map(({ address }) => address);
    // After a change of the replica count, every second new machine still has the old count in its config
    // file.
    const replicas = number % 2 === 0 ? this.rings.latest?.replicas?.[0] : undefined;
    const setup = { seeds, rack, replicas, weight: 1, replaces: '', ...given };
    const node = new SimNode(this.surroundings, `n${number}:1`, nodeId, setup);
    this.nodes.push(node);
    return node;
  }

  /** Returns the addresses of one or two random members, as seeds for a new machine. */
  someMembers(): string[] {
    const names = this.rings.latest!.current.map(({ name }) => name);
    const there = names.filter((name) => this.nodes.some(({ address }) => address === name));
    return [...new Set([this.random.pick(there), this.random.pick(there)])];
  }

  /** Removes the machine from the simulated cluster, and keeps it from starting. */
  retire(node: SimNode): void {
    this.tell(`${node.address} is switched off for good`);
    node.retired = true;
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.gone.push(node);
  }

  /** Adds an event to the run's hash. */
  note(fact: string): void {
    this.hash = fnv1a(`${this.queue.now} ${fact}`, this.hash);
  }

  /** Records an event in the hash and the timeline. Without `keys`, it appears in the timeline of any key. */
  tell(text: string, keys?: readonly string[]): void {
    this.note(text);
    this.timeline?.tell(text, keys);
  }

  /**
   * Returns true if the node may lose its unsynced `log`, its `disk` or its whole `machine` without exceeding
   * what the cluster promises to survive. If so, a loss that matters is charged to the loss budget.
   */
  mayForget(node: SimNode, what: 'log' | 'disk' | 'machine' = 'log'): boolean {
    const logIsSafe = this.settings.syncMode === 'always' || !this.logsMatter;
    return (what === 'log' && logIsSafe) || this.budget.take(node.address, what !== 'machine');
  }

  /** True if no remaining replica has lost data since the last full repair. */
  get remembers(): boolean {
    return this.budget.whole;
  }

  /** Starts every node that is not running. */
  startAll(): void {
    for (const node of this.nodes) node.start();
  }

  runFor(ms: number): void {
    this.queue.runUntil(this.queue.now + ms);
  }

  /** Returns the key's replicas in preference order. The first is its usual coordinator. */
  replicasOf(key: string): SimNode[] {
    const { topology } = this.nodes.find(({ running }) => running)!.instance!.node;
    return [...topology.replicas(slotOf(key))].map(
      (replica) => this.nodes.find(({ address }) => address === topology.members[replica].busAddress)!,
    );
  }

  /** Returns the key's replicas in the order in which they would lead. */
  lineOf(key: string): SimNode[] {
    const { topology } = this.nodes.find(({ running }) => running)!.instance!.node;
    return [...topology.successors(slotOf(key))].map(
      (replica) => this.nodes.find(({ address }) => address === topology.members[replica].busAddress)!,
    );
  }

  /** Runs the simulation until the condition holds. Returns false if it does not hold within `withinMs`. */
  runUntil(holds: () => boolean, withinMs = FORM_WITHIN_MS): boolean {
    const end = this.queue.now + withinMs;
    while (!holds()) {
      if (this.queue.now >= end) return false;
      this.runFor(10);
    }
    return true;
  }

  /**
   * True once all nodes have held their votes on the ring at the same time. If a machine is lost permanently
   * before that, the rest may be unable to decide to go on without it (cluster/rebalance/README.md, "Votes
   * after a lost disk").
   */
  get founded(): boolean {
    return this.isFounded;
  }

  noteFounded(): void {
    this.isFounded ||= this.nodes.every(({ instance }) => instance?.assembly.ring.remembers === true);
  }

  /** True if all nodes are running, are in the ring, and consider all their peers alive. */
  get whole(): boolean {
    return this.nodes.every(({ instance }) => {
      if (instance === undefined || !instance.node.ready) return false;
      const { self, inRing, peers, alive } = instance.node.topology;
      return inRing[self] === 1 && peers.every((peer) => alive[peer] === 1);
    });
  }

  /**
   * True if all nodes are connected, no ring change is pending, and all have the same stable ring of exactly
   * these nodes.
   */
  get settled(): boolean {
    const { nodes, rings, operator } = this;
    if (!operator.idle || !this.whole) return false;
    const { epoch, phase, current } = rings.latest!;
    if (phase !== 'stable' || current.length !== nodes.length) return false;
    return nodes.every(({ instance }) => instance!.node.topology.epoch === epoch);
  }

  /** Starts all nodes, and waits until they are in the ring and connected. */
  form(): void {
    this.startAll();
    if (!this.runUntil(() => this.whole)) throw new Error('the cluster did not form');
  }

  /** Sends a request to one node and waits for its outcome. */
  ask(node: SimNode, request: Partial<Request> & Pick<Request, 'kind' | 'keys'>): Outcome {
    let outcome: Outcome | undefined;
    node.ask({ value: '', level: 0, ...request }, (answer) => {
      outcome = answer;
    });
    if (!this.runUntil(() => outcome !== undefined)) throw new Error(`${request.kind} was never answered`);
    return outcome!;
  }

  /**
   * Sends a request to a random node, and retries a few times if it fails. Use it after the heal: nodes may
   * not have noticed the heal yet, and normal latency can exceed a short request timeout (seed 8503674).
   */
  askAnybody(request: Partial<Request> & Pick<Request, 'kind' | 'keys'>): Outcome {
    for (let tries = 1; ; tries++) {
      const outcome = this.ask(this.random.pick(this.nodes), request);
      if (outcome.failure === null || tries === LAST_TRIES) return outcome;
      this.runFor(BETWEEN_TRIES_MS);
    }
  }

  /** Gives the node's process only a tenth of the CPU time for `ms`, as on an overloaded machine. */
  starve(node: SimNode, ms: number): void {
    const isStarved = this.starvedUntil.has(node);
    this.starvedUntil.set(node, this.queue.now + ms);
    if (!isStarved) this.holdBack(node);
  }

  private holdBack(node: SimNode): void {
    if (this.queue.now >= (this.starvedUntil.get(node) ?? 0)) return void this.starvedUntil.delete(node);
    node.freeze();
    const ms = this.random.between(0, 2 * HELD_BACK_MS);
    this.queue.after(ms, () => {
      node.thaw();
      this.queue.after(ms / 9, () => this.holdBack(node));
    });
  }

  /** Ends all faults and starts all nodes. */
  healFaults(): void {
    this.tell('everything is healed');
    this.starvedUntil.clear();
    this.network.healAll();
    for (const node of this.nodes) node.heal();
    this.startAll();
  }

  /**
   * Resets the budget of machines that may lose data. Call it after every replica has been fully repaired.
   */
  renewBudget(): void {
    this.budget.renew();
  }
}
