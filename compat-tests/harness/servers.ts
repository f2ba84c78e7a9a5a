import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { RespConnection } from './connection.js';
import { freePorts } from './ports.js';
import { TestProcess } from './process.js';
import { settles } from './waiting.js';

export const DIST_MAIN = resolve('dist/server/main.js');
/** The same program in fewer files, where tests have made it (`suites/bundle.ts`). */
export const MAIN = process.env['BUNDLED_MAIN'] ?? DIST_MAIN;
const HOST = '127.0.0.1';
const READY_PATIENCE_MS = 20_000;
/** With this many keys, each node of a small cluster is likely to coordinate at least one. */
const SAMPLED_KEYS = 20;

/** A temporary folder and the way to remove it. */
export function temporaryFolder(): { path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), 'ringkv-test-'));
  // A browser's helpers write a moment longer than itself.
  const options = { recursive: true, force: true, maxRetries: 20, retryDelay: 50 };
  return { path, remove: () => rmSync(path, options) };
}

/** `ringkv server` with settings given as environment variables; not waited for. */
export function spawnRingKV(settings: Record<string, string>, main = MAIN): TestProcess {
  return new TestProcess(
    process.execPath,
    [main, 'server'],
    asEnvironment({ 'log-level': 'info', ...settings }),
  );
}

export function asEnvironment(settings: Record<string, string>): Record<string, string> {
  const variable = (name: string): string => `RINGKV_${name.toUpperCase().replaceAll('-', '_')}`;
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [variable(name), value]));
}

/** One RingKV node of a test's own, which can be killed and started again on its folder and ports. */
export class RingNode {
  process!: TestProcess;

  constructor(
    readonly port: number,
    readonly dir: string,
    private readonly settings: Record<string, string>,
    /** The program of its next start: that of another build, say. */
    public main = MAIN,
  ) {}

  /** Starts it; resolves when it listens. */
  async start(more: Record<string, string> = {}): Promise<void> {
    this.spawn(more);
    await this.process.says(/listening on/);
  }

  /** Starts it and waits for nothing. */
  spawn(more: Record<string, string> = {}): void {
    this.process = spawnRingKV(
      { ...this.settings, ...more, port: String(this.port), dir: this.dir },
      this.main,
    );
  }

  /** Of its HTTP port, which the system may have chosen. */
  async httpUrl(): Promise<string> {
    const [, port] = await this.process.says(/"port":(\d+),"msg":"HTTP is served/);
    return `http://127.0.0.1:${port}`;
  }

  /** Its `cluster-client-port`, which the system may have chosen. */
  async asMaster(): Promise<Pick<RingNode, 'port' | 'connect' | 'command'>> {
    const port = Number((await this.process.says(/"port":(\d+),"msg":"cluster clients are served/))[1]);
    return {
      port,
      connect: () => RespConnection.open(port),
      command: (...argv) => RespConnection.once(port, argv),
    };
  }

  /** Resolves when it serves keys: a member of a cluster first waits for the others. */
  async serves(): Promise<void> {
    const deadline = Date.now() + READY_PATIENCE_MS;
    for (let tries = 1; ; tries++) {
      const reply = await this.command('EXISTS', 'is it ready');
      if (!reply.startsWith('-') || reply.startsWith('-MOVED ')) return;
      if (Date.now() > deadline)
        throw new Error(`never served, asked ${tries} times: ${reply}\n${this.process.output}`);
      await pause(50);
    }
  }

  connect(): Promise<RespConnection> {
    return RespConnection.open(this.port);
  }

  command(...argv: string[]): Promise<string> {
    return RespConnection.once(this.port, argv);
  }

  /** What a readiness probe is told. */
  async isReady(): Promise<boolean> {
    const flags = ['health', '--ready', '--port', String(this.port)];
    return (await new TestProcess(process.execPath, [MAIN, ...flags]).ended()) === 0;
  }
}

/** Nodes of a test's own, with the product's defaults: one alone, or a cluster. Up to three are unsharded. */
export class RingCluster {
  private readonly joined: RingNode[] = [];

  private constructor(
    readonly nodes: readonly RingNode[],
    private readonly settings: Record<string, string>,
    private readonly folder: { readonly path: string; remove(): void },
  ) {}

  /**
   * `seedHost`: how the seeds spell this machine. `ofEach`: settings of single nodes. One node with a
   * `cluster-secret` can be joined.
   */
  static async start(
    count: number,
    settings: Record<string, string> = {},
    seedHost = HOST,
    main = MAIN,
    ofEach: readonly Record<string, string>[] = [],
  ): Promise<RingCluster> {
    const ports = await freePorts(count * 2);
    const folder = temporaryFolder();
    const buses = ports.slice(count);
    const seeds = buses.map((port) => `${seedHost}:${port}`).join(',');
    const ofCluster: Record<string, string> =
      count > 1 || 'cluster-secret' in settings ? { seeds, 'cluster-secret': 'of the tests' } : {};
    const shared = { ...ofCluster, ...settings };
    const nodes = buses.map(
      (bus, i) =>
        new RingNode(
          ports[i],
          join(folder.path, `node-${i + 1}`),
          { ...shared, ...ofEach[i], 'bus-port': String(bus) },
          main,
        ),
    );
    const cluster = new RingCluster(nodes, shared, folder);
    try {
      await cluster.startAll();
      if (count > 1) await cluster.agrees();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  async startAll(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    await Promise.all(this.nodes.map((node) => node.serves()));
  }

  /**
   * Waits until all nodes name the same coordinators. In the first moments of a new cluster each may name
   * itself, and a test that looked for the leader then would pick a follower.
   */
  private async agrees(): Promise<void> {
    const questions = Array.from({ length: SAMPLED_KEYS }, (_, i) => ['KV.WHERE', `key ${i}`]);
    const viewOf = async (node: RingNode): Promise<string> => {
      const connection = await node.connect();
      return (await connection.pipeline(questions).finally(() => connection.close())).join('');
    };
    await settles(
      () => Promise.all(this.nodes.map(viewOf)),
      (views) => new Set(views).size === 1,
      READY_PATIENCE_MS,
      'all nodes name the same coordinators',
    );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.nodes, ...this.joined].map((node) => node.process?.stop('SIGKILL')));
    this.folder.remove();
  }

  /** Starts one more node, which joins the others; resolves when it serves. */
  async join(main = MAIN, more: Record<string, string> = {}): Promise<RingNode> {
    const node = await this.add(main, more);
    await node.serves();
    return node;
  }

  /** Like `join`, but resolves as soon as the node listens. */
  async add(main = MAIN, more: Record<string, string> = {}): Promise<RingNode> {
    const [port, bus] = await freePorts(2);
    const dir = join(this.folder.path, `joined-${this.joined.length + 1}`);
    const node = new RingNode(port, dir, { ...this.settings, ...more, 'bus-port': String(bus) }, main);
    this.joined.push(node);
    await node.start();
    return node;
  }
}

/** A real redis-server of a test's own, in memory: it says what is right. */
export class RedisServer {
  private constructor(
    readonly port: number,
    readonly process: TestProcess,
    private readonly removeFolder: () => void,
  ) {}

  static start(...flags: string[]): Promise<RedisServer> {
    return RedisServer.of('redis-server', flags);
  }

  /** The newest there is, where `NEWEST_REDIS` says where; else the usual one. */
  static startNewest(...flags: string[]): Promise<RedisServer> {
    return RedisServer.of(process.env['NEWEST_REDIS'] ?? 'redis-server', flags);
  }

  /** Redis, Valkey or another that takes Redis's flags. */
  static async of(program: string, flags: readonly string[]): Promise<RedisServer> {
    const [port] = await freePorts(1);
    const folder = temporaryFolder();
    const common = ['--port', String(port), '--bind', HOST, '--dir', folder.path, '--save', ''];
    const server = new TestProcess(program, [...common, ...flags]);
    await server.says(/Ready to accept connections/);
    return new RedisServer(port, server, folder.remove);
  }

  connect(): Promise<RespConnection> {
    return RespConnection.open(this.port);
  }

  command(...argv: string[]): Promise<string> {
    return RespConnection.once(this.port, argv);
  }

  async stop(): Promise<void> {
    await this.process.stop('SIGKILL');
    this.removeFolder();
  }
}
