import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { FOLDER, type Program } from '../list.js';

const GO = 'env GO111MODULE=off GOPATH=/usr/share/gocode go';
export const BEHIND_HAPROXY = 'ioredis-behind-haproxy';

const python = (name: string, module: string): Program => ({
  name,
  command: '/usr/bin/python3 writer.py',
  debian: {
    probe: `/usr/bin/python3 -c 'import redis, ${module}'`,
    packages: 'python3-celery python3-redis',
  },
});

/** The programs of `programs/failover`, each with its library's usual Sentinel config. */
export const WRITERS: readonly Program[] = [
  ...['ioredis', 'ioredis-failover-detector', 'node-redis', 'bullmq'].map((name) => ({
    name,
    command: 'node writer.mjs',
  })),
  python('redis-py', 'redis'),
  python('celery', 'celery'),
  {
    name: 'sidekiq',
    command: 'ruby writer.rb',
    debian: { probe: 'ruby -r sidekiq -e 1', packages: 'ruby-sidekiq' },
  },
  {
    name: 'go-redis',
    command: `${GO} run writer.go`,
    debian: { probe: `${GO} list gopkg.in/redis.v5`, packages: 'golang-go golang-gopkg-redis.v5-dev' },
  },
  {
    name: 'predis',
    command: 'php writer.php',
    debian: { probe: `php -r 'require "Predis/Autoloader.php";'`, packages: 'php-cli php-predis' },
  },
  { name: BEHIND_HAPROXY, command: 'node writer.mjs', debian: { probe: 'haproxy -v', packages: 'haproxy' } },
];

/** Writes the example's config with these addresses, and returns its path. */
export function haproxyConfig(folder: string, bind: string, servers: readonly string[]): string {
  const path = join(folder, 'haproxy.cfg');
  const text = readFileSync('examples/deploy/haproxy.cfg', 'utf8').replace('127.0.0.1:6380', bind);
  writeFileSync(
    path,
    text.replace(/10\.0\.0\.(\d):6379/g, (_, number) => servers[number - 1]),
  );
  return path;
}

/** A running program, and what it has reported. */
export class Writer {
  readonly name: string;
  /** It adds jobs and runs them. The others add numbers to a set that has their name. */
  readonly isQueue: boolean;
  readonly acked = new Set<string>();
  readonly done = new Set<string>();
  readonly errors: string[] = [];
  /** When each write was acknowledged, or each job was run, by `performance.now`. */
  readonly progress: { readonly number: string; readonly atMs: number }[] = [];
  log = '';
  private readonly child: ChildProcess;

  /** `prefix` goes in front of the command line. */
  constructor({ name, command }: Program, addresses: readonly string[], prefix = '') {
    this.name = name;
    this.isQueue = /bullmq|celery|sidekiq/.test(name);
    const line = `${prefix} ${command} ${name} ${addresses.join()}`;
    // Its workers are in its process group, and end with it.
    this.child = spawn(line, { shell: true, cwd: join(FOLDER, 'failover'), detached: true });
    this.child.stderr!.on('data', (bytes) => {
      this.log += bytes;
    });
    createInterface(this.child.stdout!).on('line', (text) => this.note(text));
  }

  stop(): void {
    try {
      process.kill(-this.child.pid!, 'SIGKILL');
    } catch {
      // It has ended by itself.
    }
  }

  private note(line: string): void {
    const [kind, number] = line.split(' ');
    if (kind === 'ack') this.acked.add(number);
    else if (kind === 'done') this.done.add(number);
    else if (kind === 'error') this.errors.push(line);
    if (kind === (this.isQueue ? 'done' : 'ack')) this.progress.push({ number, atMs: performance.now() });
  }
}
