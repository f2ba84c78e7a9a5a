import RedisParser from 'redis-parser';
import { commandBytes } from '../../../server/cli/operator/command-bytes.js';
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
const BLOCKING = /\bB(L|R|Z)M?(POP|MOVE)| BLOCK /;
const SHOWN_LENGTH = 100;
const LOST = failed('connection lost');

/** A client's connection to the process that runs on a node now. It speaks RESP. */
export class ClientLink {
  /** Gets what no command has asked for. */
  onMessage: ((message: Reply) => void) | undefined;
  private readonly instance: SimInstance | undefined;
  private socket: SimSocket | undefined;
  private isClosed = false;
  private isAbandoned = false;
  private readonly awaited: ((reply: Reply) => void)[] = [];
  /** The chunks that wait for replies. A node that has left the ring ends only when it has none. */
  private readonly unanswered = new Set<(outcome: Outcome) => void>();

  /** Whatever levels the seed has chosen for other clients, the quorums of `level` meet. */
  constructor(
    readonly node: SimNode,
    private readonly level: LinkLevel = 'QUORUM',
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
    const judge = this.judgeOf(commands);
    const end = (failure: string | null): void => {
      const all = commands.map((_, i) => (i < replies.length ? replies[i] : new Error(failure!)));
      if (!this.isAbandoned) judge?.(all.flatMap((reply) => errorIn(reply) ?? []));
      done(all);
    };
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
    this.isAbandoned = true;
    if (!this.isOpen) return;
    this.node.serve(
      (_, __, served) => {
        this.socket?.destroy();
        served(SERVED);
      },
      () => {},
    );
  }

  /** Undefined: the run does not judge service, or the node has yet to join. */
  private judgeOf(commands: readonly Command[]): ((errors: readonly string[]) => void) | undefined {
    const { level, node } = this;
    if (!node.world.service.isOn || !this.isOpen || !this.instance!.node.ready) return undefined;
    const text = commands
      .map((command) => command.join(' '))
      .join('; ')
      .replace(/\s+/g, ' ');
    const isSharded = !this.instance!.node.topology.unsharded;
    return node.world.service.sent({
      address: node.address,
      text: `${level} ${text.slice(0, SHOWN_LENGTH)}`,
      needsAll: level === 'ALL',
      isPlain:
        text.includes('KV.AT ONE') || (isSharded && (level !== 'SERIAL' || commands.some(lacksReplyLog))),
      mayBlock: BLOCKING.test(text),
    });
  }

  private connect({ server }: SimInstance): SimSocket {
    const take = (reply: Reply): void => (this.awaited.shift() ?? this.onMessage)!(reply);
    const parser = new RedisParser({ returnReply: take, returnError: take });
    return server!
      .connect((bytes) => parser.execute(bytes))
      .on('close', () => {
        this.isClosed = true;
        for (const end of this.unanswered) end(LOST);
      });
  }
}

/**
 * In a sharded cluster a command at a lower level has no reply log, and neither has a script that names no
 * key.
 */
function lacksReplyLog([name, , keyCount]: Command): boolean {
  return name === 'KV.AT' || (name === 'EVAL' && keyCount === '0');
}

/** The first error in a reply, or in those of a transaction. */
export function errorIn(reply: Reply): string | undefined {
  if (reply instanceof Error) return reply.message;
  return Array.isArray(reply) ? reply.map(errorIn).find((error) => error !== undefined) : undefined;
}
