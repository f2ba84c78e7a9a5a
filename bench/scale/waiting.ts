import { setTimeout as pause } from 'node:timers/promises';
import { RespConnection } from '../../compat-tests/harness/connection.js';

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}

/** Repeats a command until its reply matches. */
export async function says(port: number, reply: RegExp, ...argv: string[]): Promise<void> {
  while (!reply.test(await RespConnection.once(port, argv).catch(String))) await pause(100);
}

export function holds(port: number, keys: number): Promise<void> {
  return says(port, new RegExp(`db0:keys=${keys},`), 'INFO', 'keyspace');
}
