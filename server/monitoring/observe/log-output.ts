import { writeSync } from 'node:fs';

/** So much waits for a slow reader at most; lines that come on top are dropped. */
const MAX_WAITING_BYTES = 1 << 20;
const AGAIN_MS = 50;
const NEWLINE = Buffer.from('\n');

/**
 * Where log lines go. They may not hold the node up: what cannot be written, since the disk is full or nobody
 * reads any more, is dropped; what a reader is too slow for waits.
 */
export class LogOutput {
  private readonly waiting: Buffer[] = [];
  private waitingBytes = 0;
  private timer: NodeJS.Timeout | undefined;
  /** Some of the first that waits is written. */
  private isBegun = false;
  /** The output ends within a line whose rest was dropped. */
  private isTorn = false;

  /** `put` writes some of the bytes, or throws as `writeSync` does. */
  constructor(private readonly put: (bytes: Buffer) => number) {}

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.waitingBytes + bytes.length > MAX_WAITING_BYTES) return;
    this.waiting.push(bytes);
    this.waitingBytes += bytes.length;
    if (this.timer === undefined) this.flush();
  }

  /** Writes what can be written now. */
  flush(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    while (this.waiting.length > 0) {
      try {
        this.putSome(this.waiting[0]);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') {
          this.timer = setTimeout(() => this.flush(), AGAIN_MS).unref();
          return;
        }
        this.isTorn ||= this.isBegun;
        this.next();
      }
    }
  }

  private putSome(bytes: Buffer): void {
    if (this.isTorn) this.isTorn = this.put(NEWLINE) === 0;
    const written = this.put(bytes);
    if (written === bytes.length) return this.next();
    this.isBegun ||= written > 0;
    this.waiting[0] = bytes.subarray(written);
    this.waitingBytes -= written;
  }

  private next(): void {
    this.waitingBytes -= this.waiting.shift()!.length;
    this.isBegun = false;
  }
}

/** Standard output, and once more when the process ends. */
export function standardOutput(): LogOutput {
  // Who looks at it has it made non-blocking, if it is a pipe: a reader that has stopped would stop the node.
  const { fd } = process.stdout;
  const output = new LogOutput((bytes) => writeSync(fd, bytes));
  process.on('exit', () => output.flush());
  return output;
}
