import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import RedisParser from 'redis-parser';
import { call, type NodePort } from './call.js';
import { commandBytes } from './command-bytes.js';

/** A node that does not answer for so long is taken for gone, ms: a change of the ring is decided within 15 s, or it is not. */
const PATIENCE_MS = 20_000;
const CONNECT_PATIENCE_MS = 3000;

/** Where a node is, and how to be let in. */
export interface NodeAddress extends NodePort {
  /** undefined: the default user. */
  readonly user?: string | undefined;
  /** Empty: none. */
  readonly password: string;
}

/** A reply in the shape of RESP2; an error reply is thrown. */
export type Reply = string | number | null | readonly Reply[];

/** The node cannot be reached, or went away; an error reply is an ordinary Error. */
export class Unreachable extends Error {}

/** A connection to one node, for one command at a time. */
export class NodeLink {
  private waiting: { resolve(reply: Reply): void; reject(error: Error): void } | undefined;

  private constructor(private readonly socket: Socket) {
    const parser = new RedisParser({
      returnReply: (reply: Reply) => this.take()?.resolve(reply),
      returnError: (error: Error) => this.take()?.reject(error),
    });
    // A node that turns somebody away for TLS cannot say so.
    let hint =
      socket instanceof TLSSocket
        ? ': does the node believe the certificate of --cert and --key?'
        : ': does the node want --tls?';
    socket.on('data', (bytes) => {
      hint = '';
      parser.execute(bytes);
    });
    socket.on('timeout', () => socket.destroy(new Error('it does not answer')));
    let why = 'the connection was closed';
    socket.on('error', (error: NodeJS.ErrnoException) => {
      why = error.code ?? error.message;
    });
    socket.on('close', () => this.take()?.reject(new Unreachable(`${why}${hint}`)));
  }

  /** Rejects with `Unreachable`, or with what the node says to the password. */
  static async open(address: NodeAddress): Promise<NodeLink> {
    const link = new NodeLink(await reach(address));
    const { user, password } = address;
    if (user !== undefined) await link.command('AUTH', user, password);
    else if (password !== '') await link.command('AUTH', password);
    return link;
  }

  command(...argv: string[]): Promise<Reply> {
    if (this.socket.destroyed) return Promise.reject(new Unreachable('the connection was closed'));
    return new Promise((resolve, reject) => {
      this.waiting = { resolve, reject };
      this.socket.write(commandBytes(argv));
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private take(): typeof this.waiting {
    const { waiting } = this;
    this.waiting = undefined;
    return waiting;
  }
}

/** Rejects with `Unreachable`. */
function reach(address: NodeAddress): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const failed = (error: NodeJS.ErrnoException): void =>
      reject(
        new Unreachable(`${address.host}:${address.port} cannot be reached: ${error.code ?? error.message}`),
      );
    const late = (): void =>
      void socket.destroy(new Error(`it does not answer${address.tls ? ' by TLS' : ''}`));
    const socket = call(address, true, () => {
      socket.off('error', failed);
      socket.off('timeout', late);
      socket.setTimeout(PATIENCE_MS);
      resolve(socket);
    });
    socket.setTimeout(CONNECT_PATIENCE_MS);
    socket.on('error', failed);
    socket.on('timeout', late);
  });
}
