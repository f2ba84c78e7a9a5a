/**
 * `npm run clients`: small programs, each made with a client library of another language and its default
 * settings, work against one node and three. One of the three is restarted meanwhile as for an upgrade. None
 * of them may see an error.
 *
 * Clients in cluster mode are given all nodes. Plain ones know one address, that of a load balancer.
 * `-- ioredis phpredis` tries those alone.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { RingCluster, temporaryFolder } from '../../compat-tests/harness/servers.js';

const HOST = '127.0.0.1';
/** How long programs work before and after the restart. */
const WORK_MS = 2000;
/** A command may take so long; whoever needs longer to end waits for ever. */
const CLIENT_EXIT_WAIT_MS = 10_000;
const MODES = ['plain', 'cluster'] as const;

interface Library {
  readonly name: string;
  /** Runs a program of this folder. */
  readonly command: string;
  /** Succeeds where the library is there; undefined: it is one of the project's own packages. */
  readonly probe?: string;
  readonly install?: string;
}

const LIBRARIES: readonly Library[] = [
  { name: 'ioredis', command: 'node ioredis.mjs' },
  { name: 'node-redis', command: 'node node-redis.mjs' },
  {
    name: 'glide',
    command: 'node glide.mjs',
    probe: `node -e 'import("@valkey/valkey-glide")'`,
    install: 'npm install --no-save @valkey/valkey-glide',
  },
  {
    name: 'redis-py',
    command: 'python3 redis-py.py',
    // Debian 12 has 4.3, whose cluster client fails in its own code when it looks for the slots again:
    // "cannot pickle '_thread.lock'".
    probe: "python3 -c 'import redis; assert redis.VERSION >= (5,)'",
    install: 'conda install -c conda-forge redis-py',
  },
  {
    name: 'phpredis',
    command: 'php phpredis.php',
    probe: "php -r 'new Redis;'",
    install: 'apt-get install php-cli php-redis',
  },
  {
    name: 'go-redis',
    command: 'go run go-redis.go',
    probe: 'go list gopkg.in/redis.v5',
    install: 'apt-get install golang-go golang-gopkg-redis.v5-dev',
  },
  {
    name: 'redis-rs',
    command: 'node sccache.mjs',
    // Debian's knows no Redis.
    probe: 'grep -q SCCACHE_REDIS_CLUSTER_ENDPOINTS "$(command -v sccache)"',
    install: 'conda install -c conda-forge sccache',
  },
];

/** Debian keeps the sources of Go libraries there. */
const ENV = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };

function isThere({ name, probe, install }: Library): boolean {
  if (probe === undefined) return true;
  const { status } = spawnSync(probe, { shell: true, env: { ...process.env, ...ENV } });
  if (status !== 0) console.log(`${name} is not here and not tried: ${install}`);
  return status === 0;
}

/** Takes each new connection to the first node that accepts it, as a Kubernetes Service or HAProxy does. */
async function balancer(ports: readonly number[]): Promise<Server> {
  const socket = { allowHalfOpen: true, noDelay: true };
  const server = createServer(socket, (client) => {
    client.on('error', () => {});
    const lead = ([port, ...others]: readonly number[]): void => {
      if (port === undefined) return void client.destroy();
      const node = connect({ ...socket, port, host: HOST });
      let isUp = false;
      node.once('connect', () => {
        isUp = true;
        client.pipe(node).pipe(client);
      });
      node.once('error', () => (isUp ? client.destroy() : lead(others)));
      client.once('close', () => node.destroy());
    };
    lead(ports);
  });
  await once(server.listen(0, HOST), 'listening');
  return server;
}

/**
 * The library's two programs work; one of several nodes is restarted meanwhile. False: one of them saw an
 * error.
 */
async function trial({ name, command }: Library, cluster: RingCluster, balanced: number): Promise<boolean> {
  const { nodes } = cluster;
  const folder = temporaryFolder();
  const flag = join(folder.path, 'work');
  writeFileSync(flag, '');
  const works = MODES.map((mode) => {
    const ports = mode === 'plain' ? [balanced] : nodes.map(({ port }) => port);
    const [program, ...args] = [...command.split(' '), mode, flag, ...ports.map((port) => `${HOST}:${port}`)];
    return { title: `${name}, ${mode}, nodes: ${nodes.length}`, work: new TestProcess(program, args, ENV) };
  });
  await Promise.allSettled(works.map(({ work }) => work.says(/works/)));
  await pause(WORK_MS);
  if (nodes.length > 1) {
    await nodes[0].process.stop('SIGTERM');
    await nodes[0].start();
    await nodes[0].serves();
    await pause(WORK_MS);
  }
  folder.remove();
  const late = setTimeout(() => {
    for (const { work } of works) work.signal('SIGKILL');
  }, CLIENT_EXIT_WAIT_MS);
  const codes = await Promise.all(works.map(({ work }) => work.ended()));
  clearTimeout(late);
  works.forEach(({ title, work }, i) => {
    const said = work.output.trim();
    console.log(codes[i] === 0 ? `${title}: ${said.split('\n').at(-1)}` : `\n${title} FAILED:\n${said}\n`);
  });
  return codes.every((code) => code === 0);
}

process.chdir('examples/clients');
const asked = process.argv.slice(2);
const libraries = LIBRARIES.filter(({ name }) => asked.length === 0 || asked.includes(name)).filter(isThere);
for (const count of [1, 3]) {
  const cluster = await RingCluster.start(count);
  const server = await balancer(cluster.nodes.map(({ port }) => port));
  const { port } = server.address() as AddressInfo;
  for (const library of libraries) if (!(await trial(library, cluster, port))) process.exitCode = 1;
  server.close();
  await cluster.stop();
}
