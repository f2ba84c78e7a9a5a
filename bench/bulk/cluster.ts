import { renameSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { leaderFirst, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { RingCluster, type RingNode } from '../../compat-tests/harness/servers.js';
import { cpuSeconds, residentMB } from '../measure.js';
import { holds } from '../scale/waiting.js';

const COPY_WAIT_MS = 4 * 3600_000;
const INCOMPLETE = /^-|filling\r\n:1|cannot-vote\r\n\*[1-9]/;
const LOOK_MS = 500;
/** Nodes are calm if they use less than this share of a core for `CALM_MS`. */
const CALM_SHARE = 0.2;
const CALM_MS = 3000;
const CALM_TRIES = 200;

/** Three default nodes of one build, the leader first, and those that join them. */
export class BulkCluster {
  private constructor(
    private readonly cluster: RingCluster,
    private readonly main: string,
    readonly nodes: RingNode[],
  ) {}

  static async use<Result>(
    checkout: string,
    run: (cluster: BulkCluster) => Promise<Result>,
  ): Promise<Result> {
    const main = resolve(checkout, 'dist/server/main.js');
    const cluster = await RingCluster.start(3, {}, undefined, main);
    try {
      return await run(new BulkCluster(cluster, main, await leaderFirst(cluster.nodes)));
    } finally {
      await cluster.stop();
    }
  }

  get port(): number {
    return this.nodes[0].port;
  }

  /** The processor time of the first `count` nodes so far, in µs. */
  micros(count = this.nodes.length): number {
    return 1e6 * cpuSeconds(this.nodes.slice(0, count).map(({ process }) => process.pid));
  }

  get peakMB(): number {
    return Math.max(...this.nodes.map(({ process }) => residentMB(process.pid, 'VmHWM')));
  }

  /** Waits for the end of compactions and other background work. */
  async calm(): Promise<void> {
    for (let tries = 0; tries < CALM_TRIES; tries++) {
      const before = this.micros();
      await pause(CALM_MS);
      if (this.micros() - before < 1000 * CALM_MS * CALM_SHARE) return;
    }
  }

  /** Starts the stopped third node with an empty folder, and waits until it is a full replica. */
  async refill(keys: number): Promise<void> {
    const node = this.nodes[2];
    // Deleting gigabytes takes seconds, which are no part of a refill.
    renameSync(node.dir, `${node.dir}.lost`);
    await node.start();
    await holds(node.port, keys);
    while (INCOMPLETE.test(await node.command('KV.RING', 'VOTES'))) await pause(LOOK_MS);
  }

  /** The fill's `MSET`s span slots, so the cluster would not shard itself. */
  async shard(): Promise<void> {
    const reply = await this.nodes[0].command('KV.SHARD', 'CONSENSUS');
    if (reply.startsWith('-')) throw new Error(reply);
    await stableRing(this.nodes);
  }

  /** Adds a node, and waits until the others have dropped what it took over. */
  async join(): Promise<void> {
    const node = await this.cluster.add(this.main);
    this.nodes.push(node);
    // Asking all nodes all the time would take much of the processor time that is measured.
    while (!(await node.command('INFO', 'ring')).includes('ring_phase:stable')) await pause(LOOK_MS);
    await stableRing(this.nodes, COPY_WAIT_MS);
  }
}
