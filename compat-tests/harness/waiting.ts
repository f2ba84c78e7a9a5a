import { setTimeout as pause } from 'node:timers/promises';

/** Only a test that fails waits so long; the machine may be busy. */
const CONDITION_WAIT_MS = 40_000;
const LOOK_EVERY_MS = 25;

/**
 * Asks again until the answer is the one that is wanted, and resolves with it. Rejects with the last one when
 * it takes too long.
 */
export async function settles<T>(
  ask: () => Promise<T> | T,
  isWanted: (answer: T) => boolean,
  patienceMs = CONDITION_WAIT_MS,
  what = String(ask),
): Promise<T> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const answer = await ask();
    if (isWanted(answer)) return answer;
    if (performance.now() > deadline)
      throw new Error(`not within ${patienceMs} ms: ${what}; it stays ${JSON.stringify(answer)}`);
    await pause(LOOK_EVERY_MS);
  }
}

export async function until(holds: () => Promise<boolean> | boolean): Promise<void> {
  await settles(holds, Boolean);
}

/** Sends a command again until its reply matches. */
export function becomes(
  server: { command(...argv: string[]): Promise<string> },
  argv: readonly string[],
  expected: RegExp,
): Promise<string> {
  const what = `${expected} for ${argv.join(' ')}`;
  return settles(
    () => server.command(...argv),
    (reply) => expected.test(reply),
    CONDITION_WAIT_MS,
    what,
  );
}
