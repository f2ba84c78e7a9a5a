// @module-tag redis
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseLine, printLine } from '../server/config/config-line.js';
import { Settings } from '../server/config/settings.js';
import { takeRedisFlags } from '../server/process/redis-flags.js';
import { freePorts } from './harness/ports.js';
import { TestProcess } from './harness/process.js';
import { temporaryFolder } from './harness/servers.js';

/** As they may stand in a config file, for settings that Redis keeps without looking into them. */
const QUOTED: Readonly<Record<string, string>> = {
  masteruser: '"a\\"b"',
  masterauth: "'x y'",
  'syslog-ident': '\\x41',
  'tls-cert-file': '"\\x41\\x0a\\q\\\\"',
  'tls-key-file': "'it\\'s \\x41'",
  'tls-client-cert-file': '"it\'s"',
  'tls-client-key-file': 'C:\\data',
  'tls-dh-params-file': '"C:\\data"',
  'tls-ca-cert-file': '""',
};

describe('a config file of Redis', () => {
  const folder = temporaryFolder();
  const file = join(folder.path, 'redis.conf');
  let port: number;
  let server: TestProcess;
  let redis: Redis;
  beforeAll(async () => {
    [port] = await freePorts(1);
    const lines = Object.entries(QUOTED).map(([name, value]) => `${name} ${value}`);
    // 192.0.2.1 is nobody's.
    lines.push(`port ${port}`, 'bind 127.0.0.1 -192.0.2.1', `dir ${folder.path}`, 'save ""');
    writeFileSync(file, lines.join('\n'));
    server = new TestProcess('redis-server', [file]);
    await server.says(/Ready to accept connections/);
    redis = new Redis({ port, host: '127.0.0.1' });
  });
  afterAll(async () => {
    redis.disconnect();
    await server.stop('SIGKILL');
    folder.remove();
  });

  it('has its quotes and escapes read as Redis reads them', async () => {
    for (const [name, value] of Object.entries(QUOTED)) {
      const [, theirs] = (await redis.config('GET', name)) as string[];
      expect(parseLine(`${name} ${value}`, '')?.words).toEqual([theirs]);
    }
    const wrong = join(folder.path, 'wrong.conf');
    for (const value of ['"a', 'a"', "it's", '"a"b']) {
      writeFileSync(wrong, `masterauth ${value}`);
      expect(spawnSync('redis-server', [wrong]).stderr.toString()).toContain('Unbalanced quotes');
      expect(() => parseLine(`masterauth ${value}`, 'line 1')).toThrow('the quotes do not balance');
    }
  });

  it('may have every setting of this Redis, with its default', async () => {
    const flat = (await redis.config('GET', '*')) as string[];
    const all = flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : []));
    expect(all.length).toBeGreaterThan(150);
    const config = join(folder.path, 'all.conf');
    writeFileSync(config, all.map(([name, value]) => printLine(name, value.split(' '))).join('\n'));
    const { values, notes } = Settings.load({ flags: { config }, env: {} });
    expect(values).toMatchObject({
      port,
      host: '127.0.0.1 -192.0.2.1',
      clientOutputBufferLimit: { normal: { hard: 0 } },
    });
    expect(notes.join()).toMatch(/without effect here: .*\bsave\b/);
  });

  it('starts a node as it starts Redis, also when Redis has written it', async () => {
    await redis.call('ACL', 'SETUSER', 'app', 'on', '>of app', '~*', '+@all');
    await redis.call('ACL', 'SETUSER', 'gone', 'off');
    await redis.config('SET', 'requirepass', 'a"b c');
    await redis.config('REWRITE');
    redis.disconnect();
    await server.stop();
    const flags = [
      'server',
      file,
      '--save',
      '60',
      '1',
      '--dir',
      join(folder.path, 'data'),
      '--lua-time-limit',
      '77',
    ];
    const node = new TestProcess(process.execPath, [resolve('dist/server/main.js'), ...flags]);
    try {
      await node.says(/listening on/);
      const app = new Redis({ port, host: '127.0.0.1', username: 'app', password: 'of app' });
      expect(await app.config('GET', 'busy-reply-threshold')).toEqual(['busy-reply-threshold', '77']);
      expect(await app.config('SET', 'requirepass', 'new')).toBe('OK');
      expect(await app.config('REWRITE')).toBe('OK');
      await app.quit();
      expect(readFileSync(file, 'utf8')).not.toContain('user default');
      const { values } = Settings.load({ flags: { config: file }, env: {} });
      expect(values).toMatchObject({ requirepass: 'new', user: [{ name: 'app' }, { name: 'gone' }] });
    } finally {
      await node.stop();
    }
  });
});

describe('the flags of redis-server', () => {
  const load = (line: string, own = {}, env = {}): Settings =>
    Settings.load({ flags: { ...takeRedisFlags(line.split(' ')).flags, ...own }, env });

  it('are told from ours, whose values may look like them', () => {
    const args = ['a.conf', '--save', '', '--requirepass', '--bind', '--rebuild', '--hz=5', '--sav', '1'];
    expect(takeRedisFlags(args)).toEqual({
      flags: { save: '', hz: '5' },
      rest: ['a.conf', '--requirepass', '--bind', '--rebuild', '--sav', '1'],
    });
  });

  it('mean what the lines of a file mean, and count more than the environment', () => {
    const line = '--bind 127.0.0.1 -::1 --loglevel warning --appendonly yes --save 60 1';
    const { values, notes } = load(line, {}, { RINGKV_HOST: '127.0.0.2' });
    expect(values).toMatchObject({ host: '127.0.0.1 -::1', logLevel: 'warn' });
    expect(notes).toEqual(['settings of Redis without effect here: appendonly, save']);
    const own = { port: '0', 'tls-cert-file': 'a.crt', 'tls-key-file': 'a.key', 'tls-auth-clients': 'no' };
    expect(load('--tls-port 6380', own).values).toMatchObject({ port: 6380, tls: 'yes' });
  });

  it('are all named where the data would fare otherwise', () => {
    expect(() => load('--replicaof primary 6379 --cluster-enabled yes')).toThrow(
      /the flag --replicaof cannot be had.*\n.*the flag --cluster-enabled cannot be had/,
    );
  });
});
