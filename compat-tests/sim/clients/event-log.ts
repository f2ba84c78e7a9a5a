import { STREAM } from '../../../storage/values/version-type.js';
import type { SimRandom } from '../world/sim-random.js';
import { count } from './client-habits.js';
import type { Elements, Game, Move } from './games.js';
import { type Moment, runStreamCommand } from './stream-commands.js';

const GROUP = 'g';
/** Idle time after which another consumer may claim a pending entry, in ms. */
const IDLE_MS = 1000;
const AT_ONCE = 3;
const ALL = 1_000_000;
/** The `MAXLEN` of each `XADD`. Older entries are trimmed only if they are acknowledged. */
const KEPT = 30;
/** A dummy time and node id for commands that only inspect the stream, and whose edits are discarded. */
const AT_THE_END: Moment = { now: 0, runId: '0'.repeat(40) };

/** A stream entry from a reply: its id, and the value of its only field. */
type Seen = readonly [id: string, value: string];

function entriesIn(reply: string): Seen[] {
  return Array.from(reply.matchAll(/(\d+-\d+)\r\n\*2\r\n\$1\r\nv\r\n\$\d+\r\n(\S+)/g), ([, id, value]) => [
    id,
    value,
  ]);
}

function idsIn(reply: string): string[] {
  return reply.match(/\d+-\d+/g) ?? [];
}

function isBehind(id: string, other: string): boolean {
  const [ms, sequence] = id.split('-').map(BigInt);
  const [otherMs, otherSequence] = other.split('-').map(BigInt);
  return ms > otherMs || (ms === otherMs && sequence > otherSequence);
}

/**
 * A workload on a stream with a consumer group. It checks that ids are unique and rise for each reader, and
 * that the group delivers every entry at least once, whichever side of a partition accepted it. After the
 * heal, no acknowledged entry may be due for delivery again.
 */
export class EventLog implements Game {
  readonly type = STREAM;
  private readonly values = new Map<string, string>();
  private readonly added = new Set<string>();
  /** How often each entry was delivered as new, by id. `delivered` also includes claimed entries. */
  private readonly deliveries = new Map<string, number>();
  private readonly delivered = new Set<string>();
  private readonly acknowledged = new Set<string>();
  /** For each client, the id of the last entry that it read with `XREAD`. */
  private readonly read = new Map<string, string>();
  private readonly wrong: string[] = [];

  constructor(
    readonly key: string,
    /** True if all commands are linearizable. No entry may then be delivered as new twice. */
    private readonly isSerial: boolean,
  ) {}

  next(random: SimRandom, value: string): Move {
    const [client] = value.split('.');
    const luck = random.next();
    if (luck < 0.4) return this.add(value);
    if (luck < 0.65) return this.take(client);
    if (luck < 0.75) return this.claim(client);
    if (luck < 0.85) return this.follow(client);
    const waiting = [...this.delivered].filter((id) => !this.acknowledged.has(id));
    if (waiting.length === 0) return this.take(client);
    const first = random.below(waiting.length);
    return this.acknowledge(waiting.slice(first, first + 2 * AT_ONCE));
  }

  private add(value: string): Move {
    const line = `XADD ${this.key} MAXLEN ${KEPT} ACKED * v ${value}`;
    return this.move(line, (reply, before) => {
      const [id] = idsIn(reply);
      const [last] = idsIn(this.look(`XREVRANGE ${this.key} + - COUNT 1`, before));
      if (last !== undefined && !isBehind(id, last)) this.wrong.push(`has got ${id} behind ${last}`);
      this.added.add(id);
      this.note([[id, value]]);
    });
  }

  private take(client: string): Move {
    return this.move(this.newFor(client, AT_ONCE), (reply) => {
      for (const [id] of this.note(entriesIn(reply))) {
        this.delivered.add(id);
        count(this.deliveries, id);
      }
    });
  }

  private claim(client: string): Move {
    const line = `XAUTOCLAIM ${this.key} ${GROUP} ${client} ${IDLE_MS} 0-0 COUNT ${AT_ONCE}`;
    return this.move(line, (reply) => {
      for (const [id] of this.note(entriesIn(reply))) this.delivered.add(id);
    });
  }

  /** Reads the client's next entries with `XREAD`, outside the consumer group. */
  private follow(client: string): Move {
    const last = this.read.get(client) ?? '0-0';
    return this.move(`XREAD COUNT ${AT_ONCE} STREAMS ${this.key} ${last}`, (reply) => {
      const found = this.note(entriesIn(reply)).map(([id]) => id);
      this.checkOrder([last, ...found]);
      this.read.set(client, found.at(-1) ?? last);
    });
  }

  private acknowledge(ids: readonly string[]): Move {
    return this.move(`XACK ${this.key} ${GROUP} ${ids.join(' ')}`, (_, before) => {
      // Count only ids that were pending on this node. Others may still be pending on another replica.
      const pending = this.pendingIn(before);
      for (const id of ids) if (pending.includes(id)) this.acknowledged.add(id);
    });
  }

  private newFor(consumer: string, most: number): string {
    return `XREADGROUP GROUP ${GROUP} ${consumer} COUNT ${most} STREAMS ${this.key} >`;
  }

  /**
   * Wraps a stream command as a `Move`. If the consumer group does not exist, the move creates the group
   * instead.
   */
  private move(line: string, done: (reply: string, before: Elements) => void): Move {
    let reply = '';
    return {
      name: line,
      edits: (elements, moment) => {
        const answer = runStreamCommand(line, elements, moment);
        reply = answer.reply;
        if (!reply.startsWith('-NOGROUP')) return answer.edits;
        return runStreamCommand(`XGROUP CREATE ${this.key} ${GROUP} 0 MKSTREAM`, elements, moment).edits;
      },
      answered: (fate, before) => {
        if (fate !== 'done' || reply.startsWith('-NOGROUP')) return;
        if (reply.startsWith('-')) this.wrong.push(`answers ${line} with ${reply}`);
        else done(reply, before);
      },
    };
  }

  /** Records the entries and returns them. Two different values under one id are reported as a fault. */
  private note(entries: readonly Seen[]): readonly Seen[] {
    for (const [id, value] of entries) {
      const before = this.values.get(id);
      if (before !== undefined && before !== value) this.wrong.push(`has ${before} and ${value} as ${id}`);
      this.values.set(id, value);
    }
    return entries;
  }

  private checkOrder(ids: readonly string[]): void {
    for (let i = 1; i < ids.length; i++)
      if (!isBehind(ids[i], ids[i - 1])) this.wrong.push(`shows ${ids[i]} behind ${ids[i - 1]}`);
  }

  /** Returns the ids that the consumer group has yet to deliver, or may deliver again. */
  private toCome(elements: Elements, there: readonly string[]): readonly string[] {
    const reply = this.look(this.newFor('judge', ALL), elements);
    // The group does not exist yet. Once created, it will start at the first entry.
    if (reply.startsWith('-NOGROUP')) return there;
    // A pending entry that is no longer in the stream cannot be delivered again.
    const pending = this.pendingIn(elements).filter((id) => there.includes(id));
    return [...entriesIn(reply).map(([id]) => id), ...pending];
  }

  private pendingIn(elements: Elements): readonly string[] {
    return idsIn(this.look(`XPENDING ${this.key} ${GROUP} - + ${ALL}`, elements));
  }

  private look(line: string, elements: Elements): string {
    return runStreamCommand(line, elements, AT_THE_END).reply;
  }

  faults(elements: Elements, mayBeFlushed: (sentAt: number) => boolean): string[] {
    const there = this.note(entriesIn(this.look(`XRANGE ${this.key} - +`, elements))).map(([id]) => id);
    this.checkOrder(there);
    // A flush may remove older parts of a stream, such as the group, and leave newer ones.
    if (mayBeFlushed(0)) return this.wrong;
    const toCome = new Set(this.toCome(elements, there));
    const missed = [...this.added].filter((id) => !this.delivered.has(id) && !toCome.has(id));
    const undone = [...this.acknowledged].filter((id) => toCome.has(id));
    const twice = [...this.deliveries].flatMap(([id, times]) => (this.isSerial && times > 1 ? [id] : []));
    return [
      ...this.wrong,
      ...missed.map((id) => `never delivers ${id}, and ${there.includes(id) ? 'has' : 'lacks'} it`),
      ...undone.map((id) => `waits again for ${id}, which was acknowledged`),
      ...twice.map((id) => `has delivered ${id} twice`),
    ];
  }
}
