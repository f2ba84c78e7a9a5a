// A RingKV follows a RingKV: docs/second-site.md.

import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Balancer } from '../harness/balancer.js';
import { hasSuccessors, leaderFirst } from '../harness/cluster-sight.js';
import { Move } from '../harness/move.js';
import { RingCluster, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

const SLOW = { timeout: 180_000 };
const LONG = { ...SLOW, tags: ['long'] };

let standby: RingCluster;
let site: RingNode;
beforeAll(async () => {
  standby = await RingCluster.start(1);
  [site] = standby.nodes;
});
afterAll(() => standby?.stop());
afterEach(() => send(site, 'KV.FOLLOW END', 'FLUSHALL', 'FUNCTION FLUSH'));

function stopped<Running extends { stop(): Promise<unknown> }>(running: Running): Running {
  onTestFinished(async () => void (await running.stop()));
  return running;
}

/** Fails at any error reply. */
async function send(node: RingNode, ...commands: (string | string[])[]): Promise<string[]> {
  const link = await node.connect();
  const replies = await link.pipeline(commands.map((one) => (Array.isArray(one) ? one : one.split(' '))));
  link.close();
  expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
  return replies;
}

const writesOf = (name: string) => [
  `FT.CREATE ${name} ON JSON PREFIX 1 ${name}: SCHEMA $.n AS n NUMERIC`,
  `FT.ALIASADD ${name}-alias ${name}`,
  `JSON.SET ${name}:1 $ {"n":1}`,
  `JSON.NUMINCRBY ${name}:1 $.n 6`,
  `BF.ADD filter ${name}`,
  `XGROUP CREATE events ${name} 0 MKSTREAM`,
  `XADD events * from ${name}`,
  `XREADGROUP GROUP ${name} reader STREAMS events >`,
  ['FUNCTION', 'LOAD', `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`],
  'SELECT 3',
  `HSETEX hash EX 5000 FIELDS 1 ${name} 1`,
];
const readsOf = (name: string) => [
  'SELECT 0',
  ['FT.SEARCH', `${name}-alias`, '@n:[7 7]'],
  `BF.EXISTS filter ${name}`,
  `FCALL ${name} 0`,
  `XPENDING events ${name}`,
  'SELECT 3',
  `HPEXPIRETIME hash FIELDS 1 ${name}`,
];

it(
  'a site follows three nodes past the death of one, and a switch loses no write of any node',
  SLOW,
  async () => {
    const [leader, ...others] = await leaderFirst(stopped(await RingCluster.start(3)).nodes);
    await send(leader, ...writesOf('copied'));
    const importer = await stopped(Move.of(leader, site)).follow();
    expect(importer.output).not.toMatch(/warning|without cluster support/);
    await hasSuccessors([leader, ...others]);
    await leader.process.stop('SIGKILL');
    await send(others[0], ...writesOf('streamed'));
    await becomes(site, ['EXISTS', 'streamed:1'], /^:1/);
    expect(importer.output.match(/keys copied/g)).toHaveLength(1);
    const reads = ['copied', 'streamed'].flatMap(readsOf);
    const expected = await send(others[0], ...reads);
    expect(await stopped(Move.of(site, others[0])).ends(1, 'import', '--follow', '--replace')).toContain(
      'loop',
    );

    let acknowledged = 0;
    const writers = others.map(async (node) => {
      const link = await node.connect();
      for (;;) {
        await link.command('SET', `brief:${acknowledged}`, '1', 'PX', '300');
        const reply = await link.command('INCR', 'count');
        if (reply.startsWith(':')) acknowledged++;
      }
    });
    const ended = Promise.allSettled(writers);
    await becomes(site, ['EXISTS', 'count'], /^:1/);
    const said = await stopped(Move.of(others[0], site)).ends(0, 'switch');
    expect(said).toMatch(/are equal\nswitch now.*\n.*even if its nodes restart/);
    expect(await importer.ended()).toBe(0);
    expect(await send(site, ...reads)).toEqual(expected);
    await Promise.all(others.map(({ process }) => process.stop('SIGKILL')));
    await ended;
    expect(await site.command('INCRBY', 'count', '0')).toBe(`:${acknowledged}\r\n`);

    // The leader was down during the switch. The first site comes back, and becomes the standby.
    const back = [leader, others[0]];
    await Promise.all(back.map((node) => node.start()));
    for (const node of back) await becomes(node, ['GET', 'count'], /^\$/);
    for (const node of back) expect(await node.command('INCR', 'count')).toMatch(/^-READONLY.*has moved/);
    await send(site, 'SET later 1');
    await stopped(Move.of(site, leader)).follow('--replace');
    await becomes(leader, ['EXISTS', 'later'], /^:1/);
  },
);

it(
  'a site keeps its data if the source dies during a new copy or comes back empty, and is promoted',
  SLOW,
  async () => {
    const [source] = stopped(await RingCluster.start(1)).nodes;
    let cutsCopies = false;
    const dial = (port: number) => {
      const socket = connect(port, '127.0.0.1');
      return socket.on('data', (bytes: Buffer) => {
        const at = bytes.indexOf('unseen');
        if (!cutsCopies || at === -1) return;
        // The rest of the file and its closing delimiter never arrive.
        bytes.fill(0, at);
        socket.destroy();
        source.process.signal('SIGKILL');
      });
    };
    const link = new Balancer(() => [source.port], dial);
    onTestFinished(() => link.close());
    const move = stopped(Move.of({ port: await link.listen() }, site));
    await send(source, 'SET kept 1');
    const importer = await move.follow('--replace');
    expect(await move.ends(1, 'switch', '--dead-source')).toContain('the source is alive');

    await importer.freeze();
    await source.process.stop();
    await source.start();
    await source.serves();
    await send(source, 'SET unseen 1');
    cutsCopies = true;
    importer.signal('SIGCONT');
    await source.process.ended();
    rmSync(source.dir, { recursive: true });
    await source.start();
    expect(await importer.ended()).toBe(1);
    expect(importer.output).toContain('none of the data folders');

    await source.process.stop('SIGKILL');
    expect(await move.ends(0, 'switch', '--dead-source')).toContain('switch now');
    expect(await send(site, 'KEYS *')).toEqual(['*1\r\n$4\r\nkept\r\n']);
    expect(await site.command('INFO', 'replication')).not.toContain('import_source');
  },
);

it(
  'a copy that has arrived is loaded whatever the source does, and half a copy is not promoted',
  LONG,
  async () => {
    const [source] = stopped(await RingCluster.start(1)).nodes;
    const move = stopped(Move.of(source, site));
    await send(source, 'SET kept 1');
    // The pause holds the importer at its first write.
    await send(site, 'CLIENT PAUSE 170000 WRITE');
    const importer = move.start('import', '--follow');
    await becomes(site, ['INFO', 'replication'], /import_source/);
    await source.process.stop('SIGKILL');
    await source.start();
    await becomes(source, ['INFO', 'stats'], /sync_full:[1-9]/);
    await source.process.stop('SIGKILL');
    await send(site, 'CLIENT UNPAUSE');
    await importer.says(/1 keys copied/);
    expect(await send(site, 'GET kept')).toEqual(['$1\r\n1\r\n']);

    await importer.stop('SIGKILL');
    const [run] = /\d{10,}/.exec(await site.command('KV.FOLLOW', 'STATUS'))!;
    // This is how the importer begins to load another copy.
    await send(
      site,
      `KV.FOLLOW JOIN ${run}`,
      'MULTI',
      ['KV.FOLLOW', 'MARK', 'follow copy', run, '1'],
      'EXEC',
    );
    expect(await move.ends(1, 'switch', '--dead-source', '--timeout', '1')).toContain(
      'only a part of a copy',
    );
  },
);

it('a switch is cancelled if a new copy begins after the comparison', SLOW, async () => {
  const [source] = stopped(await RingCluster.start(1)).nodes;
  await stopped(Move.of(source, site)).follow();
  async function* watched(requests: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const bytes of requests) {
      // At the switch's last pause, the site gets the command with which an importer begins to load a copy.
      if (bytes.includes('\n777000\r')) await send(site, 'KV.FOLLOW BEGIN source');
      yield bytes;
    }
  }
  const proxy = createServer((client) =>
    pipeline(client, watched, connect(source.port, '127.0.0.1'), client, () => {}),
  );
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  await send(source, 'SET kept 1');
  const move = stopped(Move.of(proxy.address() as AddressInfo, site));
  expect(await move.ends(1, 'switch', '--pause', '777')).toMatch(
    /are equal.*new copy.*accepts writes again/s,
  );
  await send(source, 'SET kept 2');
});

it('a write that exceeds the memory of the site arrives in parts', LONG, async () => {
  const [small] = stopped(await RingCluster.start(1, { 'memory-limit': '384mb' })).nodes;
  await send(site, 'ACL SETUSER copier on >secret +psync +replconf +kv.follow|describe');
  const importer = await stopped(new Move(`redis://copier:secret@127.0.0.1:${site.port}`, small)).follow();
  await send(site, ['EVAL', "for i = 1, 400 do redis.call('SET', i, string.rep('x', 1e5)) end", '0']);
  await becomes(small, ['DBSIZE'], /^:400/);
  expect(importer.output).not.toContain('new full copy');
});

it('a node does not follow itself', async () => {
  await send(site, 'SET kept 1');
  expect(await stopped(Move.of(site, site)).ends(1, 'import', '--follow', '--replace')).toContain(
    'would make a loop',
  );
  expect(await send(site, 'DBSIZE')).toEqual([':1\r\n']);
});

it('KV.FOLLOW DRAIN disconnects blocked pops but no readers', async () => {
  expect(await site.command('KV.FOLLOW', 'DRAIN')).toContain('not paused');
  const [popper, reader] = await Promise.all([site.connect(), site.connect()]);
  const popped = popper.command('BLPOP', 'list', '0').catch(() => 'closed');
  const read = reader.command('XREAD', 'BLOCK', '0', 'STREAMS', 'stream', '0');
  await becomes(site, ['INFO', 'clients'], /blocked_clients:2/);
  await send(site, 'CLIENT PAUSE 60000 WRITE', 'KV.FOLLOW DRAIN', 'CLIENT UNPAUSE', 'XADD stream 1-1 a b');
  expect(await popped).toBe('closed');
  expect(await read).toContain('1-1');
  reader.close();
});
