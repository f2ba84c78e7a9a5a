import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import RedisParser from 'redis-parser';
import { call, type NodePort } from './call.js';
import { commandBytes, pipelineBytes } from './command-bytes.js';

/**
 * A node that does not answer for so long is taken for gone, ms: a change of the ring is decided within 15 s,
 * or it is not.
 */
const PATIENCE_MS = 20_000;
const CONNECT_PATIENCE_MS = 3000;
const CLOSED = 'the connection was closed';

/** Where a node is, and how to be let in. */
export interface NodeAddress extends NodePort {
  /** undefined: the default user. */
  readonly user?: string | undefined;
  /** It is no error if the node needs no password. */
  readonly mayBeOpen?: boolean;
  /** Empty: none. */
  readonly password: string;
  /** For an import: the node's `rename-command` lines. */
  readonly renames?: readonly (readonly [from: string, to: string])[];
}

/** A reply in the shape of RESP2; an error reply is thrown. */
export type Reply = string | number | null | readonly Reply[];

/** The node cannot be reached, or went away; an error reply is an ordinary Error. */
export class Unreachable extends Error {}

/** A reply, the error that the node answered with, or `Unreachable` if the answer never came. */
export type Answer = Reply | Error;

/** Commands that were written together. */
interface Sent {
  readonly count: number;
  readonly encoding: 'utf8' | 'latin1';
  readonly answers: Answer[];
  readonly done: (answers: readonly Answer[]) => void;
}

/** A connection to one node. */
export class NodeLink {
  private readonly sent: Sent[] = [];

  /** `socket` leads to a node that asks for no password, or `open` has made it. */
  constructor(private readonly socket: Duplex) {
    const parser = new RedisParser({
      returnBuffers: true,
      returnReply: (reply: unknown) => this.take(reply),
      returnError: (error: Error) => this.take(error),
      returnFatalError: () => socket.destroy(new Error('it does not speak the Redis protocol')),
    });
    // A node that turns somebody away for TLS cannot say so.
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

  /** Rejects with `Unreachable`, or with what the node says to the password. */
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
      // A server without AUTH repeats the arguments.
      (error as Error).message = (error as Error).message.replace(/, with args beginning with:.*/s, '');
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /** Arguments and replies are text. */
  async command(...argv: string[]): Promise<Reply> {
    const [answer] = await this.send([commandBytes(argv)], 1, 'utf8');
    if (answer instanceof Error) throw answer;
    return answer;
  }

  /**
   * Arguments and replies are latin1 strings. It never rejects, and may be called again before it resolves.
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

/** Another member, `host:port`, with the same login. */
export function addressOfMember(first: NodeAddress, member: string): NodeAddress {
  const colon = member.lastIndexOf(':');
  const host = member.slice(0, colon).replace(/^\[|\]$/g, '');
  return { ...first, host, port: Number(member.slice(colon + 1)) };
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
