import type { Socket } from 'node:net';
import { call, commandBytes, type NodeAddress, Unreachable } from '../../cli/operator/index.js';
import { nameOf, sourceError } from './source-address.js';
import { asking } from './source-link.js';

/**
 * A source sends a newline every second while it makes the copy, and a PING every ten afterwards. This is
 * Redis's `repl-timeout`.
 */
const SILENCE_MS = 60_000;
const LONGEST_LINE = 64 << 10;
const EOF_MARK = /^\$EOF:(.{40})$/s;
/** The source cannot serve a replica now, and may soon. */
const PASSES = /^-(LOADING|BUSY|NOMASTERLINK|MASTERDOWN|TRYAGAIN|ERR max number of clients)/;
/** Valkey sends hashes with expiring fields only to a replica that names a version which has them. */
const VALKEY_VERSION = '9.0.0';

/** A place in a source's stream: its replication id, and how many bytes come before it. */
export interface StreamPlace {
  readonly id: string;
  readonly offset: number;
}

/** The source's answer to PSYNC. After a failover the stream goes on under a new id. */
export interface Granted extends StreamPlace {
  /** A full copy comes first, and the stream begins behind it. */
  readonly isFull: boolean;
}

/**
 * One connection as a replica (https://redis.io/docs/latest/operate/oss_and_stack/management/replication/).
 * It announces no port, so no Sentinel can promote it. Whatever a new connection may mend is an
 * `Unreachable`.
 */
export class PsyncLink {
  private readonly socket: Socket;
  private readonly chunks: AsyncIterator<Buffer>;
  private unread: Buffer = Buffer.alloc(0);
  private wasAsked = false;
  private isShuttingDown = false;

  constructor(private readonly address: NodeAddress) {
    this.socket = call(address, true, () => {});
    this.socket.on('error', () => {});
    this.chunks = this.socket[Symbol.asyncIterator]();
  }

  /** `from` undefined asks for a full copy. `isCopyOnly`: the source need not keep a stream. */
  async handshake(from: StreamPlace | undefined, isCopyOnly: boolean): Promise<Granted> {
    const { address } = this;
    const { user, password } = address;
    if (user !== undefined || password !== '') {
      const line = await this.ask('AUTH', ...(user === undefined ? [] : [user]), password);
      if (line !== '+OK') throw sourceError(address, 'AUTH', line.slice(1));
    }
    // A server answers an option that it does not know with an error, and does without it.
    await this.ask('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
    await this.ask('REPLCONF', 'version', VALKEY_VERSION);
    if (isCopyOnly) await this.ask('REPLCONF', 'rdb-only', '1');
    const line = await this.ask('PSYNC', from?.id ?? '?', String(from === undefined ? -1 : from.offset + 1));
    const [word, id, offset] = line.split(' ');
    if (word === '+FULLRESYNC' && /^\d+$/.test(offset)) return { isFull: true, id, offset: Number(offset) };
    if (word === '+CONTINUE' && from !== undefined)
      return { isFull: false, id: id ?? from.id, offset: from.offset };
    const error = sourceError(address, 'PSYNC', line.slice(1));
    if (word === '-NOAUTH') throw error;
    throw new Error(
      `${error.message}. If the cause is a missing permission, give the user on that server +psync and +replconf. If that server accepts no replicas, like most managed services, stop its writers and copy with \`ringkv export\``,
    );
  }

  /**
   * The bytes of the RDB file. Its length comes first, or, if the source writes it straight to the socket, a
   * mark that also ends it.
   */
  async *copy(): AsyncGenerator<Buffer, void> {
    const head = await this.line();
    const mark = EOF_MARK.exec(head)?.[1];
    if (mark !== undefined) return yield* this.upTo(Buffer.from(mark, 'latin1'));
    if (!/^\$\d+$/.test(head))
      throw new Error(
        `${nameOf(this.address)} did not send the full copy of its data, but answered: ${head.slice(0, 200)}`,
      );
    for (let left = Number(head.slice(1)); left > 0; ) {
      if (this.unread.length === 0) await this.receive();
      const chunk = this.take(left);
      left -= chunk.length;
      yield chunk;
    }
  }

  /** The next bytes of the stream. */
  async next(): Promise<Buffer> {
    if (this.unread.length === 0) await this.receive();
    this.wasAsked ||= this.unread.includes('GETACK');
    return this.take(this.unread.length);
  }

  /**
   * FAILOVER promotes the first replica that has acknowledged exactly the master's offset, so this stays a
   * byte short of it. WAIT still counts the importer, because it sends a GETACK behind the write that it
   * waits for.
   */
  acknowledge(offset: number): void {
    const told = this.isShuttingDown ? offset : Math.max(1, offset - 1);
    this.socket.write(commandBytes(['REPLCONF', 'ACK', String(told)]));
  }

  /**
   * To be called about once a second. A source that shuts down sends GETACK, and waits for its exact offset.
   */
  async lookForShutdown(): Promise<void> {
    if (!this.wasAsked && !this.isShuttingDown) return;
    this.wasAsked = false;
    const info = await asking(this.address, (server) => server.ask('INFO', 'server')).catch(() => '');
    this.isShuttingDown = String(info).includes('shutdown_in_milliseconds');
  }

  close(): void {
    this.socket.destroy();
  }

  private async *upTo(mark: Buffer): AsyncGenerator<Buffer, void> {
    while (!this.unread.includes(mark)) {
      // The rest may be the beginning of the mark.
      if (this.unread.length > mark.length) yield this.take(this.unread.length - mark.length);
      await this.receive();
    }
    yield this.take(this.unread.indexOf(mark));
    this.take(mark.length);
  }

  private async ask(...argv: string[]): Promise<string> {
    this.socket.write(commandBytes(argv));
    const line = await this.line();
    if (PASSES.test(line)) throw new Unreachable(`${nameOf(this.address)} says ${line.slice(1)}`);
    return line;
  }

  /** Empty lines only keep the connection alive. */
  private async line(): Promise<string> {
    for (;;) {
      const end = this.unread.indexOf('\n');
      const line =
        end === -1
          ? ''
          : this.take(end + 1)
              .latin1Slice()
              .replace(/\r?\n$/, '');
      if (line !== '') return line;
      if (this.unread.length > LONGEST_LINE && end === -1)
        throw new Error(`${nameOf(this.address)} does not speak the Redis protocol`);
      if (end === -1) await this.receive();
    }
  }

  private take(most: number): Buffer {
    const taken = this.unread.subarray(0, most);
    this.unread = this.unread.subarray(taken.length);
    return taken;
  }

  private async receive(): Promise<void> {
    const timer = setTimeout(() => this.socket.destroy(new Error('it has stopped sending data')), SILENCE_MS);
    try {
      const { done, value } = await this.chunks.next();
      if (done) throw new Error('it has closed the connection');
      this.unread = this.unread.length === 0 ? value : Buffer.concat([this.unread, value]);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw new Unreachable(`the connection to ${nameOf(this.address)} is lost: ${code ?? message}`);
    } finally {
      clearTimeout(timer);
    }
  }
}
