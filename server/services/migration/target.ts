import { connect, type Socket } from 'node:net';
import { afterLookup } from '../../../cluster/transport/index.js';

const CONNECTING = 'IOERR error or timeout connecting to the client';
const READING = 'IOERR error or timeout reading to target instance';
/**
 * If an unfinished reply line grows beyond this, the connection is closed. Valid replies are just OK or an
 * error.
 */
const MOST_LINE_BYTES = 64 * 1024;

/** A connection failure or timeout. The message is the error line for the client. */
export class TargetError extends Error {}

/** A connection to the server that keys are moved to. Only commands whose reply is one line are sent. */
export class MigrationTarget {
  private readonly waiting: ((line: string) => void)[] = [];
  private received = '';

  private constructor(
    private readonly socket: Socket,
    private readonly fail: (error: TargetError) => void,
    /** Rejects when the connection is lost, or silent for too long. */
    private readonly lost: Promise<never>,
    private readonly timeoutMs: number,
  ) {}

  /**
   * Connects. `timeoutMs` limits the time to connect, and later how long the socket may be idle while replies
   * are due.
   */
  static async open(host: string, port: number, timeoutMs: number): Promise<MigrationTarget> {
    const socket = connect({ host, port, noDelay: true });
    let fail: (error: TargetError) => void = () => {};
    const lost = new Promise<never>((_, reject) => {
      fail = reject;
    });
    lost.catch(() => {});
    const target = new MigrationTarget(socket, fail, lost, timeoutMs);
    let isOpen = false;
    const end = (): void => {
      socket.destroy();
      fail(new TargetError(isOpen ? READING : CONNECTING));
    };
    afterLookup(socket, host, () => socket.setTimeout(timeoutMs, end));
    socket.on('error', end);
    socket.on('close', end);
    await Promise.race([new Promise((resolve) => socket.once('connect', resolve)), lost]);
    isOpen = true;
    socket.setTimeout(0);
    socket.on('data', (bytes) => target.take(bytes.latin1Slice()));
    return target;
  }

  /** Sends the commands as a pipeline, and returns their replies without line ends. */
  async send(commands: readonly (readonly string[])[]): Promise<readonly string[]> {
    if (commands.length === 0) return [];
    this.socket.setTimeout(this.timeoutMs);
    const replies = commands.map(() => new Promise<string>((resolve) => this.waiting.push(resolve)));
    for (const argv of commands) this.socket.write(encoded(argv), 'latin1');
    const all = await Promise.race([Promise.all(replies), this.lost]);
    // The target owes no reply while the next keys are read, so the timeout is switched off.
    this.socket.setTimeout(0);
    return all;
  }

  close(): void {
    this.socket.destroy();
  }

  private take(text: string): void {
    const lines = (this.received + text).split('\r\n');
    this.received = lines.pop()!;
    for (const line of lines) this.waiting.shift()?.(line);
    if (this.received.length <= MOST_LINE_BYTES) return;
    this.close();
    this.fail(new TargetError(READING));
  }
}

function encoded(argv: readonly string[]): string {
  return `*${argv.length}\r\n${argv.map((one) => `$${one.length}\r\n${one}\r\n`).join('')}`;
}
