import { type Activity, mustBe, type Tagged } from './activity.js';
import { Tally } from './ledger.js';
import type { Fate, Session } from './session.js';

const ACCOUNTS = 2;
const DEBIT = "return redis.call('DECR', KEYS[1]) + redis.call('RPUSH', KEYS[2], ARGV[1])";
const STATEMENT = "return {redis.call('GET', KEYS[1]), redis.call('LRANGE', KEYS[2], 0, -1)}";

/**
 * Clients debit the same accounts by a script, by a function and by `WATCH`. Each debit takes one from a
 * balance that began at 0, and adds an entry to a log. So balance and length of the log add up to 0 at all
 * times.
 */
export function debits(prefix: string, tagged: Tagged): Activity {
  const accounts = Array.from({ length: ACCOUNTS }, (_, i) => ({
    keys: ['', ':log'].map((end) => tagged(`${prefix} account ${i}`) + end),
    entries: new Tally(),
  }));
  const name = `debit_${prefix.replace(/\W/g, '_')}`;
  const called = (call: readonly string[]) => async (session: Session, keys: string[], entry: string) => {
    const { fate, reply } = await session.send(...call, '2', ...keys, entry);
    if (fate === 'done') mustBe(`${call[0]}: balance and log of ${keys[0]} together`, reply, 0);
    return fate;
  };
  const ways = [called(['EVAL', DEBIT]), called(['FCALL', name]), watched];
  return {
    name: 'debits',
    clients: 2,
    async begin(session) {
      const library = `#!lua name=${name}\nredis.register_function('${name}', function(KEYS, ARGV) ${DEBIT} end)`;
      mustBe('FUNCTION LOAD', await session.read([['FUNCTION', 'LOAD', library]]), [name]);
    },
    async round({ number, session }) {
      for (const [i, debit] of ways.entries()) {
        const { keys, entries } = accounts[(number + i) % ACCOUNTS];
        const entry = `${number}.${i}`;
        entries.note(entry, await debit(session, keys, entry));
        if (session.isSpoiled) return;
      }
    },
    async check(session) {
      for (const { keys, entries } of accounts) {
        const [statement] = await session.read([['EVAL', STATEMENT, '2', ...keys]]);
        if (!Array.isArray(statement)) throw new Error(`${keys[0]}: ${statement}`);
        const [balance, log] = statement as [string | null, string[]];
        entries.check(keys[1], log);
        mustBe(`balance and log of ${keys[0]} together`, Number(balance) + log.length, 0);
      }
    },
  };
}

async function watched(session: Session, [balance, log]: string[], entry: string): Promise<Fate> {
  await session.send('WATCH', balance);
  if (session.isSpoiled) return 'refused';
  const left = Number((await session.send('GET', balance)).reply) - 1;
  if (session.isSpoiled) return 'refused';
  const { fate, reply } = await session.transaction([
    ['SET', balance, `${left}`],
    ['RPUSH', log, entry],
  ]);
  if (fate !== 'done') return fate;
  if (reply === null) return 'refused';
  mustBe(`EXEC on ${balance}`, reply, ['OK', -left]);
  return fate;
}
