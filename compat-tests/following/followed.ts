import { expect, vi } from 'vitest';
import { type Layout, startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import type { TestProcess } from '../harness/process.js';
import { DIST_MAIN, RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import { type Contents, contentsOf, OF_REDIS_7, type Readable } from './contents.js';

export type Commands = readonly (readonly string[])[];

export interface Setup {
  readonly layout: Layout;
  /** The replicas' programs, if installed, or `ringkv` for a node with `ringkv import --follow`. */
  readonly programs: readonly (string | undefined)[];
  /** True if the replicas have what Redis 8.8 has. */
  readonly isNewest?: boolean;
  readonly hasTinyPages?: boolean;
}

interface Replica {
  readonly server: RedisServer | RingNode;
  /** The process that reports errors and full copies. */
  readonly process: TestProcess;
}

const COPIED = /Finished with success|keys copied/g;
const TINY_PAGES = new URL('../../dist/compat-tests/harness/tiny-pages.js', import.meta.url);

/** Splits commands at semicolons and line ends, and their arguments at spaces. */
export const commandsIn = (text: string): string[][] =>
  text.split(/\s*[;\n]\s*/).map((line) => line.split(' '));

/** A RingKV with replicas that follow it. */
export class Followed {
  readonly replicas: Replica[] = [];
  cluster!: RingCluster;
  /** The node that takes the test's commands. */
  node!: RingNode;
  private copies: number | undefined;
  private readonly started: { stop(): Promise<void> }[] = [];
  private marks = 0;

  constructor(private readonly setup: Setup) {}

  async start(more: Record<string, string>): Promise<void> {
    const { layout, programs, isNewest, hasTinyPages } = this.setup;
    const settings = { ...more, 'replica-features': isNewest ? 'field-expiries new-streams' : '' };
    if (hasTinyPages) vi.stubEnv('NODE_OPTIONS', `--import=${TINY_PAGES}`);
    this.cluster = await startAs(layout, settings, hasTinyPages ? DIST_MAIN : undefined).finally(
      vi.unstubAllEnvs,
    );
    this.started.push(this.cluster);
    [this.node] = this.cluster.nodes;
    for (const program of programs)
      if (program !== undefined) this.replicas.push(await this.startReplica(program));
    await this.caughtUp();
  }

  async stop(): Promise<void> {
    await Promise.all(this.started.map((one) => one.stop()));
  }

  /** Sends the commands one by one, so that a cluster makes a change of each. */
  async play(commands: Commands): Promise<string[]> {
    const client = await this.node.connect();
    const replies: string[] = [];
    for (const argv of commands) replies.push(await client.command(...argv));
    client.close();
    return replies;
  }

  async pipeline(commands: Commands): Promise<string[]> {
    const client = await this.node.connect();
    return client.pipeline(commands).finally(() => client.close());
  }

  /** Resolves when each replica has all writes so far. */
  async caughtUp(): Promise<void> {
    const mark = `mark ${++this.marks}`;
    await until(async () => (await this.node.command('SET', 'mark', mark)) === '+OK\r\n');
    for (const { server, process } of this.replicas)
      await until(async () => (await server.command('GET', 'mark')).includes(mark)).catch(() =>
        expect.fail(process.output),
      );
  }

  /**
   * Fails if a replica has loaded a snapshot since the last call, which would hide a wrong command. Only a
   * slow member excuses that: on a busy machine the lead may move before the successor has a mirror.
   */
  mustNotHaveCopiedAgain(): void {
    const log = this.cluster.nodes.map(({ process }) => process.output).join('');
    const copies = this.replicas.flatMap(({ process }) => process.output.match(COPIED) ?? []).length;
    if (!/member is slow/.test(log))
      expect(copies, log.match(/.*a replica .*/g)?.join('\n')).toBe(this.copies ?? this.replicas.length);
    this.copies = copies;
  }

  async mustBeEqual(message: string): Promise<void> {
    await this.caughtUp();
    for (const { process } of this.replicas) expect(process.output, message).not.toMatch(/CRITICAL/);
    // A key may expire between the looks.
    await expect.poll(() => this.differences(), { message }).toEqual([]);
  }

  /** Leaves out the lag of consumer groups, which each version of Redis estimates in its own way. */
  async contents(server: Readable = this.node): Promise<Contents> {
    const all = await contentsOf([server], { ...OF_REDIS_7, fieldsExpire: this.setup.isNewest === true });
    return Object.fromEntries(
      Object.entries(all).map(([key, text]) => [key, text.replace(/"lag",[^,]+/g, '')]),
    );
  }

  private async differences(): Promise<object[]> {
    const [source, ...copies] = await Promise.all([
      this.contents(),
      ...this.replicas.map(({ server }) => this.contents(server)),
    ]);
    return copies.flatMap((copy, replica) =>
      Object.keys({ ...source, ...copy })
        .filter((key) => copy[key] !== source[key])
        .map((key) => ({ replica, key, source: source[key], copy: copy[key] })),
    );
  }

  private async startReplica(program: string): Promise<Replica> {
    if (program !== 'ringkv') {
      const server = await RedisServer.of(program, ['--replicaof', '127.0.0.1', String(this.node.port)]);
      this.started.push(server);
      return { server, process: server.process };
    }
    const site = await startAs('one node');
    const move = Move.of(this.node, site.nodes[0]);
    this.started.push(move, site);
    return { server: site.nodes[0], process: await move.follow() };
  }
}
