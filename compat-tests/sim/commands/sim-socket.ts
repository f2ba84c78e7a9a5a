import { EventEmitter } from 'node:events';

/**
 * The server's end of a client connection. It implements the part of `net.Socket` that the server uses,
 * because Node.js streams would run on the real event loop. The client reads all output immediately.
 */
export class SimSocket extends EventEmitter {
  readonly writableLength = 0;

  constructor(private readonly received: (bytes: Buffer) => void) {
    super();
  }

  write(data: string | Buffer, encoding: BufferEncoding | (() => void), written?: () => void): void {
    this.received(
      typeof data === 'string' ? Buffer.from(data, encoding as BufferEncoding) : Buffer.from(data),
    );
    (typeof encoding === 'function' ? encoding : written)?.();
  }

  destroy(): void {
    this.emit('close');
  }

  end(): void {
    this.destroy();
  }

  // Pausing does nothing: data that still arrives waits in the server's decoder.
  pause(): void {}
  resume(): void {}
  cork(): void {}
  uncork(): void {}
  setTimeout(): void {}
  setKeepAlive(): void {}
}
