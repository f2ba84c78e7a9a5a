import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import RedisParser from 'redis-parser';
import { afterLookup } from '../../../cluster/transport/host-names.js';
import { call, type NodePort } from './call.js';
import { commandBytes, pipelineBytes } from './command-bytes.js';

/**
 * How long to wait for a reply before treating the node as unreachable. It exceeds the 15 s that a node may
 * take to decide a ring change.
 */
const REPLY_WAIT_MS = 20_000;
const CONNECT_PATIENCE_MS = 3000;
const CLOSED = 'the connection was closed';

/** A node's address, and the credentials for logging in. */
export interface NodeAddress extends NodePort {
  /** The user to log in as, or undefined for the default user. */
  readonly user?: string | undefined;
  /** If true, the login also succeeds when the node rejects AUTH because it has no password. */
  readonly mayBeOpen?: boolean;
  /** The password, or an empty string if there is none. */
  readonly password: string;
  /** The node's `rename-command` pairs. Only imports use them. */
  readonly renames?: readonly (readonly [from: string, to: string])[];
}

/** A successful RESP2 reply. Error replies are represented as `Error` objects instead. */
export type Reply = string | number | null | readonly Reply[];

/**
 * The error for a node that cannot be reached, or whose connection was lost. Error replies use other classes.
 */
export class Unreachable extends Error {}

/** The outcome of one command: its reply, the node's error reply, or `Unreachable` if no reply arrived. */
export type Answer = Reply | Error;

/** A batch of commands that was sent and is waiting for its replies. */
interface Sent {
  readonly count: number;
  readonly encoding: 'utf8' | 'latin1';
  readonly answers: Answer[];
  readonly done: (answers: readonly Answer[]) => void;
}

/** A client connection to one node. */
export class NodeLink {
  private readonly sent: Sent[] = [];

  /** Wraps a connected socket without logging in. Use `open` to connect and log in. */
  constructor(private readonly socket: Duplex) {
    const parser = new RedisParser({
      returnBuffers: true,
      returnReply: (reply: unknown) => this.take(reply),
      returnError: (error: Error) => this.take(error),
      returnFatalError: () => socket.destroy(new Error('it does not speak the Redis protocol')),
    });
    // A node that rejects a connection because of TLS sends no error reply, so suggest that cause until data
    // arrives.
    let hint =
      socket instanceof TLSSocket
        ? ': does the node trust the certificate of --cert and --key?'
        : ': does the node want --tls?';
    socket.on('data', (bytes) => {
      hint = '';
      parser.execute(bytes);
    });
    socket.on('timeout', () => this.sent.length > 0 && socket.destroy(new Error('it does not answer')));
    let why = CLOSED;
    socket.on('error', (error: NodeJS.ErrnoException) => {
      why = error.code ?? error.message;
    });
    socket.on('end', () => socket.destroy());
    socket.on('close', () => {
      const lost = new Unreachable(`${why}${hint}`);
      while (this.sent.length > 0) this.take(lost);
    });
  }

  /** Connects and logs in. Rejects with `Unreachable`, or with the node's error reply to AUTH. */
  static async open(address: NodeAddress): Promise<NodeLink> {
    const link = new NodeLink(await reach(address));
    const { user, password } = address;
    try {
      if (user !== undefined) await link.command('AUTH', user, password);
      else if (password !== '') await link.command('AUTH', password);
      return link;
    } catch (error) {
      if (address.mayBeOpen && /without any password/.test((error as Error).message)) return link;
      link.close();
      // An "unknown command" error repeats the arguments. Remove them, because they include the password.
      (error as Error).message = (error as Error).message.replace(/, with args beginning with:.*/s, '');
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /**
   * Sends one command and resolves with its reply, both in UTF-8. Rejects on an error reply or a lost
   * connection.
   */
  async command(...argv: string[]): Promise<Reply> {
    const [answer] = await this.send([commandBytes(argv)], 1, 'utf8');
    if (answer instanceof Error) throw answer;
    return answer;
  }

  /** Sends the command with a last option, and again without it if the node is too old to know it. */
  commandWith(option: string, ...argv: string[]): Promise<Reply> {
    return this.command(...argv, option).catch((error: Error) => {
      if (!error.message.startsWith('ERR syntax')) throw error;
      return this.command(...argv);
    });
  }

  /**
   * Sends several commands, and resolves with a reply or an error for each. Arguments and replies are latin1
   * strings. It never rejects, and calls may overlap.
   */
  pipeline(commands: readonly (readonly string[])[]): Promise<readonly Answer[]> {
    return this.send(pipelineBytes(commands), commands.length, 'latin1');
  }

  close(): void {
    this.socket.destroy();
  }

  private send(
    bytes: readonly Buffer[],
    count: number,
    encoding: Sent['encoding'],
  ): Promise<readonly Answer[]> {
    if (this.isClosed || count === 0) return Promise.resolve(new Array(count).fill(new Unreachable(CLOSED)));
    return new Promise((done) => {
      this.sent.push({ count, encoding, answers: [], done });
      for (const part of bytes) this.socket.write(part);
    });
  }

  private take(answer: unknown): void {
    const [first] = this.sent;
    if (first === undefined) return;
    if (first.answers.push(decoded(answer, first.encoding)) < first.count) return;
    this.sent.shift();
    first.done(first.answers);
  }
}

function decoded(answer: unknown, encoding: Sent['encoding']): Answer {
  if (Buffer.isBuffer(answer)) return answer.toString(encoding);
  return (Array.isArray(answer) ? answer.map((one) => decoded(one, encoding)) : answer) as Answer;
}

/**
 * Returns the address of another member, given as `host:port`, with the credentials and TLS files of `first`.
 */
export function addressOfMember(first: NodeAddress, member: string): NodeAddress {
  const colon = member.lastIndexOf(':');
  const host = member.slice(0, colon).replace(/^\[|\]$/g, '');
  return { ...first, host, port: Number(member.slice(colon + 1)) };
}

/** Connects to the node. Rejects with `Unreachable` if the connection fails or times out. */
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
      socket.setTimeout(REPLY_WAIT_MS);
      resolve(socket);
    });
    afterLookup(socket, address.host, () => socket.setTimeout(CONNECT_PATIENCE_MS));
    socket.on('error', failed);
    socket.on('timeout', late);
  });
}
