// @module-tag redis
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect as dial, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { createServer, connect as dialTls } from 'node:tls';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CertificateFiles, certificates } from '../harness/certificates.js';
import { freePorts } from '../harness/ports.js';
import { MAIN, RingCluster, RingNode, spawnRingKV, temporaryFolder } from '../harness/servers.js';

const HOST = '127.0.0.1';

let folder: ReturnType<typeof temporaryFolder>;
let ours: CertificateFiles;
let strangers: CertificateFiles;
beforeAll(async () => {
  folder = temporaryFolder();
  [ours, strangers] = await Promise.all(['ours', 'strangers'].map((name) => certificates(folder.path, name)));
});
afterAll(() => folder.remove());

function settingsOf({ ca, cert, key }: CertificateFiles): Record<string, string> {
  return { 'tls-ca-cert-file': ca, 'tls-cert-file': cert, 'tls-key-file': key };
}

/** As client libraries want it. */
function shown({ ca, cert, key }: CertificateFiles): { ca: Buffer; cert: Buffer; key: Buffer } {
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

/** What a connection answers to PING, also when that is nothing. */
function ping(socket: Socket, afterMs = 0): Promise<string> {
  return new Promise((done) => {
    let said = '';
    setTimeout(() => socket.write('PING\r\n'), afterMs);
    socket.on('data', (bytes) => {
      said += bytes.toString();
      socket.destroy();
    });
    socket.on('error', () => {});
    socket.on('close', () => done(said));
  });
}

function run(command: string, ...args: string[]): Promise<{ code: number; out: string; err: string }> {
  return new Promise((done) => {
    execFile(command, args, (error, out, err) =>
      done({ code: error === null ? 0 : Number(error.code), out, err }),
    );
  });
}

describe('a node that speaks TLS only', () => {
  let node: RingNode;
  beforeAll(async () => {
    const [port] = await freePorts(1);
    node = new RingNode(port, `${folder.path}/alone`, {
      ...{ tls: 'yes', 'tcp-backlog': '4' },
      ...settingsOf(ours),
    });
    await node.start();
  });
  afterAll(() => node.process.stop());

  it('serves redis-cli, ioredis and its own commands', async () => {
    const { ca, cert, key } = ours;
    const files = ['--tls', '--cacert', ca, '--cert', cert, '--key', key];
    const port = String(node.port);
    expect(await run('redis-cli', '-p', port, ...files, 'SET', 'a', '1')).toMatchObject({ out: 'OK\n' });
    const redis = new Redis({ port: node.port, host: HOST, tls: shown(ours) });
    expect(await redis.get('a')).toBe('1');
    await redis.quit();
    expect(await run(process.execPath, MAIN, 'health', '--port', port, ...files)).toMatchObject({ code: 0 });
    const status = await run(process.execPath, MAIN, 'status', '--port', port, ...files);
    expect(status).toMatchObject({ code: 0, err: '', out: expect.stringMatching(/^1 of 1 nodes up/) });
  });

  it('refuses clients without TLS, without a certificate, or with an untrusted one', async () => {
    const port = { host: HOST, port: node.port, rejectUnauthorized: false };
    expect(await ping(dialTls({ ...port, ...shown(ours) }))).toBe('+PONG\r\n');
    expect(await ping(dial(port))).toBe('');
    expect(await ping(dialTls(port))).toBe('');
    expect(await ping(dialTls({ ...port, ...shown(strangers) }))).toBe('');
  });

  it('logs refused clients with the reason, but not port probes', async () => {
    const port = { host: HOST, port: node.port, rejectUnauthorized: false };
    const told = (): string[] =>
      node.process.output.split('\n').filter((line) => line.includes('could not connect by TLS'));
    // Such lines are bounded to one a second.
    await pause(1100);
    const before = told().length;
    await new Promise((gone) => {
      const probe = dial(port, () => probe.end());
      probe.resume().on('close', gone);
    });
    await pause(100);
    expect(told()).toHaveLength(before);
    await ping(dial(port));
    await node.process.says(/"from":"127.0.0.1","reason":"it does not begin with TLS"/);
    await pause(1100);
    await ping(dialTls({ ...port, ...shown(strangers) }));
    await node.process.says(/"from":"127.0.0.1","reason":"SELF_SIGNED_CERT_IN_CHAIN"/);
  });

  it('is not reported as broken by commands that lack --tls or a certificate', async () => {
    const status = (...flags: string[]): Promise<unknown> =>
      run(process.execPath, MAIN, 'status', '--port', String(node.port), ...flags);
    expect(await status()).toMatchObject({ code: 1, err: expect.stringMatching(/does the node want --tls/) });
    expect(await status('--tls', '--cacert', ours.ca)).toMatchObject({
      ...{ code: 1, err: expect.stringMatching(/does the node trust the certificate of --cert/) },
    });
  });

  it('answers a client that half-closes right after its commands', async () => {
    const port = { host: HOST, port: node.port, ...shown(ours), allowHalfOpen: true };
    const socket = dialTls(port, () => socket.end('PING\r\n'));
    expect(await socket.toArray()).toEqual([Buffer.from('+PONG\r\n')]);
  });

  it('accepts many clients at once, as after a restart', async () => {
    const port = { host: HOST, port: node.port, ...shown(ours) };
    const answers = await Promise.all(Array.from({ length: 40 }, () => ping(dialTls(port))));
    expect(answers).toEqual(Array(40).fill('+PONG\r\n'));
  });

  it('answers a client that had connected but not begun its handshake when the stop began', async () => {
    const socket = dial({ host: HOST, port: node.port });
    await once(socket, 'connect');
    node.process.signal('SIGTERM');
    await node.process.says(/stopping/);
    expect(await ping(dialTls({ socket, ...shown(ours), host: HOST }))).toBe('+PONG\r\n');
    expect(await node.process.ended()).toBe(0);
  });
});

describe('three nodes with TLS between them, and optional TLS for clients', () => {
  let cluster: RingCluster;
  beforeAll(async () => {
    const tls = { tls: 'optional', 'tls-auth-clients': 'no', 'tls-cluster': 'yes' };
    cluster = await RingCluster.start(3, { ...tls, ...settingsOf(ours) });
  });
  afterAll(() => cluster.stop());

  it('serve plain and TLS clients on one port, including those that are silent at first', async () => {
    const port = { host: HOST, port: cluster.nodes[0].port };
    const { ca } = shown(ours);
    const answers = await Promise.all([
      ping(dial(port)),
      ping(dial(port), 1200),
      ping(dialTls({ ...port, ca })),
      ping(dialTls({ ...port, ca }), 1200),
    ]);
    expect(answers).toEqual(Array(4).fill('+PONG\r\n'));
  });

  it('serve a cluster client by TLS, values of some megabytes too', async () => {
    const tls = { ca: shown(ours).ca };
    const client = new Cluster([{ host: HOST, port: cluster.nodes[1].port }], { redisOptions: { tls } });
    const keys = Array.from({ length: 50 }, (_, i) => `key:${i}`);
    const long = 'x'.repeat(3_000_000);
    await Promise.all(keys.map((key) => client.set(key, key === 'key:7' ? long : key)));
    const plain = new Redis({ host: HOST, port: cluster.nodes[2].port });
    expect(await plain.mget(keys)).toEqual(keys.map((key) => (key === 'key:7' ? long : key)));
    await Promise.all([client.quit(), plain.quit()]);
  });

  it('refuse a node with an untrusted certificate', async () => {
    const [port, bus] = await freePorts(2);
    const stranger = spawnRingKV({
      ...{ port: String(port), 'bus-port': String(bus), dir: `${folder.path}/stranger` },
      ...{ 'cluster-secret': 'of the tests', seeds: await busOf(cluster), 'tls-cluster': 'yes' },
      ...settingsOf(strangers),
    });
    await stranger.says(/no connection to a node/);
    await pause(500);
    const redis = new Redis({ host: HOST, port: cluster.nodes[0].port });
    expect((await redis.call('KV.NODES')) as unknown[]).toHaveLength(3);
    await redis.quit();
    await stranger.stop();
  });
});

it('a node refuses a man in the middle, even with a valid certificate', async () => {
  const secured = { 'tls-cluster': 'yes', 'cluster-secret': 'of the tests', ...settingsOf(ours) };
  const cluster = await RingCluster.start(2, secured);
  const bus = Number((await busOf(cluster)).split(/[:,]/)[1]);
  const middle = createServer({ ...shown(ours), requestCert: true }, (from) => {
    const to = dialTls({ host: HOST, port: bus, ...shown(ours), checkServerIdentity: () => undefined });
    for (const [one, other] of [
      [from, to],
      [to, from],
    ])
      one.on('error', () => other.destroy()).pipe(other);
  });
  await new Promise<void>((listens) => middle.listen(0, HOST, listens));
  const [port, own] = await freePorts(2);
  const newcomer = spawnRingKV({
    ...{ port: String(port), 'bus-port': String(own), dir: `${folder.path}/misled` },
    ...{ seeds: `${HOST}:${(middle.address() as AddressInfo).port}`, ...secured },
  });
  try {
    await newcomer.says(/is the cluster secret the same/);
  } finally {
    await newcomer.stop();
    middle.close();
    await cluster.stop();
  }
});

async function busOf(cluster: RingCluster): Promise<string> {
  const redis = new Redis({ host: HOST, port: cluster.nodes[0].port });
  const [, seeds] = (await redis.config('GET', 'seeds')) as string[];
  await redis.quit();
  return seeds;
}

describe('a node does not start', () => {
  it.each([
    ['without a certificate', () => ({ tls: 'yes' }), /tls-cert-file is not set/],
    [
      'with a key that is not the certificate’s',
      () => ({ tls: 'yes', ...settingsOf(ours), 'tls-key-file': strangers.key }),
      /cannot be used: .*key values mismatch/,
    ],
    [
      'when it would not know whom to believe',
      () => ({ tls: 'yes', ...settingsOf(ours), 'tls-ca-cert-file': '' }),
      /tls-ca-cert-file is not set/,
    ],
  ])('%s', async (_, settings, why) => {
    const node = spawnRingKV({ port: '0', dir: `${folder.path}/never`, ...settings() });
    expect(await node.ended()).toBe(2);
    expect(node.output).toMatch(why);
  });
});
