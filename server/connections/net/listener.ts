import type { Socket } from 'node:net';
import type { Turn } from '../../../cluster/turn.js';
import type { ServerContext } from '../../execution/call/index.js';
import { type Executor, Transaction, takesAnySize } from '../../execution/exec/index.js';
import { requestBytes } from '../../settings/config/index.js';
import { ClientState } from '../client/index.js';
import { RequestDecoder } from '../resp/index.js';
import { Admission } from './admission.js';
import { follow, isKeptOut, PROTECTED } from './changed-users.js';
import { tellToMove } from './client-migration.js';
import type { ClientPorts } from './client-ports.js';
import { Connection, endSoon } from './connection.js';
import { Draining } from './draining.js';
import { clientsThatFit } from './file-limit.js';
import { hasToMove } from './outage.js';
import { Session, type SessionHost } from './session.js';
import { SlowReaders } from './slow-readers.js';
import { Uploads } from './uploads.js';

export interface ListenerHost {
  readonly server: ServerContext;
  readonly executor: Executor;
  readonly turn: Turn;
  /** Of the first client; those that follow have the next. */
  readonly firstClientId: number;
  /** Whether commands must wait just now: a paused server, storage that lags. */
  holdUp(isWrite: boolean): boolean;
  holdsKeys(): boolean;
  /** Whether CLIENT PAUSE is why. */
  paused(isWrite: boolean): boolean;
  readonly collectGarbage?: (() => void) | undefined;
}

/** Unread replies may take this share of the memory of one request, and so may uploads that have stalled. */
const WAITING_SHARE = 1 / 4;

/** Garbage is collected once long commands have used this share of it, unless the node has ample memory. */
const GARBAGE_SHARE = 1 / 2;
const AMPLE_BYTES = 1 << 30;

/** Accepts clients and gives each a session. */
export class Listener implements SessionHost {
  readonly clients = new Map<number, ClientState>();
  readonly executor: Executor;
  readonly admission: Admission;
  private readonly uploads: Uploads;
  private readonly readers: SlowReaders;
  private readonly connections = new Map<Session, Connection>();
  /** Sessions that may have commands to start, and those that may have replies to write, at the end of this turn. */
  private toStart = new Set<Session>();
  private toAnswer = new Set<Session>();
  private nextId: number;

  constructor(private readonly host: ListenerHost) {
    this.executor = host.executor;
    const { node } = host.executor;
    const { settings, stats } = host.server;
    const waitingBytes = (): number => requestBytes(settings.values) * WAITING_SHARE;
    this.readers = new SlowReaders(waitingBytes);
    this.admission = new Admission(
      settings.values,
      () => node.coordinator.underWay + node.forwardsUnderWay,
      stats,
      this.readers,
    );
    this.uploads = new Uploads({
      sharedBytes: () => settings.values.maxPendingWriteBytes,
      stalledBytes: waitingBytes,
      isTaken: () => this.admission.runsLongCommand,
    });
    node.addPart({ beforeRing: true, tick: (_, elapsedMs) => this.tick(elapsedMs) });
    this.nextId = host.firstClientId;
    host.turn.addStage('commands', () => this.startCommands());
    host.turn.addStage('clients', () => this.writeReplies());
    host.server.users.onChange((changes) => {
      for (const session of this.connections.keys()) follow(session, changes, host.server);
    });
  }

  /** So many more clients are let in. */
  get room(): number {
    return clientsThatFit(this.host.server.settings.values.maxclients) - this.clients.size;
  }

  /**
   * No new clients; resolves when all commands under way are answered and all clients gone, or after `ms`. Clients that understand it are told
   * to connect elsewhere, and go by themselves. `otherNode`: the address of one.
   */
  drain(ports: ClientPorts, ms: number, otherNode: () => string | null): Promise<void> {
    const { server } = this.host;
    const { movingEndpoint } = server.settings.values;
    const endpoint = movingEndpoint === 'nodes' ? otherNode : () => movingEndpoint || null;
    const moving = new Set<unknown>();
    return new Promise((resolve) => {
      const host = {
        connections: () => this.connections.values(),
        arriving: () => ports.arriving,
        elapsedMs: server.preciseNow,
        setTimer: server.setTimer,
        afterReading: setImmediate,
      };
      const draining = new Draining(
        host,
        ms,
        (connection) => moving.has(connection),
        () => {
          ports.close();
          resolve();
        },
      );
      for (const connection of this.connections.values())
        if (tellToMove(connection.client, endpoint, draining.lastCommandsMs)) moving.add(connection);
      // Who has just come is let in first.
      setImmediate(() => {
        ports.stopListening();
        draining.look();
      });
    });
  }

  holdUp(isWrite: boolean): boolean {
    return this.host.holdUp(isWrite);
  }

  holdsKeys(): boolean {
    return this.host.holdsKeys();
  }

  /** Some client's command with keys is under way. */
  get touchesKeys(): boolean {
    for (const session of this.connections.keys()) if (session.touchesKeys) return true;
    return false;
  }

  paused(isWrite: boolean): boolean {
    return this.host.paused(isWrite);
  }

  maxPipeline(): number {
    return this.host.server.settings.values.maxPipeline;
  }

  wake(session: Session): void {
    this.toStart.add(session);
    this.toAnswer.add(session);
    this.host.turn.plan();
  }

  /** What held commands up has gone. */
  wakeAll(): void {
    for (const session of this.connections.keys()) this.wake(session);
  }

  /** Closes clients that were silent for longer than `timeout`; to be called about once a second. */
  closeIdle(): void {
    const { server } = this.host;
    const { timeout } = server.settings.values;
    if (timeout === 0) return;
    const limit = server.nowMs() - timeout * 1000;
    for (const [session, connection] of this.connections) {
      const { client } = connection;
      const listens = client.subscribed || server.stats.monitors.has(client);
      const isIdle = session.idle && !this.uploads.has(connection);
      if (client.lastCommandMs < limit && !listens && isIdle) connection.end();
    }
  }

  /** Subscribed and blocked clients send no command that could be refused, so they would never look for another node. */
  private closeStranded(): void {
    const { server } = this.host;
    if (server.settings.values.sentinelPort < 0 || !server.availability.isCutOff) return;
    for (const connection of this.connections.values()) {
      const { client } = connection;
      if ((client.subscribed || client.blocked !== null) && hasToMove(client, server)) connection.end();
    }
  }

  private tick(elapsedMs: number): void {
    this.admission.tick(elapsedMs);
    this.collectAfterLongCommands();
    this.uploads.tick();
    this.readers.tick();
    this.closeStranded();
    if (this.admission.isHolding) this.host.turn.plan();
    if (this.executor.node.calls.unread.ofClient(elapsedMs) === 0) return;
    // The process was stopped. Unlike the time for which a command is held, that counts against the command.
    for (const [session, connection] of this.connections)
      if (connection.waitsForNode && !session.isPaused) session.beginsLater();
  }

  /** V8 would free the arguments of a long command only after the next long command has been read. */
  private collectAfterLongCommands(): void {
    const most = requestBytes(this.host.server.settings.values);
    if (most > AMPLE_BYTES || this.admission.endedLongBytes < most * GARBAGE_SHARE) return;
    this.admission.endedLongBytes = 0;
    this.host.collectGarbage?.();
  }

  /** What waited for others may go on: before the disk's and the peers' batches leave, so that it goes with them. */
  private startCommands(): void {
    this.admission.letIn();
    // Who is woken from here on, by the stages behind, starts in the next turn.
    if (this.toStart.size === 0) return;
    const sessions = this.toStart;
    this.toStart = new Set();
    for (const session of sessions) {
      session.pump();
      this.toAnswer.add(session);
    }
  }

  /** The last of a turn: every client gets what is due to it in one write. */
  private writeReplies(): void {
    if (this.toAnswer.size === 0) return;
    const sessions = this.toAnswer;
    this.toAnswer = new Set();
    for (const session of sessions) {
      const connection = this.connections.get(session);
      if (connection === undefined) continue;
      connection.endOfTurn();
    }
  }

  /** Gives a connection a session, wherever it comes from. undefined: it is turned away. `path`: of its Unix socket. */
  accept(socket: Socket, path?: string): ClientState | undefined {
    const { server } = this.host;
    const { values } = server.settings;
    const isProtected = isKeptOut(server, socket.remoteAddress);
    if (isProtected || this.room <= 0) {
      server.stats.rejectedConnections++;
      socket.on('error', () => {});
      socket.write(`-${isProtected ? PROTECTED : 'ERR max number of clients reached'}\r\n`);
      // What it sends is thrown away: as long as that waited unread, the client's own end would not be seen.
      socket.resume();
      endSoon(socket);
      return undefined;
    }
    server.stats.totalConnections++;
    const id = this.nextId++;
    const address = shownAddress(path ?? socket.remoteAddress, socket.remotePort);
    const local = shownAddress(path ?? socket.localAddress, socket.localPort);
    let connection: Connection | undefined;
    const client = new ClientState(
      id,
      address,
      local,
      server.nowMs(),
      !server.users.default.isOpen,
      () => connection?.destroy(),
      () => ({ output: connection?.unread ?? 0, input: decoder.buffered }),
    );
    const decoder = new RequestDecoder({
      maxBulkBytes: () => values.protoMaxBulkLen,
      maxInlineBytes: values.protoInlineMaxBytes,
      maxMultibulk: MAX_MULTIBULK,
      authenticated: () => client.authenticated,
      maxQueryBuffer: () => values.clientQueryBufferLimit,
      maxCommandBytes: (name, count) =>
        takesAnySize(client)
          ? Number.POSITIVE_INFINITY
          : client.transaction.memory.bytesLeft(server.table.names.find([name]), count),
    });
    client.via = viaOf(socket, path, values.tlsPort);
    client.become(server.users.default);
    client.transaction = new Transaction(client, this.executor);
    const session = new Session(client, decoder, this);
    connection = new Connection(socket, client, decoder, session, server.stats, {
      output: () => values.clientOutputBufferLimit,
      elapsedMs: server.preciseNow,
      uploads: this.uploads,
      readers: this.readers,
    });
    client.push = (bytes, slots = null) => session.push(bytes, slots);
    client.whenAnswered = (run, slots) => session.whenAnswered(run, slots);
    client.isPaused = () => session.isPaused;
    this.connections.set(session, connection);
    this.clients.set(id, client);
    if (values.tcpKeepalive > 0) socket.setKeepAlive(true, values.tcpKeepalive * 1000);
    const own = connection;
    session.sendsPartsBy((bytes, next) => own.sendPart(bytes, next));
    client.transfer = (bytes, done) => own.transfer(bytes, done);
    socket.on('data', (chunk) => own.take(chunk));
    socket.on('drain', () => own.drained());
    socket.on('end', () => own.inputEnded());
    socket.on('error', () => {});
    socket.on('close', () => {
      session.close();
      decoder.close();
      this.uploads.end(own);
      this.readers.end(own);
      this.connections.delete(session);
      this.clients.delete(id);
      server.tracking.disable(client);
      server.stats.monitors.delete(client);
      server.subscribers.forget(client);
      server.backups.forget(client);
    });
    return client;
  }
}

/**
 * Clients of a cluster's nodes have ids that no other node has: behind a load balancer CLIENT KILL ID, or CLIENT TRACKING with REDIRECT, may come
 * to another node than the connection that is meant, and must not find a stranger there.
 */
export function firstClientId(nodeId: string): number {
  // 20 bits of the node's name, and room for 2^32 connections: a safe integer.
  return Number.parseInt(nodeId.slice(0, 5), 16) * 2 ** 32 + 1;
}

function viaOf({ localPort }: Socket, path: string | undefined, tlsPort: number): ClientState['via'] {
  if (path !== undefined) return 'unixsocket';
  if (localPort === undefined) return 'process';
  return localPort === tlsPort ? 'tls-port' : 'port';
}

/** As CLIENT LIST writes it: an IPv6 address in brackets. */
function shownAddress(host = '?', port = 0): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Redis's bound of arguments in one command: what they may take is bounded by `client-query-buffer-limit`. */
const MAX_MULTIBULK = 2 ** 31 - 1;
