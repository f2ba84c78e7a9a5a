import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { freePorts } from '../../../compat-tests/harness/ports.js';

const START_ATTEMPTS = 400;
const SOON_MS = 25;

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

  static async start(...flags: string[]): Promise<RedisOracle> {
    const [port] = await freePorts(1);
    const dir = await mkdtemp(join(tmpdir(), 'ringkv-oracle-'));
    const common = ['--port', String(port), '--bind', '127.0.0.1', '--dir', dir, '--save', ''];
    const server = spawn('redis-server', [...common, '--enable-debug-command', 'yes', ...flags], {
      stdio: 'ignore',
    });
    let failure: Error | undefined;
    server.once('error', (error) => {
      failure = error;
    });
    for (let attempt = 0; attempt < START_ATTEMPTS && failure === undefined; attempt++) {
      try {
        return new RedisOracle(server, dir, port, await RawConnection.open(port));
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
   * Waits until the server has read all bytes sent so far, and its replies have arrived. Two round trips on
   * another connection suffice, because each turn of the server's loop reads and answers all connections.
   */
  async settle(): Promise<void> {
    for (let round = 0; round < 2; round++) await this.control.roundTrip();
    await setImmediate();
    await setImmediate();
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

  send(bytes: string | Buffer): Promise<void> {
    return new Promise((resolve) => {
      this.socket.write(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes, () => resolve());
    });
  }

  /** Waits until `length` bytes have been received in total, or the connection has closed. */
  async receive(length: number): Promise<void> {
    while (this.received.length < length && !this.closed)
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
  }

  untilClosed(): Promise<void> {
    return this.receive(Number.POSITIVE_INFINITY);
  }

  async roundTrip(): Promise<void> {
    const length = this.received.length + '+PONG\r\n'.length;
    await this.send('PING\r\n');
    await this.receive(length);
  }

  close(): void {
    this.socket.destroy();
  }
}
