import { spawnSync } from 'node:child_process';
import { cpSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { getMany, write } from '../../storage/engine/engine.test-support.js';
import { DiskEngine } from '../../storage/engine/engine-disk.js';
import { RocksEngine } from '../../storage/engine/engine-rocksdb.js';
import { leaderOf } from '../harness/cluster-sight.js';
import { RespConnection } from '../harness/connection.js';
import { CLUSTERS, startAs } from '../harness/layouts.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { RingNode, temporaryFolder } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

/** Longer than the disk is large, all in all. */
const MAX_WRITES = 6000;

const folder = temporaryFolder();
const mounted = mount('size=24m');
let node: RingNode;

/** A small disk of the test's own: only root may mount. */
function mount(options: string): boolean {
  return spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', folder.path]).status === 0;
}

function remount(size: string): void {
  expect(mount(`remount,${size}`)).toBe(true);
}

afterAll(async () => {
  await node?.process?.stop('SIGKILL');
  if (mounted) spawnSync('umount', [folder.path]);
  folder.remove();
});

function valueFor(i: number): string {
  // Does not compress, or the disk would never be full.
  let text = `${i}:`;
  for (let x = i + 1; text.length < 8000;) {
    x = (Math.imul(x, 1103515245) + 12345) >>> 0;
    text += String.fromCharCode(x >>> 24);
  }
  return text;
}

interface Filled {
  readonly kept: readonly number[];
  readonly refused: readonly number[];
  readonly errors: ReadonlySet<string>;
}

/**
 * Writes until nothing is taken any more; what was acknowledged, what was not, and what was said instead of
 * OK.
 */
async function fill(connection: RespConnection, from = 0, most = MAX_WRITES): Promise<Filled> {
  const kept: number[] = [];
  const refused: number[] = [];
  const errors = new Set<string>();
  for (let i = from; i < from + most && errors.size === 0; i += 20) {
    const numbers = Array.from({ length: 20 }, (_, at) => i + at);
    const replies = await connection.pipeline(numbers.map((n) => ['SET', `disk:${n}`, valueFor(n)]));
    replies.forEach((reply, at) => {
      if (reply === '+OK\r\n') kept.push(numbers[at]);
      else {
        refused.push(numbers[at]);
        errors.add(reply);
      }
    });
  }
  return { kept, refused, errors };
}

async function expectKept(connection: RespConnection, { kept }: Filled): Promise<void> {
  for (const i of kept) {
    const value = valueFor(i);
    const reply = await connection.command('GET', `disk:${i}`);
    if (reply !== `$${value.length}\r\n${value}\r\n`)
      throw new Error(`disk:${i} reads ${reply.slice(0, 40)}`);
  }
}

it('a log that goes to a full disk does not keep a node from serving, or from stopping', async () => {
  const [port] = await freePorts(1);
  const dir = join(folder.path, 'logged');
  const run = `exec "$0" "$@" > /dev/full`;
  const args = [
    process.execPath,
    resolve('dist/server/main.js'),
    'server',
    '--port',
    String(port),
    '--dir',
    dir,
  ];
  const logged = new TestProcess('sh', ['-c', run, ...args]);
  const connection = await vi.waitFor(() => RespConnection.open(port), { timeout: 10_000 });
  expect(await connection.command('PING')).toBe('+PONG\r\n');
  connection.close();
  expect(await logged.stop()).toBe(0);
  rmSync(dir, { recursive: true });
});

const note = mounted ? '' : ' (skipped: this user may not mount a tmpfs)';

/**
 * By then RocksDB, which had no room for a table, waits to try again: closed meanwhile, it would wait for
 * ever.
 */
const RECOVERS_AFTER_MS = 2000;

describe.skipIf(!mounted)(`a database on a full disk${note}`, () => {
  const rest = join(folder.path, 'rest');
  const options = { blockCacheBytes: 1 << 20, memtableBytes: 4 << 20 };
  const path = join(folder.path, 'db');
  afterEach(() => rmSync(path, { recursive: true }));

  it('takes writes when there is room again, but is not opened anew while it recovers by itself', async () => {
    const engine = new RocksEngine(path, options);
    await engine.open();
    spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=1M', 'count=18']);
    const writeUntilFull = async (): Promise<void> => {
      for (let i = 0; ; i++) {
        await write(engine, [[`key ${i}`, valueFor(i).repeat(6)]]);
        // The table is to be what there is no room for, not the log.
        await setTimeout(10);
      }
    };
    await expect(writeUntilFull()).rejects.toThrow(/\.sst: No space left on device/);
    await setTimeout(RECOVERS_AFTER_MS);
    rmSync(rest);
    const again = (): Promise<void> => write(engine, [['again', 'yes']]);
    await vi.waitFor(again, { timeout: 15_000 });
    await engine.close();
  });

  it('does not report a write that was torn by the full disk as data loss', async () => {
    const lostSome = vi.fn();
    const engine = new RocksEngine(path, options, { failed: () => {}, lostSome, closing: () => () => {} });
    await engine.open();
    await write(engine, [['a', 'acknowledged']]);
    spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=4k']);
    const writeUntilFull = async (): Promise<void> => {
      for (let i = 0; ; i++) await write(engine, [[`key ${i}`, valueFor(i)]]);
    };
    await expect(writeUntilFull()).rejects.toThrow(/\.log: No space left on device/);
    rmSync(rest);
    await vi.waitFor(() => write(engine, [['c', 'taken']]), { timeout: 15_000 });
    expect(await getMany(engine, 'a', 'c')).toEqual(['acknowledged', 'taken']);
    await engine.close();
    expect(lostSome).not.toHaveBeenCalled();
  });

  it('has what it acknowledged, and nothing of what it refused', async () => {
    const engine = new DiskEngine(path, options);
    await engine.open();
    await write(engine, [['a', 'acknowledged']]);
    spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=4k']);
    await expect(write(engine, [['b', 'x'.repeat(100_000)]])).rejects.toThrow('No space left on device');
    expect(await getMany(engine, 'a', 'b')).toEqual(['acknowledged', undefined]);
    rmSync(rest);
    await vi.waitFor(() => write(engine, [['c', 'taken']]), { timeout: 15_000 });
    await engine.close();
    const again = new DiskEngine(path, options);
    await again.open();
    expect(await getMany(again, 'a', 'b', 'c')).toEqual(['acknowledged', undefined, 'taken']);
    await again.close();
  });
});

describe.skipIf(!mounted)(`a full disk without a reserve${note}`, () => {
  let filled: Filled;
  let refusedKey: string;

  it('makes writes fail with a clear error, and reads go on', async () => {
    const [port] = await freePorts(1);
    node = new RingNode(port, join(folder.path, 'data'), { 'cache-size': '1mb', 'disk-reserve': '0' });
    await node.start();
    const connection = await node.connect();
    filled = await fill(connection);
    expect(filled.kept.length).toBeGreaterThan(1000);
    for (const error of filled.errors)
      expect(error).toMatch(/^-MISCONF .*No space left on device; the write (may have been|was not) applied/);
    // RocksDB may delete a file after the first refusal, and so make room again.
    let again = '+OK\r\n';
    for (let i = 0; i < 10 && again === '+OK\r\n'; i++) {
      spawnSync('dd', ['if=/dev/zero', `of=${join(folder.path, 'rest')}`, 'bs=4k']);
      refusedKey = `one more ${i}`;
      again = await connection.command('SET', refusedKey, 'x'.repeat(100_000));
    }
    expect(again).toMatch(/^-MISCONF .*No space left on device/);
    expect(await connection.command('GET', refusedKey)).toBe('$-1\r\n');
    expect(await connection.command('PING')).toBe('+PONG\r\n');
    await expectKept(connection, filled);
    connection.close();
  });

  it('loses nothing that was acknowledged over a kill, a start that fails and a restart with more room', async () => {
    await node.process.stop('SIGKILL');
    const rest = join(folder.path, 'rest');
    expect(spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=1k']).status).toBe(1);
    await expect(node.start()).rejects.toThrow(/disk is full|No space left/);
    expect(await node.process.ended()).toBe(1);
    expect(node.process.output.trim().split('\n')).toHaveLength(1);
    rmSync(rest);
    remount('size=64m');
    await node.start();
    const connection = await node.connect();
    await expectKept(connection, filled);
    expect(await connection.command('GET', refusedKey)).toBe('$-1\r\n');
    expect(await connection.command('SET', refusedKey, 'now')).toBe('+OK\r\n');
    connection.close();
    expect(await node.process.stop()).toBe(0);
  });

  it('takes writes again when there is room again, without a restart', async () => {
    remount('size=40m');
    await node.start();
    const connection = await node.connect();
    const rest = join(folder.path, 'rest');
    spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=64k']);
    const second = await fill(connection, 10_000);
    expect(second.refused.length).toBeGreaterThan(0);
    rmSync(rest);
    remount('size=90m');
    const replies: string[] = [];
    const deadline = Date.now() + 5000;
    do replies.push(await connection.command('SET', 'disk:again', 'yes'));
    while (replies.at(-1) !== '+OK\r\n' && Date.now() < deadline);
    expect(replies.at(-1)).toBe('+OK\r\n');
    const third = await fill(connection, 20_000, 200);
    expect(third.refused).toEqual([]);
    await node.process.stop('SIGKILL');
    await node.start();
    const after = await node.connect();
    for (const each of [filled, second, third]) await expectKept(after, each);
    expect(await after.command('GET', 'disk:again')).toBe('$3\r\nyes\r\n');
  });
});

describe.skipIf(!mounted).each(CLUSTERS)(`a disk of %s that stays full${note}`, (layout) => {
  /** A node tries its disk again several times in this period. */
  const FULL_MS = 10_000;
  const tags = layout === 'three nodes' ? [] : ['long'];

  it('costs no client of any node a command', { tags }, async () => {
    const ring = await startAs(layout);
    const full = layout === 'three nodes' ? await leaderOf(ring.nodes) : ring.nodes[0];
    const small = join(folder.path, 'member');
    const rest = join(folder.path, 'rest');
    onTestFinished(async () => {
      await ring.stop();
      for (const path of [small, rest]) rmSync(path, { recursive: true, force: true });
    });
    await full.process.stop();
    cpSync(full.dir, small, { recursive: true });
    rmSync(full.dir, { recursive: true });
    symlinkSync(small, full.dir);
    await full.start();
    await full.serves();
    spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=4k']);
    const errors = new Set<string>();
    let isOver = false;
    const clients = [full, full, ...ring.nodes].map(async (one, client) => {
      const connection = await one.connect();
      for (let i = 0; !isOver; i++) {
        const key = `${client}:${i % 5}`;
        for (const argv of [
          ['SET', key, valueFor(i)],
          ['SETNX', key, 'v'],
          ['GET', key],
          ['INCR', 'count'],
          ['PERSIST', key],
        ]) {
          const reply = await connection.command(...argv);
          if (reply.startsWith('-')) errors.add(`${argv[0]}: ${reply}`);
        }
        await setTimeout(20);
      }
      connection.close();
    });
    // The node compacts when its disk is full, and its few keys may fit into what that frees.
    await until(() => {
      spawnSync('dd', ['if=/dev/zero', `of=${rest}`, 'bs=4k', 'oflag=append', 'conv=notrunc']);
      return full.process.output.includes('the disk refuses writes');
    });
    await setTimeout(FULL_MS);
    isOver = true;
    await Promise.all(clients);
    expect([...errors]).toEqual([]);
  });
});
