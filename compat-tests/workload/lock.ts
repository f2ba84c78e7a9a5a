import { type Activity, mustBe } from './activity.js';
import type { Session } from './session.js';

const RELEASE =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

/**
 * Clients take turns at one lock, which never expires. Whoever finds it left behind after an error releases
 * it.
 */
export function lock(prefix: string): Activity {
  const key = `${prefix} lock`;
  /** Tokens whose clients ask for the lock, hold it or release it. */
  const inUse = new Set<string>();
  /** Tokens that may be in the lock, though their clients have given up. */
  const leftBehind = new Set<string>();
  let holder: string | null = null;
  let asked = 0;
  let taken = 0;

  async function hold(session: Session, token: string): Promise<void> {
    mustBe('the holder of a lock that was free', holder, null);
    holder = token;
    taken++;
    const seen = await session.send('GET', key);
    if (seen.fate === 'done') mustBe('the lock, read by its holder', seen.reply, token);
    holder = null;
    const released = await session.send('EVAL', RELEASE, '1', key, token);
    if (released.fate === 'done') mustBe('the release by the holder', released.reply, 1);
    else leftBehind.add(token);
  }

  return {
    name: 'lock',
    clients: 2,
    async round({ session }) {
      const number = ++asked;
      const token = `${number}`;
      const earlier = [...inUse];
      inUse.add(token);
      const { fate, reply } = await session.send('SET', key, token, 'NX', 'GET');
      if (fate === 'unknown') leftBehind.add(token);
      if (fate === 'done' && reply === null) await hold(session, token);
      else if (fate === 'done' && leftBehind.has(String(reply)))
        await session.send('EVAL', RELEASE, '1', key, String(reply));
      // A token of a later round may have come and gone meanwhile.
      else if (fate === 'done' && !(Number(reply) > number))
        mustBe('the token in the lock', reply, ...earlier);
      inUse.delete(token);
    },
    async check(session) {
      const [token] = await session.read([['EVAL', "return redis.call('GET', KEYS[1])", '1', key]]);
      mustBe('the lock that nobody holds', token, null, ...leftBehind);
    },
    figures: () => `taken ${taken} times`,
  };
}
