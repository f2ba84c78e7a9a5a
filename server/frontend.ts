import { TimeSlicedWork } from '../cluster/long-work.js';
import { RingChangeSpeedMeter } from '../cluster/rebalance/index.js';
import { UNSHARDED_CLUSTER_SHARD } from '../cluster/ring/index.js';
import { SELF_PEER_ID } from '../cluster/rpc/index.js';
import { encodeJsonRow } from '../storage/records/index.js';
import {
  ContinuousImportStatus,
  checkCompactionRulesBeforeJoin,
  ReplicationRoles,
  type ServerContext,
  SlotMasters,
  typeIndexQueryParserOf,
  WaitCommandTracker,
} from './call/index.js';
import { AclLog, createInitialUsers } from './clients/acl/index.js';
import { Subscribers } from './clients/pubsub/index.js';
import { ClientTotals } from './clients/state/index.js';
import { ClientSideCaching } from './clients/tracking/index.js';
import {
  buildCommandTable,
  bypassableCommandWarnings,
  isIndexReadJob,
  runIndexRead,
} from './commands/index.js';
import { ClientListener, CommandPause, logOutUsers } from './connections/net/index.js';
import { BackupManager } from './execution/backup/index.js';
import {
  BlockingCommands,
  connectShardTransactions,
  Executor,
  ForwardedRequestRunner,
} from './execution/exec/index.js';
import {
  ClusterUsers,
  DATABASE_MAPPING_ROW,
  Databases,
  keepReplicasSettingEqualToRing,
  MovedSlotNotifier,
  PeerQueryCode,
  syncSlotPrefixesSettingFromRing,
} from './execution/node/index.js';
import { KeyspaceNotifier } from './execution/notifications/index.js';
import { ReplicaLinks } from './execution/psync/index.js';
import {
  type FrontendHost,
  makeHotKeyCache,
  makeHotKeys,
  makeInitialLoadSharedState,
  makePeerRoundTrips,
  makeScriptCache,
  makeSharedSettings,
  makeVectorMemoryBudget,
} from './frontend-parts.js';
import { TypeIndexQueryRunner } from './gatherer/index.js';
import { answerNodeReportQuery } from './info/index.js';
import type { HotKeyCache, HotKeys } from './monitoring/hot-keys/index.js';
import { CrossSlotUseRecorder, logClusterLayoutWarnings } from './monitoring/sharding/index.js';
import { askMembersForNodeReports, Stats } from './monitoring/stats/index.js';
import { FtAggregateRunner } from './search/aggregate/index.js';
import { ClusterIndexManager } from './search/catalog/index.js';
import { SearchIndexes } from './search/indexes/index.js';
import { commandMemoryLimit, searchCacheLimit } from './settings/config/index.js';
import { ReplicaPreloadAdvisor } from './values/data-types/index.js';
import type { VectorMemoryBudget } from './values/nearest/index.js';

/**
 * Builds and connects the Redis side of a node: everything between a client's socket and the cluster. The
 * simulator runs it too.
 */
export class Frontend {
  readonly keyspace: Databases;
  private readonly tracking: ClientSideCaching;
  readonly ringMeter = new RingChangeSpeedMeter();
  private readonly subscribers: Subscribers;
  private readonly masters: SlotMasters;
  private readonly keyEvents: KeyspaceNotifier;
  private readonly hotKeys: HotKeys;
  private readonly hotReads: HotKeyCache;
  private readonly vectorMemory: VectorMemoryBudget;
  private readonly pause: CommandPause;
  private readonly sleep: CommandPause;
  readonly backups: BackupManager;
  readonly replicas: ReplicaLinks;
  readonly server: ServerContext;
  readonly executor: Executor;
  readonly blocking: BlockingCommands;
  readonly remote: ForwardedRequestRunner;
  readonly listener: ClientListener;

  constructor(private readonly host: FrontendHost) {
    const { cluster, settings, turn, clock } = host;
    const { node, joining } = cluster;
    const resume = (): void => this.listener.wakeAll();
    this.pause = new CommandPause(clock, resume);
    this.sleep = new CommandPause(clock, resume);
    this.keyspace = this.makeKeyspace();
    joining.objection = () => this.keyspace.joinObjection;
    joining.checkData = (done) => checkCompactionRulesBeforeJoin(this.server, done);
    cluster.snapshots.databases = () => this.keyspace.physical;
    this.tracking = this.makeTracking();
    this.subscribers = Subscribers.of(node, host, turn, clock);
    const mastersHost = {
      settings,
      topology: () => (node.ready ? node.topology : null),
      memberViews: () => cluster.gossip.views(),
      preciseNow: clock.elapsed,
    };
    this.masters = new SlotMasters(mastersHost, node.membership.greeting().life);
    this.keyEvents = KeyspaceNotifier.of(this.subscribers, this.masters, settings, cluster, this.keyspace);
    this.hotKeys = makeHotKeys(host);
    this.hotReads = makeHotKeyCache(host);
    this.vectorMemory = makeVectorMemoryBudget(host);
    const backupHost = { cluster, clock, log: host.log, settings, server: () => this.server };
    this.backups = new BackupManager(backupHost, () => node.id);
    this.replicas = new ReplicaLinks({ ...backupHost, random: host.random });
    node.addPart(this.replicas);
    this.server = this.makeContext();
    this.executor = new Executor(this.server, node, () => joining.waitsFor, host.backPressure, clock.defer);
    this.blocking = new BlockingCommands(this.executor, host.blocking);
    this.remote = new ForwardedRequestRunner(this.executor);
    connectShardTransactions(this.executor, cluster, () => this.remote.clientOf(SELF_PEER_ID));
    this.listener = this.makeListener();
    node.addPart({ formed: resume, tick: () => this.server.search.tick() });
    node.addPart(new MovedSlotNotifier(this.server, resume));
    this.adviseClusterPort();
    cluster.eviction.isSuspended = () => this.server.origin.isLoading && !settings.values.loadPartial;
    settings.onChange('maxmemory', () => cluster.eviction.enforce());
    settings.onChange('maxmemory-policy', () => cluster.eviction.enforce());
    node.addPart(this.makeUsers());
    for (const warning of bypassableCommandWarnings(this.server.table, this.server.users.all.values()))
      host.log.warn({}, warning);
    node.addPart(logClusterLayoutWarnings(() => node.topology, settings, host.log));
    node.addPart(keepReplicasSettingEqualToRing(settings, () => node.topology, host.log));
    // The table of tracked keys is kept by slot.
    node.addPart(
      syncSlotPrefixesSettingFromRing(
        settings,
        () => node.topology,
        host.log,
        () => this.tracking.flushed(),
      ),
    );
  }

  /** Samples the statistics and updates the hot keys. Call it ten times a second. */
  sample(): void {
    this.server.stats.sample(this.server.table, this.server.memory.liveBytes);
    this.server.stats.transactions.sample(
      this.host.cluster.transactions.sender.counters,
      this.host.clock.elapsed(),
    );
    this.hotKeys.tick(this.host.clock.elapsed());
    this.hotReads.tick();
    this.vectorMemory.trim();
  }

  private adviseClusterPort(): void {
    const { redirects } = this.executor;
    redirects.onRoutesBySlot = ({ address }) => {
      if (this.masters.namesPorts) return;
      redirects.onRoutesBySlot = () => {};
      this.host.log.info(
        { client: address },
        'a client routes its keys by slot: set cluster-client-port on all nodes, so that such clients get each key and each event from only one master',
      );
    };
  }

  private makeUsers(): ClusterUsers {
    const { cluster, saved, log } = this.host;
    const { listener } = this;
    return new ClusterUsers(this.server.users, {
      fact: cluster.users,
      store: cluster.store,
      nodeId: () => cluster.node.id,
      log,
      saved: saved.config,
      resume: () => listener.wakeAll(),
      outdated: (names) => logOutUsers(this.server, names),
    });
  }

  private makeKeyspace(): Databases {
    const { cluster, settings, saved } = this.host;
    const { node, store } = cluster;
    return new Databases(settings.values.databases, saved.databases, cluster.keyspace, {
      flush: (db, done) => cluster.flushing.flush(db, done),
      maySwap: () => node.ready && node.topology.alone && !cluster.ring.isChanging,
      whenCurrent: (run) => cluster.registers.whenCurrent(run),
      missing: () => (node.ready ? null : this.executor.formingText),
      save: (mapping, done) => {
        this.blocking.blocking.swapped();
        this.server.search.define();
        this.replicas.streams.swapped();
        store.putRow(DATABASE_MAPPING_ROW, encodeJsonRow(mapping));
        store.whenSettled((error) => {
          done(
            error === null
              ? null
              : `MISCONF Errors writing to disk: ${error.message}; the databases are swapped, but a restart may undo it`,
          );
        });
      },
    });
  }

  private makeTracking(): ClientSideCaching {
    const { cluster, settings, turn } = this.host;
    const tracking: ClientSideCaching = new ClientSideCaching({
      client: (id) => this.listener.clients.get(id),
      maxKeys: () => settings.values.trackingTableMaxKeys,
      plan: turn.addOnDemand('clients', () => tracking.flush()),
      changes: cluster.changes,
      livePeers: () => cluster.node.topology.liveReplicas(UNSHARDED_CLUSTER_SHARD) - 1,
      readsEveryStep: ({ readLevel }) => {
        const { ready, topology } = cluster.node;
        if (
          !ready ||
          !topology.unsharded ||
          topology.alone ||
          topology.anyFilling ||
          topology.isReplica[UNSHARDED_CLUSTER_SHARD] === 0
        )
          return false;
        return (
          cluster.node.coordinator.aboveMajority({ isWrite: false, readLevel, writeLevel: readLevel }) >= 0
        );
      },
    });
    return tracking;
  }

  private makePreloads(): ReplicaPreloadAdvisor {
    const { cluster, clock, limitedLog } = this.host;
    const { node, store } = cluster;
    const preloads = new ReplicaPreloadAdvisor({
      store,
      clock,
      server: () => this.server,
      topology: () => (node.ready ? node.topology : null),
      tell: (peer, payload) => node.query(peer, PeerQueryCode.Preload, payload, () => {}),
      failed: (err) =>
        limitedLog.warn('preload', { err }, 'preloading a value has failed: its first read will be slower'),
    });
    node.addPart(preloads);
    return preloads;
  }

  private makeSearch(): ClusterIndexManager {
    const { cluster, settings, clock, random, log } = this.host;
    const { store, searchIndexes, leaderReads } = cluster;
    const { ledger } = cluster.node.coordinator;
    const memoryBytes = (): number => searchCacheLimit(settings.values);
    leaderReads.jobs.run = (job) =>
      isIndexReadJob(job) ? runIndexRead(this.server, job) : this.server.queries.run(job);
    cluster.snapshots.facts.push(searchIndexes);
    return new ClusterIndexManager({
      fact: searchIndexes,
      indexes: new SearchIndexes({
        store,
        clock,
        log,
        work: new TimeSlicedWork(clock),
        memoryBytes,
        vectorMemory: this.vectorMemory,
        isAllExact: () => settings.values.searchExactVectors,
      }),
      leader: leaderReads,
      hlc: cluster.node.hlc,
      ledger,
      clock,
      random,
      database: () => this.keyspace.physical[0],
      requestTimeout: () => settings.values.requestTimeout,
    });
  }

  private makeQueries(): TypeIndexQueryRunner {
    const { cluster, settings, clock } = this.host;
    const { node, store, registers, leaderReads } = cluster;
    return new TypeIndexQueryRunner(
      {
        ...{ node, store, registers, leaderReads, clock },
        coordinator: node.coordinator,
        moments: cluster.keyspace.moments,
        work: new TimeSlicedWork(clock),
        commandBytes: () => commandMemoryLimit(settings.values),
        requestTimeout: () => settings.values.requestTimeout,
      },
      (argv, resp) => typeIndexQueryParserOf(this.server.table.named(argv[0]))?.(argv, resp),
      (command, error) => this.server.failed(command, error),
    );
  }

  private makeFollowed(): ContinuousImportStatus {
    const { cluster, saved, clock, log } = this.host;
    const followed = new ContinuousImportStatus(saved.followed, cluster, clock.now);
    cluster.node.addPart(followed.fact);
    cluster.sweeper.isHeld = () => followed.isOn || this.pause.holds(true);
    let wasOn = followed.isOn;
    followed.fact.onChange = () => {
      if (followed.isOn) log.info(followed.state, 'an import with --follow is copying writes from a Redis');
      else if (wasOn) log.info(followed.state, 'the import with --follow has ended');
      wasOn = followed.isOn;
      // Disconnect the previous importer, so that its pending commands cannot run among the next importer's
      // writes.
      for (const client of this.listener.clients.values()) if (client.followRun !== 0) client.kill();
    };
    return followed;
  }

  private makeContext(): ServerContext {
    // These two are built from the context, and so after it. With getters in the literal, V8 would keep it as
    // a hash table, and each command reads dozens of its fields.
    return Object.defineProperties(this.makeServices(), {
      clients: { enumerable: true, get: (): ServerContext['clients'] => this.listener.clients },
      blocking: { enumerable: true, get: (): ServerContext['blocking'] => this.blocking },
    }) as ServerContext;
  }

  private makeServices(): Omit<ServerContext, 'clients' | 'blocking'> {
    const { host, keyspace, ringMeter } = this;
    const { cluster, settings, policies, clock, log, limitedLog } = host;
    const { node, records } = cluster;
    const table = buildCommandTable(settings.values.renameCommand);
    return {
      settings,
      table,
      users: createInitialUsers(settings, table),
      denials: new AclLog(() => settings.values.acllogMaxLen, clock.now),
      census: new ClientTotals(clock.elapsed),
      stats: new Stats(settings.values, clock.elapsed, clock.now),
      keyspace,
      policies,
      tracking: this.tracking,
      subscribers: this.subscribers,
      keyEvents: this.keyEvents,
      memory: cluster.eviction,
      fullDisks: cluster.fullDisks,
      hotKeys: this.hotKeys,
      hotReads: this.hotReads,
      backups: this.backups,
      replicas: this.replicas,
      scripts: makeScriptCache(host),
      random: host.random,
      search: this.makeSearch(),
      queries: this.makeQueries(),
      vectorMemory: this.vectorMemory,
      preloads: this.makePreloads(),
      aggregator: new FtAggregateRunner(clock, host.random, () => commandMemoryLimit(settings.values)),
      origin: makeInitialLoadSharedState(host),
      followed: this.makeFollowed(),
      sharedSettings: makeSharedSettings(host),
      availability: cluster.availability,
      roles: new ReplicationRoles(cluster.availability, this.replicas, (client) =>
        this.masters.roleFor(client),
      ),
      masters: this.masters,
      crossSlot: new CrossSlotUseRecorder(cluster.crossSlotUses),
      autoSharding: cluster.autoSharding,
      failover: cluster.followTraffic.failover,
      shardingObjection: () => (node.members.applicants.length > 0 ? cluster.autoSharding.objection : null),
      logOfScript: (text, isWarning) => log[isWarning ? 'warn' : 'info']({ from: 'script' }, text),
      physicalDatabases: () => keyspace.physical,
      startedMs: clock.now(),
      runId: host.runId,
      writers: records.writers,
      infoSections: host.infoSections,
      preciseNow: clock.elapsed,
      failed: (command, error) => limitedLog.warn('command', { command, err: error }, 'a command has failed'),
      nowMs: clock.now,
      setTimer: (ms, run) => void clock.setTimer(ms, run),
      soon: (slice) => this.executor.soon(slice),
      pause: (untilMs, writesOnly) => this.pause.until(untilMs, writesOnly),
      unpause: () => this.pause.lift(),
      drainWrites: (done) => this.listener.drainWrites(done),
      sleep: (untilMs) => this.sleep.until(untilMs, false),
      execute: (client, argv, at, done, time) => this.executor.execute(client, argv, at, done, time),
      executeAll: (client, commands, done) => this.executor.executeAll(client, commands, done),
      executeAsStep: (client, argv, done) => this.executor.executeAsStep(client, argv, done),
      formingText: () => this.executor.formingText,
      topology: () => (node.ready ? node.topology : null),
      repair: () => (node.ready ? cluster.repair : null),
      ring: () => (node.ready ? cluster.control : null),
      ringFigures: () =>
        node.ready ? ringMeter.figures(node.topology, cluster.gossip.views(), cluster.driver.holding) : null,
      loads: (done) => cluster.loads.ask(done),
      reports: (done, question) => this.fetchReports(done, question),
      hints: () => (node.ready ? cluster.handoff.figures() : null),
      diskTroubles: () => ({ refuses: cluster.store.writeError !== null, damaged: cluster.damaged.open }),
      memberViews: () => cluster.gossip.views(),
      links: host.links,
      roundTrips: makePeerRoundTrips(host),
      writeReplicas: (level) => this.executor.writeReplicas(level),
      syncedCopies: new WaitCommandTracker(node, cluster.store, cluster.deliveries, settings.values, clock),
      keysHere: (db, slot) => records.counts.slot(keyspace.physical[db], slot),
      databasesHere: () =>
        keyspace.physical.flatMap((one, db) =>
          records.counts.total(one) > 0 || !records.recounter.known ? db : [],
        ),
      shutdown: host.shutdown,
    };
  }

  private fetchReports(...[done, question]: Parameters<ServerContext['reports']>): void {
    const { node } = this.host.cluster;
    askMembersForNodeReports(
      node,
      (told) => answerNodeReportQuery(this.server, question ?? '', told),
      done,
      question,
    );
  }

  private makeListener(): ClientListener {
    const { pause, sleep } = this;
    const { cluster, turn, firstClientId, backPressure } = this.host;
    const { node, shardingChange, eviction, fullDisks } = cluster;
    const resume = (): void => this.listener.wakeAll();
    eviction.onRoom = resume;
    fullDisks.onRoom = resume;
    shardingChange.hasCommands = () => this.listener.touchesKeys;
    return new ClientListener({
      server: this.server,
      executor: this.executor,
      reads: cluster.reads,
      turn,
      firstClientId,
      holdUp: (isWrite) =>
        node.settling ||
        this.masters.isStarting ||
        cluster.users.isAwaited ||
        sleep.holds(isWrite) ||
        (isWrite && (backPressure.holds() || eviction.holdsWrites() || fullDisks.holdsWrites)),
      holdsKeys: () => shardingChange.delays(resume),
      paused: (isWrite) => pause.holds(isWrite),
    });
  }
}
