// @module-tag redis
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseReply, type Reply } from '../differential/reply-tree.js';
import { certificates } from '../harness/certificates.js';
import { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { agreedPrimary, askSentinel, RedisSentinels, sentinelPortOf } from '../harness/redis-sentinels.js';
import { RedisServer, RingCluster, temporaryFolder } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

const host = '127.0.0.1';
const general = (text: string) => text.replace(/[0-9a-f]{40}/g, 'ID').replace(/-?\d+/g, 'N');
const shape = ({ type, text, elements }: Reply): unknown => [type, general(text), ...elements.map(shape)];

function client(options: object): Redis {
  const redis = new Redis(options).on('error', () => {});
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function eventsAt(port: number): Promise<string[]> {
  const events: string[] = [];
  await client({ port })
    .on('pmessage', (_, channel, message) => events.push(`${channel} ${message}`))
    .psubscribe('*');
  return events;
}

describe('beside real Sentinels', () => {
  let ring: RingCluster;
  let servers: RedisServer[];
  let redisSentinels: RedisSentinels;
  beforeAll(async () => {
    const first = await RedisServer.start('--repl-diskless-sync-delay', '0');
    servers = [
      first,
      ...(await Promise.all([1, 2].map(() => RedisServer.start('--replicaof', host, String(first.port))))),
    ];
    await becomes(first, ['INFO', 'replication'], /online.*online/s);
    for (const replica of servers.slice(1)) await becomes(replica, ['ROLE'], /connected/);
    redisSentinels = await RedisSentinels.start(3, first.port, 3000);
    ring = await RingCluster.start(3, { 'sentinel-port': '0', 'sentinel-name': 'shop' });
    await Promise.all([redisSentinels.say(/\+sentinel.*\+sentinel/s), agreedPrimary(ring.nodes, 'shop')]);
    // A Sentinel announces its peers and replicas before it has connected to them.
    for (const kind of ['SENTINELS', 'REPLICAS'])
      await until(
        async () =>
          !(await RespConnection.once(redisSentinels.ports[0], ['SENTINEL', kind, 'shop'])).includes(
            'disconnected',
          ),
      );
  });
  afterAll(() => Promise.all([ring, redisSentinels, ...servers].map((one) => one.stop())));

  const NAMED = ['GET-MASTER-ADDR-BY-NAME', 'MASTER', 'replicas', 'SLAVES', 'SENTINELS', 'CKQUORUM'];
  const LINES = [
    ...NAMED.flatMap((sub) => [`SENTINEL ${sub} shop`, `SENTINEL ${sub} other`, `SENTINEL ${sub}`]),
    ...`SENTINEL MASTERS;SENTINEL MYID;SENTINEL;SENTINEL constructor;SENTINEL FAILOVER other;SENTINEL PENDING-SCRIPTS
ROLE;PING;PING a;PING a b;GET a;SELECT 1;EVAL a 0;CONFIG GET a;PUBLISH a b;AUTH a;AUTH a b;AUTH default b;HELLO 4
CLIENT GETNAME;CLIENT SETNAME a;CLIENT GETNAME;CLIENT ID;CLIENT no;INFO nothing
UNSUBSCRIBE;SUBSCRIBE a;PSUBSCRIBE b*;PING;ROLE;UNSUBSCRIBE;PUNSUBSCRIBE b*;PING`.split(/[;\n]/),
  ];

  it.each([2, 3])('replies have the same shapes in RESP%i', async (resp) => {
    const both = await Promise.all(
      [await sentinelPortOf(ring.nodes[0]), redisSentinels.ports[0]].map((port) => RespConnection.open(port)),
    );
    const ask = (line: string) =>
      Promise.all(both.map(async (one) => parseReply(await one.command(...line.split(' ')))));
    for (const line of [`HELLO ${resp}`, ...LINES]) {
      const [ours, theirs] = await ask(line);
      expect(shape(ours), line).toEqual(shape(theirs));
    }
    const [ours, theirs] = (await ask('INFO sentinel')).map(({ text }) => general(text).split('\r\n'));
    expect(ours).toEqual(expect.arrayContaining(theirs));
    for (const one of both) one.close();
  });

  it("takes Valkey's spellings, and says what to do instead of configuring it", async () => {
    const ask = (line: string) => askSentinel(ring.nodes[0], `SENTINEL ${line}`);
    expect(await ask('GET-PRIMARY-ADDR-BY-NAME shop')).toEqual([host, expect.any(String)]);
    expect(await ask('PRIMARY shop')).toContain('num-slaves');
    expect(await ask('PRIMARIES')).toEqual([expect.arrayContaining(['shop'])]);
    expect(await ask('MONITOR a 127.0.0.1 1 2')).toMatch(/^-ERR.*sentinel-name/);
    expect(await ask('RESET *')).toMatch(/^-ERR.*ringkv remove/);
  });

  it('advises single-master', async () => {
    await ring.nodes[0].process.says(/Set single-master yes/);
  });

  it('a client that insists on a replica gets one, and other clients still see primaries', async () => {
    const redis = client({
      sentinels: [{ host, port: await sentinelPortOf(ring.nodes[0]) }],
      name: 'shop',
      role: 'slave',
    });
    await ring.nodes[0].command('SET', 'key', 'value');
    expect(await redis.get('key')).toBe('value');
    expect(general(String(await redis.role()))).toBe(
      general(String(await client({ port: servers[1].port }).role())),
    );
    for (const node of ring.nodes) await becomes(node, ['ROLE'], /master/);
  });

  it('events of a failover have the same forms', async () => {
    const primary = await agreedPrimary(ring.nodes, 'shop');
    const ours = await eventsAt(await sentinelPortOf(ring.nodes.find((one) => one !== primary)!));
    const theirs = await Promise.all(redisSentinels.ports.slice(0, 2).map(eventsAt));
    // Two Sentinels may split their votes, and then try again after twice this time.
    for (const port of redisSentinels.ports)
      await RespConnection.once(port, ['SENTINEL', 'SET', 'shop', 'failover-timeout', '2000']);
    await Promise.all(
      [primary.process, servers[0].process, redisSentinels.processes[2]].map((one) => one.stop('SIGKILL')),
    );
    await until(() => [ours, ...theirs].every((all) => /switch-master.*\+sdown slave/.test(all.join())));
    expect(theirs.flat().map(general)).toEqual(expect.arrayContaining(ours.map(general)));
  });
});

describe.each(['auto', 'dynamo'])('with sharding %s', (sharding) => {
  let ring: WiredCluster;
  beforeAll(async () => {
    ring = await WiredCluster.start(3, {
      sharding,
      'sentinel-port': '0',
      'sentinel-name': 'mymaster, jobs',
      'http-port': '0',
    });
  });
  afterAll(() => ring.stop());

  it('SENTINEL FAILOVER moves the lead', async () => {
    const before = await agreedPrimary(ring.nodes, 'jobs');
    const other = ring.nodes.find((one) => one !== before)!;
    const events = await eventsAt(await sentinelPortOf(other));
    await expect.poll(() => askSentinel(other, 'SENTINEL FAILOVER jobs')).toBe('OK');
    await until(() => events.some((one) => one.startsWith(`+switch-master mymaster ${host} ${before.port}`)));
    const after = await agreedPrimary(ring.nodes);
    expect(after).not.toBe(before);
    if (sharding === 'auto')
      expect(await other.command('KV.WHERE', 'a')).toMatch(new RegExp(`^[^.]*${host}:${after.port}`));
  });

  it('a node that is cut off closes its Sentinel port, sends its clients away, fails probes, and serves level ONE', async () => {
    const cut = await agreedPrimary(ring.nodes);
    const [writer, subscriber, worker, weak] = await Promise.all([1, 2, 3, 4].map(() => cut.connect()));
    const asker = await RespConnection.open(await sentinelPortOf(cut));
    await subscriber.command('SUBSCRIBE', 'news');
    expect(await weak.command('KV.CONSISTENCY', 'READ', 'ONE', 'WRITE', 'ONE')).toBe('+OK\r\n');
    worker.send('BLPOP jobs 0\r\n');
    await becomes(cut, ['INFO', 'clients'], /blocked_clients:1/);
    onTestFinished(() => ring.wires.heal());
    const number = ring.nodes.indexOf(cut);
    ring.wires.part(
      [number],
      [0, 1, 2].filter((one) => one !== number),
    );
    await expect.poll(() => writer.command('SET', 'a', '1').catch(String)).toContain('closed');
    await until(() => subscriber.closed && worker.closed);
    await until(() => asker.closed);
    await expect(askSentinel(cut, 'PING')).rejects.toThrow('ECONNREFUSED');
    const next = await agreedPrimary(ring.nodes.filter((one) => one !== cut));
    await becomes(cut, ['INFO', 'replication'], /role:slave/);
    const status = async (path: string) => (await fetch((await cut.httpUrl()) + path)).status;
    expect([await status('/ready'), await status('/health'), await cut.isReady()]).toEqual([503, 200, false]);
    expect(await weak.command('SET', 'b', '1')).toBe('+OK\r\n');
    expect(await weak.command('ROLE')).toContain('master');
    await expect.poll(() => cut.command('GET', 'a')).toMatch(/^-NOQUORUM/);
    ring.wires.heal();
    await expect.poll(() => status('/ready')).toBe(200);
    expect(await agreedPrimary(ring.nodes)).toBe(next);
  });

  it('a planned stop announces the switch before it ends connections', async () => {
    const primary = await agreedPrimary(ring.nodes);
    const events = await eventsAt(await sentinelPortOf(primary));
    const connection = await primary.connect();
    primary.process.signal('SIGTERM');
    await until(() => connection.closed);
    expect(events.join()).toContain(`+switch-master jobs ${host} ${primary.port}`);
  });
});

describe('+switch-master', () => {
  let ring: RingCluster;
  beforeAll(async () => {
    ring = await RingCluster.start(3, { 'sentinel-port': '0' });
  });
  afterAll(() => ring.stop());

  /**
   * Subscribes as ioredis and as Jedis, ends the primary's service, and resolves once Jedis has the event.
   */
  async function switchBy(signal: NodeJS.Signals) {
    const primary = await agreedPrimary(ring.nodes);
    const port = await sentinelPortOf(ring.nodes.find((one) => one !== primary)!);
    const told = new Set<string>();
    const [ioredis, jedis] = ['ioredis', 'jedis'].map((name) =>
      client({ port }).on('message', () => told.add(name)),
    );
    await jedis.ping();
    await jedis.call('CLIENT', 'SETINFO', 'LIB-NAME', 'jedis');
    for (const one of [ioredis, jedis]) await one.subscribe('+switch-master');
    primary.process.signal(signal);
    await until(() => told.has('jedis'));
    await ioredis.ping();
    return { primary, told };
  }

  it('reaches ioredis if the primary is frozen', async () => {
    const { primary, told } = await switchBy('SIGSTOP');
    await until(() => told.has('ioredis')).finally(() => primary.process.signal('SIGCONT'));
  });

  it('reaches ioredis at once if the primary is stopped', async () => {
    const open = await (await agreedPrimary(ring.nodes)).connect();
    await open.command('MULTI');
    const { primary, told } = await switchBy('SIGTERM');
    expect(told).toContain('ioredis');
    open.close();
    await primary.process.stop();
    await primary.start();
  });

  it('is held back from ioredis, which is reconnecting anyway, if the primary is killed', async () => {
    expect((await switchBy('SIGKILL')).told).not.toContain('ioredis');
  });
});

it('has a password of its own, and tells clients with TLS the port with TLS', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const { ca, cert, key } = await certificates(folder.path, 'ours');
  const [tlsPort] = await freePorts(1);
  const ring = await RingCluster.start(1, {
    ...{ 'sentinel-port': '0', 'sentinel-requirepass': 'pässword', 'tls-port': String(tlsPort) },
    ...{ 'tls-cert-file': cert, 'tls-key-file': key, 'tls-auth-clients': 'no' },
  });
  onTestFinished(() => ring.stop());
  const [node] = ring.nodes;
  expect(await askSentinel(node, 'SENTINEL MASTERS')).toMatch(/^-NOAUTH/);
  expect(await askSentinel(node, 'HELLO 2 AUTH default wrong')).toMatch(/^-WRONGPASS/);
  const options = {
    sentinels: [{ host, port: await sentinelPortOf(node) }],
    name: 'mymaster',
    sentinelPassword: 'pässword',
  };
  const tls = { ca: readFileSync(ca) };
  const secure = client({ ...options, tls, sentinelTLS: tls, enableTLSForSentinelMode: true });
  expect(await secure.client('INFO')).toContain(`laddr=${host}:${tlsPort}`);
  expect(await secure.cluster('NODES')).toContain(`${host}:${tlsPort}`);
  expect(await client(options).client('INFO')).toContain(`laddr=${host}:${node.port}`);
});
