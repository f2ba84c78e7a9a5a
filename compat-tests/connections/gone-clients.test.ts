// @module-tag redis
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CertificateFiles, certificates } from '../harness/certificates.js';
import { encode, RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster, temporaryFolder } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';

const HOST = '127.0.0.1';
const KB = 1024;
const MB = 1024 * KB;

type Via = 'TCP' | 'TLS' | 'a Unix socket';

interface Server {
  readonly admin: RespConnection;
  readonly port: number;
  readonly tlsPort: number;
  readonly path: string;
}

interface Client {
  readonly id: string;
  readonly socket: Socket;
  readonly connection: RespConnection;
  /** The socket beneath TLS, or the socket itself. */
  readonly plain: Socket;
}

const folder = temporaryFolder();
let files: CertificateFiles;
beforeAll(async () => {
  files = await certificates(folder.path, 'ours');
});
afterAll(folder.remove);

/** Returns the settings of the ports beside `port`, which Redis and RingKV share. */
async function otherPorts(): Promise<Record<string, string>> {
  const [tlsPort] = await freePorts(1);
  return {
    ...{ 'tls-port': String(tlsPort), 'tls-auth-clients': 'no', unixsocket: join(folder.path, `${tlsPort}`) },
    ...{ 'tls-ca-cert-file': files.ca, 'tls-cert-file': files.cert, 'tls-key-file': files.key },
  };
}

async function serverAt(port: number, others: Record<string, string>): Promise<Server> {
  const admin = await RespConnection.open(port);
  return { admin, port, tlsPort: Number(others['tls-port']), path: others['unixsocket'] };
}

async function startRedis(): Promise<[Server, RedisServer]> {
  const others = await otherPorts();
  const flags = Object.entries(others).flatMap(([name, value]) => [`--${name}`, value]);
  const redis = await RedisServer.start(...flags, '--enable-debug-command', 'yes');
  return [await serverAt(redis.port, others), redis];
}

/** Returns the only node, or a follower. */
async function startNodes(count: number): Promise<[Server, RingCluster]> {
  const others = await Promise.all(Array.from({ length: count }, otherPorts));
  const settings = { 'memory-limit': '512mb', 'enable-debug-command': 'yes' };
  const cluster = await RingCluster.start(count, settings, undefined, undefined, others);
  for (const node of cluster.nodes) await node.serves();
  const slots = await cluster.nodes[0].command('CLUSTER', 'SLOTS');
  const leaderPort = Number(/127\.0\.0\.1\r\n:(\d+)/.exec(slots)![1]);
  const index = cluster.nodes.findIndex(({ port }) => count === 1 || port !== leaderPort);
  return [await serverAt(cluster.nodes[index].port, others[index]), cluster];
}

async function open({ port, tlsPort, path }: Server, via: Via = 'TCP'): Promise<Client> {
  const address = via === 'a Unix socket' ? { path } : { host: HOST, port: via === 'TLS' ? tlsPort : port };
  const plain = connect({ ...address, allowHalfOpen: true }).on('error', () => {});
  const socket =
    via === 'TLS' ? connectTls({ socket: plain, host: HOST, ca: readFileSync(files.ca) }) : plain;
  const connection = new RespConnection(socket);
  return { id: (await connection.command('CLIENT', 'ID')).slice(1, -2), socket, connection, plain };
}

const WRITE = encode(['SET', 'filler', 'v'.repeat(10 * KB)]) + encode(['INCR', 'applied']);
const writesOf = (bytes: number): number => Math.ceil(bytes / WRITE.length);
const pipelineOf = (bytes: number): string => WRITE.repeat(writesOf(bytes));

/** Resolves once the kernel has taken the bytes. */
function send({ socket }: Client, bytes: string): Promise<unknown> {
  return new Promise((sent) => socket.write(bytes, sent));
}

const isForgotten = ({ admin }: Server, { id }: Client): Promise<string> =>
  becomes(admin, ['CLIENT', 'LIST', 'ID', id], /^\$0\r/);

async function block(server: Server, client: Client, ...command: string[]): Promise<void> {
  await server.admin.command('DEL', 'jobs', 'applied');
  client.connection.send(encode(command));
  await becomes(server.admin, ['CLIENT', 'LIST', 'ID', client.id], /flags=U?b/);
}

/** Returns the number of jobs after one push, and the number of the client's writes that were applied. */
async function afterPush({ admin }: Server): Promise<string[]> {
  await admin.command('RPUSH', 'jobs', 'job');
  return [await admin.command('LLEN', 'jobs'), await admin.command('GET', 'applied')];
}

const NOTHING_TAKEN = [':1\r\n', '$-1\r\n'];

const ENDINGS = {
  reset: ({ plain }: Client) => plain.resetAndDestroy(),
  closed: ({ socket }: Client) => socket.destroy(),
  'half-closed': ({ socket }: Client) => socket.end(),
};

const WAYS = [
  ['reset', 'TCP'],
  ['closed', 'TCP'],
  ['half-closed', 'TCP'],
  ['reset', 'TLS'],
  ['closed', 'TLS'],
  ['closed', 'a Unix socket'],
] as const;

describe.each([
  ['Redis', startRedis],
  ['one node', () => startNodes(1)],
  ['a follower', () => startNodes(3)],
] as const)('%s', (name, start) => {
  let server: Server;
  beforeAll(async () => {
    const [started, running] = await start();
    server = started;
    return () => running.stop();
  });

  describe.each(WAYS)('forgets a client that has %s %s', (ending, via) => {
    async function leave(client: Client, bytes: number): Promise<void> {
      await send(client, pipelineOf(bytes));
      ENDINGS[ending](client);
      await isForgotten(server, client);
      client.socket.destroy();
    }

    it.each([100 * KB, 300 * KB, 6 * MB])('with %i bytes behind BLPOP', async (bytes) => {
      const client = await open(server, via);
      await block(server, client, 'BLPOP', 'jobs', '0');
      await leave(client, bytes);
      expect(await afterPush(server)).toEqual(NOTHING_TAKEN);
    });

    it.each([300 * KB, 6 * MB])('with %i bytes under CLIENT PAUSE', async (bytes) => {
      const client = await open(server, via);
      await server.admin.command('DEL', 'jobs', 'applied');
      await server.admin.command('CLIENT', 'PAUSE', '600000', 'WRITE');
      await leave(client, bytes).finally(() => server.admin.command('CLIENT', 'UNPAUSE'));
      expect(await afterPush(server)).toEqual(NOTHING_TAKEN);
    });
  });

  it('forgets a client that has closed behind a WAIT', async () => {
    const client = await open(server);
    await block(server, client, 'WAIT', '5', '600000');
    await send(client, pipelineOf(300 * KB));
    client.socket.destroy();
    await isForgotten(server, client);
    expect(await afterPush(server)).toEqual(NOTHING_TAKEN);
  });

  it.each(['reset', 'closed'] as const)(
    'forgets a client that read no replies, and has %s',
    async (ending) => {
      const client = await open(server);
      await server.admin.command('DEL', 'jobs', 'applied');
      await server.admin.command('SET', 'long', 'v'.repeat(100 * KB));
      client.socket.pause();
      client.connection.send(`${'GET long\r\n'.repeat(200)}BLPOP jobs 0\r\n${pipelineOf(300 * KB)}`);
      await becomes(server.admin, ['CLIENT', 'LIST', 'ID', client.id], /omem=\d{7}/);
      ENDINGS[ending](client);
      await isForgotten(server, client);
      expect(await afterPush(server)).toEqual(NOTHING_TAKEN);
    },
  );

  it('runs the whole pipeline of a client that closes while the server is held up', async () => {
    await server.admin.command('DEL', 'applied');
    const clients = await Promise.all([open(server), open(server, 'a Unix socket')]);
    const slept = server.admin.command('DEBUG', 'SLEEP', '0.3');
    for (const client of clients)
      void send(client, `CLIENT REPLY OFF\r\n${pipelineOf(150 * KB)}`).then(() => client.socket.destroy());
    await slept;
    await becomes(server.admin, ['GET', 'applied'], new RegExp(`\n${2 * writesOf(150 * KB)}\r`));
  });

  if (name === 'Redis') return;

  // At this memory limit, all connections together may hold 21.3 MB.
  describe('at the limit of what it reads ahead', () => {
    const backlog = (): Promise<number> => server.admin.figure('ledger_backlog_bytes', 'memory');
    const limitCloses = (): Promise<number> =>
      server.admin.figure('client_query_buffer_limit_disconnections', 'stats');

    async function blockedWith(bytes: number, key = 'jobs'): Promise<Client> {
      const client = await open(server);
      await block(server, client, 'BLPOP', key, '0');
      await send(client, pipelineOf(bytes));
      return client;
    }

    it('disconnects a client whose close would stay hidden, and pops nothing for it', async () => {
      const before = await limitCloses();
      const client = await open(server);
      await block(server, client, 'BLPOP', 'jobs', '0');
      client.socket.end(pipelineOf(40 * MB));
      await isForgotten(server, client);
      expect(await afterPush(server)).toEqual(NOTHING_TAKEN);
      expect([await limitCloses(), await backlog()]).toEqual([before + 1, 0]);
      client.socket.destroy();
    });

    const script = `EVAL "return redis.call('LPOP', KEYS[1])" 1 jobs`;
    it.each(['LPOP jobs', 'MULTI\r\nLPOP jobs\r\nEXEC', script, `MULTI\r\n${script}\r\nEXEC`])(
      'does the same behind a paused %j',
      async (pop) => {
        const client = await open(server);
        await server.admin.command('DEL', 'jobs', 'applied');
        await server.admin.command('RPUSH', 'jobs', 'job');
        await server.admin.command('CLIENT', 'PAUSE', '600000', 'WRITE');
        client.socket.end(`${pop}\r\n${pipelineOf(40 * MB)}`);
        await isForgotten(server, client).finally(() => server.admin.command('CLIENT', 'UNPAUSE'));
        expect(await afterPush(server)).toEqual([':2\r\n', '$-1\r\n']);
        client.socket.destroy();
      },
    );

    it.each(['WAIT', 'CLIENT PAUSE'])(
      'stops reading behind %s, and serves the whole pipeline',
      async (cause) => {
        const before = await limitCloses();
        const client = await open(server);
        await server.admin.command('DEL', 'applied');
        if (cause === 'WAIT') await block(server, client, 'WAIT', '5', '600000');
        else await server.admin.command('CLIENT', 'PAUSE', '600000', 'WRITE');
        client.connection.send(pipelineOf(30 * MB));
        try {
          await settles(backlog, (bytes) => bytes > 10.6 * MB);
          await sleep(300);
          expect(await backlog()).toBeLessThan(11 * MB);
        } finally {
          await server.admin.command('CLIENT', 'UNPAUSE');
          await server.admin.command('CLIENT', 'UNBLOCK', client.id);
        }
        if (cause === 'WAIT') expect(await client.connection.next()).toMatch(/^:\d/);
        for (let i = 1; i <= writesOf(30 * MB); i++)
          expect((await client.connection.next()) + (await client.connection.next())).toBe(
            `+OK\r\n:${i}\r\n`,
          );
        expect([await limitCloses(), await backlog()]).toEqual([before, 0]);
        client.socket.destroy();
      },
    );

    it('disconnects the client that holds most, and serves the other in order', async () => {
      const greedy = await blockedWith(18 * MB, 'other jobs');
      await settles(backlog, (bytes) => bytes > 17.5 * MB);
      const client = await blockedWith(6 * MB);
      await isForgotten(server, greedy);
      greedy.socket.destroy();

      await server.admin.command('RPUSH', 'jobs', 'job');
      expect(await client.connection.next()).toContain('job\r\n');
      client.socket.end();
      for (let i = 1; i <= writesOf(6 * MB); i++)
        expect((await client.connection.next()) + (await client.connection.next())).toBe(`+OK\r\n:${i}\r\n`);
      await isForgotten(server, client);
      expect(await backlog()).toBe(0);
    });
  });
});
