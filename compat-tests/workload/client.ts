import { setTimeout as pause } from 'node:timers/promises';
import type { Activity } from './activity.js';
import type { Session } from './session.js';

const RETRY_MS = 25;

/** What a client needs of its workload. */
export interface Connector {
  serving(): readonly string[];
  open(address: string): Promise<Session | null>;
}

/** Does the rounds of one activity, each at the next node that serves. */
export class Client {
  /**
   * Where it has done a round without an error, and at which stage of the workload the latest of them began.
   */
  readonly passed = new Map<string, number>();
  /** The node of the round under way. */
  at: string | null = null;
  /** One for each node, and as many for `Round.other`. */
  private readonly sessions = new Map<string, Session>();

  constructor(
    readonly activity: Activity,
    private readonly connector: Connector,
    private turn: number,
  ) {}

  /** Does nothing if the next node takes no connection. */
  async round(number: number, stage: number): Promise<void> {
    const session = await this.sessionAt(++this.turn, 'first');
    if (session === null) return;
    const used = [session];
    const other = async (): Promise<Session> => {
      for (let turn = this.turn + 1; ; turn++) {
        // With no node left, the first connection has ended too, and answers so.
        const second = session.connection.closed ? session : await this.sessionAt(turn, 'second');
        if (second !== null) return used[used.push(second) - 1];
        await pause(RETRY_MS);
      }
    };
    this.at = session.address;
    await this.activity.round({ number, session, other });
    this.at = null;
    if (used.every(({ isSpoiled }) => !isSpoiled)) this.passed.set(session.address, stage);
    else for (const one of used) one.abandon();
  }

  private async sessionAt(turn: number, role: string): Promise<Session | null> {
    const serving = this.connector.serving();
    if (serving.length === 0) return null;
    const address = serving[turn % serving.length];
    const name = `${role} ${address}`;
    const kept = this.sessions.get(name);
    if (kept !== undefined && !kept.isSpoiled && !kept.connection.closed) return kept;
    const session = await this.connector.open(address);
    if (session !== null) this.sessions.set(name, session);
    return session;
  }
}
