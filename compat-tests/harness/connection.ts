import { connect, type Socket } from 'node:net';
import { itemAt } from './reply-end.js';

/** A connection that gives replies as the very bytes that came (latin1), for comparing two servers. */
export class RespConnection {
  /** The complete items of a reply that is still arriving. They are read once, however long it gets. */
  private begun = '';
  /** The number of items that this reply is known to lack. */
  private missing = 1;
  private unread = '';
  /** The length that `unread` must reach before its first item can be complete. */
  private wanted = 0;
  private waiting: { resolve: (reply: string) => void; reject: (error: Error) => void }[] = [];
  closed = false;

  /** Commands may be sent while the socket still connects. */
  constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.on('data', (bytes) => {
      this.unread += bytes.toString('latin1');
      this.deliver();
    });
    socket.on('error', () => {});
    socket.on('close', () => {
      this.closed = true;
      for (const one of this.waiting.splice(0)) one.reject(new Error('the connection was closed'));
    });
  }

  static open(port: number, host = '127.0.0.1'): Promise<RespConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host, port }, () => resolve(new RespConnection(socket)));
      socket.once('error', reject);
    });
  }

  /** One command on a connection of its own. */
  static async once(port: number, argv: readonly string[]): Promise<string> {
    const connection = await RespConnection.open(port);
    return connection.command(...argv).finally(() => connection.close());
  }

  /** Sends one command of binary-safe latin1 arguments; resolves with the reply's bytes. */
  command(...argv: string[]): Promise<string> {
    return this.raw(encode(argv));
  }

  /** A number of INFO; NaN: it has none of that name. */
  async figure(name: string, ...sections: string[]): Promise<number> {
    return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await this.command('INFO', ...sections))?.[1]);
  }

  /** Sends all at once; resolves with the replies in order. */
  pipeline(commands: readonly (readonly string[])[]): Promise<string[]> {
    const replies = commands.map(() => this.next());
    this.socket.write(commands.map(encode).join(''), 'latin1');
    return Promise.all(replies);
  }

  /** Sends bytes as they are; resolves with the next reply. */
  raw(bytes: string): Promise<string> {
    const reply = this.next();
    this.socket.write(bytes, 'latin1');
    return reply;
  }

  /** Sends bytes and waits for nothing. */
  send(bytes: string): void {
    this.socket.write(bytes, 'latin1');
  }

  close(): void {
    this.socket.destroy();
  }

  /** The next reply that was not yet given out. Rejects when the connection ends first. */
  next(): Promise<string> {
    if (this.closed) return Promise.reject(new Error('the connection was closed'));
    return new Promise((resolve, reject) => {
      this.waiting.push({ resolve, reject });
      this.deliver();
    });
  }

  private deliver(): void {
    const bytes = this.unread;
    if (bytes.length < this.wanted) return;
    let [from, at, end] = [0, 0, 0];
    while (this.waiting.length > 0) {
      const item = itemAt(bytes, at);
      end = item.end;
      if (end > bytes.length) break;
      at = end;
      this.missing += item.elements - 1;
      if (this.missing > 0) continue;
      this.waiting.shift()!.resolve(this.begun + bytes.slice(from, at));
      [this.begun, this.missing, from] = ['', 1, at];
    }
    this.begun += bytes.slice(from, at);
    this.unread = bytes.slice(at);
    this.wanted = end - at;
  }
}

/** A command as clients send it. */
export function encode(argv: readonly string[]): string {
  return `*${argv.length}\r\n${argv.map((text) => `$${text.length}\r\n${text}\r\n`).join('')}`;
}
