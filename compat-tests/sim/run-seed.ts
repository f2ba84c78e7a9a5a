import { Waves } from './expiry/waves.js';
import { withFlushes } from './flushes/flush-plan.js';
import { grownPlan } from './growth/grown-plan.js';
import { Growth } from './growth/growth.js';
import { withNewPrefixes } from './prefixes/prefix-plan.js';
import { Takeovers } from './read-lease/takeovers.js';
import { powerPlan } from './rounds/power-plan.js';
import { grownSearchPlan } from './search/grown-search-plan.js';
import { seriesThroughGrowth } from './series/series-growth.js';
import { shardServicePlan } from './service/service-plan.js';
import { swingingPlan } from './shards/swinging-plan.js';
import { type Plan, type Report, simulate } from './simulation.js';
import { swarmPlan } from './swarm.js';
import type { SwarmOptions } from './swarm-options.js';
import { transactionPlan } from './transactions/transaction-plan.js';
import { listingPlan } from './walks/listing-plan.js';

/** The result of running one seed. It can be serialized as JSON. */
export interface SeedResult {
  readonly seed: number;
  readonly hash: number;
  readonly violations: readonly string[];
  readonly simulatedMinutes: number;
  readonly acknowledged: number;
  readonly reads: number;
  readonly freshReads: number;
  readonly steps: number;
  readonly served: number;
  readonly popped: number;
  readonly finalReads: number;
  readonly failures: Readonly<Record<string, number>>;
  readonly struck: Readonly<Record<string, number>>;
  readonly most: Readonly<Record<string, number>>;
  /**
   * The timeline of the requested key, or else of the first key with a violation. Undefined if none was
   * recorded.
   */
  readonly timeline: string | undefined;
}

export interface RunOptions extends SwarmOptions {
  /** If true, the seed is a run of `Takeovers`, and the other options do not apply. */
  readonly leases?: true;
  /** The same for `grownPlan`. */
  readonly growth?: true;
  /** The same for `swingingPlan`. Together with `service` it chooses `shardServicePlan`. */
  readonly shards?: true;
  /** The same for `listingPlan`, which reads `growth` and `shards`. */
  readonly listings?: true;
  /** The same for `transactionPlan`, which reads `shards`. */
  readonly transactions?: true;
  /** The same for `powerPlan`. */
  readonly power?: true;
  /** The same for `Growth`. */
  readonly refills?: true;
  /** The same for `seriesThroughGrowth`, which only `runAnySeed` runs. */
  readonly series?: true;
  /** The same for `Waves`. */
  readonly expiries?: true;
  /** With `growth`: the cluster always has a register for each slot. */
  readonly perSlot?: true;
  /** Adds flushes to the plan. See `withFlushes`. */
  readonly flushes?: true;
  /** Adds changes of the slot prefixes to the plan. */
  readonly prefixes?: true;
  /** The key whose timeline is recorded. */
  readonly key?: string;
  /** Most lines of the timeline to return. 0 disables it. */
  readonly lines: number;
  /** If true, the seed runs twice and the hashes of the two runs must be equal. */
  readonly twice: boolean;
}

const ALL_KEYS = '';

/** Like `runSeed`. A restore reads its file asynchronously, so the seeds of `series` need this. */
export async function runAnySeed(options: RunOptions): Promise<SeedResult> {
  const { seed, series } = options;
  return series ? resultOfGrowth(seed, await seriesThroughGrowth(seed)) : runSeed(options);
}

export function runSeed(options: RunOptions): SeedResult {
  const { seed, key, lines, twice } = options;
  if (options.leases) return runTakeovers(seed);
  if (options.refills) return resultOfGrowth(seed, new Growth(seed));
  if (options.expiries) return runWaves(seed);
  const first = run(options, key);
  if ('error' in first) return broken(seed, first.error);
  const { report } = first;
  const violations = [...report.violations];
  let timeline = key === undefined || lines === 0 ? undefined : report.world.timeline!.text(lines);
  const wanted = violations.length > 0 && key === undefined && lines > 0;
  if (wanted || twice) {
    const guilty = report.world.checker.found.find((one) => one.key !== undefined)?.key ?? ALL_KEYS;
    const second = run(options, wanted ? guilty : key);
    if ('error' in second || second.report.hash !== report.hash)
      violations.push('a second run of the same seed was another');
    else if (wanted) timeline = `of ${guilty || 'the world'}:\n${second.report.world.timeline!.text(lines)}`;
  }
  return {
    seed,
    hash: report.hash,
    violations,
    simulatedMinutes: report.world.queue.now / 60_000,
    acknowledged: report.acknowledged,
    reads: report.reads,
    freshReads: report.world.checker.freshReads,
    steps: report.steps + (options.listings ? report.walked : 0),
    served: report.world.service.judged,
    popped: report.popped,
    finalReads: report.finalReads,
    failures: Object.fromEntries(report.failures),
    struck: Object.fromEntries(report.world.struck),
    most: Object.fromEntries(report.world.gauges.most),
    timeline,
  };
}

function runTakeovers(seed: number): SeedResult {
  const { violations, world, acknowledged, reads, leasedReads } = new Takeovers(seed);
  return {
    ...emptyResult(seed, violations),
    simulatedMinutes: world.queue.now / 60_000,
    acknowledged,
    reads,
    freshReads: reads,
    struck: Object.fromEntries(world.struck),
    most: { 'leased reads': leasedReads },
  };
}

function resultOfGrowth(seed: number, { violations, world, acknowledged }: Growth): SeedResult {
  return {
    ...emptyResult(seed, violations),
    simulatedMinutes: world.queue.now / 60_000,
    acknowledged,
    struck: Object.fromEntries(world.struck),
  };
}

function runWaves(seed: number): SeedResult {
  const { scene, acknowledged, reads, dropped } = new Waves(seed);
  return {
    ...emptyResult(seed, scene.violations),
    simulatedMinutes: scene.world.queue.now / 60_000,
    acknowledged,
    reads,
    struck: Object.fromEntries(scene.world.struck),
    most: { 'keys dropped in bulk': dropped },
  };
}

export function planOf(options: RunOptions): Plan {
  if (options.prefixes) return withNewPrefixes(planOf({ ...options, prefixes: undefined }));
  if (options.listings) return listingPlan(options);
  if (options.flushes) return withFlushes(planOf({ ...options, flushes: undefined }));
  if (options.transactions) return transactionPlan(options);
  if (options.search && options.growth) return grownSearchPlan(options.seed);
  if (options.power) return powerPlan(options.seed);
  if (options.shards) return options.service ? shardServicePlan(options) : swingingPlan(options.seed);
  return options.growth ? grownPlan(options.seed, options.perSlot) : swarmPlan(options);
}

function run(options: RunOptions, traced: string | undefined): { report: Report } | { error: Error } {
  try {
    return { report: simulate({ ...planOf(options), traced }) };
  } catch (error) {
    return { error: error as Error };
  }
}

/** Returns the result for a seed whose run was aborted by an error. */
export function broken(seed: number, error: Error): SeedResult {
  return emptyResult(seed, [`the run broke off: ${error.stack}`]);
}

function emptyResult(seed: number, violations: readonly string[]): SeedResult {
  return {
    seed,
    hash: 0,
    violations,
    simulatedMinutes: 0,
    acknowledged: 0,
    reads: 0,
    freshReads: 0,
    steps: 0,
    served: 0,
    popped: 0,
    finalReads: 0,
    failures: {},
    struck: {},
    most: {},
    timeline: undefined,
  };
}
