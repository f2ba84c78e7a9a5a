import { SURELY_NOT } from '../clients/client-habits.js';
import { type Command, errorIn, type Reply } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { excuse, type Request, SearchClient } from '../search/search-client.js';
import type { SimWorld } from '../world/sim-world.js';

export interface ListingPlan {
  readonly thinkMs: number;
  /** Whether the keys of a pair may be in two slots. Such a cluster must stay unsharded. */
  readonly isAcrossSlots: boolean;
}

const SELECT: Command = ['SELECT', String(COMMANDS_DB)];
const WRITERS = 3;
const READERS = 5;
/** With about this many pairs, the writers delete as often as they create. */
const PAIRS = 20;
/** Returns two counts, and between them the keys as KEYS and as SCAN find them. */
const SCRIPT = `
local before, keys, scanned, cursor = redis.call('dbsize'), redis.call('keys', '*'), {}, '0'
if KEYS[1] then redis.call('set', KEYS[1], 1) redis.call('del', KEYS[1]) end
repeat
  local page = redis.call('scan', cursor, 'count', 15)
  for _, key in ipairs(page[2]) do scanned[#scanned + 1] = key end
  cursor = page[1]
until cursor == '0'
return {before, keys, scanned, redis.call('dbsize')}`;

/** Two keys that one command creates, and one deletes. No name is used twice. The times are simulated ms. */
interface Pair {
  readonly keys: readonly [string, string];
  createdAt?: number;
  isDeleting?: boolean;
  /** When a deletion was acknowledged, or the creation was refused. */
  goneAt?: number;
}

/** Clients that create and delete keys, and others whose walks must see every acknowledged change. */
export class ListingWorkload {
  readonly clients: readonly SearchClient[];
  /** The number of replies that were judged. */
  judged = 0;
  private readonly pairs: Pair[] = [];

  constructor(
    private readonly world: SimWorld,
    private readonly plan: ListingPlan,
  ) {
    const { thinkMs } = plan;
    this.clients = [
      ...Array.from({ length: WRITERS }, (_, i) => new SearchClient(world, `maker${i}`, thinkMs, this.write)),
      ...Array.from({ length: READERS }, (_, i) => new SearchClient(world, `lister${i}`, thinkMs, this.read)),
      new SearchClient(world, 'scanner', thinkMs / 4, this.scanner()),
    ];
  }

  private readonly write = (): Request => {
    const { random, queue } = this.world;
    const there = this.pairs.filter(
      ({ createdAt, goneAt }) => createdAt !== undefined && goneAt === undefined,
    );
    if (random.chance(there.length / (2 * PAIRS))) {
      const pair = random.pick(there);
      pair.isDeleting = true;
      return this.request([['DEL', ...pair.keys]], () => {
        pair.goneAt ??= queue.now;
      });
    }
    const { length } = this.pairs;
    const tag = this.plan.isAcrossSlots ? String(length) : `{${length}}`;
    const pair: Pair = { keys: [`${tag}a`, `${tag}b`] };
    this.pairs.push(pair);
    const judge = (reply: Reply): void => {
      const error = errorIn(reply);
      if (error === undefined) pair.createdAt = queue.now;
      else excuse(this.world, 'MSET', reply);
      if (SURELY_NOT.test(error ?? '')) pair.goneAt = Number.NEGATIVE_INFINITY;
    };
    return [[SELECT, ['MSET', pair.keys[0], 'v', pair.keys[1], 'v']], judge];
  };

  private readonly read = (): Request => {
    const { random, queue } = this.world;
    const since = queue.now;
    const kind = random.pick(['KEYS', 'KEYS', 'DBSIZE', 'DBSIZE', 'RANDOMKEY', 'script', 'transaction']);
    if (kind === 'KEYS') return this.request([['KEYS', '*']], (keys) => this.judgeWhole(kind, since, keys));
    if (kind === 'DBSIZE') return this.request([[kind]], (size) => this.judgeSize(kind, since, size));
    if (kind === 'RANDOMKEY') return this.request([[kind]], (key) => this.judgePick(since, key));
    const own = `{own${random.below(100)}}`;
    const inside = [['DBSIZE'], ['KEYS', '*'], ['SCAN', '0', 'COUNT', '100000'], ['DBSIZE']];
    const script = random.pick([
      ['EVAL', SCRIPT, '0'],
      ['EVAL_RO', SCRIPT, '0'],
      ['EVAL', SCRIPT, '1', own],
    ]);
    const commands = kind === 'script' ? [script] : [['MULTI'], ...inside, ['EXEC']];
    return this.request(commands, (reply) => {
      const [before, keys, page, after] = reply as Reply[];
      const scanned = kind === 'script' ? page : (page as Reply[])[1];
      this.judgeSize(`DBSIZE in a ${kind}`, since, before);
      this.judgeWhole(`KEYS in a ${kind}`, since, keys);
      this.judgeKeys(`SCAN in a ${kind}`, since, scanned as string[]);
      const sizes = [before, (keys as Reply[]).length, (scanned as Reply[]).length, after];
      if (this.world.rings.latest!.unsharded && new Set(sizes).size > 1)
        this.fail(`the walks of one ${kind} find ${sizes.join(', ')} keys`);
    });
  };

  /** Returns the requests of one scan after the other. Each page may come from another node. */
  private scanner(): () => Request {
    let [cursor, since, found] = ['0', 0, [] as string[]];
    return () => {
      if (cursor === '0') [since, found] = [this.world.queue.now, []];
      return this.request([['SCAN', cursor]], (reply) => {
        const [next, keys] = reply as [string, string[]];
        found.push(...keys);
        cursor = next;
        if (cursor === '0') this.judgeKeys('SCAN', since, found);
      });
    };
  }

  private request(commands: readonly Command[], judge: (reply: Reply) => void): Request {
    return [
      [SELECT, ...commands],
      (reply) => (errorIn(reply) === undefined ? judge(reply) : excuse(this.world, commands[0][0], reply)),
    ];
  }

  /** The pairs that existed from `since` until now. */
  private certain(since: number): Pair[] {
    return this.pairs.filter(({ createdAt = since, isDeleting }) => createdAt < since && !isDeleting);
  }

  /** The pairs that may have existed at some time from `since` on. */
  private possible(since: number): Pair[] {
    return this.pairs.filter(({ goneAt = since }) => goneAt >= since);
  }

  private judgeKeys(what: string, since: number, keys: readonly string[]): void {
    const found = new Set(keys);
    this.judged++;
    if (found.size < keys.length) this.fail(`${what} finds a key twice`);
    for (const key of this.certain(since).flatMap((pair) => pair.keys))
      if (!found.has(key)) this.fail(`${what} from ${since.toFixed(0)} misses the acknowledged key ${key}`);
    this.expectPossible(what, since, keys);
  }

  private expectPossible(what: string, since: number, keys: readonly string[]): void {
    const possible = new Set(this.possible(since).flatMap((pair) => pair.keys));
    for (const key of keys)
      if (!possible.has(key)) this.fail(`${what} from ${since.toFixed(0)} finds ${key}, which is not there`);
  }

  private judgeWhole(what: string, since: number, reply: Reply): void {
    const found = new Set(reply as string[]);
    this.judgeKeys(what, since, reply as string[]);
    for (const { keys } of this.pairs)
      if (found.has(keys[0]) !== found.has(keys[1]))
        this.fail(`${what} finds only one of ${keys.join(' and ')}`);
  }

  private judgeSize(what: string, since: number, reply: Reply): void {
    const [least, most, size] = [
      2 * this.certain(since).length,
      2 * this.possible(since).length,
      Number(reply),
    ];
    this.judged++;
    if (size < least || size > most || size % 2 !== 0)
      this.fail(`${what} from ${since.toFixed(0)} is ${size}, and no even number from ${least} to ${most}`);
  }

  private judgePick(since: number, key: Reply): void {
    this.judged++;
    if (key !== null) this.expectPossible('RANDOMKEY', since, [String(key)]);
    else if (this.certain(since).length > 0) this.fail(`RANDOMKEY from ${since.toFixed(0)} finds no key`);
  }

  private fail(text: string): void {
    this.world.checker.violation(text);
  }
}
