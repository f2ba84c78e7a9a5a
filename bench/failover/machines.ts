import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { DIST_MAIN } from '../../compat-tests/harness/servers.js';
import { until } from '../../compat-tests/harness/waiting.js';
import type { Network } from '../faults/namespaces.js';

export type System = 'RingKV' | 'Redis';
export const THREE: readonly number[] = [0, 1, 2];
const REDIS = process.env['NEWEST_REDIS'] ?? 'redis-server';

/** Three network namespaces. Each runs a RingKV node, or a Redis and a Sentinel. */
export class Machines {
  readonly processes: TestProcess[][] = [];

  constructor(
    private readonly system: System,
    readonly network: Network,
    private readonly folder: string,
  ) {}

  addresses(port: number): string[] {
    return THREE.map((machine) => `${this.network.address(machine)}:${port}`);
  }

  start(machine: number): void {
    const dir = join(this.folder, String(machine));
    const isNew = mkdirSync(dir, { recursive: true }) !== undefined;
    const configs = this.configsOf(machine).map((lines, i) => {
      const path = join(dir, `${i}.conf`);
      const common = [`bind ${this.network.address(machine)}`, 'protected-mode no', `dir ${dir}`];
      if (isNew) writeFileSync(path, [...common, ...lines].join('\n'));
      return path;
    });
    const commands =
      this.system === 'RingKV'
        ? [[process.execPath, DIST_MAIN, 'server', configs[0]]]
        : [
            [REDIS, configs[0]],
            [REDIS, configs[1], '--sentinel'],
          ];
    this.processes[machine] = commands.map(
      (command) => new TestProcess('ip', ['netns', 'exec', this.network.namespace(machine), ...command]),
    );
  }

  /** Resolves when each Sentinel sees two other Sentinels and two healthy replicas. */
  async whole(): Promise<void> {
    for (const machine of THREE)
      await until(async () => {
        const replicas = await this.ask(machine, 26379, 'SENTINEL REPLICAS mymaster');
        const [quorum] = await this.ask(machine, 26379, 'SENTINEL CKQUORUM mymaster');
        return replicas.filter((line) => line === 'ok').length === 2 && quorum.startsWith('OK 3');
      });
  }

  /** The machine that this machine's Sentinel names. */
  async primary(asked: number): Promise<number> {
    const [host] = await this.ask(asked, 26379, 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster');
    return THREE.findIndex((machine) => this.network.address(machine) === host);
  }

  async ask(machine: number, port: number, command: string): Promise<string[]> {
    const { network } = this;
    const line = `netns exec ${network.hub} redis-cli -h ${network.address(machine)} -p ${port} ${command}`;
    const { stdout } = await promisify(execFile)('ip', line.split(' ')).catch(() => ({ stdout: '' }));
    return stdout.split('\n');
  }

  private configsOf(machine: number): string[][] {
    if (this.system === 'RingKV')
      return [
        [
          `seeds ${this.addresses(16379)}`,
          'cluster-secret of-the-benchmark',
          'sentinel-port 26379',
          'single-master yes',
        ],
      ];
    const first = this.network.address(0);
    return [
      [
        'appendonly yes',
        'appendfsync always',
        'repl-diskless-sync-delay 0',
        machine === 0 ? '' : `replicaof ${first} 6379`,
      ],
      [
        `sentinel monitor mymaster ${first} 6379 2`,
        'sentinel down-after-milliseconds mymaster 3000',
        'sentinel failover-timeout mymaster 10000',
      ],
    ];
  }
}
