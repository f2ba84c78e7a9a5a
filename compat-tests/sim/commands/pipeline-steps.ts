import type { Command } from './client-link.js';

/** A list gets the numbers of its writes pushed; a string holds the number of the last one. */
export type Shape = 'list' | 'string';

/** One thing that a pipeline does to a key. The reply to its last command says what came of it. */
export interface StepKind {
  readonly shape: Shape;
  readonly isWrite: boolean;
  readonly commands: (key: string, number: string) => readonly Command[];
}

/** More arguments than a command may have that runs in one piece. */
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

/** One for each way that a command can take through the server. */
export const STEP_KINDS = {
  push: write('list', (key, number) => [['RPUSH', key, number]]),
  // It is sent again when its coordinator is lost.
  set: write('string', (key, number) => [['SET', key, number]]),
  'serial push': write('list', (key, number) => [['KV.AT', 'SERIAL', 'RPUSH', key, number]]),
  'scripted push': write('list', (key, number) => [['EVAL', PUSH, '1', key, number]]),
  'push in a transaction': write('list', (key, number) => [['MULTI'], ['RPUSH', key, number], ['EXEC']]),
  // Of a key that is named twice the last value counts.
  'set of many': write('string', (key, number) => [['MSET', key, '0', key, number]]),
  'long set': write('string', (key, number) => [
    ['MSET', ...Array.from({ length: LONG }, (_, i) => (i % 2 === 0 ? key : number))],
  ]),
  range: read('list', (key) => [['LRANGE', key, '0', '-1']]),
  get: read('string', (key) => [['GET', key]]),
} as const;

export type StepName = keyof typeof STEP_KINDS;
