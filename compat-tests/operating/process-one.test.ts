import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { TestProcess } from '../harness/process.js';
import { DIST_MAIN, temporaryFolder } from '../harness/servers.js';

const UNSHARE = ['unshare', '--map-root-user', '--pid', '--fork', '--kill-child'];
const hasNamespaces = spawnSync(UNSHARE[0], [...UNSHARE.slice(1), 'true']).status === 0;
const built = (path: string): string => JSON.stringify(resolve('dist', path));

/** The code of each fault, and the last words of the node that meets it. */
const FAULTS: readonly (readonly [name: string, code: string, lastWords: RegExp])[] = [
  ['a damaged database', "health.lostSome({ bytes: 1, reason: 'a test' })", /the node exits: start it again/],
  ['an uncaught error', "throw new Error('a bug')", /"message":"a bug".*internal error/],
  ['a failed assertion', "try { assert(false, 'a rule') } catch {}", /an invariant is broken: a rule/],
  ['a rejection', "Promise.reject(new Error('a bug'))", /"message":"a bug".*internal error/],
  ['an error, without execve', "process.execve = undefined; throw new Error('a bug')", /internal error/],
  [
    'an exit while RocksDB hangs',
    `new RocksThread(new URL('data:text/javascript,'), 100).call(1, { op: 'open' }, null);
     console.log('exiting');
     process.exit(1)`,
    /exiting/,
  ],
];

/** A module that blocks a thread for ever, and then runs `code` inside the started node. */
const faultModule = (code: string): string => `
  import { execFileSync } from 'node:child_process';
  import { open } from 'node:fs';
  import ${built('compat-tests/suites/unbundled.js')};
  import { DiskHealth } from ${built('server/process/disk-health.js')};
  import { RocksThread } from ${built('storage/engine/rocks-thread.js')};
  import { assert } from ${built('storage/invariants.js')};
  execFileSync('mkfifo', ['pipe']);
  open('pipe', () => {});
  DiskHealth.prototype.check = function () {
    const health = this;
    setImmediate(() => { ${code} });
  };`;

describe.each([
  ['an ordinary process', []],
  ['process 1 of a container', UNSHARE],
])('a node with a stuck thread, as %s,', (_, before) => {
  const isOrdinary = before.length === 0;
  for (const [name, code, lastWords] of FAULTS) {
    // Process 1 is the harder case. Where it can be tested, one fault stands for the ordinary process.
    const tags = isOrdinary && hasNamespaces && name !== 'an uncaught error' ? ['long'] : [];
    it.runIf(isOrdinary || hasNamespaces)(`ends after ${name}`, { tags }, async () => {
      const { path, remove } = temporaryFolder();
      writeFileSync(join(path, 'fault.mjs'), faultModule(code));
      const [program, ...args] = [...before, process.execPath, '--import', './fault.mjs', DIST_MAIN];
      const node = new TestProcess(program, [...args, 'server', '--port', '0'], {}, path);
      onTestFinished(() => node.stop('SIGKILL').then(remove));
      await expect.poll(() => node.running).toBe(false);
      // A supervisor restarts the node after these.
      expect([1, null]).toContain(await node.ended());
      expect(node.output).toMatch(lastWords);
    });
  }
});

it('a crash of the bundled server names the lines of the sources', async () => {
  const { path, remove } = temporaryFolder();
  const fault = `process.on('SIGWINCH', () => { process.cpuUsage = () => { throw new Error('a bug'); }; });`;
  writeFileSync(join(path, 'fault.mjs'), fault);
  const args = ['--import', './fault.mjs', DIST_MAIN, 'server', '--port', '0'];
  const node = new TestProcess(process.execPath, args, {}, path);
  onTestFinished(() => node.stop('SIGKILL').then(remove));
  await node.says(/listening on/);
  process.kill(node.pid, 'SIGWINCH');
  await node.ended();
  const [, source, line] = /((?:server|cluster)\/\S+\.ts):(\d+)/.exec(node.output)!;
  expect(readFileSync(source, 'utf8').split('\n')[Number(line) - 1]).toContain('cpuUsage(');
  expect(node.output).not.toContain('dist/bundle');
});
