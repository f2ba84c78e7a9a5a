import { MEASURED } from './measured.js';

/** What the cluster is for. Sizes in bytes, shares from 0 to 1. */
export interface Work {
  readonly keys: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** A second. */
  readonly reads: number;
  readonly writes: number;
  /** N. */
  readonly replicas: number;
  /** By how much data and requests grow in a month, for so many months. */
  readonly growth: number;
  readonly months: number;
  /** The part of the data that nearly all requests ask for: it should be in memory. */
  readonly hot: number;
}

export interface Machine {
  readonly cores: number;
  readonly memory: number;
  readonly disk: number;
  /** Bytes a second each way. */
  readonly network: number;
}

export const RESOURCES = ['processor', 'memory', 'disk', 'network'] as const;
export type Resource = (typeof RESOURCES)[number];

/**
 * How full each may get while one machine is down: above that requests wait, and the database has no room to
 * compact.
 */
export const LIMITS: Readonly<Record<Resource, number>> = {
  processor: 0.7,
  memory: 0.8,
  disk: 2 / 3,
  network: 0.6,
};

/** What each machine has to do: shares of what it has. */
export type Loads = Readonly<Record<Resource, number>>;

export interface Plan {
  readonly machines: number;
  /** Processes on each: one keeps about one core busy. */
  readonly nodesEach: number;
  /** `copies`: it takes so many machines for N copies, whatever they do. */
  readonly boundBy: Resource | 'copies';
  readonly loads: Loads;
  readonly oneDown: Loads;
  /** With one machine less, while one of them is down; null: there would be fewer than N. */
  readonly oneLess: Loads | null;
  readonly perMachine: {
    readonly disk: number;
    readonly memory: number;
    /** Bytes a second. */
    readonly network: number;
  };
  readonly repair: {
    /** What a machine misses that is away for an hour, bytes. */
    readonly missedInAnHour: number;
    /** What a new one in the place of a dead one gets, and how long it takes. */
    readonly refill: number;
    readonly refillSeconds: number;
  };
  /** How each figure comes about, with the numbers of this plan. */
  readonly formulas: readonly (readonly [what: string, formula: string])[];
}

/** More machines than that are none that anybody has. */
const MOST_MACHINES = 1e6;

/** The fewest machines on which all limits hold while one of them is down; or why there is no such number. */
export function planFor(today: Work, machine: Machine): Plan | string {
  const work = grown(today);
  const fits = (machines: number): boolean => isWithin(loadsOf(work, machine, Math.max(1, machines - 1)));
  const least = work.replicas;
  if (!fits(MOST_MACHINES))
    return 'No number of such machines is enough: each needs more memory, a faster network, or a larger disk.';
  let [low, high] = [least - 1, least];
  while (!fits(high)) [low, high] = [high, high * 2];
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (fits(middle)) high = middle;
    else low = middle;
  }
  return described(work, machine, high);
}

function described(work: Work, machine: Machine, machines: number): Plan {
  const loads = loadsOf(work, machine, machines);
  const oneDown = loadsOf(work, machine, Math.max(1, machines - 1));
  const oneLess = machines > work.replicas ? loadsOf(work, machine, Math.max(1, machines - 2)) : null;
  const tightest = RESOURCES.toSorted(
    (a, b) => (oneLess ?? oneDown)[b] / LIMITS[b] - (oneLess ?? oneDown)[a] / LIMITS[a],
  )[0];
  const nodesEach = nodesOn(work, machine, Math.max(1, machines - 1));
  const disk = loads.disk * machine.disk;
  return {
    ...{ machines, nodesEach, loads, oneDown, oneLess },
    boundBy: oneLess === null ? 'copies' : tightest,
    perMachine: { disk, memory: loads.memory * machine.memory, network: loads.network * machine.network },
    repair: {
      missedInAnHour: work.writes * 3600 * recordBytes(work) * held(work, machines),
      refill: disk,
      refillSeconds: disk / Math.min(nodesEach * MEASURED.fillBytesPerSecond, machine.network),
    },
    formulas: formulasOf(work),
  };
}

export function grown({ growth, months, ...work }: Work): Work {
  const factor = (1 + growth) ** months;
  const { keys, reads, writes } = work;
  return {
    ...work,
    keys: keys * factor,
    reads: reads * factor,
    writes: writes * factor,
    growth: 0,
    months: 0,
  };
}

/** What each of so many machines has to do that are up. */
function loadsOf(work: Work, machine: Machine, machines: number): Loads {
  const share = held(work, machines);
  const data = work.keys * recordBytes(work) * share;
  const index = work.keys * MEASURED.indexBytes * share;
  return {
    processor: coresOf(work, machines) / machines / machine.cores,
    memory:
      (nodesOn(work, machine, machines) * MEASURED.nodeBytes + index + work.hot * data) / machine.memory,
    disk: data / machine.disk,
    network: wireBytes(work, machines) / machines / machine.network,
  };
}

/** The part of all keys of which a machine has a copy. */
const held = ({ replicas }: Work, machines: number): number => Math.min(replicas, machines) / machines;
const recordBytes = ({ keyBytes, valueBytes }: Work): number => keyBytes + valueBytes + MEASURED.recordBytes;
const isWithin = (loads: Loads): boolean => RESOURCES.every((one) => loads[one] <= LIMITS[one]);

function costUs({ valueBytes }: Work): { read: number; write: number } {
  const more = Math.max(0, valueBytes - 100) / 1024;
  return {
    read: MEASURED.readUs + more * MEASURED.readUsPerKb,
    write: MEASURED.writeUs + more * MEASURED.writeUsPerKb,
  };
}

/** All machines together. */
function coresOf(work: Work, machines: number): number {
  const { read, write } = costUs(work);
  const away = 1 - held(work, machines);
  return ((work.reads * read + work.writes * write) * (1 + (MEASURED.awayTimes - 1) * away)) / 1e6;
}

function nodesOn(work: Work, { cores }: Machine, machines: number): number {
  return Math.min(cores, Math.max(1, Math.ceil(coresOf(work, machines) / machines / LIMITS.processor)));
}

/**
 * Sent by all machines: a read comes from a replica and goes to the client; a write goes to its coordinator
 * and to the other replicas.
 */
function wireBytes({ reads, writes, replicas, keyBytes, valueBytes }: Work, machines: number): number {
  const message = keyBytes + valueBytes + MEASURED.messageBytes;
  return message * (2 * reads + Math.min(replicas, machines) * writes);
}

function formulasOf(work: Work): Plan['formulas'] {
  const { read, write } = costUs(work);
  const { recordBytes: record, messageBytes, indexBytes, nodeBytes } = MEASURED;
  const us = (time: number): string => `${Math.round(time)} µs`;
  return [
    [
      'processor',
      `(reads × ${us(read)} + writes × ${us(write)}) × (1 to ${MEASURED.awayTimes}, the more keys a node lacks) / machines / cores`,
    ],
    ['disk', `keys × (key + value + ${record} bytes) × copies / machines`],
    [
      'memory',
      `nodes × ${nodeBytes / 1024 ** 2} MB + keys × copies / machines × ${indexBytes} bytes + the hot part of the disk's data`,
    ],
    ['network', `(key + value + ${messageBytes} bytes) × (2 × reads + copies × writes) / machines`],
  ];
}
