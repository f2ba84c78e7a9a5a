import RedisParser from 'redis-parser';
import { commandBytes } from '../../../server/operator/command-bytes.js';
import { failed, type Outcome } from '../world/sim-call.js';
import type { SimInstance } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { COMMANDS_DB } from './sim-server.js';
import type { SimSocket } from './sim-socket.js';

/** A reply in the shape of RESP2. The loss of the connection is an `Error` too. */
export type Reply = string | number | null | Error | readonly Reply[];
export type Command = readonly string[];
/** Of writes and reads; with `ALL` reads are at `QUORUM`. */
export type LinkLevel = 'QUORUM' | 'ALL' | 'SERIAL';

const SERVED: Outcome = { failure: null, dots: [], sights: [] };
const LOST = failed('connection lost');

/** A client's connection to the process that runs on a node now. It speaks RESP. */
export class ClientLink {
  private readonly instance: SimInstance | undefined;
  private socket: SimSocket | undefined;
  private isClosed = false;
  private readonly awaited: ((reply: Reply) => void)[] = [];
  /** The chunks that wait for replies. A node that has left the ring ends only when it has none. */
  private readonly unanswered = new Set<(outcome: Outcome) => void>();

  /** Whatever levels the seed has chosen for other clients, the quorums of `level` meet. */
  constructor(
    readonly node: SimNode,
    level: LinkLevel = 'QUORUM',
  ) {
    this.instance = node.instance;
    const greeting = [
      ['SELECT', String(COMMANDS_DB)],
      ['KV.CONSISTENCY', 'READ', level === 'ALL' ? 'QUORUM' : level, 'WRITE', level],
    ];
    this.send(greeting, () => {});
  }

  get isOpen(): boolean {
    return !this.isClosed && this.instance !== undefined && this.instance === this.node.instance;
  }

  /** Sends the commands in one chunk, whatever is under way. `done` gets a reply for each. */
  send(commands: readonly Command[], done: (replies: readonly Reply[]) => void): void {
    const replies: Reply[] = [];
    const end = (failure: string | null): void =>
      done(commands.map((_, i) => (i < replies.length ? replies[i] : new Error(failure!))));
    if (!this.isOpen) return end('connection refused');
    this.node.serve(
      (instance, _, served) => {
        if (this.isClosed) return served(LOST);
        const take = (reply: Reply): void => {
          if (replies.push(reply) < commands.length) return;
          this.unanswered.delete(served);
          served(SERVED);
        };
        this.unanswered.add(served);
        this.awaited.push(...commands.map(() => take));
        this.socket ??= this.connect(instance);
        this.socket.emit('data', Buffer.concat(commands.map((command) => commandBytes(command))));
      },
      ({ failure }) => end(failure),
    );
  }

  close(): void {
    if (!this.isOpen) return;
    this.node.serve(
      (_, __, served) => {
        this.socket?.destroy();
        served(SERVED);
      },
      () => {},
    );
  }

  private connect({ server }: SimInstance): SimSocket {
    const take = (reply: Reply): void => this.awaited.shift()!(reply);
    const parser = new RedisParser({ returnReply: take, returnError: take });
    return server!
      .connect((bytes) => parser.execute(bytes))
      .on('close', () => {
        this.isClosed = true;
        for (const end of this.unanswered) end(LOST);
      });
  }
}

/** The first error in a reply, or in those of a transaction. */
export function errorIn(reply: Reply): string | undefined {
  if (reply instanceof Error) return reply.message;
  return Array.isArray(reply) ? reply.map(errorIn).find((error) => error !== undefined) : undefined;
}
