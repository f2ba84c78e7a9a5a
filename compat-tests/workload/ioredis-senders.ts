import { Redis } from 'ioredis';
import type { Reply } from '../harness/replies.js';
import { fateOf, type Outcome, type Referee, type Session } from './session.js';

export type Send = (name: string, ...args: string[]) => Promise<Outcome>;

/** A client of ioredis for each node, which gives each command's fate in place of an error. */
export class IoredisSenders {
  private readonly connections = new Map<string, Redis>();

  constructor(
    private readonly referee: Referee,
    private readonly db = 0,
  ) {}

  /** Sends to the node of the session, which a failure spoils. */
  at(session: Pick<Session, 'address' | 'isSpoiled'>): Send {
    const client = this.connectionTo(session.address);
    return async (name, ...args) => {
      try {
        const reply = (await client.call(name, ...args)) as Reply;
        this.referee.answered();
        return { fate: 'done', reply };
      } catch (error) {
        const { name: kind, message } = error as Error;
        const what = `${name} ${args[0]} at ${session.address}: ${message}`;
        session.isSpoiled = true;
        if (kind !== 'ReplyError') return { fate: this.referee.lost(what), reply: null };
        const fate = fateOf(`-${message}`);
        if (fate === 'done') throw new Error(what);
        this.referee.failed(what);
        return { fate, reply: null };
      }
    };
  }

  end(): void {
    for (const client of this.connections.values()) client.disconnect();
  }

  /** The library must not reconnect by itself, because it would send unanswered commands a second time. */
  private connectionTo(address: string): Redis {
    const kept = this.connections.get(address);
    if (kept !== undefined && kept.status !== 'end') return kept;
    const client = new Redis(`redis://${address}`, { db: this.db, retryStrategy: () => null });
    this.connections.set(
      address,
      client.on('error', () => {}),
    );
    return client;
  }
}
