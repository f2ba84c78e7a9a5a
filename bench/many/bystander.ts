import { setTimeout as pause } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { RespConnection } from '../../compat-tests/harness/connection.js';

/** What the other clients have met since they were asked last. */
export interface Met {
  /** The slowest SET, ms. */
  readonly slowest: number;
  readonly errors: number;
  readonly lastError: string;
}

const PAUSE_MS = 5;
/** Not the database of whoever works on all keys. */
const DATABASE = '1';

const met = { slowest: 0, errors: 0, lastError: '' };
/** When each of the SETs under way was sent: one that has no answer yet is slow already. */
const sentAt: number[] = [];

/**
 * An application beside the one that works on all keys: a SET at each node, some ms after the last was
 * answered.
 */
async function setAgainAndAgain(port: number, index: number): Promise<void> {
  const connection = await RespConnection.open(port);
  await connection.command('SELECT', DATABASE);
  for (let i = 0; ; i++) {
    sentAt[index] = performance.now();
    const reply = await connection.command('SET', `other:${index}:${i % 1000}`, 'x'.repeat(100));
    note(index);
    if (reply !== '+OK\r\n') {
      met.errors++;
      met.lastError = reply.trim();
    }
    sentAt[index] = 0;
    await pause(PAUSE_MS);
  }
}

function note(index: number): void {
  if (sentAt[index] > 0) met.slowest = Math.max(met.slowest, performance.now() - sentAt[index]);
}

parentPort!.on('message', () => {
  for (let i = 0; i < sentAt.length; i++) note(i);
  parentPort!.postMessage({ ...met });
  Object.assign(met, { slowest: 0, errors: 0, lastError: '' });
});

for (const [index, port] of (workerData as number[]).entries()) void setAgainAndAgain(port, index);
