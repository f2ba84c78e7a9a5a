// What the programs share. Each is called with the server's URL and a file, works in rounds until that file is gone, and ends at the first error.
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';

/** A command may cross the end of its connection on the way. Whoever restarts Redis loses it too, so a round may fail for that, but seldom. */
const MOST_CUTS = 20;
const FEWEST_ROUNDS = 3;
/** Long, since the machine may be busy. */
const RESULT_WAIT_MS = 60_000;
const CUT = /socket closed|connection.*(closed|lost)|ECONNRESET|ECONNREFUSED|EPIPE/i;

const [address, flag] = process.argv.slice(2);
export const url = address;
/** The same, for libraries that take no URL. */
export const server = { host: new URL(url).hostname, port: Number(new URL(url).port) };

/** A second connection, which sees what the library has really done. */
export const look = new Redis(url);

let cuts = 0;

/** For what a library says of its connection, which it opens again by itself. Any other error ends the program. */
export function cut(error) {
  if (!CUT.test(error.message) || ++cuts > MOST_CUTS) throw error;
}
process.on('unhandledRejection', cut);

/** Works until it is told to end, and for three rounds at least. Each has a number of its own, to work on what no other has touched. */
export async function rounds(round) {
  let done = 0;
  for (let number = 0; done < FEWEST_ROUNDS || existsSync(flag); number++) {
    const before = cuts;
    try {
      await round(number);
      if (++done === 1) console.log('works');
    } catch (error) {
      if (cuts === before) cut(error);
    }
    await pause(10);
  }
  console.log(cuts === 0 ? `${done} rounds` : `${done} rounds, errors of lost connections: ${cuts}`);
  process.exit();
}

/** Resolves once something is so. */
export async function until(what, isSo) {
  const deadline = Date.now() + RESULT_WAIT_MS;
  while (!(await isSo())) {
    if (Date.now() > deadline) throw new Error(`never came: ${what}`);
    await pause(5);
  }
}
