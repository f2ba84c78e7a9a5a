import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { Assembly } from '../cluster/assembly.js';
import { Blocking } from '../cluster/blocking/index.js';
import type { Log } from '../cluster/environment.js';
import { isUnwritten } from '../cluster/replication/index.js';
import { RingMeter } from '../cluster/ring/changes/index.js';
import { QuietLog, SocketListener } from '../cluster/transport/index.js';
import { Turn } from '../cluster/turn.js';
import { jsonRow } from '../storage/records/index.js';
import type { ServerContext } from './call/index.js';
import { commandTable } from './commands/index.js';
import type { Settings } from './config/index.js';
import {
  answered,
  BlockingCommands,
  DATABASES_ROW,
  Databases,
  Executor,
  LIBRARIES_ROW,
  Question,
  RemoteCommands,
  type SavedRows,
} from './exec/index.js';
import { HotKeys, HotReads } from './hot-keys/index.js';
import type { HttpPort } from './http/index.js';
import { infoSections, reportOf } from './info/index.js';
import { BackPressure, firstClientId, Listener, otherNode, Pause } from './net/index.js';
import { KeyEvents } from './notifications/index.js';
import { askReports, Stats } from './observe/index.js';
import type { ConflictPolicies, PolicyWatch } from './policies/index.js';
import {
  type Bus,
  busyMeter,
  clusterSettings,
  EXIT_REMOVED,
  type OpenDatabase,
  systemClock,
  systemRandom,
} from './process/index.js';
import { Subscribers } from './pubsub/index.js';
import { LIBRARIES, LibraryStore, Scripts, YES } from './scripts/index.js';
import { LOOK_EVERY_MS, type openCertificates } from './tls/index.js';
import { Tracking } from './tracking/index.js';

const TAKEN_OUT =
  'it was taken out of its cluster, which has gone on without it; to join again it needs an empty data folder';
/** Nobody could be asked for a script. */
const LATER_MS = 50;
const SYNC_EVERY_MS = 1000;
const SAMPLE_EVERY_MS = 100;

/** What is open, read and checked before the parts are made. */
export interface Opened {
  readonly settings: Settings;
  readonly log: Log;
  /** See `startServer`. */
  readonly exit: (code: number, reason: string) => void;
  readonly restart: (reason: string) => void;
  readonly database: OpenDatabase;
  readonly saved: SavedRows;
  readonly tls: ReturnType<typeof openCertificates>;
  readonly policies: ConflictPolicies;
  readonly policyWatch: PolicyWatch;
  readonly bus: Bus;
}

/** A server's parts, made and joined: the cluster below, clients above. */
export class ServerAssembly {
  private readonly turn = new Turn(systemClock, process.nextTick);
  private readonly quietLog: QuietLog;
  readonly cluster: Assembly;
  private readonly backPressure: BackPressure;
  private readonly keyspace: Databases;
  private readonly tracking: Tracking;
  private readonly ringMeter = new RingMeter();
  private readonly subscribers: Subscribers;
  private readonly keyEvents: KeyEvents;
  private readonly hotKeys: HotKeys;
  private readonly hotReads: HotReads;
  private readonly pause = new Pause(systemClock, () => this.listener.wakeAll());
  private readonly sleep = new Pause(systemClock, () => this.listener.wakeAll());
  private readonly server: ServerContext;
  private readonly executor: Executor;
  private readonly blocking: BlockingCommands;
  private readonly listener: Listener;
  private readonly timers: NodeJS.Timeout[] = [];
  private clientPort: number;
  private http: HttpPort | undefined;

  constructor(private readonly opened: Opened) {
    const { settings, log } = opened;
    this.clientPort = settings.values.port;
    this.quietLog = new QuietLog(log, systemClock);
    this.cluster = this.makeCluster();
    const resume = (): void => this.listener.wakeAll();
    this.backPressure = new BackPressure(this.cluster, opened.database.engine, settings.values, resume);
    this.turn.addStage('disk', () => this.backPressure.drained());
    this.keyspace = this.makeKeyspace();
    this.cluster.joining.objection = () => this.keyspace.joinObjection;
    this.tracking = this.makeTracking();
    this.subscribers = Subscribers.of(this.cluster.node, opened, this.turn, systemClock);
    this.keyEvents = KeyEvents.of(this.subscribers, settings, this.cluster, this.keyspace);
    this.hotKeys = this.makeHotKeys();
    this.hotReads = this.makeHotReads();
    this.server = this.makeContext();
    const { node, joining } = this.cluster;
    this.executor = new Executor(this.server, node, () => joining.waitsFor, this.backPressure);
    const blocking = new Blocking(this.cluster, opened.bus.transport, systemClock, this.turn);
    this.blocking = new BlockingCommands(this.executor, blocking);
    this.listener = this.makeListener();
    node.addPart({ formed: () => this.listener.wakeAll() });
  }

  /** Lets clients in, and talks to the others. Resolves with the port for clients. */
  async start(): Promise<number> {
    const { values } = this.opened.settings;
    // Before the node talks to others: from then on nothing may fail, or dots would have been issued by a start that failed.
    this.clientPort = await this.listener.listen(values.host, values.port, values.tcpBacklog);
    const remote = new RemoteCommands(this.executor);
    this.cluster.start(
      (call) => remote.run(call),
      (question, payload, reply) => answered(this.server, question, payload, reply),
    );
    this.startTimers();
    if (values.httpPort >= 0) await this.openHttp();
    return this.clientPort;
  }

  /** Its code is loaded only where it is asked for. */
  private async openHttp(): Promise<void> {
    const { tls, settings } = this.opened;
    const { values } = settings;
    const { HttpPort } = await import('./http/http-port.js');
    const host = {
      server: this.server,
      letIn: (socket: Duplex) => this.listener.accept(socket as Socket),
      missing: () => (this.cluster.node.ready ? null : this.executor.formingText),
    };
    const http = new HttpPort(host, values.httpTls ? tls : undefined);
    this.http = http;
    const port = await http.listen(values.httpHost, values.httpPort);
    this.opened.log.info({ host: values.httpHost, port }, 'HTTP is served');
  }

  /** Answers what is under way, syncs, closes. */
  async stop(): Promise<void> {
    const { cluster, opened } = this;
    const { folder, engine } = opened.database;
    const { node, store } = cluster;
    // The others first: what own clients still ask is best done without them turning to this node.
    this.blocking.stop();
    this.server.scripts.long.stop();
    const retired = new Promise<void>((resolve) => cluster.retire(resolve));
    const elsewhere = (): string | null =>
      node.ready ? otherNode(node.topology, systemRandom.next()) : null;
    const patienceMs = opened.settings.values.shutdownTimeout * 1000;
    await Promise.all([retired, this.http?.close(patienceMs), this.listener.drain(patienceMs, elsewhere)]);
    // Not before: until then clients write, and may rely on the sync of every second.
    for (const timer of this.timers) clearInterval(timer);
    cluster.stop();
    await opened.bus.transport.close();
    await new Promise<void>((resolve, reject) => {
      cluster.saveFacts((error) => (error ? reject(error) : resolve()));
    });
    await engine.close();
    if (store.count(isUnwritten) === 0) await folder.markClean();
    await folder.close();
  }

  private makeCluster(): Assembly {
    const { settings, database, bus, log, saved, policies, policyWatch, exit, restart } = this.opened;
    const { folder, engine } = database;
    const { values } = settings;
    return new Assembly({
      settings: clusterSettings(settings, policyWatch.name),
      engine,
      transport: bus.transport,
      clock: systemClock,
      random: systemRandom,
      log,
      turn: this.turn,
      busy: busyMeter(),
      nodeId: folder.nodeId,
      incarnation: folder.incarnation,
      startNumber: folder.startNumber,
      lostSome: () => folder.outlive({ life: folder.startNumber, incarnation: folder.incarnation }),
      removed: (left) => (left ? exit(0, 'it has left the cluster') : exit(EXIT_REMOVED, TAKEN_OUT)),
      replaces: values.replace,
      outlived: (by) => {
        folder.outlive(by);
        restart(
          'its data folder is older than what other nodes have seen of it: it goes on under a new incarnation',
        );
      },
      firstRequest: 1 + Math.floor(systemRandom.next() * 0xfffffffe),
      seeds: values.seeds,
      busAddress: `${bus.host}:${bus.port}`,
      isNamed: values.announceHost !== '',
      clientAddress: () => `${bus.host}:${this.clientPort}`,
      saved: saved.facts,
      shownByPolicy: {
        concerns: (db) => policies.concerns(this.keyspace.numberOf(db)),
        isShown: (db, key, record, now) => policies.isShown(this.keyspace.numberOf(db), key, record, now),
      },
    });
  }

  private makeKeyspace(): Databases {
    const { cluster } = this;
    const { node, store } = cluster;
    const { settings, saved } = this.opened;
    return new Databases(settings.values.databases, saved.databases, cluster.keyspace, {
      maySwap: () => node.ready && node.topology.alone && !cluster.ring.isChanging,
      missing: () => (node.ready ? null : this.executor.formingText),
      save: (mapping, done) => {
        this.blocking.blocking.swapped();
        store.putRow(DATABASES_ROW, jsonRow(mapping));
        store.whenSettled((error) => {
          done(
            error === null ? null : `MISCONF Errors writing to disk: ${error.message}; a restart may undo it`,
          );
        });
      },
    });
  }

  private makeTracking(): Tracking {
    const { values } = this.opened.settings;
    const tracking: Tracking = new Tracking({
      client: (id) => this.listener.clients.get(id),
      maxKeys: () => values.trackingTableMaxKeys,
      plan: this.turn.addOnDemand('clients', () => tracking.flush()),
      changes: this.cluster.changes,
    });
    return tracking;
  }

  private makeHotKeys(): HotKeys {
    const { node } = this.cluster;
    return new HotKeys(systemRandom, {
      peers: () => (node.ready ? node.topology.peers : []),
      ask: (peer, done) => node.query(peer, Question.HotKeys, '', (answer) => done(answer)),
    });
  }

  private makeHotReads(): HotReads {
    const { settings } = this.opened;
    const hotReads = new HotReads({
      cacheMs: () => settings.values.hotKeyCacheMs,
      maxBytes: () => settings.values.hotKeyCacheSize,
      elapsedMs: systemClock.elapsed,
    });
    this.cluster.changes.onFlushed.push(() => hotReads.clear());
    // While it is off nobody tells it of writes.
    settings.onChange('hot-key-cache-ms', () => hotReads.clear());
    return hotReads;
  }

  private makeScripts(): Scripts {
    const { node, store } = this.cluster;
    const { settings, saved } = this.opened;
    const members = () => (node.ready ? node.topology.peers.length : 0);
    const peers = () => (node.ready ? node.topology.peers.filter((peer) => node.isUp(peer)) : []);
    const ask = (peer: number, question: string, done: (answer: string | null) => void) =>
      node.query(peer, Question.Scripts, question, done);
    const libraries = new LibraryStore(saved.libraries, {
      nowMs: systemClock.now,
      members,
      peers,
      tell: (peer, text, done) => ask(peer, LIBRARIES + text, (answer) => done(answer === YES)),
      save: (all, done) => {
        store.putRow(LIBRARIES_ROW, jsonRow(all));
        store.whenSettled((error) =>
          done(error === null ? null : `MISCONF Errors writing to disk: ${error.message}`),
        );
      },
    });
    node.addPart({
      peerUp: (peer) => libraries.peerUp(peer),
      tick: (_, elapsedMs) => libraries.tick(elapsedMs),
    });
    return new Scripts(
      { peers, members, ask, later: (run) => setTimeout(run, LATER_MS) },
      systemClock.elapsed,
      () => settings.values.busyReplyThreshold,
      libraries,
    );
  }

  private makeContext(): ServerContext {
    const { cluster, keyspace, ringMeter } = this;
    const { node, records } = cluster;
    const { settings, policies, bus, exit, log } = this.opened;
    const clients = () => this.listener.clients;
    const blocking = () => this.blocking;
    return {
      settings,
      table: commandTable(),
      get clients() {
        return clients();
      },
      get blocking() {
        return blocking();
      },
      stats: new Stats(settings.values, () => performance.now(), systemClock.now),
      keyspace,
      policies,
      tracking: this.tracking,
      subscribers: this.subscribers,
      keyEvents: this.keyEvents,
      hotKeys: this.hotKeys,
      hotReads: this.hotReads,
      scripts: this.makeScripts(),
      logOfScript: (text, isWarning) => log[isWarning ? 'warn' : 'info']({ from: 'script' }, text),
      physicalDatabases: () => keyspace.physical,
      startedMs: systemClock.now(),
      runId: randomBytes(20).toString('hex'),
      writers: records.writers,
      infoSections: () => this.infoSections(),
      preciseNow: () => performance.now(),
      failed: (command, error) =>
        this.quietLog.warn('command', { command, err: error }, 'a command has failed'),
      nowMs: systemClock.now,
      setTimer: (ms, run) => void setTimeout(run, ms),
      pause: (untilMs, writesOnly) => this.pause.until(untilMs, writesOnly),
      unpause: () => this.pause.lift(),
      sleep: (untilMs) => this.sleep.until(untilMs, false),
      execute: (client, argv, at, done) => this.executor.execute(client, argv, at, done),
      formingText: () => this.executor.formingText,
      topology: () => (node.ready ? node.topology : null),
      repair: () => (node.ready ? cluster.repair : null),
      ring: () => (node.ready ? cluster.control : null),
      ringFigures: () =>
        node.ready ? ringMeter.figures(node.topology, cluster.gossip.views(), cluster.driver.holding) : null,
      loads: (done) => cluster.loads.ask(done),
      reports: (done) => askReports(node, reportOf(this.server), done),
      hints: () => (node.ready ? cluster.handoff.figures() : null),
      diskTroubles: () => ({ refuses: cluster.store.writeError !== null, damaged: cluster.damaged.open }),
      memberViews: () => cluster.gossip.views(),
      links: () =>
        bus.transport.openLinks().map(({ since, ...link }) => ({
          ...link,
          sinceMs: Math.round(systemClock.now() - (systemClock.elapsed() - since)),
        })),
      writeReplicas: (client) => this.executor.writeReplicas(client),
      shutdown: () => exit(0, 'SHUTDOWN'),
    };
  }

  private infoSections(): ReturnType<typeof infoSections> {
    const { cluster, opened } = this;
    const { counts, siblings, quarantine } = cluster.records;
    const { engine, folder } = opened.database;
    return infoSections({
      ...cluster,
      ...{ server: this.server, engine, counts, siblings, quarantine },
      handover: cluster.followTraffic.handover,
      tls: opened.tls?.figures(),
      transport: opened.bus.transport.counters,
      nodeId: folder.nodeId,
      port: () => this.clientPort,
    });
  }

  private makeListener(): Listener {
    const { pause, sleep, backPressure, quietLog } = this;
    const { settings, bus, tls, database } = this.opened;
    const { node } = this.cluster;
    return new Listener({
      server: this.server,
      executor: this.executor,
      turn: this.turn,
      firstClientId: bus.alone ? 1 : firstClientId(database.folder.nodeId),
      socketListener: (letIn) =>
        new SocketListener(
          {
            tls: tls?.clients,
            allowHalfOpen: true,
            // As many as there is room for: after a restart all clients come at once, and each is to be let in.
            maxWaiting: () => Math.max(settings.values.tcpBacklog, this.listener.room),
            refused: (from, reason) => quietLog.warn('tls', { from, reason }, 'a client was not let in'),
          },
          letIn,
        ),
      holdUp: (isWrite) =>
        node.settling || sleep.holds(isWrite) || pause.holds(isWrite) || (isWrite && backPressure.holds()),
      paused: (isWrite) => pause.holds(isWrite),
    });
  }

  private startTimers(): void {
    const { cluster, opened, ringMeter } = this;
    const { node, gossip } = cluster;
    const { engine, health, folder } = opened.database;
    let hasTidied = false;
    const everySecond = (): void => {
      if (!hasTidied && node.ready && !cluster.filling.isFilling) {
        hasTidied = true;
        dropOldBroken(folder, opened.log);
      }
      this.syncEverySecond();
      this.listener.closeIdle();
      health.check(engine.health());
      opened.policyWatch.look(gossip.views());
      if (node.ready) ringMeter.sample(systemClock.elapsed(), node.topology, gossip.views());
    };
    const sample = (): void => {
      this.server.stats.sample(this.server.table);
      this.hotKeys.tick(systemClock.elapsed());
      this.hotReads.tick();
    };
    this.timers.push(
      setInterval(everySecond, SYNC_EVERY_MS),
      setInterval(sample, SAMPLE_EVERY_MS),
      setInterval(() => opened.tls?.look(), LOOK_EVERY_MS),
    );
  }

  private syncEverySecond(): void {
    const { settings, log } = this.opened;
    if (settings.values.appendfsync !== 'everysec') return;
    this.cluster.store.sync((error) => {
      if (error) log.error({ err: error }, 'the log could not be synced to disk');
    });
  }
}

/** Each is as large as the database was: who lets broken ones be rebuilt would have a full disk after a few. */
function dropOldBroken(folder: OpenDatabase['folder'], log: Log): void {
  folder.dropOldBroken().then(
    (count) => count > 0 && log.info({ count }, 'deleted older broken databases: the last one is kept'),
    (error) => log.error({ err: error }, 'older broken databases could not be deleted'),
  );
}
