import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from './ports.js';
import { TestProcess } from './process.js';
import { temporaryFolder } from './servers.js';

const HOST = '127.0.0.1';

/** Real Sentinels that watch one server under the name `shop`. */
export class SentinelGroup {
  private constructor(
    readonly ports: readonly number[],
    readonly processes: readonly TestProcess[],
    private readonly removeFolder: () => void,
  ) {}

  static async start(count: number, watchedPort: number, downAfterMs: number): Promise<SentinelGroup> {
    const folder = temporaryFolder();
    const ports = await freePorts(count);
    const processes = ports.map((port) => {
      const file = join(folder.path, `${port}.conf`);
      const lines = [
        ...[`port ${port}`, `bind ${HOST}`, `dir ${folder.path}`],
        `sentinel monitor shop ${HOST} ${watchedPort} ${(count >> 1) + 1}`,
        `sentinel down-after-milliseconds shop ${downAfterMs}`,
      ];
      writeFileSync(file, `${lines.join('\n')}\n`);
      return new TestProcess('redis-server', [file, '--sentinel']);
    });
    return new SentinelGroup(ports, processes, folder.remove);
  }

  async say(pattern: RegExp): Promise<void> {
    await Promise.all(this.processes.map((sentinel) => sentinel.says(pattern)));
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((sentinel) => sentinel.stop('SIGKILL')));
    this.removeFolder();
  }
}
