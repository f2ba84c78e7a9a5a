// What the programs of `search-libraries.test.ts` share. Each is called with the server's URL, a file, and
// the number of rounds of its earlier run. Each round keeps an item. A program ends at the first error.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as pause } from 'node:timers/promises';

const [address, flag, earlier] = process.argv.slice(2);
export const url = address;
export const DIMENSIONS = 32;

/** Connects the version of node-redis that the library brings. */
export function clientOf(library) {
  return createRequire(import.meta.resolve(library))('redis')
    .createClient({ url })
    .connect();
}

/** Made-up embeddings: texts with the same letters are near each other. */
export const embeddings = {
  async embedQuery(text) {
    const vector = new Array(DIMENSIONS).fill(0);
    for (const byte of Buffer.from(text)) vector[byte % DIMENSIONS] += 0.1;
    return vector;
  },
  embedDocuments: (texts) => Promise.all(texts.map(embeddings.embedQuery)),
};

/**
 * Does rounds until the file is gone. `kept` searches for the numbers of all rounds so far. A second run
 * ends with `clear`.
 */
export async function keep({ round, kept, clear }) {
  let done = Number(earlier);
  const check = async () =>
    assert.deepEqual(
      (await kept()).sort((a, b) => a - b),
      [...Array(done).keys()],
    );
  if (done > 0) await check();
  do {
    await round(done++);
    await check();
    console.log('round');
    await pause(100);
  } while (existsSync(flag));
  if (Number(earlier) > 0) await clear();
  process.exit();
}
