// @module-tag redis
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { Settings } from '../../server/settings/config/settings.js';
import { certificates, separateCertificates } from '../harness/certificates.js';
import { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, RedisServer, RingCluster, temporaryFolder } from '../harness/servers.js';

function folder(): string {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  return path;
}

function run(command: string, args: string[], env = {}): TestProcess {
  const started = new TestProcess(command, args, env);
  onTestFinished(async () => void (await started.stop('SIGKILL')));
  return started;
}

const ringkv = (args: string[], env = {}) => run(process.execPath, [MAIN, ...args], env);
const READY = /listening on.*|eady to accept connections/;

it('serves a Unix socket alone, from a new folder that holds its config, users and log', async () => {
  const dir = folder();
  const [path, config] = ['redis.socket', 'settings'].map((name) => join(dir, name));
  writeFileSync(join(dir, 'redis.log.1'), '');
  writeFileSync(join(dir, 'users'), 'user app on >pw ~* +@all\n');
  writeFileSync(config, `port 0\nunixsocket ${path}\nunixsocketperm 770\ndir ${dir}\naclfile ${dir}/users\n`);
  for (const [count, signal] of [
    [1, 'SIGKILL'],
    [2, 'SIGTERM'],
  ] as const) {
    const server = ringkv(['server', config]);
    expect((await server.says(READY))[0]).not.toContain('127.0.0.1');
    expect(statSync(path).mode & 0o777).toBe(0o770);
    const client = new RespConnection(connect({ path }));
    expect(await client.command('INCR', 'n')).toBe(`:${count}\r\n`);
    expect(await client.command('CLIENT', 'INFO')).toMatch(new RegExp(` addr=${path}:0 .*flags=U`));
    if (count === 1) {
      expect(await ringkv(['health', '--ready', '--host', path]).ended()).toBe(0);
      await ringkv(['server', config, '--dir', folder()]).says(/another server listens there/);
    }
    await server.stop(signal);
  }
  expect(existsSync(path)).toBe(false);
});

it('serves port and tls-port together, and trusts the hashed files of tls-ca-cert-dir', async () => {
  const dir = folder();
  const [ours, theirs] = await Promise.all(['ours', 'theirs'].map((name) => certificates(dir, name)));
  const trusted = join(dir, 'trusted');
  mkdirSync(trusted);
  copyFileSync(ours.ca, join(trusted, 'ours.pem'));
  execFileSync('openssl', ['rehash', trusted]);
  copyFileSync(theirs.ca, join(trusted, 'theirs.pem'));
  const [port, tlsPort] = await freePorts(2);
  const flags = `--port ${port} --tls-port ${tlsPort} --tls-cert-file ${ours.cert} --tls-key-file ${ours.key} --tls-ca-cert-dir ${trusted}`;
  await ringkv([...flags.split(' '), '--dir', folder()]).says(READY);
  const ping = ({ cert, key }: typeof ours) =>
    new RespConnection(
      connectTls({
        host: '127.0.0.1',
        port: tlsPort,
        ca: readFileSync(ours.ca),
        cert: readFileSync(cert),
        key: readFileSync(key),
      }),
    ).command('PING');
  expect([await ping(ours), await RespConnection.once(port, ['PING'])]).toEqual(['+PONG\r\n', '+PONG\r\n']);
  await expect(ping(theirs)).rejects.toThrow();
  await expect(RespConnection.once(tlsPort, ['PING'])).rejects.toThrow();
});

it('forms a cluster whose nodes call each other with tls-client-cert-file', async () => {
  const ring = await RingCluster.start(3, { ...separateCertificates(folder()), 'tls-cluster': 'yes' });
  onTestFinished(() => ring.stop());
  for (const node of ring.nodes) expect(await node.command('SET', 'k', 'v')).toBe('+OK\r\n');
});

it('finds includes, TLS files and the socket in dir, as Redis does', async () => {
  const [ours, theirs] = await Promise.all(
    [[process.execPath, MAIN, 'server'], ['redis-server']].map(async ([program, ...args]) => {
      const [dir, config, [port]] = [folder(), join(folder(), 'redis.conf'), await freePorts(1)];
      await certificates(dir, 'a');
      writeFileSync(join(dir, 'more'), 'unixsocket kv\ntls-key-file a-key.pem\ntls-ca-cert-file a-ca.pem\n');
      writeFileSync(
        config,
        `bind 127.0.0.1\nport 0\ntls-port ${port}\ntls-cert-file a-cert.pem\ndir ${dir}\ninclude more\n`,
      );
      await run(program, [...args, config]).says(READY);
      return new RespConnection(connect({ path: join(dir, 'kv') })).pipeline([
        ['CONFIG', 'SET', 'tls-cert-file', './a-cert.pem'],
        ...['unixsocket', 'tls-cert-file', 'tls-key-file'].map((name) => ['CONFIG', 'GET', name]),
      ]);
    }),
  );
  expect(ours).toEqual(theirs);
});

it('finds the module of a conflict policy in dir', async () => {
  const dir = folder();
  writeFileSync(join(dir, 'first.mjs'), 'export const merge = ([first]) => first;');
  await ringkv(['--port', '0', '--dir', dir, '--conflict-policy', '* module:first.mjs']).says(READY);
});

it('reads a command line as redis-server does', async () => {
  const flags =
    `--save --TIMEOUT 7 '--maxclients 99' '--dbfilename "a b.rdb"' --masterauth --odd --bind 127.0.0.1 -::1
    --client-output-buffer-limit normal 0 0 0 --client-output-buffer-limit pubsub 1mb 2mb 3 --appendfsync no --appendfsync always
    --user a on '>p' '~*' +get --user b off --rename-command KEYS '' --notify-keyspace-events '' -`.replaceAll(
      '\n',
      '',
    );
  const names =
    'save timeout maxclients dbfilename masterauth bind client-output-buffer-limit appendfsync slowlog-max-len';
  const lines = [
    ...names.split(' ').map((name) => `CONFIG GET ${name}`),
    'ACL USERS',
    'KEYS a',
    'AUTH a p',
    'GET k',
  ];
  const [ours, theirs] = await Promise.all(
    [`${process.execPath} ${MAIN} redis-server`, 'redis-server'].map(async (program) => {
      const [port] = await freePorts(1);
      await run('bash', [
        '-c',
        `exec ${program} --port ${port} --dir ${folder()} ${flags} <<< 'slowlog-max-len 5'`,
      ]).says(READY);
      return (await RespConnection.open(port)).pipeline(lines.map((line) => line.split(' ')));
    }),
  );
  expect(ours).toEqual(theirs);
});

it('takes REDIS_PASSWORD only where it would refuse to start without', async () => {
  const file = join(folder(), 'secret');
  writeFileSync(file, 'of the file\r\n');
  const password = (env: Record<string, string>) =>
    Settings.load({ flags: {}, env: { RINGKV_HOST: '0.0.0.0', REDIS_PASSWORD: 'given', ...env } }).values
      .requirepass;
  expect(password({})).toBe('given');
  expect(password({ REDIS_PASSWORD_FILE: file })).toBe('of the file');
  expect(password({ RINGKV_REQUIREPASS: 'own' })).toBe('own');
  expect([password({ RINGKV_HOST: '127.0.0.1' }), password({ RINGKV_PROTECTED_MODE: 'no' })]).toEqual([
    '',
    '',
  ]);
  expect(() => password({ REDIS_PASSWORD_FILE: `${file}.gone` })).toThrow(
    'REDIS_PASSWORD_FILE cannot be read',
  );
  const [port] = await freePorts(1);
  await ringkv(['--port', String(port), '--dir', folder()]).says(READY);
  const status = () => ringkv(['status', '--port', String(port)], { REDIS_PASSWORD_FILE: file }).ended();
  expect(await status()).toBe(0);
  await RespConnection.once(port, ['CONFIG', 'SET', 'requirepass', 'of the file']);
  expect(await status()).toBe(0);
});

async function expectAllDatabases(count: number): Promise<void> {
  const [ring, redis] = await Promise.all([
    RingCluster.start(count, { databases: '255' }),
    RedisServer.start('--databases', '255'),
  ]);
  onTestFinished(async () => void (await Promise.all([ring.stop(), redis.stop()])));
  const same = async (lines: string) => {
    const commands = lines.split(/;\s*/).map((line) => line.split(' '));
    const [ours, theirs] = await Promise.all(
      [ring.nodes[0], redis].map(async (one) => (await one.connect()).pipeline(commands)),
    );
    expect(ours).toEqual(theirs);
  };
  const inEach = (lines: string) =>
    same([0, 15, 16, 17, 128, 254].map((db) => `SELECT ${db};${lines.replace('$', String(db))}`).join(';'));
  await inEach('KEYS *;SET k $');
  await same(
    `SELECT 255;SELECT 16;FLUSHDB;SELECT 254;MOVE k 16;RPUSH k a;COPY k k DB 255;SELECT 17;COPY k k DB 128 REPLACE
${count === 1 ? ';SWAPDB 15 16' : ''}`.replace('\n', ''),
  );
  const read = 'DBSIZE;KEYS *;GET k';
  await Promise.all(ring.nodes.map((node) => node.process.stop()));
  await ring.startAll();
  await inEach(read);
  const [file, at] = [join(folder(), 'all.rdb'), ['--port', String(ring.nodes[0].port)]];
  expect(await ringkv(['backup', file, ...at]).ended()).toBe(0);
  await ring.nodes[0].command('FLUSHALL');
  expect(await ring.nodes[0].command('INFO', 'keyspace')).not.toContain('keys=');
  expect(await ringkv(['restore', file, ...at]).ended()).toBe(0);
  await inEach(read);
}

it('has 255 databases on one node, also after a restart and in a backup', { tags: ['long'] }, () =>
  expectAllDatabases(1),
);

it('has 255 databases on three nodes, also after a restart and in a backup', () => expectAllDatabases(3));
