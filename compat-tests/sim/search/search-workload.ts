import type { BusyClient } from '../clients/client-habits.js';
import { errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { excuse, type Request, SearchClient } from './search-client.js';

export const SEARCHED_PREFIX = 'doc:';
const GROUPS = 3;
/** Blue documents of several shards, between which transactions move an amount. */
const ACCOUNTS = 6;
const VECTOR = 'v VECTOR HNSW 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2';
const SCHEMA = `PREFIX 1 ${SEARCHED_PREFIX} SCHEMA color TAG n NUMERIC words TEXT ${VECTOR}`.split(' ');
/**
 * One step makes the next of a group's three documents red, another one blue, and deletes the third. A fourth
 * document stays red.
 */
const ROTATE = `
  local n = redis.call('incr', KEYS[1])
  local function doc(i) return KEYS[1] .. ':' .. (n + i) % 3 end
  redis.call('hset', doc(0), 'color', 'red', 'n', n, 'words', 'burning coals', 'v', 'ab')
  redis.call('hset', doc(1), 'color', 'blue', 'n', -n, 'words', 'cold coals', 'v', 'zz')
  redis.call('hset', KEYS[1] .. ':steady', 'color', 'red', 'n', n, 'words', 'coal burned ' .. n, 'v', 'a' .. n % 10)
  redis.call('del', doc(2))
  return n`;
/** Each of these matches exactly the red documents. */
const QUERIES = ['@color:{red}', '@n:[1 +inf]', 'burns', 'coal -cold', '-@color:{blue}'];
const VECTOR_QUERIES = ['@v:[VECTOR_RANGE 2500 $v]', '(-@color:{blue})=>[KNN 9 @v $v]'];
const VECTOR_OPTIONS = 'PARAMS 2 v a0 DIALECT 2'.split(' ');
const SEARCH_SCRIPT = 'return redis.call(unpack(ARGV))';

export interface SearchPlan {
  readonly thinkMs: number;
  /** If true, even the smallest search uses the index's cache. */
  readonly isCached: boolean;
  /** If true, the clients are those of `ExpiryWorkload`. The nodes' clocks must be right. */
  readonly expires: boolean;
  /** If true, the cluster has shards or gets them, so no script searches. */
  readonly hasShards?: boolean;
}

/**
 * Clients that write documents, search them, and create and drop indexes. A search must find exactly the red
 * documents, none older than any client had seen when the search began.
 */
export class SearchWorkload {
  readonly clients: readonly BusyClient[];
  judged = 0;
  /** The highest number of each group that a client has seen. */
  private readonly seen = new Map<string, number>();
  /** The indexes that surely exist. The first one is never dropped. */
  private readonly living: string[] = [];
  private readonly dropped: string[] = [];
  private made = 0;

  constructor(
    private readonly world: SimWorld,
    private readonly plan: SearchPlan,
  ) {
    const { thinkMs } = plan;
    const [write, search] = [() => this.write(), () => this.search()];
    this.clients = [
      ...[write, write, search, search].map((next, i) => new SearchClient(world, `f${i}`, thinkMs, next)),
      ...(plan.hasShards ? [() => this.transfer(), () => this.sum()] : []).map(
        (next, i) => new SearchClient(world, `t${i}`, thinkMs / 4, next),
      ),
      ...['d0', 'd1'].map((name) => new SearchClient(world, name, 6 * thinkMs, () => this.define())),
    ];
  }

  /** Checks after the heal that every node has every index, and that its own rows are right. */
  check(): void {
    const { world } = this;
    for (const { address, instance } of world.nodes) {
      const { search } = instance!.server!.frontend.server;
      for (const name of this.dropped)
        if (search.catalog.named(name)) world.checker.violation(`${address} still has ${name}`);
      for (const name of this.living) {
        const index = search.catalog.named(name);
        let documents = -1;
        if (index !== undefined)
          search.open(index).statistics((_, figures) => {
            documents = figures!.documents;
          });
        world.runUntil(() => documents >= 0);
        const [least, most] = this.plan.hasShards
          ? [0, 3 * GROUPS + ACCOUNTS]
          : [3 * this.seen.size, 3 * GROUPS];
        if (documents < least || documents > most)
          world.checker.violation(`${name} on ${address} counts ${documents} documents`);
      }
    }
  }

  private write(): Request {
    const group = `{g${this.world.random.below(GROUPS)}}`;
    const judge = (reply: Reply): void => {
      if (typeof reply === 'number') this.see(group, reply);
    };
    return [[['EVAL', ROTATE, '1', SEARCHED_PREFIX + group]], judge];
  }

  private transfer(): Request {
    const change = (by: string): string[][] => {
      const key = `${SEARCHED_PREFIX}account${this.world.random.below(ACCOUNTS)}`;
      return [
        ['HSET', key, 'color', 'blue'],
        ['HINCRBY', key, 'amount', by],
      ];
    };
    return [[['MULTI'], ...change('1'), ...change('-1'), ['EXEC']], () => {}];
  }

  private sum(): Request {
    if (this.living.length === 0) return [[['PING']], () => {}];
    const command = `FT.AGGREGATE ${this.living[0]} @color:{blue} LOAD 1 amount GROUPBY 0 REDUCE SUM 1 @amount`;
    const judge = (reply: Reply): void => {
      if (errorIn(reply) !== undefined) return excuse(this.world, command, reply);
      const sum = ((reply as Reply[])[1] as Reply[] | undefined)?.[1] ?? '0';
      if (sum !== '0' && sum !== 'nan')
        this.world.checker.violation(`${command} sees half a transaction: ${reply}`);
    };
    return [[command.split(' ')], judge];
  }

  private define(): Request {
    const { living, dropped, world } = this;
    const isDrop = living.length > 1 + world.random.below(2);
    const name = isDrop ? living.splice(1, 1)[0] : `index${this.made++}`;
    const judge = (reply: Reply): void => {
      if (reply === 'OK') (isDrop ? dropped : living).push(name);
      else excuse(world, `the change of ${name}`, reply);
    };
    return [[isDrop ? ['FT.DROPINDEX', name] : ['FT.CREATE', name, ...SCHEMA]], judge];
  }

  private search(): Request {
    const { living, dropped, world } = this;
    const { random, checker, service } = world;
    if (living.length === 0) return [[['PING']], () => {}];
    // A run that judges service takes every error for a failure.
    const isGone = !service.isOn && dropped.length > 0 && random.chance(0.1);
    const name = isGone ? dropped.at(-1)! : service.isOn ? living[0] : random.pick(living);
    const query = random.chance(0.3)
      ? [random.pick(VECTOR_QUERIES), ...VECTOR_OPTIONS]
      : [random.pick(QUERIES)];
    const command = ['FT.SEARCH', name, ...query, 'RETURN', '1', 'n', 'LIMIT', '0', '99'];
    const inMulti = [['MULTI'], command, ['EXEC']];
    const commands = random.pick([
      [command],
      [command],
      inMulti,
      this.plan.hasShards ? [command] : [['EVAL', SEARCH_SCRIPT, '1', SEARCHED_PREFIX, ...command]],
    ]);
    const least = new Map(this.seen);
    const what = `${commands[0][0]} ${command.join(' ')}`;
    const judge = (reply: Reply): void => {
      const error = errorIn(reply);
      if (error?.includes('no such index') && !living.includes(name)) return;
      if (error !== undefined) return excuse(world, what, reply);
      if (isGone) return checker.violation(`${what} finds an index that was dropped`);
      this.judge(what, (commands === inMulti ? (reply as Reply[])[0] : reply) as Reply[], least);
    };
    return [commands, judge];
  }

  private judge(what: string, [total, ...hits]: readonly Reply[], least: ReadonlyMap<string, number>): void {
    const wrong = (why: string): void => this.world.checker.violation(`${what} ${why}: ${total} ${hits}`);
    const found = new Set<Reply>();
    const steps = new Map<string, number>();
    for (let i = 0; i < hits.length; i += 2) {
      const [, group, place] = String(hits[i]).split(':');
      const n = Number((hits[i + 1] as Reply[])[1]);
      if (!(n >= (least.get(group) ?? 1))) wrong(`returns an old or blue ${hits[i]}`);
      if (place !== 'steady' && n % 3 !== Number(place)) wrong(`returns another document for ${hits[i]}`);
      if (n !== (steps.get(group) ?? n)) wrong(`mixes two steps of ${group}`);
      steps.set(group, n);
      found.add(hits[i]);
      this.see(group, n);
    }
    if (total !== found.size || total !== hits.length / 2) wrong('counts wrongly');
    for (const [group, n] of new Map([...least, ...steps]))
      for (const place of ['steady', n % 3])
        if (!found.has(`${SEARCHED_PREFIX}${group}:${place}`)) wrong(`misses ${place} of ${group}`);
    this.judged++;
  }

  private see(group: string, n: number): void {
    this.seen.set(group, Math.max(n, this.seen.get(group) ?? 0));
  }
}
