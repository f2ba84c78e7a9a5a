import { setTimeout as pause } from 'node:timers/promises';
import type { Activity } from './activity.js';
import { Ledger } from './ledger.js';
import { far } from './types.js';

const SOON_MS = 200;

/**
 * A key and a field of a hash expire, and stay away. The fields beside it keep their values and their times.
 */
export function expiry(prefix: string): Activity {
  const ledger = new Ledger();
  return {
    name: 'expiry',
    async round({ number, session }) {
      const [key, hash] = [`${prefix} expiring ${number}`, `${prefix} expiring fields ${number}`];
      const times = ['HPEXPIRETIME', hash, 'FIELDS', '3', 'soon', 'late', 'never'];
      const late = Number(far(number));
      const soon = Date.now() + SOON_MS;
      // -2: there is no such field; -1: it has no expiry.
      const steps = [
        [['SET', key, 'value', 'PXAT', `${soon}`], ['GET', key], null, null],
        [['HSET', hash, 'soon', '1', 'late', '2', 'never', '3'], times, [-2, -2, -2], [-1, -1, -1]],
        [['HPEXPIREAT', hash, `${late}`, 'FIELDS', '1', 'late'], times, [-1, -1, -1], [-1, late, -1]],
        [['HPEXPIREAT', hash, `${soon}`, 'FIELDS', '1', 'soon'], times, [-1, late, -1], [-2, late, -1]],
      ] satisfies [string[], string[], number[] | null, number[] | null][];
      for (const [write, read, before, after] of steps)
        if (!ledger.wrote((await session.send(...write)).fate, read, before, after)) break;
      while (Date.now() <= soon) await pause(soon + 1 - Date.now());
    },
    check: (session) => ledger.check(session),
  };
}
