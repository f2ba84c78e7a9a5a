import { randomId } from '../../../cluster/membership/index.js';
import type { NodePart } from '../../../cluster/node-part.js';
import { ClusterLevel, NOBODY } from '../../../cluster/ring/index.js';
import type { PeerId } from '../../../cluster/rpc/index.js';
import {
  endpoint,
  type ListedReplica,
  plainHost,
  type ReplicaCalls,
  type StreamPlace,
} from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import { featuresOf } from './features.js';
import { Feeds } from './feeds.js';
import type { PsyncHost } from './host.js';
import { ReplicaLink } from './replica-link.js';
import { askPeer, type FeedQuestion, type FeedReply, type FeedState, NO_LEADER } from './wire.js';

/** A replica tries again each second, so the same failure is logged only this often. */
const REPEATED_LOG_MS = 60_000;
/** A stopping node waits at most so long for its replicas, and looks at them this often. */
const LAST_WRITES_MS = 5000;
const LAST_LOOK_MS = 20;

/** The replicas that are connected to this node. Their bytes come from the leader, which may be this node. */
export class ReplicaLinks implements ReplicaCalls, NodePart {
  readonly feeds: Feeds;
  private readonly links = new Map<ClientState, ReplicaLink>();
  private failures = 0;
  private logged = { failure: '', atMs: 0 };

  constructor(private readonly host: PsyncHost) {
    this.feeds = new Feeds(host);
  }

  follow(client: ClientState, from: StreamPlace | undefined, done: (failure?: string) => void): void {
    const { id, offset } = from ?? { id: '?', offset: -1 };
    const isSync = from === undefined;
    const { clock, random, settings, log } = this.host;
    const { stats } = this.host.server();
    const objection = this.clusterObjection ?? this.objectionTo(client);
    if (objection !== undefined) return done(objection);
    const { leader } = this;
    const link: ReplicaLink = new ReplicaLink(client, {
      clock,
      name: randomId(random),
      folder: settings.values.dir,
      isSync,
      ask: (question, reply) => this.ask(leader, question, reply),
      granted: (isFull) => {
        stats[isFull ? 'fullSyncs' : 'partialSyncs']++;
        if (isFull && id !== '?') stats.refusedPartialSyncs++;
        log.info({ replica: client.address }, isFull ? 'a replica gets a snapshot' : 'a replica has resumed');
        client.isReplica = true;
        client.replyMode = 'off';
        done();
      },
      ended: (failure) => {
        this.links.delete(client);
        if (failure !== undefined) this.noteFailure(client, failure);
        if (link.isGranted) client.kill();
        else done(failure ?? NO_LEADER);
      },
    });
    this.links.set(client, link);
    link.open({
      id,
      offset,
      isSync,
      features: featuresOf(client.syncOptions, isSync, settings.values.replicaFeatures),
    });
  }

  acknowledge(client: ClientState, offset: number): void {
    this.links.get(client)?.acknowledge(offset);
  }

  forget(client: ClientState): void {
    this.links.get(client)?.end();
  }

  offset(done: FeedReply): void {
    const failure = this.clusterObjection;
    if (failure !== undefined) done({ failure });
    else this.ask(this.leader, { ask: 'offset' }, done);
  }

  answer(question: string, reply: (answer: string) => void): void {
    this.feeds.answer(JSON.parse(question), (state, bytes = '') =>
      reply(`${JSON.stringify(state)}\n${bytes}`),
    );
  }

  get connected(): ListedReplica[] {
    const now = this.host.clock.elapsed();
    return this.granted.map(({ client: { address, syncOptions }, acked, heardMs }) => ({
      host: syncOptions?.host ?? plainHost(endpoint(address).host),
      port: syncOptions?.port ?? 0,
      offset: acked ?? 0,
      isSyncing: acked === undefined,
      lagSeconds: Math.floor((now - heardMs) / 1000),
    }));
  }

  figures(): Readonly<Record<string, string | number>> {
    const { granted } = this;
    const { stream } = this.feeds;
    const ancestor = stream?.ancestors[0];
    const highest = (figure: (link: ReplicaLink) => number | undefined): number =>
      Math.max(0, ...granted.map((link) => figure(link) ?? 0));
    return {
      master_replid: stream?.id ?? granted[0]?.state.id ?? this.host.server().runId,
      master_repl_offset: stream?.backlog.end ?? highest(({ state }) => state.offset),
      ...(ancestor && { master_replid2: ancestor.id, second_repl_offset: ancestor.offset + 1 }),
      ...(stream && {
        psync_successors: stream.mirrors.ready.length,
        repl_backlog_active: 1,
        repl_backlog_size: this.host.settings.values.clientOutputBufferLimit.slave.hard,
        repl_backlog_first_byte_offset: stream.backlog.start + 1,
        repl_backlog_histlen: stream.backlog.end - stream.backlog.start,
      }),
      ...(granted.length + this.failures > 0 && {
        psync_replicas: granted.length,
        psync_lag_bytes: highest(({ state, acked }) => (acked === undefined ? 0 : state.offset! - acked)),
        psync_lag_seconds: Math.floor(highest(({ state }) => state.lagMs) / 1000),
        psync_failures: this.failures,
      }),
    };
  }

  tick(_: number, elapsedMs: number): void {
    this.feeds.tick(elapsedMs);
    for (const link of this.links.values()) {
      const objection = this.objectionTo(link.client);
      if (objection === undefined) link.tick(elapsedMs);
      else link.end(objection);
    }
  }

  /** Resolves once this node can give up its lead without costing a new copy, or after `patienceMs`. */
  awaitSuccessors(patienceMs: number): Promise<void> {
    return this.waitWhile(() => this.feeds.lacksSuccessors, patienceMs);
  }

  /** Disconnects the replicas once they have all acknowledged writes, or after `patienceMs`. */
  async drain(patienceMs: number): Promise<void> {
    if (this.links.size === 0) return;
    let last: FeedState | undefined;
    this.offset((state) => {
      last = state;
    });
    const lags = ({ state, acked = -1 }: ReplicaLink): boolean =>
      last === undefined || (state.id === last.id && acked < last.offset!);
    await this.waitWhile(() => this.granted.some(lags), patienceMs);
    for (const link of this.links.values()) link.end();
  }

  stop(): void {
    this.feeds.stop();
  }

  private async waitWhile(isSo: () => boolean, patienceMs: number): Promise<void> {
    const { clock } = this.host;
    const untilMs = clock.elapsed() + Math.min(patienceMs, LAST_WRITES_MS);
    while (clock.elapsed() < untilMs && isSo())
      await new Promise<void>((resolve) => clock.setTimer(LAST_LOOK_MS, resolve));
  }

  private get granted(): ReplicaLink[] {
    return [...this.links.values()].filter(({ isGranted }) => isGranted);
  }

  private get leader(): PeerId {
    return this.host.cluster.leaderReads.jobs.barrier.leader;
  }

  private get clusterObjection(): string | undefined {
    const topology = this.host.server().topology();
    if (topology === null) return NO_LEADER;
    if (topology.alone) return undefined;
    if (!topology.unsharded)
      return 'ERR a sharded cluster refuses PSYNC and a plain SYNC, because it has no single order of writes. For a copy of one moment, use ringkv backup';
    if (topology.clusterLevel < ClusterLevel.Replicas)
      return 'ERR PSYNC needs a newer release on some members: upgrade all nodes';
    return undefined;
  }

  private objectionTo({ syncOptions }: ClientState): string | undefined {
    const { origin, followed } = this.host.server();
    if (origin.isLoading) return 'LOADING Redis data files are still being loaded';
    // The source of the import would replace its data with a copy of the copy.
    if (followed.isOn && !syncOptions?.capabilities.has('ringkv'))
      return 'ERR no Redis can follow this cluster during ringkv import --follow: run ringkv switch first';
    return undefined;
  }

  private ask(member: PeerId, question: FeedQuestion, reply: FeedReply): void {
    const { node } = this.host.cluster;
    // A feed may answer in the middle of a commit or a round.
    const later: FeedReply = (state, bytes) => this.host.clock.defer(() => reply(state, bytes));
    if (member === NOBODY) return later({ failure: NO_LEADER });
    if (member === node.topology.self) return this.feeds.answer(question, later);
    askPeer(this.host, member, question, reply);
  }

  private noteFailure({ address }: ClientState, failure: string): void {
    const atMs = this.host.clock.elapsed();
    this.failures++;
    if (failure === this.logged.failure && atMs - this.logged.atMs < REPEATED_LOG_MS) return;
    this.logged = { failure, atMs };
    this.host.log.warn(
      { replica: address, reason: failure },
      'a replica was refused or disconnected, and gets no writes until it has connected again; if this repeats, resolve the cause that the reason field names',
    );
  }
}
