import type { Reply } from '../harness/replies.js';
import { mustBe } from './activity.js';
import type { Command, Fate, Session } from './session.js';

/** Entries that are read at once. */
const BATCH = 100;

/**
 * What some reads must answer from now on. After a write of unknown fate there is more than one right answer.
 */
export class Ledger {
  private readonly entries = new Map<string, { reads: readonly Command[]; allowed: readonly Reply[][] }>();

  /** Each of `allowed` has one reply for each read. Takes the place of what was noted for the same reads. */
  note(reads: readonly Command[], allowed: readonly Reply[][]): void {
    this.entries.set(reads.join(), { reads, allowed });
  }

  /** Notes what a read answers after a write, and returns whether the write was done. */
  wrote(fate: Fate, read: Command, before: Reply, after: Reply): boolean {
    this.note([read], possible(fate, [before], [after]));
    return fate === 'done';
  }

  async check(session: Session): Promise<void> {
    const entries = [...this.entries.values()];
    for (let at = 0; at < entries.length; at += BATCH)
      await Promise.all(
        entries
          .slice(at, at + BATCH)
          .map(async ({ reads, allowed }) =>
            mustBe(reads[0].join(' '), inOrder(reads, await session.read(reads)), ...allowed),
          ),
      );
  }
}

export function possible<T>(fate: Fate, before: T, after: T): T[] {
  return { done: [after], refused: [before], unknown: [before, after] }[fate];
}

/** Sorts the replies whose order Redis does not promise. */
export function inOrder(commands: readonly Command[], replies: readonly Reply[]): Reply[] {
  return replies.map((reply, i) => {
    if (!Array.isArray(reply)) return reply;
    const [name] = commands[i];
    if (name === 'HGETALL')
      return reply.flatMap((field, at) => (at % 2 ? [] : `${field}=${reply[at + 1]}`)).sort();
    return name === 'SMEMBERS' ? reply.toSorted() : reply;
  });
}

/** Items that were each sent once to be added to something. */
export class Tally {
  private readonly fates = new Map<string, Fate>();

  note(item: string, fate: Fate): void {
    this.fates.set(item, fate);
  }

  /** Every acknowledged item is there once, and no refused one. */
  check(what: string, found: readonly string[]): void {
    const there = new Set<string>();
    const twice = found.filter((item) => there.size === there.add(item).size);
    const lost = [...this.fates].flatMap(([item, fate]) => (fate === 'done' && !there.has(item) ? item : []));
    const refused = found.filter((item) => (this.fates.get(item) ?? 'refused') === 'refused');
    mustBe(what, { lost, twice, refused }, { lost: [], twice: [], refused: [] });
  }
}
