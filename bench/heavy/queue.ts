import { setTimeout as pause } from 'node:timers/promises';
import { type Reply, RespClient } from '../resp-client.js';

const KEY = 'jobs';
const PUSH_EVERY_MS = 20;
const POP_SECONDS = '0.2';

export interface QueueOutcome {
  readonly errors: readonly string[];
  readonly longestWaitMs: number;
  /** Jobs whose push was acknowledged. */
  readonly jobs: number;
  readonly lost: number;
}

/** A job queue with one producer and one blocking worker at each port. */
export class Queue {
  private readonly pushed: string[] = [];
  private readonly taken = new Set<string>();
  private readonly errors: string[] = [];
  private readonly loops: Promise<void>[];
  private longestWaitMs = 0;
  private isOn = true;

  private constructor(private readonly clients: readonly RespClient[]) {
    this.loops = clients.map((client, i) => (i % 2 === 0 ? this.produce(client, i) : this.work(client)));
  }

  static async start(ports: readonly number[]): Promise<Queue> {
    const twice = ports.flatMap((port) => [port, port]);
    return new Queue(await Promise.all(twice.map((port) => RespClient.open('127.0.0.1', port))));
  }

  /** Waits for all open commands, and empties the queue. */
  async stop(): Promise<QueueOutcome> {
    const { clients, pushed, taken, errors } = this;
    this.isOn = false;
    await Promise.all(this.loops);
    const left = await this.ask(clients[0], 'LPOP', KEY, String(pushed.length + errors.length));
    if (Array.isArray(left)) for (const job of left) this.take(job);
    for (const client of clients) client.close();
    const lost = pushed.filter((job) => !taken.has(job)).length;
    return { errors, longestWaitMs: this.longestWaitMs, jobs: pushed.length, lost };
  }

  private async produce(client: RespClient, producer: number): Promise<void> {
    for (let i = 0; this.isOn && !client.closed; i++) {
      const job = `${producer}:${i}`;
      const began = performance.now();
      if (typeof (await this.ask(client, 'RPUSH', KEY, job)) === 'number') this.pushed.push(job);
      this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - began);
      await pause(PUSH_EVERY_MS);
    }
  }

  private async work(client: RespClient): Promise<void> {
    while (this.isOn && !client.closed) {
      const reply = await this.ask(client, 'BLPOP', KEY, POP_SECONDS);
      if (Array.isArray(reply)) this.take(reply[1]);
      else if (reply !== null) await pause(PUSH_EVERY_MS);
    }
  }

  private take(job: string): void {
    if (this.taken.has(job)) this.errors.push(`job ${job} was delivered twice`);
    this.taken.add(job);
  }

  /** Redis too answers `BUSY` beside a long script, so that reply counts as waiting. */
  private async ask(client: RespClient, ...command: string[]): Promise<Reply> {
    for (; ; await pause(PUSH_EVERY_MS)) {
      const reply = await client.command(...command).catch((error: Error) => error);
      if (!(reply instanceof Error)) return reply;
      if (reply.message.startsWith('BUSY ')) continue;
      this.errors.push(`${command[0]}: ${reply.message}`);
      return reply;
    }
  }
}
