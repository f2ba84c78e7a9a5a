import type { Socket } from 'node:net';

/** Node.js copies what it is given in one go, so a long value is cut. */
const PIECE_BYTES = 1024 * 1024;

/** Hands a long reply to the socket in pieces, so that others are served between them and it is not in memory twice. */
export class Outbox {
  /** What the socket has yet to be given. */
  bytes = 0;
  private readonly chunks: string[] = [];
  /** The socket will tell when it has written a piece. */
  private isExpecting = false;

  constructor(private readonly socket: Socket) {}

  /** Returns how many bytes they are. */
  write(chunks: readonly string[]): number {
    let added = 0;
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += PIECE_BYTES)
        this.chunks.push(chunk.slice(at, at + PIECE_BYTES));
      added += chunk.length;
    }
    this.bytes += added;
    this.handOver();
    return added;
  }

  /** Nothing can be written after the socket's end. */
  flush(): void {
    while (this.chunks.length > 0) this.handOver();
  }

  private handOver(): void {
    const { socket, chunks } = this;
    let count = 0;
    let given = 0;
    while (count < chunks.length && given < PIECE_BYTES) given += chunks[count++].length;
    this.bytes -= given;
    const piece = chunks.splice(0, count);
    const asks = chunks.length > 0 && !this.isExpecting;
    this.isExpecting ||= asks;
    socket.cork();
    for (let i = 0; i < count; i++)
      socket.write(piece[i], 'latin1', asks && i === count - 1 ? this.written : undefined);
    socket.uncork();
  }

  private readonly written = (error?: Error | null): void => {
    this.isExpecting = false;
    // The kernel may have taken all of it at once, in this very turn.
    if (error == null) setImmediate(() => this.handOver());
  };
}
