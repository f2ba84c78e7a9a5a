import { RespConnection } from '../../compat-tests/harness/connection.js';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { DIST_MAIN } from '../../compat-tests/harness/servers.js';
import { UNCAPPED_NODE } from './cap.js';

export type Command = readonly string[];

const AT_ONCE = 1000;
const SHOWN_CHARS = 200;

export function below(limit: number): number {
  return Math.floor(Math.random() * limit);
}

/**
 * Sends the commands for the numbers below `count`, a thousand numbers at a time, until `limitMs` are over.
 * Resolves with how many are done.
 */
export async function inBatches(
  port: number,
  count: number,
  commandsFor: (some: readonly number[]) => Command[],
  limitMs = Number.POSITIVE_INFINITY,
): Promise<number> {
  const connection = await RespConnection.open(port);
  const endMs = performance.now() + limitMs;
  let done = 0;
  try {
    while (done < count && performance.now() < endMs) {
      const some = Array.from({ length: Math.min(AT_ONCE, count - done) }, (_, i) => done + i);
      const refusal = (await connection.pipeline(commandsFor(some))).find((reply) => reply.startsWith('-'));
      if (refusal !== undefined) throw new Error(`after ${done}: ${refusal}`);
      done += some.length;
    }
    return done;
  } finally {
    connection.close();
  }
}

/**
 * Each client waits for a reply before it sends the next command. Resolves with the commands that were
 * answered, and their time.
 */
export async function repeat(
  port: number,
  clients: number,
  seconds: number,
  next: () => Command,
): Promise<{ count: number; ms: number }> {
  const connections = await Promise.all(Array.from({ length: clients }, () => RespConnection.open(port)));
  const began = performance.now();
  let count = 0;
  const client = async (connection: RespConnection): Promise<void> => {
    for (; performance.now() - began < seconds * 1000; count++) await succeed(connection, next());
  };
  try {
    await Promise.all(connections.map(client));
    return { count, ms: performance.now() - began };
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Rejects at a reply that is not the expected one; without `expected`, at an error or a nil. */
async function succeed(connection: RespConnection, command: Command, expected?: string): Promise<void> {
  const reply = await connection.command(...command);
  if (expected === undefined ? reply.startsWith('-') || reply === '$-1\r\n' : reply !== expected)
    throw new Error(`${command.slice(0, 2).join(' ')}: ${reply.slice(0, SHOWN_CHARS)}`);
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

/** How long a command of the program `ringkv` takes against this port, ms. */
export function timeOfTool(port: number, words: readonly string[], signal: AbortSignal): Promise<number> {
  return elapsed(async () => {
    signal.throwIfAborted();
    const tool = new TestProcess(UNCAPPED_NODE, [DIST_MAIN, ...words, '--port', String(port)]);
    signal.addEventListener('abort', () => void tool.stop('SIGKILL'));
    if ((await tool.ended()) !== 0) throw new Error(tool.output.slice(-SHOWN_CHARS));
  });
}

/** The sum of a figure of `INFO stats` over these nodes. */
export async function sumOf(ports: readonly number[], name: string): Promise<number> {
  let sum = 0;
  for (const port of ports) {
    const connection = await RespConnection.open(port);
    sum += await connection.figure(name, 'stats').finally(() => connection.close());
  }
  return sum;
}
