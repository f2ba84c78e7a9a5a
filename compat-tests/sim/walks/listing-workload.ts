import { SURELY_NOT } from '../clients/client-habits.js';
import { type Command, errorIn, type Reply } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { excuse, type Request, SearchClient } from '../search/search-client.js';
import type { SimWorld } from '../world/sim-world.js';

export interface ListingPlan {
  readonly thinkMs: number;
  /** Whether the keys of a pair may be in two slots. */
  readonly isAcrossSlots: boolean;
  /** The walks of a script see each shard at its own moment, so with shards they need pairs of one slot. */
  readonly hasScripts: boolean;
}

const SELECT: Command = ['SELECT', String(COMMANDS_DB)];
const NEVER = Number.POSITIVE_INFINITY;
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
  readonly sentAt: number;
  /** When the creation was acknowledged, or a read has first shown it. */
  createdAt?: number;
  /** When the first deletion was sent. */
  deletingAt?: number;
  /** When a deletion was acknowledged or shown, or the creation was refused. */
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
      new SearchClient(world, 'peeker', thinkMs / 4, this.peek),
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
      pair.deletingAt ??= queue.now;
      return this.request([['DEL', ...pair.keys]], () => {
        pair.goneAt ??= queue.now;
      });
    }
    const { length } = this.pairs;
    const tag = this.plan.isAcrossSlots ? String(length) : `{${length}}`;
    const pair: Pair = { keys: [`${tag}a`, `${tag}b`], sentAt: queue.now };
    this.pairs.push(pair);
    const judge = (reply: Reply): void => {
      const error = errorIn(reply);
      if (error === undefined) pair.createdAt ??= queue.now;
      else excuse(this.world, 'MSET', reply);
      if (SURELY_NOT.test(error ?? '')) pair.goneAt = Number.NEGATIVE_INFINITY;
    };
    return [[SELECT, ['MSET', pair.keys[0], 'v', pair.keys[1], 'v']], judge];
  };

  /** Reads one key of a pair that is being written. What it has seen, every later walk must see. */
  private readonly peek = (): Request => {
    const { random, queue } = this.world;
    const open = this.pairs.filter(
      ({ createdAt, deletingAt, goneAt }) => goneAt === undefined && (createdAt === undefined || deletingAt),
    );
    if (open.length === 0) return this.request([['PING']], () => {});
    const pair = random.pick(open);
    const wasCreated = pair.createdAt !== undefined;
    return this.request([['EXISTS', random.pick(pair.keys)]], (found) => {
      if (Number(found) === 1) pair.createdAt ??= queue.now;
      else if (wasCreated) pair.goneAt ??= queue.now;
    });
  };

  private readonly read = (): Request => {
    const { random, queue } = this.world;
    const since = queue.now;
    const picked = random.pick(['KEYS', 'KEYS', 'DBSIZE', 'DBSIZE', 'RANDOMKEY', 'script', 'transaction']);
    const kind = picked === 'script' && !this.plan.hasScripts ? 'transaction' : picked;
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
    const writes = random.chance(0.5)
      ? []
      : [
          ['MSET', own, '1', `x${own.slice(1)}`, '1'],
          ['DEL', own, `x${own.slice(1)}`],
        ];
    const commands =
      kind === 'script' ? [script] : [['MULTI'], ...inside.toSpliced(3, 0, ...writes), ['EXEC']];
    return this.request(commands, (reply) => {
      const [before, keys, page] = reply as Reply[];
      const scanned = kind === 'script' ? page : (page as Reply[])[1];
      const isAtomic = kind === 'transaction' || this.world.rings.latest!.unsharded === true;
      this.judgeSize(`DBSIZE in a ${kind}`, since, before, isAtomic);
      this.judgeWhole(`KEYS in a ${kind}`, since, keys, isAtomic);
      this.judgeKeys(`SCAN in a ${kind}`, since, scanned as string[]);
      const sizes = [
        before,
        (keys as Reply[]).length,
        (scanned as Reply[]).length,
        (reply as Reply[]).at(-1),
      ];
      if (isAtomic && new Set(sizes).size > 1)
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

  /** The pairs that existed from `since` until `until`. */
  private certain(since: number, until = this.world.queue.now): Pair[] {
    return this.pairs.filter(
      ({ createdAt = since, deletingAt = NEVER }) => createdAt < since && deletingAt > until,
    );
  }

  /** The pairs that may have existed at some time from `since` until `until`. */
  private possible(since: number, until = NEVER): Pair[] {
    return this.pairs.filter(({ sentAt, goneAt = since }) => sentAt <= until && goneAt >= since);
  }

  /** If any moment from `since` on fits a reply, one of these does. */
  private moments(since: number): number[] {
    const sent = this.pairs.flatMap(({ sentAt, deletingAt = since }) => [sentAt, deletingAt]);
    return [since, ...sent.filter((at) => at > since)];
  }

  private judgeKeys(what: string, since: number, keys: readonly string[]): void {
    const found = new Set(keys);
    this.judged++;
    // As in Redis, a scan may repeat keys after a rehash.
    const mayRepeat = what.startsWith('SCAN') && this.world.rings.latest!.prefixes !== undefined;
    if (found.size < keys.length && !mayRepeat) this.fail(`${what} finds a key twice`);
    for (const key of this.certain(since).flatMap((pair) => pair.keys))
      if (!found.has(key)) this.fail(`${what} from ${since.toFixed(0)} misses the acknowledged key ${key}`);
    this.expectPossible(what, since, keys);
  }

  private expectPossible(what: string, since: number, keys: readonly string[]): void {
    const possible = new Set(this.possible(since).flatMap((pair) => pair.keys));
    for (const key of keys)
      if (!possible.has(key)) this.fail(`${what} from ${since.toFixed(0)} finds ${key}, which is not there`);
  }

  private judgeWhole(what: string, since: number, reply: Reply, isOfMoment = true): void {
    const found = new Set(reply as string[]);
    this.judgeKeys(what, since, reply as string[]);
    for (const { keys } of this.pairs)
      if (found.has(keys[0]) !== found.has(keys[1]))
        this.fail(`${what} finds only one of ${keys.join(' and ')}`);
    const isFound = ({ keys }: Pair): boolean => found.has(keys[0]);
    const fits = (at: number): boolean =>
      this.certain(at, at).every(isFound) && this.possible(at, at).filter(isFound).length * 2 === found.size;
    if (isOfMoment && !this.moments(since).some(fits))
      this.fail(`${what} from ${since.toFixed(0)} finds keys that no moment had`);
  }

  private judgeSize(what: string, since: number, reply: Reply, isOfMoment = true): void {
    const [least, most, size] = [
      2 * this.certain(since).length,
      2 * this.possible(since).length,
      Number(reply),
    ];
    this.judged++;
    if (size < least || size > most || size % 2 !== 0)
      this.fail(`${what} from ${since.toFixed(0)} is ${size}, and no even number from ${least} to ${most}`);
    const fits = (at: number): boolean =>
      2 * this.certain(at, at).length <= size && size <= 2 * this.possible(at, at).length;
    if (isOfMoment && !this.moments(since).some(fits))
      this.fail(`${what} from ${since.toFixed(0)} is ${size}, which fits no moment`);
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
