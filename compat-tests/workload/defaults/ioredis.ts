import { Redis } from 'ioredis';
import { mustBe } from '../activity.js';
import { Tally } from '../ledger.js';
import { called, type Library, LibraryError, type Site } from './application.js';

const textOf = (name: string): string => name.padEnd(300, '.');

/** Stores records, lists them in a set in the same transaction, and counts them. */
export class Ioredis implements Library {
  readonly name = 'ioredis';
  private readonly redis: Redis;
  private readonly prefix: string;
  private readonly stored = new Tally();
  private count = 0;
  /** How many increments may have been applied without a reply. The library repeats them when it connects. */
  private inDoubt = 0;
  private records = 0;

  constructor({ port, prefix, failed }: Site) {
    this.prefix = prefix;
    this.redis = new Redis(port, '127.0.0.1');
    this.redis.on('error', ({ message }) => failed(new LibraryError(message)));
    this.redis.on('close', () => this.inDoubt++);
  }

  async round(): Promise<void> {
    const name = await this.store();
    mustBe(name, await called(this.redis.get(name)), textOf(name));
    this.inDoubt++;
    const count = await called(this.redis.incr('count'));
    mustBe('INCR', count, ...Array.from({ length: this.inDoubt }, (_, more) => this.count + 1 + more));
    [this.count, this.inDoubt] = [count, 0];
  }

  /** Stores one more record, and returns its name. */
  async store(): Promise<string> {
    const name = `${this.prefix}record:${++this.records}`;
    this.stored.note(name, 'unknown');
    const replies = await called(
      this.redis.multi().set(name, textOf(name)).sadd(`${this.prefix}records`, name).exec(),
    );
    mustBe(
      `errors in the transaction of ${name}`,
      replies?.map(([error]) => error),
      [null, null],
    );
    this.stored.note(name, 'done');
    return name;
  }

  async check(): Promise<void> {
    const names = await this.redis.smembers(`${this.prefix}records`);
    this.stored.check('listed records', names);
    const values = await this.redis.mget(names);
    mustBe(
      'listed records without their value',
      names.filter((name, i) => values[i] !== textOf(name)),
      [],
    );
    mustBe('stored records', (await this.redis.keys(`${this.prefix}record:*`)).sort(), names.sort());
    mustBe('the count', await this.redis.get('count'), `${this.count}`);
  }

  end(): void {
    this.redis.disconnect();
  }
}
