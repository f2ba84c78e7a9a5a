// Client libraries in cluster mode. They are given addresses, and no other setting.
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { FOLDER, library } from '../../programs/list.js';

const host = '127.0.0.1';

export interface ClusterClient {
  /** Sends one `RPUSH` for each value, and waits for no reply in between. */
  push(key: string, values: readonly string[]): Promise<unknown>[];
  /** The pages of a scan of the whole cluster. A client runs one scan at a time. */
  scan(pattern: string): AsyncGenerator<string[]>;
  close(): void;
}

export type OpenClient = (ports: readonly number[]) => Promise<ClusterClient>;

export async function connectIoredis(ports: readonly number[]): Promise<Cluster> {
  const cluster = new Cluster(ports.map((port) => ({ host, port }))).on('error', () => {});
  await new Promise((resolve) => cluster.once('ready', resolve));
  return cluster;
}

export async function openIoredis(ports: readonly number[]): Promise<ClusterClient> {
  const cluster = await connectIoredis(ports);
  return {
    push: (key, values) => values.map((value) => cluster.rpush(key, value)),
    async *scan(pattern) {
      // `scanStream` reads ahead, and could finish a master while the test holds the scan.
      for (const master of cluster.nodes('master'))
        yield* pages((cursor) => master.scan(cursor, 'MATCH', pattern));
    },
    close: () => cluster.disconnect(),
  };
}

export async function openNodeRedis(ports: readonly number[]): Promise<ClusterClient> {
  const cluster = createCluster({ rootNodes: ports.map((port) => ({ url: `redis://${host}:${port}` })) });
  await cluster.on('error', () => {}).connect();
  return {
    push: (key, values) => values.map((value) => cluster.rPush(key, value)),
    scan: (MATCH) =>
      pages((from) => cluster.scan(from, { MATCH }).then(({ cursor, keys }) => [cursor, keys])),
    close: () => cluster.destroy(),
  };
}

async function* pages(scan: (cursor: string) => Promise<[string, string[]]>): AsyncGenerator<string[]> {
  let cursor = '0';
  do {
    const [next, keys] = await scan(cursor);
    cursor = next;
    yield keys;
  } while (cursor !== '0');
}

interface GlideCursor {
  isFinished(): boolean;
}

interface GlideClient {
  set(key: string, value: string): Promise<string>;
  rpush(key: string, values: string[]): Promise<number>;
  scan(cursor: GlideCursor, options: { match: string }): Promise<[GlideCursor, string[]]>;
  close(): void;
}

/** GLIDE's own types are not there before it is installed. */
interface Glide {
  GlideClusterClient: { createClient(options: object): Promise<GlideClient> };
  ClusterScanCursor: new () => GlideCursor;
  Logger: { init(level: string): void };
}

export function glide(): Glide {
  return library('@valkey/valkey-glide') as Glide;
}

/** GLIDE gives a request 250 ms, which a busy machine exceeds at any time. */
export const GLIDE_TIMEOUT = 'TimeoutError';

export function ignoreGlideTimeout(error: Error): undefined {
  if (error.constructor.name !== GLIDE_TIMEOUT) throw error;
}

export function connectGlide(ports: readonly number[]): Promise<GlideClient> {
  glide().Logger.init('off');
  return glide().GlideClusterClient.createClient({ addresses: ports.map((port) => ({ host, port })) });
}

export async function openGlide(ports: readonly number[]): Promise<ClusterClient> {
  const client = await connectGlide(ports);
  return {
    push: (key, values) => values.map((value) => client.rpush(key, [value])),
    async *scan(match) {
      let cursor = new (glide().ClusterScanCursor)();
      while (!cursor.isFinished()) {
        const page = await client.scan(cursor, { match }).catch(ignoreGlideTimeout);
        if (page === undefined) continue;
        cursor = page[0];
        yield page[1];
      }
    },
    close: () => client.close(),
  };
}

/** A library of another language, in a process that answers each call in JSON with one line. */
export class ClientProcess {
  private readonly child: ChildProcessByStdio<Writable, Readable, null>;
  private readonly answers: AsyncIterator<string>;

  constructor(program: string, file: string, ports: readonly number[]) {
    this.child = spawn(program, [`${FOLDER}/${file}`, ...ports.map(String)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.child.stdin.on('error', () => {});
    this.answers = createInterface(this.child.stdout)[Symbol.asyncIterator]();
  }

  async call(...words: unknown[]): Promise<string[]> {
    this.child.stdin.write(`${JSON.stringify(words)}\n`);
    const { result, error } = JSON.parse((await this.answers.next()).value ?? '{"error": "it has ended"}');
    if (error !== undefined) throw new Error(error);
    return result;
  }

  close(): void {
    this.child.kill('SIGKILL');
  }
}

export async function openRedisPy(python: string, ports: readonly number[]): Promise<ClusterClient> {
  const child = new ClientProcess(python, 'cluster-client.py', ports);
  const call = child.call.bind(child);
  await call('connect');
  return {
    push: (key, values) => Array(values.length).fill(call('push', key, values)),
    async *scan(pattern) {
      await call('begin_scan', pattern);
      for (let keys = await call('next_keys'); keys.length > 0; keys = await call('next_keys')) yield keys;
    },
    close: () => child.close(),
  };
}
