import type { BusyClient } from '../clients/client-habits.js';
import { errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { excuse, type Request, SearchClient } from './search-client.js';
import { SEARCHED_PREFIX, type SearchPlan } from './search-workload.js';

const CREATE = `FT.CREATE idx PREFIX 1 ${SEARCHED_PREFIX} SCHEMA color TAG n NUMERIC`.split(' ');
const COLORS = ['red', 'green', 'blue'];
const QUERY = `@color:{${COLORS.join('|')}}`;
const WRITE = `
  redis.call('hset', KEYS[1], 'color', ARGV[1], 'n', ARGV[2])
  if ARGV[4] == 'key' then return redis.call('pexpire', KEYS[1], ARGV[3]) end
  return redis.call('hpexpire', KEYS[1], ARGV[3], 'fields', 1, 'color')[1]`;
const LIVES_MS = [100, 400, 1500, 8000];
const PAGE = 5;
const FLUSH_EVERY_MS = 3000;
/** Clocks count whole milliseconds. */
const EXPIRY_DOUBT_MS = 2;
/** A flush goes by hybrid clocks, so a write that is this close to it may or may not survive. */
const FLUSH_DOUBT_MS = 500;

/** A document that is written once. It matches `QUERY` until the key or its color expires. */
interface Written {
  readonly n: number;
  readonly color: string;
  readonly lifeMs: number;
  readonly sentAt: number;
  /** Infinity until the write is acknowledged. */
  doneAt: number;
}

/** Returns true if the reply includes all `sure` documents, and only `possible` ones. */
type Judge = (reply: readonly Reply[], sure: readonly Written[], possible: readonly Written[]) => boolean;

const isCount: Judge = ([count], sure, possible) =>
  Number(count) >= sure.length && Number(count) <= possible.length;

const isPage: Judge = ([total, ...keys], sure, possible) => {
  const page = keys.map((key) => Number(String(key).slice(SEARCHED_PREFIX.length)));
  const last = page[PAGE - 1] ?? 0;
  return (
    isCount([total], sure, possible) &&
    page.length === Math.min(PAGE, Number(total)) &&
    page.every((n, i) => (i === 0 || n < page[i - 1]) && possible.some((one) => one.n === n)) &&
    sure.every(({ n }) => n < last || page.includes(n))
  );
};

const isGrouping: Judge = ([, ...rows], sure, possible) => {
  const counts = new Map((rows as Reply[][]).map(([, color, , count]) => [color, count]));
  return [...COLORS, ...counts.keys()].every((color) => {
    const hasColor = (one: Written): boolean => one.color === color;
    return isCount([counts.get(color) ?? 0], sure.filter(hasColor), possible.filter(hasColor));
  });
};

const SEARCHES: readonly (readonly [string, Judge])[] = [
  [`FT.SEARCH idx ${QUERY} LIMIT 0 0`, isCount],
  [`FT.SEARCH idx ${QUERY} NOCONTENT SORTBY n DESC LIMIT 0 ${PAGE}`, isPage],
  [`FT.AGGREGATE idx ${QUERY} GROUPBY 1 @color REDUCE COUNT 0`, isGrouping],
];

/**
 * Clients that write expiring documents, flush them, and ask for counts, sorted pages and groups. The times
 * of requests and replies tell which documents a search must include, and which it may.
 */
export class ExpiryWorkload {
  readonly clients: readonly BusyClient[];
  judged = 0;
  private readonly written: Written[] = [];
  /** When the last acknowledged flush was sent. */
  private flushSentAt = -Infinity;
  /** When the last flush ended, with any reply. Infinity while one is under way. */
  private flushEndedAt = -Infinity;
  /** When the index was created. Infinity if a flush may have dropped it. */
  private indexedAt = Infinity;
  /** A failed flush may drop the index much later, unless a new index was created since. */
  private mayBeDropped = false;

  constructor(
    private readonly world: SimWorld,
    { thinkMs }: SearchPlan,
  ) {
    const [write, search] = [() => this.write(), () => this.search()];
    this.clients = [write, write, search, search, () => this.administer()].map(
      (next, i) => new SearchClient(world, `e${i}`, thinkMs, next),
    );
  }

  /** Checks after the heal that every node has the index. */
  check(): void {
    if (this.indexedAt === Infinity || this.mayBeDropped) return;
    for (const { address, instance } of this.world.nodes)
      if (!instance!.server!.frontend.server.search.catalog.named('idx'))
        this.world.checker.violation(`${address} lacks the index`);
  }

  private write(): Request {
    const { random, queue } = this.world;
    const [n, color, lifeMs] = [this.written.length, random.pick(COLORS), random.pick(LIVES_MS)];
    const document = { n, color, lifeMs, sentAt: queue.now, doneAt: Infinity };
    this.written.push(document);
    const judge = (reply: Reply): void => {
      if (reply === 1) document.doneAt = queue.now;
    };
    const values = [color, `${n}`, `${lifeMs}`, random.pick(['key', 'key', 'field'])];
    return [[['EVAL', WRITE, '1', SEARCHED_PREFIX + n, ...values]], judge];
  }

  /** A flush drops the index, so one client sends both in turns. */
  private administer(): Request {
    const { world } = this;
    const { queue } = world;
    if (queue.now > this.indexedAt + FLUSH_EVERY_MS) return this.flush();
    if (this.indexedAt < Infinity) return this.search();
    const judge = (reply: Reply): void => {
      this.mayBeDropped = reply !== 'OK';
      if (reply === 'OK' || errorIn(reply)?.includes('already exists')) this.indexedAt = queue.now;
      else excuse(world, 'FT.CREATE', reply);
    };
    return [[CREATE], judge];
  }

  private flush(): Request {
    const { queue, random } = this.world;
    const sentAt = queue.now;
    this.flushEndedAt = this.indexedAt = Infinity;
    const judge = (reply: Reply): void => {
      this.flushEndedAt = queue.now;
      if (reply === 'OK') this.flushSentAt = sentAt;
      else excuse(this.world, 'the flush', reply);
    };
    return [[[random.pick(['FLUSHALL', 'FLUSHDB'])]], judge];
  }

  private search(): Request {
    const { world, flushSentAt } = this;
    const { queue, random, checker } = world;
    const start = queue.now;
    const [line, isRight] = random.pick(SEARCHES);
    const isPossible = ({ doneAt, lifeMs }: Written): boolean =>
      doneAt + lifeMs + EXPIRY_DOUBT_MS > start && doneAt + FLUSH_DOUBT_MS > flushSentAt;
    const isSure = ({ sentAt, doneAt, lifeMs }: Written): boolean =>
      doneAt < start &&
      sentAt + lifeMs - EXPIRY_DOUBT_MS > queue.now &&
      sentAt - FLUSH_DOUBT_MS > this.flushEndedAt;
    const judge = (reply: Reply): void => {
      const error = errorIn(reply);
      if (error?.includes('no such index') && (this.indexedAt >= start || this.mayBeDropped)) return;
      if (error !== undefined) return excuse(world, line, reply);
      this.judged++;
      const [sure, possible] = [this.written.filter(isSure), this.written.filter(isPossible)];
      if (isRight(reply as Reply[], sure, possible)) return;
      const [must, may] = [sure, possible].map((some) => some.map(({ n, color }) => `${n} ${color}`));
      checker.violation(`${line} gives ${reply}, but must include ${must} and may include ${may}`);
    };
    return [[line.split(' ')], judge];
  }
}
