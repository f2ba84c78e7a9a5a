import type { Duplex } from 'node:stream';
import RedisParser from 'redis-parser';
import { commandBytes, missingCommand } from '../../cli/operator/index.js';
import type { ClientState } from '../../connections/client/index.js';
import { innerSockets } from '../../connections/net/index.js';

/** A reply in the shape of RESP2; an error is a value here, since in a transaction it is one of several. */
export type Reply = Buffer | number | null | Error | readonly Reply[];

/**
 * Where HTTP requests become commands: a client of this node like others, with its order and limits, but
 * without a wire.
 */
export class InnerClient {
  /** undefined: the node has turned it away. */
  readonly state: ClientState | undefined;
  private readonly socket: Duplex;
  private readonly waiting: ((reply: Reply) => void)[] = [];

  /** `letIn`: gives the other end a session, as if it had come through the port for clients. */
  constructor(letIn: (socket: Duplex) => ClientState | undefined, address?: string, port?: number) {
    const [near, far] = innerSockets(address, port);
    this.socket = near;
    const parser = new RedisParser({
      returnReply: (reply: Reply) => this.waiting.shift()?.(reply),
      returnError: (error: Error) => {
        this.waiting.shift()?.(error);
        // It may be left with a watch, or inside of a transaction.
        if (missingCommand(error.message) !== undefined) this.close();
      },
      returnBuffers: true,
    });
    this.socket.on('data', (bytes) => parser.execute(bytes));
    // The node has ended the session, as for `timeout` or `maxclients`: no further reply comes.
    this.socket.on('end', () => this.close());
    this.socket.on('close', () => {
      for (const tell of this.waiting.splice(0)) tell(new Error('ERR the connection was closed'));
    });
    this.state = letIn(far);
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /** Never rejects. */
  command(...argv: readonly (string | Buffer)[]): Promise<Reply> {
    if (this.isClosed) return Promise.resolve(new Error('ERR the connection was closed'));
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.socket.write(commandBytes(argv));
    });
  }

  close(): void {
    this.socket.destroy();
  }
}
