import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../../compat-tests/harness/ports.js';

const START_ATTEMPTS = 400;
const SOON_MS = 25;
/** A command whose reply shows where the reply before it ends. Subscribers may send it too. */
const MARK = 'PING end-of-reply\r\n';
const MARK_REPLY = /(\*2\r\n\$4\r\npong\r\n)?\$12\r\nend-of-reply\r\n$/;

/** The servers to compare with: the one on the PATH, and the newest if that is installed. */
export const ORACLES = [
  { name: 'redis-server', program: 'redis-server' },
  { name: 'the newest Redis', program: process.env['NEWEST_REDIS'] },
].flatMap(({ name, program }) => (program === undefined ? [] : [{ name, program }]));

/**
 * A private redis-server without persistence, which tests use as the reference. Its raw connections send
 * exactly the given bytes.
 */
export class RedisOracle {
  private constructor(
    private readonly server: ChildProcess,
    private readonly dir: string,
    private readonly port: number,
    private readonly control: RawConnection,
  ) {}

  static async start(program: string, ...flags: string[]): Promise<RedisOracle> {
    const [port] = await freePorts(1);
    const dir = await mkdtemp(join(tmpdir(), 'ringkv-oracle-'));
    const common = ['--port', String(port), '--bind', '127.0.0.1', '--dir', dir, '--save', ''];
    const server = spawn(program, [...common, '--enable-debug-command', 'yes', ...flags], {
      stdio: 'ignore',
    });
    let failure: Error | undefined;
    server.once('error', (error) => {
      failure = error;
    });
    for (let attempt = 0; attempt < START_ATTEMPTS && failure === undefined; attempt++) {
      try {
        const control = await RawConnection.open(port);
        if (flags.includes('--requirepass'))
          await control.ask(`AUTH ${flags[flags.indexOf('--requirepass') + 1]}`);
        return new RedisOracle(server, dir, port, control);
      } catch {
        await setTimeout(SOON_MS);
      }
    }
    server.kill();
    throw failure ?? new Error('redis-server did not start');
  }

  open(): Promise<RawConnection> {
    return RawConnection.open(this.port);
  }

  /**
   * Sends the pieces over a new connection, each once the server has read the one before. Returns all that
   * the server has answered, and whether it has closed the connection. No command may block.
   */
  async exchange(pieces: readonly string[]): Promise<{ reply: string; closed: boolean }> {
    const raw = await this.open();
    const address = raw.address;
    let wanted = await this.bytesRead();
    for (const piece of pieces) {
      wanted += piece.length;
      await raw.send(piece);
      while (!raw.closed && (await this.bytesRead()) < wanted);
    }
    // The server writes its replies before it reads again, so they all arrive ahead of this close.
    const killed = await this.control.ask(`CLIENT KILL ADDR ${address}`);
    await raw.untilClosed();
    return { reply: raw.received, closed: killed === ':0\r\n' };
  }

  /** The bytes that the server has read from all connections but the oracle's own. */
  private async bytesRead(): Promise<number> {
    const stats = await this.control.ask('INFO stats');
    return Number(/total_net_input_bytes:(\d+)/.exec(stats)![1]) - this.control.sent;
  }

  async stop(): Promise<void> {
    this.control.close();
    this.server.kill();
    await once(this.server, 'exit');
    await rm(this.dir, { recursive: true, force: true });
  }
}

/** A socket that collects the bytes it receives in a latin1 string. */
export class RawConnection {
  received = '';
  closed = false;
  /** The number of bytes sent. */
  sent = 0;
  private wake = (): void => {};

  private constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.on('data', (bytes) => {
      this.received += bytes.toString('latin1');
      this.wake();
    });
    socket.on('close', () => {
      this.closed = true;
      this.wake();
    });
    // A server that closes a connection with unread bytes resets it. Ignore that error.
    socket.on('error', () => {});
  }

  static async open(port: number): Promise<RawConnection> {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    return new RawConnection(socket);
  }

  get address(): string {
    return `${this.socket.localAddress}:${this.socket.localPort}`;
  }

  send(bytes: string): Promise<void> {
    this.sent += bytes.length;
    return new Promise((resolve) => {
      this.socket.write(bytes, 'latin1', () => resolve());
    });
  }

  /** Sends a command, inline or in frames, and returns all that the server answers to it. */
  async ask(command: string): Promise<string> {
    this.received = '';
    await this.send(`${command}\r\n${MARK}`);
    await this.until(() => MARK_REPLY.test(this.received.slice(-100)));
    return this.received.replace(MARK_REPLY, '');
  }

  untilClosed(): Promise<void> {
    return this.until(() => false);
  }

  private async until(isDone: () => boolean): Promise<void> {
    while (!isDone() && !this.closed)
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
  }

  close(): void {
    this.socket.destroy();
  }
}
