import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { RespConnection } from '../harness/connection.js';

const PROBE_EVERY_MS = 25;

/** The servers that a workload is given. */
export interface Target {
  /** `host:port` of every process that runs, whether or not it serves yet. */
  addresses(): readonly string[];
  readonly password?: string | undefined;
  /** Opens a socket to one of them, if a plain one will not do. */
  dial?(host: string, port: number): Socket;
}

/**
 * Finds the nodes that serve, as a load balancer with a readiness probe does: a node gets work from its first
 * answer on.
 */
export class Nodes {
  /** A node counts as serving until the connection of its probe ends. */
  private readonly probes = new Map<string, RespConnection>();
  private readonly opened = new Set<RespConnection>();
  private isClosed = false;

  constructor(readonly target: Target) {
    void this.probeAll();
  }

  serving(): string[] {
    return this.target.addresses().filter((address) => this.probes.get(address)?.closed === false);
  }

  dial(address: string): Socket {
    const [host, port] = address.split(':');
    return this.target.dial?.(host, Number(port)) ?? connect({ host, port: Number(port) });
  }

  /** A connection on which the node has answered; null: the node takes none. */
  async open(address: string): Promise<RespConnection | null> {
    const connection = new RespConnection(this.dial(address));
    for (const one of this.opened) if (one.closed) this.opened.delete(one);
    this.opened.add(connection);
    const { password } = this.target;
    const greeting = password === undefined ? ['PING'] : ['AUTH', password];
    const reply = await connection.command(...greeting).catch(() => '');
    if (reply.startsWith('+') && !this.isClosed) return connection;
    connection.close();
    return null;
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.opened) connection.close();
  }

  private async probeAll(): Promise<void> {
    const underWay = new Set<string>();
    while (!this.isClosed) {
      const serving = this.serving();
      for (const address of this.target.addresses()) {
        if (serving.includes(address) || underWay.has(address)) continue;
        underWay.add(address);
        void this.probe(address).then(() => underWay.delete(address));
      }
      await pause(PROBE_EVERY_MS);
    }
  }

  private async probe(address: string): Promise<void> {
    const connection = await this.open(address);
    if (connection === null) return;
    const reply = await connection.command('EXISTS', 'is it ready').catch(() => '');
    if (reply.startsWith(':')) this.probes.set(address, connection);
    else connection.close();
  }
}
