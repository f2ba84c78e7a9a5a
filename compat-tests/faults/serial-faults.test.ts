import { describe, expect, it } from 'vitest';
import { failures } from '../../bench/serial/report.js';
import { trial } from '../../bench/serial/trial.js';
import { IS_LONG } from '../harness/long.js';

/** `npm run bench -- serial` does the same for minutes. */
const SECONDS = IS_LONG ? 15 : 10;

describe('random kill -9, SIGSTOP and cut wires under clients of everything that is linearizable', () => {
  // Three nodes are unsharded, and five are in Dynamo mode.
  for (const nodes of [3, 5])
    it(`${nodes} nodes: some order of all operations explains every answer`, {
      tags: nodes === 5 ? ['long'] : [],
      timeout: 180_000,
    }, async () => {
      const outcome = await trial({ nodes, seconds: SECONDS, seed: Date.now() % 1_000_000 });
      expect(failures(outcome), `seed ${outcome.seed}`).toEqual([]);
      expect(outcome.kills + outcome.stops + outcome.cuts).toBeGreaterThan(0);
      expect(outcome.tally.answered).toBeGreaterThan(50);
    });
});
