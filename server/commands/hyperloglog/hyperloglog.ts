import { REGISTERS, Sketch } from '../../../storage/values/index.js';
import { ALL_KEYS, type Call, type CommandSpec, ONE_KEY } from '../../services/table/index.js';
import { debugCommands } from './debug.js';
import { placeOf } from './element-hash.js';
import { estimated } from './estimate.js';
import { ofSketches, readSketch, writeSketch } from './read-sketch.js';

function pfadd(call: Call): void {
  const { argv, reply } = call;
  const [, key, ...elements] = argv;
  const before = readSketch(call, key);
  const sketch = before ?? Sketch.empty();
  let isChanged = before === undefined;
  for (const element of elements) {
    const { register, value } = placeOf(element);
    if (sketch.raise(register, value)) isChanged = true;
  }
  if (isChanged) {
    sketch.forgetEstimate();
    writeSketch(call, key, sketch);
  }
  reply.integer(isChanged ? 1 : 0);
}

function pfcount(call: Call): void {
  const { argv, reply } = call;
  const [, ...keys] = argv;
  if (keys.length > 1) return reply.integer(estimated(highest(call, keys).registers));
  const sketch = readSketch(call, keys[0]);
  if (sketch === undefined) return reply.integer(0);
  reply.integer(sketch.estimate ?? estimated(sketch.registers()));
}

function pfmerge(call: Call): void {
  const { argv, reply } = call;
  const [, ...keys] = argv;
  const { registers, isDense } = highest(call, keys);
  const merged = readSketch(call, keys[0]) ?? Sketch.empty();
  if (isDense) merged.makeDense();
  registers.forEach((value, register) => {
    if (value > 0) merged.raise(register, value);
  });
  merged.forgetEstimate();
  writeSketch(call, keys[0], merged);
  reply.ok();
}

/**
 * Returns the maximum of each HyperLogLog register over the keys, and whether any key has the dense encoding.
 */
function highest(call: Call, keys: readonly string[]): { registers: Uint8Array; isDense: boolean } {
  const registers = new Uint8Array(REGISTERS);
  let isDense = false;
  // Check the keys in order, so that the first invalid one determines the error.
  for (const key of keys) {
    const sketch = readSketch(call, key);
    if (sketch === undefined) continue;
    isDense ||= sketch.isDense;
    sketch.registers().forEach((value, i) => {
      if (value > registers[i]) registers[i] = value;
    });
  }
  return { registers, isDense };
}

const COMMON = { since: '2.8.9', group: 'hyperloglog' } as const;
const UNION = 'Elements added on both sides of a partition all count';

/**
 * The HyperLogLog commands. They count distinct elements in about 12 KB at most, with a standard error of
 * 0.81 %.
 */
export const hyperloglogCommands: readonly CommandSpec[] = [
  {
    ...COMMON,
    name: 'pfadd',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: ONE_KEY,
    summary: 'Lets a HyperLogLog count elements',
    note: UNION,
    complexity: 'O(N) for N elements',
    syntax: 'PFADD key [element [element ...]]',
    run: ofSketches(pfadd),
  },
  {
    ...COMMON,
    name: 'pfcount',
    arity: -2,
    flags: ['readonly'],
    keys: ALL_KEYS,
    pausesAsWrite: true,
    summary: 'Estimates how many different elements HyperLogLogs have counted together',
    complexity: 'O(N) for N keys',
    syntax: 'PFCOUNT key [key ...]',
    run: ofSketches(pfcount),
  },
  {
    ...COMMON,
    name: 'pfmerge',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: ALL_KEYS,
    summary: 'Writes the union of HyperLogLogs to a key',
    complexity: 'O(N) for N keys',
    syntax: 'PFMERGE destkey [sourcekey [sourcekey ...]]',
    run: ofSketches(pfmerge),
  },
  ...debugCommands,
];
