import { setTimeout as pause } from 'node:timers/promises';
import { parseReply } from '../harness/replies.js';
import { type Activity, mustBe, type Round } from './activity.js';
import type { Session } from './session.js';

interface Subscriber {
  readonly session: Session;
  readonly heard: string[];
}

/**
 * Each node has a subscriber that stays for as long as the node does. A message that is acknowledged reaches
 * all of them, once, unless their node or that of the publisher goes away. One that never comes stops the
 * workload.
 */
export class Messages implements Activity {
  readonly name = 'pub/sub';
  private readonly channel: string;
  private readonly subscribers: Subscriber[] = [];
  private readonly refused = new Set<string>();

  constructor(
    prefix: string,
    private readonly open: (address: string) => Promise<Session | null>,
  ) {
    this.channel = `${prefix} channel`;
  }

  async round({ number, session }: Round): Promise<void> {
    if (!this.listening().some((one) => one.session.address === session.address))
      await this.subscribe(session.address);
    const message = `${number}`;
    const { fate } = await session.send('PUBLISH', this.channel, message);
    if (fate === 'refused') this.refused.add(message);
    if (fate !== 'done') return;
    while (!session.connection.closed && this.listening().some(({ heard }) => !heard.includes(message)))
      await pause(5);
  }

  async check(session: Session): Promise<void> {
    for (const { heard } of this.subscribers) {
      const wrong = heard.filter((message, i) => this.refused.has(message) || heard.indexOf(message) < i);
      mustBe('messages that were refused, or came twice', wrong, []);
    }
    const [counted] = await session.read([['PUBSUB', 'NUMSUB', this.channel]]);
    mustBe('PUBSUB NUMSUB', counted, [this.channel, this.listening().length]);
  }

  figures(): string {
    return `${this.subscribers.reduce((sum, { heard }) => sum + heard.length, 0)} messages heard`;
  }

  private listening(): Subscriber[] {
    return this.subscribers.filter(({ session }) => !session.connection.closed);
  }

  private async subscribe(address: string): Promise<void> {
    const session = await this.open(address);
    if (session === null) return;
    const { fate, reply } = await session.send('SUBSCRIBE', this.channel);
    if (fate !== 'done') return session.abandon();
    mustBe('SUBSCRIBE', reply, ['subscribe', this.channel, 1]);
    const heard: string[] = [];
    this.subscribers.push({ session, heard });
    const listen = async (): Promise<void> => {
      for (;;) heard.push((parseReply(await session.connection.next()) as string[])[2]);
    };
    // It ends with the connection.
    listen().catch(() => {});
  }
}
