import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RespConnection } from '../harness/connection.js';
import { FOLLOWING } from '../harness/move.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

/** The lines of the `sh` blocks of a page in docs/, by section. */
export function waysFromRedis(page = 'from-redis'): ReadonlyMap<string, readonly string[]> {
  const [, ...parts] = readFileSync(`docs/${page}.md`, 'utf8').split(/^## (.*)$/m);
  const ways = parts.map((text, i) => {
    const blocks = [...text.matchAll(/^```sh\n([^`]*)^```$/gm)];
    return [parts[i - 1], blocks.flatMap(([, lines]) => lines.trim().split('\n'))] as const;
  });
  return new Map(ways.filter(([, lines]) => lines.length > 0));
}

/**
 * The machine of docs/from-redis.md, on which its lines run as they stand there. A Redis runs with
 * /etc/redis/redis.conf, on port 6379 and in /var/lib/redis. Free ports stand for 6379 and 6380, and a
 * temporary folder for the root and the working directory.
 */
export class RedisMachine {
  private readonly folder = temporaryFolder();
  private readonly started: TestProcess[] = [];

  private constructor(
    readonly redisPort: number,
    public ringPort: number,
  ) {}

  /** `config`: further lines of the config file. */
  static async start(...config: string[]): Promise<RedisMachine> {
    const [redisPort, ringPort] = await freePorts(2);
    const machine = new RedisMachine(redisPort, ringPort);
    for (const path of ['/etc/redis', '/var/lib/redis']) mkdirSync(machine.here(path), { recursive: true });
    const lines = [
      'port 6379',
      'bind 127.0.0.1',
      'dir /var/lib/redis',
      'save 3600 1',
      'repl-diskless-sync-delay 0',
    ];
    writeFileSync(machine.here('/etc/redis/redis.conf'), machine.here([...lines, ...config].join('\n')));
    await machine.spawn('redis-server /etc/redis/redis.conf').says(/Ready to accept connections/);
    return machine;
  }

  /** Runs the lines of a section, and resolves with what each has said. */
  async carryOut(title: string, page?: string): Promise<string[]> {
    const said: string[] = [];
    for (const line of waysFromRedis(page).get(title)!) said.push(await this.run(line));
    return said;
  }

  /**
   * Rejects unless it ends with 0. A server goes on in the background once it serves, and so does an importer
   * that follows.
   */
  async run(line: string): Promise<string> {
    const program = this.spawn(line);
    if (line.startsWith('ringkv server ')) {
      const [, port] = await program.says(/listening on [^\s"]*:(\d+)/);
      await becomes({ command: (...argv) => RespConnection.once(Number(port), argv) }, ['EXISTS', 'a'], /^:/);
    } else if (line.includes(' --follow')) await program.says(FOLLOWING);
    else if ((await program.ended()) !== 0) throw new Error(`${line}: ${program.output}`);
    return program.output;
  }

  /** Starts a line and waits for nothing. */
  spawn(line: string): TestProcess {
    const command = this.here(line).replace(/^ringkv /, `${process.execPath} ${MAIN} `);
    const program = new TestProcess('sh', ['-c', `exec ${command}`], {}, this.folder.path);
    this.started.push(program);
    return program;
  }

  async end(): Promise<void> {
    await Promise.all(this.started.map((program) => program.stop('SIGKILL')));
    this.folder.remove();
  }

  private here(text: string): string {
    return text.replace(/\b63(79|80)\b|\/(etc|var)\//g, (found) => {
      if (found.startsWith('/')) return join(this.folder.path, found);
      return String(found === '6379' ? this.redisPort : this.ringPort);
    });
  }
}
