import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';

/** Where the programs are, and the package.json with the libraries of those for Node.js. */
export const FOLDER = 'compat-tests/programs';

/** Uses a library as its README shows, until it is told to end. */
export interface Program {
  readonly name: string;
  readonly command: string;
  /** What succeeds where the library is there, and how one gets it; undefined: npm installs it. */
  readonly debian?: { readonly probe: string; readonly packages: string };
}

export const NODE_PROGRAMS: readonly Program[] = [
  'bee-queue',
  'bottleneck',
  'bull',
  'bullmq',
  'bullmq-flows',
  'cache-manager',
  'connect-redis',
  'fastify',
  'ioredis-scripts',
  'keyv',
  'node-redis-scripts',
  'node-resque',
  'rate-limit-redis',
  'rate-limiter-flexible',
  'redlock',
  'socket-io',
  'unstorage',
].map((name) => ({ name, command: `node ${name}.mjs` }));

/**
 * A queue is many keys, which its scripts change together: on a sharded cluster the braces keep them in one
 * slot.
 */
export const TAGGED_BULLMQ: Program = { name: 'bullmq', command: 'env QUEUE={addition} node bullmq.mjs' };

/** Debian has these for its own Python only. */
export const PYTHON = '/usr/bin/python3';

const DEBIAN_PROGRAMS: readonly Program[] = [
  python('celery-jobs', 'import celery', 'python3-celery python3-redis'),
  python('django-channels', 'import channels_redis', 'python3-channels-redis'),
  python('django-redis', 'import django_redis', 'python3-django-redis'),
  python('redis-py-lock', 'import redis', 'python3-redis'),
  python('rq-jobs', 'import rq', 'python3-rq'),
  {
    name: 'laravel-queue',
    command: 'php laravel-queue.php',
    debian: {
      probe: `php -r 'new Redis; foreach (["Queue", "Redis", "Events", "Bus"] as $part) require "Illuminate/$part/autoload.php";'`,
      packages:
        'php-cli php-redis php-illuminate-queue php-illuminate-redis php-illuminate-events php-illuminate-bus',
    },
  },
  {
    name: 'phpredis-sessions',
    command: 'php phpredis-sessions.php',
    debian: { probe: "php -r 'new Redis;'", packages: 'php-cli php-redis' },
  },
  {
    name: 'sidekiq',
    command: 'ruby sidekiq.rb',
    debian: { probe: 'ruby -r sidekiq -e 1', packages: 'ruby-sidekiq' },
  },
];

export const PROGRAMS: readonly Program[] = [...NODE_PROGRAMS, ...DEBIAN_PROGRAMS];

function python(name: string, probe: string, packages: string): Program {
  return { name, command: `${PYTHON} ${name}.py`, debian: { probe: `${PYTHON} -c '${probe}'`, packages } };
}

/** Those whose libraries are there. What npm can install it does. */
export function installed(programs: readonly Program[]): Program[] {
  const hasPackages = programs.some(({ debian }) => debian === undefined) && installPackages();
  return programs.filter(({ name, debian }) => {
    if (debian === undefined) return hasPackages;
    const isThere = spawnSync(debian.probe, { shell: true }).status === 0;
    if (!isThere) console.warn(`${name} is not here and not tried: apt-get install ${debian.packages}`);
    return isThere;
  });
}

/** One of the libraries for Node.js, for use in this process. */
export function library(name: string): unknown {
  installPackages();
  return createRequire(resolve(FOLDER, 'package.json'))(name);
}

/** Installs the libraries of this folder's package.json, unless all are there. */
export function installPackages(): boolean {
  const [installed, wanted] = ['node_modules/.package-lock.json', 'package-lock.json'].map(
    (file) => statSync(join(FOLDER, file), { throwIfNoEntry: false })?.mtimeMs ?? 0,
  );
  if (installed >= wanted) return true;
  const { status, stderr } = spawnSync('npm', ['ci', '--no-audit', '--no-fund'], {
    cwd: FOLDER,
    encoding: 'utf8',
  });
  if (status !== 0)
    console.warn(`programs for Node.js are not tried, npm could not install their libraries:\n${stderr}`);
  return status === 0;
}
