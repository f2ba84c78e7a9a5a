import { LongWork } from '../../../cluster/long-work.js';
import { CommandBuffer } from '../../protocol/formats/index.js';
import { REPLICATION_ID_DIGITS, type StreamPlace } from '../../services/call/index.js';
import type { Feature } from '../../settings/config/index.js';
import { type ChangeGroup, GroupEncoder, joinGroups } from './change-group.js';
import type { PsyncHost } from './host.js';
import { digestOf, type StreamState } from './mirror/frames.js';
import type { Inheritance } from './mirror/mirror.js';
import { MirrorFeeds } from './mirror/mirror-feeds.js';
import { Recorder } from './recorder.js';
import { ReplicationBacklog } from './replication-backlog.js';
import { passingFailure } from './wire.js';

/** Groups gather for so long, and then share one confirmation and one write to each replica. */
const GATHER_MS = 20;
const PING_MS = 1000;
/**
 * The stream ends after so long without a confirmation if this node cannot lead, or else after the longer.
 */
const DEPOSED_MS = 2000;
const UNCONFIRMED_MS = 60_000;
/** A replica may resume after missing so many changes of the leader. */
const MOST_ANCESTORS = 8;

/**
 * The changes of the leader's data, as the bytes that a Redis master sends to its replicas.
 *
 * Promise: a group enters the backlog only after a majority has confirmed that this node still led when the
 * group was complete. So the stream has every chosen write, in order, and no part of a step alone.
 */
export class ChangeStream {
  readonly id: string;
  readonly backlog = new ReplicationBacklog();
  readonly ancestors: readonly StreamPlace[] = [];
  readonly mirrors: MirrorFeeds;
  /** For each replica, the oldest offset that it may ask for. */
  needed: readonly number[] = [];
  /** How much longer the stream is kept if no replica asks for it. */
  keptMs = 0;
  readonly recorder: Recorder;
  /** For each feature, the offset behind the last group that needs it, and the key or index that does. */
  readonly needs = new Map<Feature, { readonly offset: number; readonly name: string }>();
  /** Why the stream has ended. */
  ended: string | undefined;
  /** The groups that are not in the backlog yet. The first ones are `encoded`, and `confirmed`. */
  private readonly groups: ChangeGroup[] = [];
  private encoded = 0;
  private confirmed = 0;
  private groupBytes = 0;
  private readonly encoder: GroupEncoder;
  private encoding: Generator<void> | undefined;
  private readonly work: LongWork;
  private isConfirming = false;
  private unconfirmedSince: number | undefined;
  private readonly failedCommits: number;
  private sentMs: number;
  private stampedSecond = 0;
  /** As of the backlog's end. */
  private facts: NonNullable<ChangeGroup['facts']>;

  /**
   * This node must have caught up in `term`. `onNews` is called when the backlog grows or the stream ends.
   */
  constructor(
    private readonly host: PsyncHost,
    private term: number,
    private readonly onNews: () => void,
    inheritance?: Inheritance,
  ) {
    const { cluster, clock, random } = host;
    this.id = Array.from({ length: REPLICATION_ID_DIGITS }, () =>
      Math.floor(random.next() * 16).toString(16),
    ).join('');
    this.recorder = new Recorder(host, this);
    this.encoder = new GroupEncoder(host.server(), (bytes) => {
      this.groupBytes += bytes;
    });
    this.work = new LongWork(clock);
    this.failedCommits = cluster.store.counters.failedCommits;
    this.sentMs = clock.elapsed();
    this.mirrors = new MirrorFeeds(host, this);
    this.facts = this.recordedFacts;
    cluster.store.tap = this.recorder;
    if (inheritance === undefined) return;
    const { id, offset, ancestors, marks, definitions, needs, needed, stampedSecond } = inheritance.state;
    // The id is new, because the last leader may have sent other bytes behind this offset.
    this.ancestors = [{ id, offset }, ...ancestors].slice(0, MOST_ANCESTORS);
    this.backlog = inheritance.backlog;
    this.needs = new Map(needs);
    this.keptMs = inheritance.state.keptMs;
    [this.facts, this.needed, this.stampedSecond] = [{ marks, definitions }, needed, stampedSecond];
    for (const group of inheritance.groups) this.take(group);
  }

  get state(): StreamState {
    const { id, ancestors, stampedSecond, needed } = this;
    return {
      id,
      offset: this.backlog.end,
      ancestors,
      stampedSecond,
      needed,
      keptMs: this.keptMs,
      needs: [...this.needs],
      ...this.facts,
    };
  }

  /** Whether a replica that has `offset` bytes of the stream `id` can resume here. */
  continues(id: string, offset: number): boolean {
    const end = id === this.id ? this.backlog.end : this.ancestors.find((one) => one.id === id)?.offset;
    return end !== undefined && offset >= this.backlog.start && offset <= end;
  }

  /** The memory of the changes that are not in the backlog yet. */
  get pendingBytes(): number {
    return this.groupBytes + this.recorder.bytes;
  }

  /** The error line for a replica of an ended stream, and for a group that has got no offset. */
  get interruption(): string {
    return passingFailure(
      this.ended === undefined
        ? 'the lead has changed meanwhile'
        : `the stream has ended, because ${this.ended}`,
    );
  }

  take(group: ChangeGroup): void {
    if (this.ended !== undefined) return abandon(group);
    this.mirrors.sign(group);
    this.groups.push(group);
    this.groupBytes += group.bytes;
    this.confirmSoon();
  }

  tick(): void {
    const { cluster, clock } = this.host;
    const { topology } = cluster.node;
    const mayLead =
      cluster.leaderReads.jobs.barrier.leader === topology.self && !cluster.availability.isCutOff;
    if (!topology.unsharded && !topology.alone) return this.end('the cluster was sharded');
    if (clock.elapsed() - (this.unconfirmedSince ?? Infinity) > (mayLead ? UNCONFIRMED_MS : DEPOSED_MS))
      return this.end('its node does not lead any more');
    this.recorder.catchUp();
    this.endIfOverfull();
    if (this.ended !== undefined || clock.elapsed() - this.sentMs < PING_MS) return;
    this.sentMs = clock.elapsed();
    if (this.groups.length === 0 && this.recorder.addEmpty()) return;
    const out = new CommandBuffer();
    out.add(['PING']);
    this.send(out, []);
  }

  end(reason: string): void {
    if (this.ended !== undefined) return;
    this.ended = reason;
    this.host.cluster.store.tap = null;
    this.recorder.close();
    this.groups.splice(0).forEach(abandon);
    this.mirrors.close();
    this.onNews();
  }

  private get recordedFacts(): ChangeStream['facts'] {
    return { marks: this.recorder.marks, definitions: digestOf(this.recorder.definitions) };
  }

  private endIfOverfull(): void {
    const { hard } = this.host.settings.values.clientOutputBufferLimit.slave;
    if (hard > 0 && this.pendingBytes > hard)
      this.end('its unsent changes exceed client-output-buffer-limit');
  }

  private confirmSoon(): void {
    if (this.isConfirming || this.confirmed === this.groups.length) return;
    this.isConfirming = true;
    this.host.clock.setTimer(GATHER_MS, () => {
      if (this.ended !== undefined) return;
      // The open group may have the last records of a catch-up, which the confirmation must cover.
      this.recorder.catchUp();
      const count = this.groups.length - this.confirmed;
      this.groups.at(-1)!.facts = this.recordedFacts;
      const askedMs = this.host.clock.elapsed();
      if (this.encoding === undefined) this.work.soon(this.encodeSome);
      this.encoding ??= this.encodeAll();
      this.confirm((term) => this.takeConfirmation(count, term, askedMs));
    });
  }

  /** A single node has only its log to wait for. */
  private confirm(done: (term: number | undefined) => void): void {
    const { node, store, leaderReads } = this.host.cluster;
    const ask = (): void => leaderReads.jobs.barrier.confirmTerm(this.term, done);
    if (node.topology.alone) store.whenSettled(ask);
    else ask();
  }

  private takeConfirmation(count: number, term: number | undefined, askedMs: number): void {
    if (this.ended !== undefined) return;
    this.isConfirming = false;
    if (term === undefined) this.unconfirmedSince ??= this.host.clock.elapsed();
    else {
      // Between two terms, repair may have brought another leader's writes key by key.
      if (term !== this.term) this.join(this.groups.slice(this.confirmed, this.confirmed + count));
      this.term = term;
      this.confirmed += count;
      this.unconfirmedSince = undefined;
      this.mirrors.passLate(askedMs);
      this.release();
    }
    if (this.ended === undefined) this.confirmSoon();
  }

  private join(groups: readonly ChangeGroup[]): void {
    joinGroups(groups);
  }

  private *encodeAll(): Generator<void> {
    for (; this.encoded < this.groups.length; this.encoded++) {
      const group = this.groups[this.encoded];
      this.groupBytes -= group.bytes;
      yield* this.encoder.encode(group);
      group.releasePages?.();
      yield;
    }
  }

  private readonly encodeSome = (): void => {
    this.endIfOverfull();
    if (this.ended !== undefined) return;
    try {
      if (!this.encoding!.next().done) return this.work.soon(this.encodeSome);
    } catch (error) {
      // A page may be unreadable, or a value too long for one string. Clients must not suffer from either.
      return this.end(`a change cannot be sent (${(error as Error).message})`);
    }
    this.encoding = undefined;
    this.release();
  };

  /** Moves the groups that are encoded and confirmed into the backlog. */
  private release(): void {
    if (this.host.cluster.store.counters.failedCommits > this.failedCommits)
      return this.end('the disk has refused a write');
    let count = Math.min(this.encoded, this.confirmed);
    // A successor can go on only where the flushes and definitions are known.
    while (count > 0 && (this.groups[count - 1].isPartial || !this.groups[count - 1].facts)) count--;
    if (count === 0) return;
    const groups = this.groups.splice(0, count);
    this.facts = groups.at(-1)!.facts!;
    this.encoded -= count;
    this.confirmed -= count;
    const out = new CommandBuffer();
    const offsets = new Map<ChangeGroup, number>();
    for (let from = 0, last = 0; last < count; last++) {
      if (groups[last].isPartial) continue;
      this.write(out, groups.slice(from, last + 1));
      from = last + 1;
      if (groups[last].onOffset === undefined) continue;
      offsets.set(groups[last], this.backlog.end + out.bytes);
      this.stamp(out, groups[last].beganMs);
    }
    this.send(out, groups);
    for (const group of groups) group.onOffset?.(offsets.get(group));
  }

  /** Writes the groups as one transaction. */
  private write(out: CommandBuffer, groups: readonly ChangeGroup[]): void {
    const { beganMs, endsCatchUp } = groups.at(-1)!;
    const isNewSecond = Math.floor(beganMs / 1000) !== this.stampedSecond;
    const spansSeconds = isNewSecond && endsCatchUp;
    if (isNewSecond && !spansSeconds) this.stamp(out, beganMs);
    const isSeveral = spansSeconds || groups.reduce((sum, { writes }) => sum + writes, 0) > 1;
    if (isSeveral) out.add(['MULTI']);
    for (const group of groups) {
      out.addAll(group.out);
      this.groupBytes -= group.out.bytes;
      for (const [feature, name] of group.needs ?? [])
        this.needs.set(feature, { offset: this.backlog.end + out.bytes, name });
    }
    // A continuous backup refuses to restore the seconds that end within a transaction.
    if (spansSeconds) this.stamp(out, beganMs);
    if (isSeveral) out.add(['EXEC']);
  }

  /** Tells a continuous backup the time. Redis ignores the argument. */
  private stamp(out: CommandBuffer, unixMs: number): void {
    this.stampedSecond = Math.floor(unixMs / 1000);
    out.add(['PING', String(Math.floor(unixMs))]);
  }

  private send(out: CommandBuffer, groups: readonly ChangeGroup[]): void {
    const bytes = out.bytes > 0 ? out.end() : [];
    if (bytes.length > 0) this.sentMs = this.host.clock.elapsed();
    this.backlog.add(bytes, this.sentMs);
    this.mirrors.add(groups, bytes);
    this.onNews();
  }
}

function abandon({ releasePages, onOffset }: ChangeGroup): void {
  releasePages?.();
  onOffset?.(undefined);
}
