import { DEFAULT, type Level, majority, replicasNeeded, SERIAL } from '../../cluster/ring/levels.js';
import { useTinyChunks, useTinyPages } from '../../storage/records/tiny-pages.js';
import { LARGE } from '../../storage/values/collections/collection-version.js';
import { judge } from './checks/judgement.js';
import { isCounter } from './checks/sight.js';
import type { BusyClient } from './clients/client-habits.js';
import { Games } from './clients/game-client.js';
import { type MemberHabits, Teams } from './clients/member-client.js';
import { type Mix, SimClient, USUAL_MIX } from './clients/sim-client.js';
import { WalkClient, type WalkHabits } from './clients/walk-client.js';
import { JobQueue, type QueueHabits } from './clients/worker-client.js';
import { TourClient } from './commands/command-tour.js';
import { PipelineClient, type PipelineHabits } from './commands/pipeline-client.js';
import { type UserHabits, UserWorkload } from './commands/user-clients.js';
import { type CachePlan, CacheWorkload } from './eviction/cache-workload.js';
import { type SerialPlan, SerialWorkload } from './linearizability/serial-workload.js';
import { type PopPlan, PopWorkload } from './service/pop-workload.js';
import { type ServicePlan, ServiceWorkload } from './service/service-workload.js';
import { type BackupPlan, BackupWorkload } from './snapshots/backup-workload.js';
import { type StepPlan, StepWorkload } from './unsharded/step-workload.js';
import { SimChaos, type Troubles } from './world/sim-chaos.js';
import { type SimSettings, USUAL } from './world/sim-instance.js';
import { SimWorld } from './world/sim-world.js';

export interface Plan {
  readonly seed: number | string;
  readonly nodes: number;
  readonly seconds: number;
  readonly troubles?: Troubles;
  readonly settings?: Partial<SimSettings>;
  /** What clients ask for, one for each request; the default is the settings' levels. */
  readonly levels?: readonly Level[];
  /** In how many parts the time is cut; after each everything is healed and looked at. */
  readonly rounds?: number;
  /**
   * What makes replicas the same when all is healed: comparing trees (the default), or reading every key from
   * all of them.
   */
  readonly repairedBy?: 'trees' | 'reads';
  readonly clients?: number;
  readonly keys?: number;
  /** From one answer to the next request, ms. */
  readonly thinkMs?: number;
  readonly mix?: Mix;
  readonly popularity?: number;
  /** Clients whose steps have to be linearizable, beside the others. */
  readonly serial?: SerialPlan;
  /** Clients that change sets, hashes and lists, beside the others. */
  readonly collections?: MemberHabits & { readonly clients: number; readonly areLarge?: boolean };
  /** Clients that wait for jobs, beside the others. */
  readonly waiting?: QueueHabits;
  /** Clients that walk the whole keyspace, beside the others. */
  readonly walks?: WalkHabits & { readonly clients: number };
  /** Clients that send pipelines to the server's own code, beside the others. */
  readonly pipelines?: PipelineHabits & { readonly clients: number };
  /** Clients whose steps span slots and databases, beside the others. */
  readonly steps?: StepPlan;
  /** Clients of blocking commands, whose elements are counted. */
  readonly pops?: PopPlan;
  /** Service is judged. Such a plan has one round, and only the faults of `servicePlan`. */
  readonly service?: ServicePlan;
  /** Clients that change users, beside the others. */
  readonly users?: UserHabits;
  /** Clients that write more than `maxmemory`. There can be no others beside them. */
  readonly cache?: CachePlan;
  /** Clients that move money and take snapshots. No other client may flush. */
  readonly backups?: BackupPlan;
  /**
   * A client sends commands of every family to the server's own code about so often, ms, and to every node
   * after each heal.
   */
  readonly tourEveryMs?: number;
  /**
   * The ring may have so few and so many members while slots move about, and the machines stand in so many
   * racks.
   */
  readonly ringChanges?: {
    readonly leastMembers: number;
    readonly mostMembers?: number;
    readonly racks: number;
    /** The operator may set N to these. */
    readonly replicaCounts?: readonly number[];
  };
  /** Every string has several chunks. */
  readonly hasChunks?: boolean;
  /** The key whose timeline is kept. */
  readonly traced?: string;
  /** What is promised, where a test wants more than the plan can keep. */
  readonly losses?: number;
  readonly fresh?: boolean;
  /** Changes the world before it begins: a test's way to break it. */
  readonly prepare?: (world: SimWorld) => void;
}

export interface Report {
  readonly world: SimWorld;
  readonly hash: number;
  readonly violations: readonly string[];
  readonly acknowledged: number;
  readonly reads: number;
  /** Steps that had to be linearizable, and snapshots that had to be of one moment. */
  readonly steps: number;
  /** Keys that walks of the keyspace had to find, and did. */
  readonly walked: number;
  /** Reads of pipelines that had to show all earlier writes in their order. */
  readonly ordered: number;
  /** Elements that blocking pops delivered exactly once. */
  readonly popped: number;
  /** Reads after a write in doubt that had to be final. */
  readonly finalReads: number;
  readonly failed: number;
  /** By what was asked and the error. */
  readonly failures: ReadonlyMap<string, number>;
}

const CLOCK_FAULTS_MS = 25_000;
const LITTLE_MS = 500;
const SAMPLE_MS = 500;
const LOOK_MS = 10;
/** Promises of a chain that are settled in a simulated ms. */
const PROMISES_A_MS = 16;
const NO_TROUBLES: Troubles = { faults: [], everyMs: 0 };
const FINISH_WITHIN_MS = 120_000;
/** Two of the slowest messages there are without any fault, and the slowest disk, are over within this. */
const PATIENT_MS = 2000;

/**
 * So few bytes make a collection large, where the plan says so: it takes the paths of those with a million
 * elements.
 */
/**
 * What a replica lacks of a large collection a read leaves to hints and trees: where reads alone have to make
 * replicas the same, none is large.
 */
const NO_BOUNDS = { above: Number.POSITIVE_INFINITY, aboveOfFew: Number.POSITIVE_INFINITY };

/** One run: a cluster forms, clients work, trouble comes, all is healed, and what is left is judged. */
export function simulate(plan: Plan): Report {
  const restoreBounds = setBounds(plan);
  try {
    const world = makeWorld(plan);
    const run = play(world, plan);
    for (let next = run.next(); ; next = run.next()) {
      if (next.done) return next.value;
      world.runFor(next.value);
    }
  } finally {
    restoreBounds();
  }
}

/**
 * The same for any plan. The server runs long scripts with promises, which go on only while the run awaits
 * something. One run at a time.
 */
export async function simulateAsync(plan: Plan): Promise<Report> {
  if (plan.steps?.hasLongScripts !== true) return simulate(plan);
  const restoreBounds = setBounds(plan);
  try {
    const world = makeWorld(plan);
    const run = play(world, plan);
    for (let next = run.next(); ; next = run.next()) {
      if (next.done) return next.value;
      for (let passed = 0; passed < next.value; passed++) {
        world.runFor(1);
        if (world.nodes.some(({ instance }) => instance?.server?.runsLongScript))
          for (let i = 0; i < PROMISES_A_MS; i++) await null;
      }
    }
  } finally {
    restoreBounds();
  }
}

/** Returns what restores those that held before. */
function setBounds(plan: Plan): () => void {
  const areLarge = plan.collections?.areLarge || plan.steps?.areLarge || plan.backups?.areLarge;
  if (plan.repairedBy !== 'reads') {
    const restores = [areLarge ? useTinyPages() : null, plan.hasChunks ? useTinyChunks() : null];
    return () => {
      for (const restore of restores) restore?.();
    };
  }
  const usual = { ...LARGE };
  Object.assign(LARGE, NO_BOUNDS);
  return () => void Object.assign(LARGE, usual);
}

/** While clients work it yields how many ms are to pass. */
function* play(world: SimWorld, plan: Plan): Generator<number, Report> {
  const { troubles = NO_TROUBLES, rounds = 1 } = plan;
  plan.prepare?.(world);
  world.form();
  const serial = plan.serial && new SerialWorkload(world, plan.serial, stepsPromised(plan, troubles));
  const clients = makeClients(world, plan, troubles, serial?.mixedKeys);
  const walkers = makeWalkers(world, plan);
  const collections = plan.collections && [
    new Teams(world, plan.collections),
    new Games(world, plan.collections),
  ];
  // At the levels that `lossesBorne` counts on.
  const queue = plan.waiting && new JobQueue(world, plan.waiting, plan.collections?.levels ?? plan.levels);
  const pipeliners = makePipeliners(world, plan);
  const tourist = plan.tourEveryMs === undefined ? undefined : new TourClient(world, plan.tourEveryMs);
  const spanning = plan.steps && new StepWorkload(world, plan.steps);
  const users = plan.users && new UserWorkload(world, plan.users);
  const cache = plan.cache && new CacheWorkload(world, plan.cache);
  const backups = plan.backups && new BackupWorkload(world, plan.backups);
  const pops = plan.pops && new PopWorkload(world, plan.pops);
  const service = plan.service && new ServiceWorkload(world, plan.service);
  const busy: readonly BusyClient[] = [
    ...clients,
    ...(serial?.clients ?? []),
    ...walkers,
    ...(collections?.flatMap((one) => one.clients) ?? []),
    ...(queue?.clients ?? []),
    ...pipeliners,
    ...(cache?.clients ?? []),
    ...(spanning?.clients ?? []),
    ...(tourist === undefined ? [] : [tourist]),
    ...(users?.clients ?? []),
    ...(backups?.clients ?? []),
    ...(pops?.clients ?? []),
    ...(service?.clients ?? []),
  ];
  const chaos = new SimChaos(world, troubles);
  for (let round = 0; round < rounds; round++) {
    for (const client of busy) client.start();
    world.calm = false;
    chaos.start();
    yield* runAndSample(world, (plan.seconds * 1000) / rounds);
    chaos.stop();
    world.calm = true;
    for (const client of busy) client.stop();
    yield 2000;
    world.healFaults();
    for (let ms = 0; ms < FINISH_WITHIN_MS && busy.some(({ idle }) => !idle); ms += LOOK_MS) yield LOOK_MS;
    for (const client of busy.filter(({ idle }) => !idle)) world.checker.violation(client.waitsFor);
    world.service.isOn = false;
    judge(world, plan.repairedBy);
    if (world.whole) serial?.readAll();
    if (world.whole) spanning?.readAll();
    if (world.whole) tourist?.checkAll();
    if (world.whole) cache?.check();
    if (world.whole) users?.check();
    if (world.whole) backups?.check();
    if (world.checker.found.length > 0) break;
  }
  if (world.whole) checkCounters(world, clients);
  if (world.whole) for (const one of collections ?? []) one.check();
  if (world.whole) queue?.check();
  if (world.whole) pops?.check();
  if (world.whole) service?.finality.check();
  serial?.judge();
  spanning?.judge();
  const steps = (serial?.steps ?? 0) + (spanning?.steps ?? 0) + (backups?.judged ?? 0);
  const walked = walkers.reduce((sum, { looked }) => sum + looked, 0);
  const ordered = pipeliners.reduce((sum, { judged }) => sum + judged, 0);
  const finalReads = service?.finality.outcomes.size ?? 0;
  return reportOf(world, busy, { steps, walked, ordered, popped: pops?.popped ?? 0, finalReads });
}

function makeWorld(plan: Plan): SimWorld {
  const { troubles = NO_TROUBLES } = plan;
  const settings = { ...plan.settings, servesCommands: sendsCommands(plan) };
  return new SimWorld(plan.seed, plan.nodes, settings, {
    traced: plan.traced,
    losses: plan.losses ?? lossesBorne(plan),
    logsMatter: writesPlainly(plan),
    votesMatter: usesRegisters(plan),
    clocksOffMs: troubles.faults.some((name) => name.startsWith('clock')) ? CLOCK_FAULTS_MS : LITTLE_MS,
    deadMayReturn: readsMeet(plan) && writesMeet(plan),
    ...plan.ringChanges,
  });
}

function sendsCommands({
  backups,
  cache,
  pipelines,
  pops,
  service,
  steps,
  tourEveryMs,
  users,
}: Plan): boolean {
  return (backups ?? cache ?? pipelines ?? pops ?? service ?? steps ?? tourEveryMs ?? users) !== undefined;
}

function usesRegisters(plan: Plan): boolean {
  return plan.serial !== undefined || sendsCommands(plan);
}

/** Whether somebody relies on writes that go through no register. A single replica has none. */
function writesPlainly(plan: Plan): boolean {
  const { backups, cache, clients, pipelines } = plan;
  return (backups ?? cache ?? pipelines) !== undefined || clients !== 0 || sizesOf(plan).includes(1);
}

function makePipeliners(world: SimWorld, { pipelines }: Plan): PipelineClient[] {
  if (pipelines === undefined) return [];
  return Array.from({ length: pipelines.clients }, (_, i) => new PipelineClient(world, `p${i}`, pipelines));
}

function makeWalkers(world: SimWorld, { walks }: Plan): WalkClient[] {
  if (walks === undefined) return [];
  const planted = new Map<string, number>();
  return Array.from({ length: walks.clients }, (_, i) => new WalkClient(world, `w${i}`, walks, planted));
}

/** Fewer machines may forget than an acknowledged write has copies. */
function lossesBorne(plan: Plan): number {
  const [n] = sizesOf(plan);
  const copies = plan.clients === 0 ? n : leastOf(plan, 'writeQuorum', n);
  const isByMajority = usesRegisters(plan) || plan.collections?.levels.includes(SERIAL);
  return Math.min(copies, isByMajority ? majority(n) : n) - 1;
}

/**
 * Whether every read has to show every write acknowledged before it, as long as no replica has forgotten
 * anything: it is on as many replicas as its level says, and one of them is among those that are read.
 */
function readsAreFresh(plan: Plan, { faults }: Troubles): boolean {
  const { sloppy } = { ...USUAL, ...plan.settings };
  if (sloppy && faults.length > 0) return false;
  // What is linearizable is acknowledged by a majority, whatever the level of writes; fewer than that do not
  // show it.
  if (plan.serial !== undefined && !readsMeet(plan)) return false;
  return sizesOf(plan).every((n) => leastOf(plan, 'readQuorum', n) + leastOf(plan, 'writeQuorum', n) > n);
}

/** The fewest replicas that a client of the plan is content with, of `n`. */
function leastOf(plan: Plan, setting: 'readQuorum' | 'writeQuorum', n: number): number {
  const { levels = [DEFAULT] } = plan;
  const byDefault = plan.settings?.[setting] ?? USUAL[setting];
  return Math.min(...levels.map((level) => replicasNeeded(level, n, byDefault)));
}

/**
 * How many replicas a key may have in the run, the fewest first. A promise has to hold for each of these
 * numbers.
 */
function sizesOf({ settings, nodes, ringChanges }: Plan): number[] {
  const first = Math.min(settings?.replicas ?? USUAL.replicas, nodes);
  if (ringChanges?.replicaCounts === undefined) return [first];
  const all = [first, ...ringChanges.replicaCounts];
  const fewest = Math.min(...all, ringChanges.leastMembers);
  return Array.from({ length: Math.max(...all) - fewest + 1 }, (_, i) => fewest + i);
}

/**
 * Whether any two reads have a replica in common: then what one of them has shown, the other shows too, even
 * if the write was never acknowledged. A read of one replica cannot know whether others have what it found.
 */
function readsMeet(plan: Plan): boolean {
  return sizesOf(plan).every((n) => leastOf(plan, 'readQuorum', n) * 2 > n);
}

/** Whether no two writes are acknowledged by different replicas. */
function writesMeet(plan: Plan): boolean {
  return sizesOf(plan).every((n) => leastOf(plan, 'writeQuorum', n) * 2 > n);
}

function makeClients(
  world: SimWorld,
  plan: Plan,
  troubles: Troubles,
  moreKeys: readonly string[] = [],
): SimClient[] {
  const { clients = 6, keys = 8, thinkMs = 30, mix = USUAL_MIX, popularity = 1, levels = [DEFAULT] } = plan;
  const nothingFails = troubles.faults.length === 0;
  const { fresh = readsAreFresh(plan, troubles) } = plan;
  const options = {
    keys: [...Array.from({ length: keys }, (_, i) => `key${i}`), ...moreKeys],
    thinkMs,
    reliable: isReliable(plan, troubles),
    fresh,
    monotonic: fresh && (nothingFails || readsMeet(plan)),
    levels,
    mix,
    popularity,
  };
  return Array.from({ length: clients }, (_, i) => new SimClient(world, `c${i}`, options));
}

/**
 * Whether every request has to succeed: the slowest messages there are without any fault may take longer than
 * an impatient one waits.
 */
function isReliable({ settings }: Plan, { faults }: Troubles): boolean {
  return faults.length === 0 && (settings?.requestTimeoutMs ?? USUAL.requestTimeoutMs) >= PATIENT_MS;
}

/**
 * Where nobody is taken for dead one node coordinates plain writes and steps. Elsewhere a step need not see a
 * plain write that another node has taken meanwhile; both stay.
 */
function stepsPromised(plan: Plan, troubles: Troubles): { reliable: boolean; fresh: boolean } {
  return { reliable: isReliable(plan, troubles), fresh: troubles.faults.length === 0 };
}

function* runAndSample(world: SimWorld, ms: number): Generator<number> {
  const end = world.queue.now + ms;
  while (world.queue.now < end) {
    yield Math.min(SAMPLE_MS, end - world.queue.now);
    world.gauges.sample();
    world.noteFounded();
  }
}

function reportOf(
  world: SimWorld,
  clients: readonly BusyClient[],
  checked: Pick<Report, 'steps' | 'walked' | 'ordered' | 'popped' | 'finalReads'>,
): Report {
  const failures = new Map<string, number>();
  for (const client of clients)
    for (const [what, times] of client.failures) failures.set(what, (failures.get(what) ?? 0) + times);
  const { checker } = world;
  return {
    world,
    hash: world.hash,
    violations: checker.violations,
    acknowledged: checker.acknowledged,
    reads: checker.reads,
    ...checked,
    failed: [...failures.values()].reduce((sum, times) => sum + times, 0),
    failures,
  };
}

/**
 * Every acknowledged increment counts once, wherever it was made, unless there was a flush; one whose outcome
 * nobody knows once at most; one that was certainly not applied, never.
 */
function checkCounters(world: SimWorld, clients: readonly SimClient[]): void {
  const { checker, flushes } = world;
  for (const key of checker.keys.filter(isCounter)) {
    const sum = (of: (client: SimClient) => ReadonlyMap<string, number>): number =>
      clients.reduce((total, client) => total + (of(client).get(key) ?? 0), 0);
    const least = flushes.lastEnd < 0 ? sum(({ increments }) => increments.acknowledged) : 0;
    const most = sum(({ increments }) => increments.possible);
    const { failure, answer } = world.askAnybody({ kind: 'step', keys: [key], step: { do: 'get' } });
    if (failure !== null) checker.violation(`${key} could not be read at the end: ${failure}`, key);
    const value = Number(answer?.saw[0] ?? 0);
    if (value < least || value > most)
      checker.violation(`${key} is ${value} after ${least} to ${most} increments`, key);
  }
}
