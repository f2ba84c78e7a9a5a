import { EventEmitter } from 'node:events';

/**
 * The server's end of a client's connection, as much of a `net.Socket` as the server uses. Node.js's own
 * streams would run on the real event loop. The client reads everything at once.
 */
export class SimSocket extends EventEmitter {
  readonly writableLength = 0;

  constructor(private readonly received: (bytes: Buffer) => void) {
    super();
  }

  write(text: string, encoding: BufferEncoding, written?: () => void): void {
    this.received(Buffer.from(text, encoding));
    written?.();
  }

  destroy(): void {
    this.emit('close');
  }

  end(): void {
    this.destroy();
  }

  // What a paused socket still delivers waits in the server's decoder.
  pause(): void {}
  resume(): void {}
  cork(): void {}
  uncork(): void {}
  setTimeout(): void {}
  setKeepAlive(): void {}
}
