import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { SLOTS } from '../../cluster/ring/index.js';
import { leaderOf, ringFields, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { freePorts } from '../../compat-tests/harness/ports.js';
import {
  RedisServer,
  RingCluster,
  type RingNode,
  temporaryFolder,
} from '../../compat-tests/harness/servers.js';
import { becomes } from '../../compat-tests/harness/waiting.js';
import { CountedBuild } from '../work/counted-build.js';

export const WORK = ['rounds', 'messages', 'frames', 'syncs', 'leased reads'] as const;
const GROWTH_WAIT_MS = 600_000;
/** A ring must stay the same for so long, because one change may bring on another. */
const SETTLE_MS = 5000;
/** With three replicas, a leader sends the proposal of a round to two others. */
const PROPOSALS_PER_ROUND = 2;

export interface GrowingCluster {
  readonly name: string;
  readonly nodes: readonly (RingNode | RedisServer)[];
  /** Whether plain clients can use any node. */
  readonly forwards: boolean;
  growTo(size: number): Promise<void>;
  /** The port of an unsharded cluster's leader, which `CLUSTER SLOTS` does not show. */
  soleLeader?(): Promise<number | undefined>;
  /** The sums of `WORK` over all nodes so far. Empty if they are not counted. */
  work(): Promise<number[]>;
  stop(): Promise<void>;
}

/** RingKV nodes, which keep their data while further ones join. */
export class GrowingRing implements GrowingCluster {
  readonly nodes: RingNode[] = [];
  readonly forwards = true;
  private readonly folder = temporaryFolder();
  private readonly build = new CountedBuild('.', this.folder.path, 0);
  private cluster: RingCluster | undefined;

  constructor(
    readonly name: string,
    private readonly settings: Record<string, string>,
  ) {}

  async growTo(size: number): Promise<void> {
    const { cluster, nodes } = this;
    const main = join(this.build.folder, 'dist/server/main.js');
    if (cluster === undefined) {
      const settings = { 'memory-limit': '1500mb', ...this.settings };
      this.cluster = await RingCluster.start(size, settings, undefined, main);
      nodes.push(...this.cluster.nodes);
    } else {
      const newcomers = Array.from({ length: size - nodes.length }, () => cluster.add(main));
      nodes.push(...(await Promise.all(newcomers)));
    }
    for (;;) {
      const epoch = await stableRing(nodes, GROWTH_WAIT_MS);
      await pause(SETTLE_MS);
      if (epoch === (await stableRing(nodes, GROWTH_WAIT_MS))) return;
    }
  }

  async soleLeader(): Promise<number | undefined> {
    const { ring_mode } = await ringFields(this.nodes[0]);
    return ring_mode === 'unsharded' ? (await leaderOf(this.nodes)).port : undefined;
  }

  async work(): Promise<number[]> {
    const fields = await Promise.all(this.nodes.map(ringFields));
    const sumOf = (field: string): number => fields.reduce((sum, one) => sum + Number(one[field]), 0);
    const counts = {
      ...(await this.build.counts(this.nodes.map(({ process }) => process.pid))),
      rounds: sumOf('registers_proposals') / PROPOSALS_PER_ROUND,
      'leased reads': sumOf('coordinator_leased_reads'),
    };
    return WORK.map((name) => counts[name]);
  }

  async stop(): Promise<void> {
    await this.cluster?.stop();
    this.folder.remove();
  }
}

/** A Redis Cluster of masters with equal shares, which sync every write. Each size is founded anew. */
export class RedisMasters implements GrowingCluster {
  readonly name = 'Redis Cluster';
  readonly nodes: RedisServer[] = [];
  readonly forwards = false;

  async growTo(size: number): Promise<void> {
    await this.stop();
    const flags = ['--cluster-enabled', 'yes', '--appendonly', 'yes', '--appendfsync', 'always'];
    const firstSlot = (node: number): number => Math.floor((node * SLOTS) / size);
    for (const [i, bus] of (await freePorts(size)).entries()) {
      const node = await RedisServer.startNewest(...flags, '--cluster-port', `${bus}`);
      this.nodes.push(node);
      await node.command('CLUSTER', 'ADDSLOTSRANGE', `${firstSlot(i)}`, `${firstSlot(i + 1) - 1}`);
      for (const earlier of this.nodes.slice(0, i))
        await earlier.command('CLUSTER', 'MEET', '127.0.0.1', `${node.port}`, `${bus}`);
    }
    for (const node of this.nodes) await becomes(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  }

  async work(): Promise<number[]> {
    return [];
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map((node) => node.stop()));
  }
}
