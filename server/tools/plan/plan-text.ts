import { size, time } from '../../protocol/formats/units.js';
import { MEASURED } from './measured.js';
import { LIMITS, type Loads, type Plan, RESOURCES, type Resource } from './plan.js';
import type { Assumption } from './request.js';

export const percent = (share: number): string => `${Math.round(share * 100)} %`;
const RATES = ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s', 'Tbit/s'];

export function headline({ machines, nodesEach }: Plan): string {
  const each =
    nodesEach === 1 ? '' : `, with ${nodesEach} nodes on each (set rack to the name of the machine)`;
  return `${machines.toLocaleString('en')} machines${each}`;
}

export function boundText({ boundBy }: Plan): string {
  return boundBy === 'copies'
    ? 'The number of copies decides how many machines are needed: each copy needs its own.'
    : `The ${boundBy} decides how many machines are needed.`;
}

/** Explains why a cluster with one machine fewer than planned would not be enough. */
export function oneLessText({ oneLess, machines }: Plan): string {
  if (oneLess === null) return 'One machine less: each key would have one copy less.';
  const over = RESOURCES.filter((one) => oneLess[one] > LIMITS[one]);
  const parts = over.map(
    (one) => `${one} ${(oneLess[one] * 100).toFixed(1)} %, at most ${percent(LIMITS[one])}`,
  );
  return `One machine less: while one of the ${(machines - 1).toLocaleString('en')} is down, the others would be overloaded (${parts.join('; ')}).`;
}

export function repairLines({ repair }: Plan): string[] {
  const { missedInAnHour, refill, refillSeconds } = repair;
  return [
    `A machine that was away for an hour gets ${size(missedInAnHour)} of missed writes.`,
    `A machine that replaces a dead one gets ${size(refill)}, in about ${time(Math.ceil(refillSeconds))} (longer if the nodes are busy).`,
  ];
}

export function warnings({ machines, nodesEach }: Plan): string[] {
  const nodes = machines * nodesEach;
  if (nodes <= MEASURED.nodes) return [];
  return [
    `Even the placement of keys has been checked only up to ${MEASURED.nodes.toLocaleString('en')} nodes, and this plan needs ${nodes.toLocaleString('en')}: use several clusters.`,
  ];
}

export function amountOf({ perMachine, nodesEach }: Plan, resource: Resource): string {
  if (resource === 'processor') return nodesEach === 1 ? '1 node' : `${nodesEach} nodes`;
  return resource === 'network' ? rate(perMachine.network) : size(perMachine[resource]);
}

function rate(bytes: number): string {
  const power = Math.min(RATES.length - 1, Math.max(0, Math.floor(Math.log10(Math.max(1, bytes * 8)) / 3)));
  return `${((bytes * 8) / 1000 ** power).toFixed(1)} ${RATES[power]}`;
}

function assumedLines(assumed: readonly Assumption[]): string[] {
  if (assumed.length === 0) return [];
  const flags = assumed.map(({ name, byDefault }) => `--${name} ${byDefault}`);
  const width = Math.max(...flags.map(({ length }) => length));
  return [
    'Assumed, since you did not give these options:',
    ...assumed.map(({ title }, i) => `  ${flags[i].padEnd(width)}  ${title}`),
    '',
  ];
}

/** Formats the output of `ringkv plan`. */
export function planText(plan: Plan, assumed: readonly Assumption[]): string {
  const head = ['each machine', '', 'in use', 'one down', 'at most'];
  const cells = (loads: Loads, resource: Resource): string => percent(loads[resource]);
  const rows = RESOURCES.map((one) => [
    one,
    amountOf(plan, one),
    cells(plan.loads, one),
    cells(plan.oneDown, one),
    cells(LIMITS, one),
  ]);
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i].length)));
  const line = (row: readonly string[]): string =>
    row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]) : cell.padStart(widths[i]))).join('  ');
  return [
    headline(plan),
    boundText(plan),
    '',
    ...assumedLines(assumed),
    ...[head, ...rows].map(line),
    '',
    ...[oneLessText(plan), ...repairLines(plan), ...warnings(plan)],
    '',
    ...plan.formulas.map(([what, formula]) => `${what} = ${formula}`),
  ].join('\n');
}
