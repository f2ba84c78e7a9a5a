// @module-tag redis
// These tests need no container engine. They follow the Dockerfile in a temporary folder.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { separateCertificates } from '../harness/certificates.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { temporaryFolder } from '../harness/servers.js';

const DOCKERFILE = readFileSync('Dockerfile', 'utf8').replaceAll('\\\n', '');
const COPIED = [...DOCKERFILE.matchAll(/^COPY (?!--from)(.+) \S+$/gm)].flatMap(([, all]) => all.split(' '));
const [ENTRYPOINT, CMD, HEALTHCHECK] = ['ENTRYPOINT', 'CMD', 'HEALTHCHECK'].map((name): string[] =>
  JSON.parse(new RegExp(`^${name} .*(\\[.*)`, 'm').exec(DOCKERFILE)![1]),
);
const LISTENS = /listening on/;

describe('the container image', () => {
  const root = temporaryFolder();
  const [app, bin] = ['app', 'bin'].map((name) => join(root.path, name));
  const folder = (): string => mkdtempSync(join(root.path, 'f'));
  afterAll(root.remove);
  beforeAll(() => {
    const filter = (path: string): boolean => !/\.test(-support)?\.ts$/.test(path);
    for (const source of COPIED) cpSync(source, join(app, source), { recursive: true, filter });
    symlinkSync(resolve('node_modules'), join(app, 'node_modules'));
    // The Lua binary takes seconds to build, and is up to date.
    for (const path of ['dist/lua', 'dist/.lua-stamp']) cpSync(path, join(app, path), { recursive: true });
    execFileSync(process.execPath, ['build/build.js'], { cwd: app });
    mkdirSync(bin);
    symlinkSync(process.execPath, join(bin, 'node'));
    const links = /^RUN (chmod .*)/m.exec(DOCKERFILE)![1];
    execFileSync('sh', ['-c', links.replaceAll('/app', app).replaceAll('/usr/local/bin', bin)], { cwd: app });
  });

  /** A container with its own volume, and a free port in place of 6379. `port` is another free one. */
  async function container() {
    const [usual, port] = (await freePorts(2)).map(String);
    const env = { PATH: `${bin}:${process.env['PATH']}`, RINGKV_PORT: usual, RINGKV_DIR: folder() };
    const exec = (...[program, ...args]: string[]): TestProcess => {
      const started = new TestProcess(program, args, env, app);
      onTestFinished(async () => void (await started.stop('SIGKILL')));
      return started;
    };
    const run = (...command: string[]): TestProcess => exec(...ENTRYPOINT, ...command);
    return { usual, port, exec, run, health: () => exec(...HEALTHCHECK).ended() };
  }

  it('copies only what .dockerignore lets through', () => {
    const allowed = readFileSync('.dockerignore', 'utf8').split('\n');
    expect(COPIED.filter((source) => !allowed.includes(`!${source.split('/')[0]}`))).toEqual([]);
  });

  it('hands every command of ringkv to it, and runs other programs', async () => {
    const { run, usual } = await container();
    const help = run('--help');
    await help.ended();
    const names = help.output.match(/(?<=^ {2})[a-z]\S+/gm)!;
    const PATH = folder();
    writeFileSync(join(PATH, 'ringkv'), '#!/bin/sh\necho "$@"', { mode: 0o755 });
    for (const name of [...names, '/etc/redis.conf', '/usr/bin/redis-server'])
      expect(String(execFileSync(join(bin, ENTRYPOINT[0]), [name], { env: { PATH } }))).toBe(`${name}\n`);
    await run(...CMD).says(LISTENS);
    const ping = run('sh', '-c', `redis-cli -p ${usual} ping`);
    expect([await ping.ended(), ping.output]).toEqual([0, 'PONG\n']);
  });

  it.each([
    ['valkey-server --port PORT --requirepass secret'.split(' ')],
    ['--port 0 --unixsocket kv.sock'.split(' ')],
    [['sh', '-c', 'exec redis-server --port PORT --bind 127.0.0.2 --dir $RINGKV_DIR/inner']],
  ])('is healthy for as long as it runs %j', async (command) => {
    const { run, port, health } = await container();
    const node = run(...command.map((word) => word.replace('PORT', port)));
    await node.says(LISTENS);
    expect([await health(), await node.stop(), await health()]).toEqual([0, 0, 1]);
  });

  it('is healthy with TLS from a config file, also after CONFIG SET has named other files', async () => {
    const { run, exec, usual, health } = await container();
    const [files, config] = [separateCertificates(folder()), join(folder(), 'redis.conf')];
    const lines = Object.entries({ ...files, port: 0, 'tls-port': usual }).map((pair) => pair.join(' '));
    writeFileSync(config, lines.join('\n'));
    await run(config).says(LISTENS);
    expect([await health(), await exec('ringkv', 'status').ended()]).toEqual([0, 0]);
    const key = join(folder(), 'key');
    renameSync(files['tls-client-key-file'], key);
    const login = `-p ${usual} --tls --insecure --cert ${files['tls-client-cert-file']} --key ${key}`;
    await exec('redis-cli', ...login.split(' '), 'config', 'set', 'tls-client-key-file', key).ended();
    expect(await health()).toBe(0);
  });

  it('checks its first node, unless a command names another', async () => {
    const { run, exec, port, health } = await container();
    await run(...CMD).says(LISTENS);
    const second = exec('redis-server', '--port', port, '--dir', folder());
    await second.says(LISTENS);
    await second.stop();
    expect(await health()).toBe(0);
    expect(await exec(...HEALTHCHECK, '--port', port).ended()).toBe(1);
    expect(await exec('env', `RINGKV_PORT=${port}`, ...HEALTHCHECK).ended()).toBe(1);
  });
});
