import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RespConnection } from './connection.js';
import { freePorts } from './ports.js';
import { TestProcess } from './process.js';
import { parseReply, type Reply } from './replies.js';
import { type RingNode, temporaryFolder } from './servers.js';
import { settles } from './waiting.js';

const HOST = '127.0.0.1';

/** Real Sentinels that watch one server under the name `shop`. */
export class RedisSentinels {
  private constructor(
    readonly ports: readonly number[],
    readonly processes: readonly TestProcess[],
    private readonly removeFolder: () => void,
  ) {}

  static async start(count: number, watchedPort: number, downAfterMs: number): Promise<RedisSentinels> {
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
    return new RedisSentinels(ports, processes, folder.remove);
  }

  async say(pattern: RegExp): Promise<void> {
    await Promise.all(this.processes.map((sentinel) => sentinel.says(pattern)));
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((sentinel) => sentinel.stop('SIGKILL')));
    this.removeFolder();
  }
}

export async function sentinelPortOf(node: RingNode): Promise<number> {
  return Number((await node.process.says(/"port":(\d+),"msg":"the Sentinel port is open/))[1]);
}

export async function askSentinel(node: RingNode, line: string): Promise<Reply> {
  return parseReply(await RespConnection.once(await sentinelPortOf(node), line.split(' ')));
}

/** The one of these nodes that all of them name, once they agree and see each other. */
export async function agreedPrimary(nodes: readonly RingNode[], name = 'mymaster'): Promise<RingNode> {
  const namedBy = async (node: RingNode): Promise<number> => {
    const quorum = await askSentinel(node, `SENTINEL CKQUORUM ${name}`);
    const address = await askSentinel(node, `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`);
    if (!String(quorum).startsWith(`OK ${nodes.length} `)) return -1;
    return nodes.findIndex(({ port }) => String(address) === `127.0.0.1,${port}`);
  };
  // A port that can name nobody refuses the connection.
  const [named] = await settles(
    () => Promise.all(nodes.map((node) => namedBy(node).catch(() => -1))),
    (all) => all.every((one) => one >= 0 && one === all[0]),
  );
  return nodes[named];
}
