import type { PeerId } from '../../../cluster/rpc/index.js';
import type { Feature } from '../../settings/config/index.js';
import { ChangeStream } from './change-stream.js';
import { MissingFeature } from './features.js';
import { Feed } from './feed.js';
import type { PsyncHost } from './host.js';
import { Mirroring } from './mirror/mirroring.js';
import { hasSwept } from './mirror/swept.js';
import {
  type FeedQuestion,
  type FeedReply,
  type FeedRequest,
  FORGOTTEN,
  NO_LEADER,
  passingFailure,
} from './wire.js';

/** A further replica is refused. */
const MOST_REPLICAS = 16;
/** A feed that is not asked for so long is forgotten, and the stream ends with the last one. */
const KEPT_MS = 120_000;
/** A read without bytes is answered after so long, or after a quarter of `request-timeout`. */
const EMPTY_ANSWER_MS = 200;
/** PSYNC is refused if its reply is not ready in this time. A replica waits for a minute. */
const OPENING_MS = 30_000;
/** A replica that lacks a feature is refused at once for so long, since each try may read all keys. */
const REFUSED_MS = 30_000;
/** After a stream's end, the cluster does not shard itself for so long, since replicas may return. */
const RETURN_MS = 30_000;

const LATE_LEAD = passingFailure(
  `the leader has not caught up with a majority within ${OPENING_MS / 1000} seconds`,
);
const LATE_SNAPSHOT = passingFailure(
  `the snapshot has not begun within ${OPENING_MS / 1000} seconds: a long command, the disk or other members hold it up`,
);

/** The leader's side of all replicas. There is a stream only while a replica follows, or may return. */
export class Feeds {
  stream: ChangeStream | undefined;
  private readonly feeds = new Map<string, Feed>();
  private readonly refusals = new Map<Feature, { readonly error: Error; readonly untilMs: number }>();
  private isStarting = false;
  private followedUntilMs = -Infinity;
  private readonly mirroring: Mirroring;
  /** The last leader's replicas that have yet to return, and the oldest offset that one of them needs. */
  private awaited = { count: 0, offset: 0, untilMs: 0 };

  constructor(private readonly host: PsyncHost) {
    this.mirroring = new Mirroring(host);
    host.cluster.followTraffic.costsCopy = (peer) =>
      this.stream !== undefined &&
      (!this.maySucceed(peer) || this.living.some(({ acked }) => acked === undefined));
  }

  /** Whether this node leads, and some follower could not continue its stream yet. */
  get lacksSuccessors(): boolean {
    const { stream, mirroring } = this;
    if (!this.mayLead || (stream === undefined && !mirroring.isReady)) return false;
    return this.host.cluster.node.topology.peers.some(
      (peer) => mirroring.suits(peer) && !this.maySucceed(peer),
    );
  }

  answer(question: FeedQuestion, reply: FeedReply): void {
    if (question.ask === 'offset') return this.tellOffset(reply, question.sweptTo);
    if (question.ask === 'mirror') {
      if (this.stream === undefined || (question.read === 0 && !this.mayLead))
        return reply({ failure: FORGOTTEN });
      this.stream.mirrors.read(question, reply);
      return this.passOnNews();
    }
    if (question.ask === 'end') {
      if (this.stream?.id === question.id) this.stream.end('the next leader continues it');
      return reply({});
    }
    if (question.ask === 'open') return this.open(question.name, question, reply);
    const feed = this.feeds.get(question.name);
    if (feed === undefined) return reply({ failure: FORGOTTEN });
    feed.askedMs = this.host.clock.elapsed();
    feed.acknowledge(question.acked);
    if (question.ask === 'read') return feed.read(reply);
    if (question.ask === 'close') {
      feed.isDetached = true;
      if (feed.acked === undefined || feed.request.isSync) feed.fail(new Error(FORGOTTEN));
    }
    reply(feed.state);
  }

  tick(now: number): void {
    this.tellIfFollowed(now);
    if (this.stream === undefined) this.mirroring.tick(now);
    // A new leader does not wait for the replicas' return, so that its own followers get mirrors soon.
    if (this.mirroring.isReady && this.mayLead) this.startFeeds();
    if (this.feeds.size === 0 && this.stream === undefined) return;
    const patienceMs = Math.min(EMPTY_ANSWER_MS, this.host.settings.values.requestTimeout / 4);
    this.stream?.tick();
    this.stream?.mirrors.tick(now, patienceMs);
    for (const [name, feed] of this.feeds) {
      const isLate = feed.sent === undefined && now - feed.openedMs > OPENING_MS;
      if (feed.stream === undefined && !this.mayLead) feed.fail(new Error(NO_LEADER));
      else if (isLate) feed.fail(new Error(feed.stream === undefined ? LATE_LEAD : LATE_SNAPSHOT));
      feed.answer(now - feed.askedMs >= patienceMs);
      const isOver = feed.isDetached && feed.neededOf(this.stream) === undefined;
      if (isOver || now - feed.askedMs > KEPT_MS) this.forget(name);
    }
    if (this.living.length > 0) this.startFeeds();
    this.trim(now);
  }

  stop(): void {
    this.mirroring.stop();
    this.stream?.end('its node is stopping');
    for (const name of this.feeds.keys()) this.forget(name);
  }

  private get living(): Feed[] {
    return [...this.feeds.values()].filter(({ failure }) => failure === undefined);
  }

  private get mayLead(): boolean {
    const { node, leaderReads, availability } = this.host.cluster;
    return node.ready && leaderReads.jobs.barrier.leader === node.topology.self && !availability.isCutOff;
  }

  private maySucceed(peer: PeerId): boolean {
    return this.stream?.mirrors.ready.includes(this.host.cluster.node.topology.members[peer].name) === true;
  }

  private tellIfFollowed(now: number): void {
    const { membership, members } = this.host.cluster.node;
    if (this.stream !== undefined) this.followedUntilMs = now + RETURN_MS;
    const isFollowed = now < this.followedUntilMs;
    if (isFollowed === membership.isFollowed) return;
    membership.isFollowed = isFollowed;
    members.tellAll();
  }

  private open(name: string, request: FeedRequest, reply: FeedReply): void {
    const { clock } = this.host;
    const failure = this.objection(request);
    if (failure !== undefined) return reply({ failure });
    this.forgetReturned(request);
    if (this.living.length >= MOST_REPLICAS)
      return reply({ failure: `ERR ${MOST_REPLICAS} replicas follow already, which is the limit` });
    const feed = new Feed(this.host, request, (error) =>
      this.refusals.set(error.feature, { error, untilMs: clock.elapsed() + REFUSED_MS }),
    );
    this.feeds.set(name, feed);
    feed.read(reply);
    this.startFeeds();
  }

  /**
   * Forgets the detached feed that a returning replica probably had, or the oldest one if there is no room.
   */
  private forgetReturned(request: FeedRequest): void {
    const detached = [...this.feeds].filter(([, { isDetached }]) => isDetached);
    const own = detached.find(([, feed]) => feed.isResumedBy(request));
    const [name] = own ?? (this.living.length >= MOST_REPLICAS ? detached[0] : undefined) ?? [];
    if (name !== undefined) this.forget(name);
  }

  private objection({ features }: FeedRequest): string | undefined {
    if (!this.mayLead) return NO_LEADER;
    const [index] = this.host.server().search.catalog.indexes;
    if (index !== undefined && !features.includes('search'))
      return new MissingFeature('search', index.definition.name).message;
    for (const [feature, { error, untilMs }] of this.refusals)
      if (!features.includes(feature) && this.host.clock.elapsed() < untilMs) return error.message;
    return undefined;
  }

  private forget(name: string): void {
    const feed = this.feeds.get(name);
    this.feeds.delete(name);
    feed?.fail(new Error(FORGOTTEN));
  }

  private startFeeds(): void {
    const { stream } = this;
    if (stream !== undefined)
      for (const feed of this.living) if (feed.stream === undefined) this.start(feed, stream);
    if (stream !== undefined || this.isStarting) return;
    this.isStarting = true;
    this.host.cluster.leaderReads.jobs.barrier.confirmTerm(undefined, (term) => {
      this.isStarting = term !== undefined;
      if (term !== undefined) this.startStream(term);
    });
  }

  private startStream(term: number): void {
    this.mirroring.takeOver((inheritance) => {
      this.isStarting = false;
      if (inheritance === undefined && this.living.length === 0) return;
      this.stream = new ChangeStream(this.host, term, () => this.passOnNews(), inheritance);
      const [{ needed, keptMs }, now] = [this.stream, this.host.clock.elapsed()];
      this.awaited = { count: needed.length, offset: Math.min(...needed), untilMs: now + keptMs };
      this.tellIfFollowed(now);
      this.startFeeds();
    });
  }

  private start(feed: Feed, stream: ChangeStream): void {
    if (stream.ancestors.some(({ id }) => id === feed.request.id)) this.awaited.count--;
    feed.start(stream);
  }

  private passOnNews(): void {
    if (this.stream?.ended !== undefined) this.stream = undefined;
    for (const feed of this.feeds.values()) feed.answer();
  }

  private trim(now: number): void {
    const { stream, awaited } = this;
    if (stream === undefined) return;
    const { hard } = this.host.settings.values.clientOutputBufferLimit.slave;
    const needed = [...this.feeds.values()].flatMap((feed) => feed.neededOf(stream) ?? []);
    for (let i = 0; i < awaited.count && now < awaited.untilMs; i++) needed.push(awaited.offset);
    stream.needed = needed;
    stream.keptMs = Math.max(awaited.untilMs, ...this.living.map(({ askedMs }) => askedMs + KEPT_MS)) - now;
    if (needed.length === 0) stream.end('no replica follows');
    else stream.backlog.trim(Math.min(...needed), hard > 0 ? hard : Infinity);
  }

  private tellOffset(reply: FeedReply, sweptTo?: number): void {
    const { stream } = this;
    const { cluster, clock } = this.host;
    if (stream === undefined) return reply(this.mayLead ? {} : { failure: NO_LEADER });
    const tell = (offset: number | undefined): void =>
      reply(offset === undefined ? { failure: stream.interruption } : { id: stream.id, offset });
    const mark = (): void => {
      if (!stream.recorder.addEmpty(tell)) clock.setTimer(EMPTY_ANSWER_MS, mark);
    };
    if (sweptTo !== undefined)
      return hasSwept(cluster.store, sweptTo, (isSwept) => (isSwept ? clock.defer(mark) : reply({})));
    // The check fetches the newest indexes. The stream confirms the lead by itself.
    cluster.leaderReads.jobs.barrier.check(() => clock.defer(mark));
  }
}
