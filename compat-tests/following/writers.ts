import { setTimeout as pause } from 'node:timers/promises';
import type { RespConnection } from '../harness/connection.js';
import type { TestProcess } from '../harness/process.js';
import type { RedisServer } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

/** A source begins a full copy at once, and keeps enough of its stream for any test. */
export const PROMPT_SOURCE = ['--repl-diskless-sync-delay', '0', '--repl-backlog-size', '64mb'];
const KEYS = 8;
const PAUSE_MS = 10;

/**
 * Resolves when the importer has told the source that the target has all its writes so far. `replicas`: how
 * many it has, the importer included.
 */
export async function applied(source: RedisServer, importer: TestProcess, replicas = 1): Promise<void> {
  const link = await source.connect();
  // WAIT is about the writes of its own connection. These leave nothing, and are in the lowest or the highest
  // slots.
  await link.pipeline(
    ['{06S}', '{a}'].flatMap((tag) => [
      ['SET', `${tag}w`, '1'],
      ['DEL', `${tag}w`],
    ]),
  );
  await until(async () => {
    if (!importer.running) throw new Error(`the importer has ended:\n${importer.output}`);
    return (await link.command('WAIT', String(replicas), '200')) === `:${replicas}\r\n`;
  }).catch((error: Error) => Promise.reject(new Error(`${error.message}\n${importer.output}`)));
  link.close();
}

/** Keeps sending writes of which none may be lost or repeated. */
export class Writers {
  private rounds = 0;
  private isStopped = false;
  private readonly running: Promise<void>;

  constructor(source: RedisServer) {
    this.running = source.connect().then((link) => this.write(link));
    this.running.catch(() => {});
  }

  /** Resolves when more has been written. */
  async goOn(): Promise<void> {
    const wanted = this.rounds + 2 * KEYS;
    await until(() => this.rounds >= wanted);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  private async write(link: RespConnection): Promise<void> {
    for (; !this.isStopped; this.rounds++) {
      const [round, key] = [String(this.rounds), this.rounds % KEYS];
      await link.pipeline([
        ['INCR', `count:${key}`],
        ['LPUSH', `list:${key}`, round],
        ['MULTI'],
        ['INCRBY', `{${key}}credit`, round],
        ['SELECT', '1'],
        ['DECRBY', `{${key}}debit`, round],
        ['APPEND', 'text', round],
        ['SELECT', '0'],
        ['EXEC'],
        ['MSET', `a:${key}`, round, `b:${key}`, round],
        ['PEXPIRE', `a:${key}`, '1000000'],
      ]);
      await pause(PAUSE_MS);
    }
    link.close();
  }
}
