import type { Command } from './client-link.js';

/**
 * The type of a test key. A list collects the numbers of all its writes; a string holds the number of the
 * last.
 */
export type Shape = 'list' | 'string';

/** One kind of operation on a key in a pipeline. The reply to its last command gives the outcome. */
export interface StepKind {
  readonly shape: Shape;
  readonly isWrite: boolean;
  readonly commands: (key: string, number: string) => readonly Command[];
}

/** An argument count high enough that the server runs the command in pieces. */
const LONG = 2100;
const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])";

const write = (shape: Shape, commands: StepKind['commands']): StepKind => ({
  shape,
  isWrite: true,
  commands,
});
const read = (shape: Shape, commands: StepKind['commands']): StepKind => ({
  shape,
  isWrite: false,
  commands,
});

/** One kind of operation for each path that a command can take through the server. */
export const STEP_KINDS = {
  push: write('list', (key, number) => [['RPUSH', key, number]]),
  // A plain `SET` is resent when its coordinator is lost.
  set: write('string', (key, number) => [['SET', key, number]]),
  'serial push': write('list', (key, number) => [['KV.AT', 'SERIAL', 'RPUSH', key, number]]),
  'scripted push': write('list', (key, number) => [['EVAL', PUSH, '1', key, number]]),
  'push in a transaction': write('list', (key, number) => [['MULTI'], ['RPUSH', key, number], ['EXEC']]),
  // If `MSET` names a key twice, the last value wins.
  'set of many': write('string', (key, number) => [['MSET', key, '0', key, number]]),
  'long set': write('string', (key, number) => [
    ['MSET', ...Array.from({ length: LONG }, (_, i) => (i % 2 === 0 ? key : number))],
  ]),
  range: read('list', (key) => [['LRANGE', key, '0', '-1']]),
  get: read('string', (key) => [['GET', key]]),
} as const;

export type StepName = keyof typeof STEP_KINDS;
