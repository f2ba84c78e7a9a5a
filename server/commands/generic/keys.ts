import { type ServerCommandSpec, type Walks, walksOf } from '../../services/call/index.js';
import { NO_KEYS } from '../../services/table/index.js';
import { FoundKeys } from './found-keys.js';

/** The number of keys that KEYS requests in each call of `keyspace.scan`. */
const KEYS_PER_SCAN = 10_000;

const TOO_MANY = 'ERR so many keys match that the reply would exceed client-output-buffer-limit: use SCAN';

export const keysCommand: ServerCommandSpec = {
  name: 'keys',
  arity: 2,
  flags: ['readonly'],
  keys: NO_KEYS,
  since: '1.0.0',
  group: 'generic',
  summary: 'Lists the keys whose names fit a pattern',
  complexity: 'O(N) for a database of N keys',
  extraCategories: ['@dangerous'],
  syntax: 'KEYS pattern',
  run(call) {
    const { reply, done } = call.later();
    const { settings } = call.server;
    const keyspace = walksOf(call);
    const { db } = call;
    const [, pattern] = call.argv;
    const tell = (error: string | null, found: FoundKeys): void => {
      if (error !== null || found.areTooMany) reply.error(error ?? TOO_MANY);
      else found.tell(reply);
      done();
    };
    const cached = new FoundKeys(pattern, settings.values);
    keyspace.eachCached(db, Number.POSITIVE_INFINITY, cached.take, (isAll) => {
      if (isAll) return tell(null, cached);
      const scanned = new FoundKeys(pattern, settings.values);
      scanAll(keyspace, db, scanned, (error) => tell(error, scanned));
    });
  },
};

function scanAll(keyspace: Walks, db: number, found: FoundKeys, done: (error: string | null) => void): void {
  let cursor = 0;
  let running = false;
  let goOn = true;
  // `keyspace.scan` may call back synchronously. Loop instead of recursing, so that the stack does not
  // overflow.
  const scanOn = (): void => {
    goOn = true;
    if (running) return;
    running = true;
    while (goOn) {
      goOn = false;
      keyspace.scan(db, cursor, KEYS_PER_SCAN, (error, next, items) => {
        if (error !== null) return done(error);
        for (const { key } of items) found.take(key);
        cursor = next;
        if (next === 0 || found.areTooMany) done(null);
        else scanOn();
      });
    }
    running = false;
  };
  scanOn();
}
