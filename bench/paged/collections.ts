import { setTimeout as pause } from 'node:timers/promises';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { pageOrder } from '../../storage/values/index.js';

export const TYPES = ['hash', 'list', 'set', 'zset', 'stream'] as const;
export type Type = (typeof TYPES)[number];
export type Command = readonly string[];

const ELEMENTS_AT_ONCE = 1000;
const GET_EVERY_MS = 5;

export function nameOf(i: number): string {
  return `player:${String(i).padStart(9, '0')}`;
}

export function valueFor(i: number): string {
  return String(i * 7919).padStart(12, '0');
}

export function scoreOf(i: number): string {
  return String((i * 7919) % 1_000_003);
}

/** The commands that add these elements: one, or for a stream a pipeline. Strings are keys of their own. Scores rise from `at`. */
const ADD: Record<Type | 'strings', (key: string, some: readonly number[], at: number) => Command[]> = {
  hash: (key, some) => [['HSET', key, ...some.flatMap((i) => [nameOf(i), valueFor(i)])]],
  list: (key, some) => [['RPUSH', key, ...some.map(nameOf)]],
  set: (key, some) => [['SADD', key, ...some.map(nameOf)]],
  zset: (key, some, at) => [['ZADD', key, ...some.flatMap((i, place) => [String(at + place), nameOf(i)])]],
  stream: (key, some) => some.map((i) => ['XADD', key, `${i + 1}-0`, 'name', nameOf(i)]),
  strings: (key, some) => [['MSET', ...some.flatMap((i) => [`${key}:${nameOf(i)}`, valueFor(i)])]],
};

export const LENGTH: Record<Type, string> = {
  hash: 'HLEN',
  list: 'LLEN',
  set: 'SCARD',
  zset: 'ZCARD',
  stream: 'XLEN',
};

let lastOrder: Uint32Array = new Uint32Array(0);

/** In the order of the pages, as an import writes: in a random one, ten million elements take hours. */
export function fill(port: number, type: keyof typeof ADD, key: string, elements: number): Promise<void> {
  const isHashed = type === 'hash' || type === 'set' || type === 'zset';
  if (isHashed && lastOrder.length !== elements) lastOrder = pageOrder(elements, nameOf);
  return inBatches(port, elements, (some) =>
    ADD[type](key, isHashed ? some.map((i) => lastOrder[i]) : some, some[0]),
  );
}

/** Sends the commands for the numbers below `count`, `atOnce` numbers at a time. Rejects at an error. */
export async function inBatches(
  port: number,
  count: number,
  commandsFor: (some: readonly number[]) => Command[],
  atOnce = ELEMENTS_AT_ONCE,
): Promise<void> {
  const connection = await RespConnection.open(port);
  try {
    for (let at = 0; at < count; at += atOnce) {
      const some = Array.from({ length: Math.min(atOnce, count - at) }, (_, i) => at + i);
      const refusal = (await connection.pipeline(commandsFor(some))).find((reply) => reply.startsWith('-'));
      if (refusal !== undefined) throw new Error(`after ${at}: ${refusal}`);
    }
  } finally {
    connection.close();
  }
}

/** Rejects at an error, and at a reply that is not the expected one. */
export async function succeed(
  connection: RespConnection,
  command: Command,
  expected?: string,
): Promise<void> {
  const reply = await connection.command(...command);
  if (expected === undefined ? reply.startsWith('-') : reply !== expected)
    throw new Error(`${command.slice(0, 3).join(' ')}: ${reply}`);
}

/** How long a command takes on a connection that is open already, ms. */
export async function timeOf(port: number, command: Command, expected?: string): Promise<number> {
  const connection = await RespConnection.open(port);
  try {
    await succeed(connection, ['PING']);
    return await elapsed(() => succeed(connection, command, expected));
  } finally {
    connection.close();
  }
}

/** ms. */
export async function elapsed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** How long the work takes, and the slowest `GET` of another client meanwhile. */
export async function besideGets(port: number, work: () => Promise<unknown>): Promise<string> {
  const connection = await RespConnection.open(port);
  let slowest = 0;
  let isOver = false;
  const getAgainAndAgain = async (): Promise<void> => {
    for (; !isOver; await pause(GET_EVERY_MS))
      slowest = Math.max(slowest, await elapsed(() => succeed(connection, ['GET', 'bystander'])));
  };
  try {
    const working = elapsed(work).finally(() => (isOver = true));
    const [ms] = await Promise.all([working, getAgainAndAgain()]);
    return `${(ms / 1000).toFixed(1)} s, \`GET\` ${slowest.toFixed(0)} ms`;
  } finally {
    connection.close();
  }
}
