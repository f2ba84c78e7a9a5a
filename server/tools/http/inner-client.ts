import type { Duplex } from 'node:stream';
import RedisParser from 'redis-parser';
import { innerSockets } from '../../connections/net/index.js';
import type { ClientState } from '../../services/client/index.js';
import { commandBytes, missingCommand } from '../operator/index.js';

/**
 * A parsed RESP2 reply. Errors are values instead of exceptions, because a transaction's reply can contain
 * them among other replies.
 */
export type Reply = Buffer | number | null | Error | readonly Reply[];

/**
 * An in-process client that runs the commands for HTTP requests. It has the same ordering and limits as other
 * clients, but uses no network.
 */
export class InnerClient {
  /** The client's state on the server side, or undefined if the node refused the connection. */
  readonly state: ClientState | undefined;
  private readonly socket: Duplex;
  private readonly waiting: ((reply: Reply) => void)[] = [];

  /**
   * `letIn` creates a session for the server's end of the connection, as if it had come through the data
   * port.
   */
  constructor(letIn: (socket: Duplex) => ClientState | undefined, address?: string, port?: number) {
    const [near, far] = innerSockets(address, port);
    this.socket = near;
    const parser = new RedisParser({
      returnReply: (reply: Reply) => this.waiting.shift()?.(reply),
      returnError: (error: Error) => {
        this.waiting.shift()?.(error);
        // After a renamed or disabled command, the session may be left with a WATCH or an open transaction,
        // so close it.
        if (missingCommand(error.message) !== undefined) this.close();
      },
      returnBuffers: true,
    });
    this.socket.on('data', (bytes) => parser.execute(bytes));
    // The node has ended the session, for example because of `timeout` or `maxclients`. No more replies will
    // come.
    this.socket.on('end', () => this.close());
    this.socket.on('close', () => {
      for (const tell of this.waiting.splice(0)) tell(new Error('ERR the connection was closed'));
    });
    this.state = letIn(far);
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /** Sends a command and resolves with its reply. It never rejects: a failure resolves with an Error. */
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
