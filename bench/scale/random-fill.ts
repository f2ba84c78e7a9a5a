import { randomBytes } from 'node:crypto';
import { Redis } from 'ioredis';
import { filledKey } from '../fill.js';

const KEYS_PER_COMMAND = 250;
const COMMANDS_AHEAD = 8;

/** Sets so many keys to random bytes, which no store can compress. */
export async function fillRandomly(port: number, keys: number, bytes: number): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  let next = 0;
  const send = async (): Promise<void> => {
    while (next < keys) {
      const random = randomBytes(KEYS_PER_COMMAND * bytes);
      const pairs: (string | Buffer)[] = [];
      for (let at = 0; at < random.length && next < keys; at += bytes)
        pairs.push(filledKey(next++), random.subarray(at, at + bytes));
      await client.mset(pairs);
    }
  };
  await Promise.all(Array.from({ length: COMMANDS_AHEAD }, send));
  client.disconnect();
}
