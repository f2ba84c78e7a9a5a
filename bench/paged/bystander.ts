// Another client, in a thread of its own, so that the load generator's pauses do not count as the server's.
import { setTimeout as pause } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { RespConnection } from '../../compat-tests/harness/connection.js';

/** The answer to any message. */
export interface Met {
  readonly slowestMs: number;
  readonly errors: number;
}

const PAUSE_MS = 5;

const connection = await RespConnection.open(workerData as number);
const met = { slowestMs: 0, errors: 0 };
let isAsked = false;

await connection.command('PING');
parentPort!.once('message', () => (isAsked = true));
parentPort!.postMessage('ready');
while (!isAsked && !connection.closed) {
  const began = performance.now();
  const reply = await connection.command('GET', 'bystander').catch(() => '-');
  met.slowestMs = Math.max(met.slowestMs, performance.now() - began);
  if (reply.startsWith('-')) met.errors++;
  await pause(PAUSE_MS);
}
parentPort!.postMessage(met);
connection.close();
