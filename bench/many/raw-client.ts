import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

const REPLY_WAIT_MS = 600_000;
const SHOWN_BYTES = 200;

/** Tells from what has come so far whether the reply is whole. Throws when it is wrong. */
export type ReplyCheck = (chunk: Buffer) => boolean;

/**
 * A client that costs next to nothing itself: what it sends is ready, and what comes is compared as bytes.
 */
export class RawClient {
  private constructor(private readonly socket: Socket) {}

  static async open(port: number): Promise<RawClient> {
    const socket = connect({ host: '127.0.0.1', port });
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** Sends the bytes; resolves with the time until the reply was whole, ms. */
  exchange(request: readonly Buffer[], check: ReplyCheck): Promise<number> {
    const { socket } = this;
    const began = performance.now();
    return new Promise((resolve, reject) => {
      const patience = setTimeout(() => end(new Error('no whole reply in time')), REPLY_WAIT_MS);
      const end = (error: Error | null): void => {
        clearTimeout(patience);
        socket.removeAllListeners();
        if (error === null) resolve(performance.now() - began);
        else reject(error);
      };
      socket.on('data', (chunk: Buffer) => {
        try {
          if (check(chunk)) end(null);
        } catch (error) {
          end(error as Error);
        }
      });
      socket.on('error', end);
      socket.on('close', () => end(new Error('the connection was closed')));
      for (const part of request) socket.write(part);
    });
  }

  close(): void {
    this.socket.destroy();
  }
}

/** The reply has to be these very bytes. */
export function exactly(expected: Buffer): ReplyCheck {
  let at = 0;
  return (chunk) => {
    const right = expected.subarray(at, at + chunk.length);
    if (!chunk.equals(right)) {
      const first = chunk.findIndex((byte, i) => byte !== right[i]);
      throw new Error(`wrong from byte ${at + first} on: ${shown(chunk.subarray(Math.max(0, first - 1)))}`);
    }
    at += chunk.length;
    return at === expected.length;
  };
}

/** The reply has to begin like this and to be so long: its order is the server's. */
export function ofLength(head: string, length: number): ReplyCheck {
  let at = 0;
  return (chunk) => {
    if (at === 0 && !chunk.subarray(0, head.length).equals(Buffer.from(head, 'latin1')))
      throw new Error(`wrong reply: ${shown(chunk)}`);
    at += chunk.length;
    if (at > length) throw new Error(`the reply is longer than ${length} bytes`);
    return at === length;
  };
}

function shown(chunk: Buffer): string {
  return JSON.stringify(chunk.toString('latin1', 0, SHOWN_BYTES));
}
