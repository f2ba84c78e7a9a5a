import type { Reply } from '../harness/replies.js';
import { until } from '../harness/waiting.js';
import { type Activity, mustBe, type Round } from './activity.js';
import { IoredisSenders, type Send } from './ioredis-senders.js';
import type { Fate, Outcome, Referee, Session } from './session.js';

/** The first two are cleared in rounds, and the third only around a fault. */
const DATABASES = [1, 2, 3];
const TAGS = ['{cache 1}', '{cache 2}', '{cache 3}', '{work}'];
/** One round in so many flushes. */
const FLUSH_EVERY = 3;
const MOVE = `
  if redis.call('COPY', KEYS[1], KEYS[2], 'REPLACE') == 1 then redis.call('RENAME', KEYS[2], KEYS[3]) end`;
const AROUND_A_FLUSH = `
  redis.call('APPEND', KEYS[1], ARGV[1])
  redis.call('FLUSHDB')
  redis.call('APPEND', KEYS[1], ARGV[2])
  return redis.call('GET', KEYS[1])`;
const NEVER = Number.POSITIVE_INFINITY;

/** A command, by the order of all sendings and replies. It never ends if its fate is unknown. */
interface Span {
  readonly sent: number;
  ended: number;
  fate: Fate;
}

/** A database whose strings and lists collect unique words, and which is flushed. */
class Cache {
  readonly flushes: Span[] = [];
  /** The writes of the words, by key and word. */
  private readonly words = new Map<string, Map<string, Span>>();
  private turns = 0;

  constructor(readonly senders: IoredisSenders) {}

  /** Sends commands that all build on what the keys hold. */
  async write(send: Send, tag: string): Promise<void> {
    const [text, list] = [`${tag} text`, `${tag} list`];
    await Promise.all([
      this.add(text, (word) => send('APPEND', text, word)),
      this.add(list, (word) => send('RPUSH', list, word)),
      send('EVAL', MOVE, '3', text, `${tag} draft`, `${tag} copy`),
    ]);
  }

  async flush(send: Send): Promise<boolean> {
    return (await this.timed(this.flushes, () => send('FLUSHDB'))).fate === 'done';
  }

  /** Flushes between two writes, in one transaction or script. */
  async flushWithin(send: Send, tag: string, isScript: boolean): Promise<void> {
    const key = `${tag} text`;
    const transaction = async (word: string): Promise<Outcome> => {
      const queued = [['APPEND', key, 'early,'], ['FLUSHDB'], ['APPEND', key, word], ['GET', key]];
      const outcomes = await Promise.all(
        [['MULTI'], ...queued, ['EXEC']].map(([name, ...args]) => send(name, ...args)),
      );
      const { fate, reply } = outcomes.at(-1)!;
      return { fate, reply: fate === 'done' ? (reply as Reply[])[3] : null };
    };
    await this.add(key, async (word) => {
      const outcome = await this.timed(this.flushes, () =>
        isScript ? send('EVAL', AROUND_A_FLUSH, '1', key, 'early,', word) : transaction(word),
      );
      if (outcome.fate === 'done') mustBe(`${key} after a flush in the same step`, outcome.reply, word);
      return outcome;
    });
  }

  /** Throws if a flushed word is back, or a later one is lost. */
  async look(send: Send, tag: string): Promise<void> {
    const [text, list] = [`${tag} text`, `${tag} list`];
    const sent = this.turns++;
    const outcomes = await Promise.all([
      send('GET', text),
      send('LRANGE', list, '0', '-1'),
      send('GET', `${tag} copy`),
    ]);
    for (const [i, { fate, reply }] of outcomes.entries()) {
      if (fate !== 'done') continue;
      const key = i === 1 ? list : text;
      const found =
        [reply ?? []]
          .flat()
          .join('')
          .match(/[^,]*,/g) ?? ([] as string[]);
      const words = this.wordsOf(key);
      const back = found.filter((word) => this.isGone(words.get(word), sent));
      const isCopy = i === 2;
      const lost = [...words.keys()].filter(
        (word) => !isCopy && !found.includes(word) && this.isKept(words.get(word)!, sent),
      );
      const twice = found.filter((word, at) => found.indexOf(word) < at);
      mustBe(isCopy ? `the copy of ${key}` : key, { back, lost, twice }, { back: [], lost: [], twice: [] });
    }
  }

  /** Declares that no flush in doubt can take effect any more. */
  settle(): void {
    for (const flush of this.flushes) if (flush.ended === NEVER) flush.ended = this.turns++;
  }

  private isGone(write: Span | undefined, readAt: number): boolean {
    if (write === undefined || write.fate === 'refused') return true;
    return this.flushes.some(
      ({ fate, sent, ended }) => fate === 'done' && write.ended < sent && ended < readAt,
    );
  }

  private isKept(write: Span, readAt: number): boolean {
    return (
      write.fate === 'done' &&
      write.ended < readAt &&
      this.flushes.every(({ fate, ended }) => fate === 'refused' || ended < write.sent)
    );
  }

  private wordsOf(key: string): Map<string, Span> {
    if (!this.words.has(key)) this.words.set(key, new Map());
    return this.words.get(key)!;
  }

  private add(key: string, write: (word: string) => Promise<Outcome>): Promise<Outcome> {
    const word = `${this.turns},`;
    return this.timed({ push: (span) => this.wordsOf(key).set(word, span) }, () => write(word));
  }

  private async timed(spans: { push(span: Span): unknown }, run: () => Promise<Outcome>): Promise<Outcome> {
    const span: Span = { sent: this.turns++, ended: NEVER, fate: 'unknown' };
    spans.push(span);
    const outcome = await run();
    span.fate = outcome.fate;
    if (outcome.fate !== 'unknown') span.ended = this.turns++;
    return outcome;
  }
}

/**
 * Clients of ioredis fill databases other than 0 and flush them. After a flush's OK, nothing that was
 * acknowledged before it may be read, and nothing that is written after it may be missing.
 */
export class Caches implements Activity {
  readonly name = 'caches';
  readonly clients = 3;
  private readonly caches: readonly Cache[];

  constructor(
    referee: Referee,
    /** If true, some flushes stand in a transaction or script. */
    private readonly isUnsharded: boolean,
  ) {
    this.caches = DATABASES.map((db) => new Cache(new IoredisSenders(referee, db)));
  }

  async round({ number, session, other }: Round): Promise<void> {
    const cache = this.caches[number % 2];
    const [here, there] = [cache.senders.at(session), cache.senders.at(await other())];
    const tag = TAGS[Math.floor(Math.random() * TAGS.length)];
    await cache.write(here, tag);
    if (number % FLUSH_EVERY === 0) {
      const isEnclosed = this.isUnsharded && Math.random() < 0.5;
      await (isEnclosed ? cache.flushWithin(there, tag, Math.random() < 0.5) : cache.flush(there));
      await cache.write(here, tag);
    }
    await cache.look(there, tag);
  }

  /**
   * Fills the keys of `tag`, lets `strike` hit their leader, and flushes through `other` until that succeeds.
   * Then the leader is asked to build on the keys, and `heal` runs.
   */
  async flushPast(
    tag: string,
    [leader, other]: readonly string[],
    { strike, heal }: { strike(): unknown; heal(): unknown },
  ): Promise<void> {
    const cache = this.caches[2];
    const at = (address: string): Send => cache.senders.at({ address, isSpoiled: false });
    await cache.write(at(leader), tag);
    await strike();
    await until(() => cache.flush(at(other)));
    await Promise.all([cache.write(at(leader), tag), heal()]);
    await cache.write(at(other), tag);
    await cache.look(at(other), tag);
  }

  async check(session: Session): Promise<void> {
    for (const cache of this.caches) {
      await Promise.all(TAGS.map((tag) => cache.look(cache.senders.at(session), tag)));
      cache.settle();
    }
  }

  async end(): Promise<void> {
    for (const { senders } of this.caches) senders.end();
  }

  figures(): string {
    const fates = this.caches.flatMap(({ flushes }) => flushes.map(({ fate }) => fate));
    const count = (fate: Fate): number => fates.filter((one) => one === fate).length;
    return `${count('done')} flushes, ${count('refused')} refused, ${count('unknown')} in doubt`;
  }
}
