import { setTimeout as pause } from 'node:timers/promises';
import type { Reply } from '../harness/replies.js';
import { type Activity, mustBe, type Tagged } from './activity.js';
import { Ledger, possible } from './ledger.js';

/** Mostly the client waits by then. It gets the same element if it does not. */
const HEAD_START_MS = 40;

interface Wait {
  readonly wait: string[];
  readonly push: string[];
  readonly reply: Reply;
  readonly count: string[];
  /** What `count` says once the waiting client was served. */
  readonly left: number;
}

const WAITS: readonly ((key: string) => Wait)[] = [
  (key) => ({
    wait: ['BLPOP', key, '0'],
    push: ['RPUSH', key, 'job'],
    reply: [key, 'job'],
    count: ['LLEN', key],
    left: 0,
  }),
  (key) => ({
    wait: ['BLMOVE', key, `${key}:taken`, 'LEFT', 'RIGHT', '0'],
    push: ['RPUSH', key, 'job'],
    reply: 'job',
    count: ['LLEN', key],
    left: 0,
  }),
  (key) => ({
    wait: ['BZPOPMIN', key, '0'],
    push: ['ZADD', key, '1', 'job'],
    reply: [key, 'job', '1'],
    count: ['ZCARD', key],
    left: 0,
  }),
  (key) => ({
    wait: ['XREAD', 'BLOCK', '0', 'STREAMS', key, '0'],
    push: ['XADD', key, '1-1', 'kind', 'job'],
    reply: [[key, [['1-1', ['kind', 'job']]]]],
    count: ['XLEN', key],
    left: 1,
  }),
];

/**
 * Clients wait without a timeout at one node for what is pushed at another. One that is never woken stops the
 * workload.
 */
export function blocking(prefix: string, tagged: Tagged, kind: number): Activity {
  const ledger = new Ledger();
  return {
    name: WAITS[kind]('').wait[0],
    async round({ number, session, other }) {
      const { wait, push, reply, count, left } = WAITS[kind](tagged(`${prefix} awaited ${kind} ${number}`));
      const pusher = await other();
      const waiting = session.send(...wait);
      await pause(HEAD_START_MS);
      const pushed = await pusher.send(...push);
      if (pushed.fate !== 'done') session.abandon();
      const served = await waiting;
      if (served.fate === 'done') {
        mustBe(wait.join(' '), served.reply, reply);
        mustBe(`${push.join(' ')}, which a client got,`, pushed.fate, 'done', 'unknown');
      }
      const counts = possible(pushed.fate, [0], possible(served.fate, 1, left)).flat();
      ledger.note(
        [count],
        counts.map((one) => [one]),
      );
    },
    check: (session) => ledger.check(session),
  };
}

export const KINDS_OF_WAITS = WAITS.length;
