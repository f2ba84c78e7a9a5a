// Writes far more than a cache may hold, and watches its folders.
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { filledKey } from '../fill.js';
import type { RingSystem } from '../systems.js';
import { ask } from './zipf.js';

const CLIENTS = 4;
const PIPELINE = 50;

/** Of the largest folder, in bytes. */
export interface FolderSizes {
  /** When the last write was answered. */
  readonly last: number;
  readonly most: number;
}

/** Sets new keys to random bytes, which do not compress. */
export async function churn(system: RingSystem, bytes: number, valueBytes: number): Promise<FolderSizes> {
  const largest = (): number => Math.max(...system.nodes.map(({ dir }) => bytesIn(dir)));
  let [most, keys] = [0, 0];
  const watch = setInterval(() => {
    most = Math.max(most, largest());
  }, 1000);
  const write = async (client: number): Promise<void> => {
    const connection = await RespConnection.open(system.ports[client % system.ports.length]);
    while (keys * valueBytes < bytes) {
      const noise = randomBytes(PIPELINE * valueBytes).toString('latin1');
      const set = (i: number): string[] => [
        'SET',
        filledKey(keys++),
        noise.slice(i * valueBytes, (i + 1) * valueBytes),
      ];
      await ask(
        connection,
        Array.from({ length: PIPELINE }, (_, i) => set(i)),
      );
    }
    connection.close();
  };
  await Promise.all(Array.from({ length: CLIENTS }, (_, i) => write(i))).finally(() => clearInterval(watch));
  const last = largest();
  return { last, most: Math.max(most, last) };
}

function bytesIn(folder: string): number {
  let bytes = 0;
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    // RocksDB deletes files all the time.
    const file = statSync(path, { throwIfNoEntry: false });
    bytes += file?.isDirectory() ? bytesIn(path) : (file?.size ?? 0);
  }
  return bytes;
}
