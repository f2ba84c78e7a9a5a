import type { Reply } from '../harness/replies.js';
import { until } from '../harness/waiting.js';
import { type Activity, mustBe, type Round } from './activity.js';
import { IoredisSenders, type Send } from './ioredis-senders.js';
import { Tally } from './ledger.js';
import type { Referee, Session } from './session.js';

/** Enough hash tags that every node of twelve leads some. */
const DESKS = 48;
/** A round works at so many desks at once, on one connection. */
const DESKS_AT_ONCE = 4;
const BOTH_LISTS = "return {redis.call('LRANGE', KEYS[1], 0, -1), redis.call('LRANGE', KEYS[2], 0, -1)}";

/** A counter that numbers tickets, a queue of them, and a list of those that were served, in one slot. */
class Desk {
  /** The highest number that a client has seen. */
  highest = 0;
  /** Increments and moves that were sent and not refused. */
  private readonly possible = { increments: 0, moves: 0 };
  private readonly drawn = new Set<Reply>();
  private readonly queued = new Tally();
  private readonly served = new Set<Reply>();
  private readonly lists: readonly string[];

  constructor(readonly counter: string) {
    this.lists = [`${counter} waiting`, `${counter} served`];
  }

  async visit(send: Send): Promise<void> {
    const least = this.highest;
    const seen = await send('GET', this.counter);
    if (seen.fate !== 'done') return;
    this.judgeCount('GET', seen.reply, least);
    const ticket = await this.draw(send);
    if (ticket === null) return;
    const { fate } = await send('RPUSH', this.lists[0], ticket);
    this.queued.note(ticket, fate);
    if (fate === 'done') await this.serve(send);
  }

  async check(session: Session): Promise<void> {
    const [count, lists] = await session.read([
      ['GET', this.counter],
      ['EVAL', BOTH_LISTS, '2', ...this.lists],
    ]);
    this.judgeCount('GET', count, this.highest);
    if (!Array.isArray(lists)) throw new Error(`${this.counter}: ${lists}`);
    const [waiting, served] = lists as string[][];
    this.queued.check(`the tickets of ${this.counter}`, [...waiting, ...served]);
    const undone = waiting.filter((ticket) => this.served.has(ticket));
    mustBe(`served tickets in ${this.lists[0]}`, undone, []);
    mustBe(`unasked moves to ${this.lists[1]}`, served.slice(this.possible.moves), []);
  }

  private async draw(send: Send): Promise<string | null> {
    const least = this.highest + 1;
    this.possible.increments++;
    const { fate, reply } = await send('INCR', this.counter);
    if (fate === 'refused') this.possible.increments--;
    if (fate !== 'done') return null;
    this.judgeCount('INCR', reply, least);
    if (this.drawn.has(reply)) throw new Error(`INCR ${this.counter} gave ${reply} twice`);
    this.drawn.add(reply);
    return String(reply);
  }

  /** Every move follows an acknowledged push, so the queue cannot be empty. */
  private async serve(send: Send): Promise<void> {
    const { fate, reply } = await send('LMOVE', ...this.lists, 'LEFT', 'RIGHT');
    if (fate !== 'refused') this.possible.moves++;
    if (fate !== 'done') return;
    if (!this.drawn.has(Number(reply)) || this.served.has(reply))
      throw new Error(`LMOVE ${this.lists[0]} gave ${reply}, which was not waiting`);
    this.served.add(reply);
  }

  private judgeCount(command: string, reply: Reply, least: number): void {
    const [count, most] = [Number(reply), this.possible.increments];
    if (!(count >= least && count <= most))
      throw new Error(`${command} ${this.counter}: ${reply} instead of ${least} to ${most}`);
    this.highest = Math.max(this.highest, count);
  }
}

/**
 * Clients of ioredis share counters and queues in many slots. Each reply must reflect every reply before it,
 * which Dynamo's quorum writes do not promise.
 */
export class Tickets implements Activity {
  readonly name = 'tickets';
  readonly clients = 3;
  isRestless = false;
  private readonly desks = Array.from({ length: DESKS }, (_, i) => new Desk(`{desk ${i}}`));
  private readonly senders: IoredisSenders;

  constructor(referee: Referee) {
    this.senders = new IoredisSenders(referee);
  }

  /** By the key of each counter, the highest number that a client has seen. */
  counts(): Map<string, number> {
    return new Map(this.desks.map(({ counter, highest }) => [counter, highest]));
  }

  /** Lets a fault meet commands that are under way. */
  async rushInto<T>(fault: () => Promise<T> | T): Promise<T> {
    const goal = this.drawn + this.clients * DESKS_AT_ONCE;
    this.isRestless = true;
    try {
      await until(() => this.drawn >= goal);
      return await fault();
    } finally {
      this.isRestless = false;
    }
  }

  async round({ session }: Round): Promise<void> {
    const send = this.senders.at(session);
    const anyDesk = (): Desk => this.desks[Math.floor(Math.random() * DESKS)];
    await Promise.all(Array.from({ length: DESKS_AT_ONCE }, () => anyDesk().visit(send)));
  }

  async check(session: Session): Promise<void> {
    await Promise.all(this.desks.map((desk) => desk.check(session)));
  }

  async end(): Promise<void> {
    this.senders.end();
  }

  figures(): string {
    return `${this.drawn} drawn`;
  }

  private get drawn(): number {
    return this.desks.reduce((sum, { highest }) => sum + highest, 0);
  }
}
