// @module-tag long
import { describe, expect, it } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, RingCluster, RingNode, temporaryFolder } from '../harness/servers.js';

describe('seeds', () => {
  it('may spell the addresses in another way than the nodes that listen on them', async () => {
    const cluster = await RingCluster.start(3, {}, 'localhost');
    for (const node of cluster.nodes) {
      const connection = await node.connect();
      const members = await connection.command('KV.NODES');
      expect(members.split('$2\r\nup\r\n').length - 1).toBe(3);
      expect(await connection.command('SET', `at ${node.port}`, 'x')).toBe('+OK\r\n');
      connection.close();
    }
    await cluster.stop();
  });

  it('that are unreachable make blocking and keyspace commands wait like others, without a crash', async () => {
    const folder = temporaryFolder();
    const [port, bus] = await freePorts(2);
    const seeds = { seeds: '127.0.0.1:1', 'cluster-secret': 'of the tests', 'bus-port': String(bus) };
    const node = new RingNode(port, folder.path, seeds);
    await node.start();
    const connection = await node.connect();
    await connection.command('CLIENT', 'MAINT_NOTIFICATIONS', 'ON');
    for (const command of [
      'DBSIZE',
      'KEYS *',
      'SCAN 0',
      'RANDOMKEY',
      'FLUSHALL',
      'CLUSTER COUNTKEYSINSLOT 1',
      'XREAD BLOCK 0 STREAMS a 0',
      'XREAD BLOCK 0 STREAMS a b $ $',
      'XREADGROUP GROUP g c BLOCK 0 STREAMS a >',
      'KV.AT ALL XREAD BLOCK 0 STREAMS a 0',
      'BLPOP a 0',
      'BLMOVE a b LEFT LEFT 0',
      'BZMPOP 0 1 a MIN',
    ])
      expect(await connection.command(...command.split(' '))).toMatch(/^-CLUSTERDOWN The cluster is forming/);
    const transaction = await connection.pipeline([['MULTI'], ['SET', 'k', '1'], ['EXEC']]);
    expect(transaction[2]).toMatch(/^-CLUSTERDOWN The cluster is forming/);
    expect(await connection.command('PING')).toBe('+PONG\r\n');
    // Alive, and not ready.
    const env = { RINGKV_PORT: 'tcp://10.0.0.1:6379', RINGKV_PORT_6379_TCP: 'tcp://10.0.0.1:6379' };
    const health = (...flags: string[]): Promise<number | null> =>
      new TestProcess(process.execPath, [MAIN, 'health', ...flags], env).ended();
    expect(
      await Promise.all([health('--port', String(port)), health('--ready', '--port', String(port))]),
    ).toEqual([0, 1]);
    expect(await node.process.stop('SIGTERM')).toBe(0);
    folder.remove();
  });

  it('may be omitted by a member, but the cluster secret may not', async () => {
    const folder = temporaryFolder();
    const [port, bus] = await freePorts(2);
    const settings = { 'bus-port': String(bus), seeds: `127.0.0.1:${bus}`, 'cluster-secret': 'of the tests' };
    const member = new RingNode(port, folder.path, settings);
    // What Kubernetes says of a Service named ringkv is none of its business.
    await member.start({ 'port-6379-tcp': 'tcp://10.0.0.1:6379' });
    await member.serves();
    expect(await member.isReady()).toBe(true);
    await member.process.stop('SIGTERM');
    const open = new RingNode(port, folder.path, { 'bus-port': String(bus) });
    open.spawn();
    expect(await open.process.ended()).toBe(2);
    expect(open.process.output).toContain('cluster-secret is empty');
    await open.start({ 'cluster-secret': 'of the tests' });
    await open.serves();
    await open.process.stop('SIGKILL');
    folder.remove();
  });
});
