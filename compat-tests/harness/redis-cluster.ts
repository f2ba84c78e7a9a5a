import { freePorts } from './ports.js';
import { RedisServer } from './servers.js';
import { becomes } from './waiting.js';

/**
 * A real Redis Cluster of a test's own: two masters with half of the slots each, and a replica of the first.
 * It says what is right.
 */
export class RedisCluster {
  private constructor(
    readonly masters: readonly [RedisServer, RedisServer],
    readonly replica: RedisServer,
  ) {}

  static async start(...flags: string[]): Promise<RedisCluster> {
    const buses = await freePorts(3);
    const servers = await Promise.all(
      buses.map((bus) =>
        RedisServer.start('--cluster-enabled', 'yes', '--cluster-port', String(bus), ...flags),
      ),
    );
    const [first, second, replica] = servers;
    const cluster = new RedisCluster([first, second], replica);
    try {
      await first.command('CLUSTER', 'ADDSLOTSRANGE', '0', '8191');
      await second.command('CLUSTER', 'ADDSLOTSRANGE', '8192', '16383');
      for (const i of [1, 2])
        await first.command('CLUSTER', 'MEET', '127.0.0.1', String(servers[i].port), String(buses[i]));
      for (const server of servers) await becomes(server, ['CLUSTER', 'INFO'], /cluster_state:ok/);
      const id = /[0-9a-f]{40}/.exec(await first.command('CLUSTER', 'MYID'))![0];
      await becomes(replica, ['CLUSTER', 'REPLICATE', id], /OK|already/);
      await becomes(replica, ['INFO', 'replication'], /master_link_status:up/);
      for (const server of servers)
        await becomes(server, ['CLUSTER', 'SLOTS'], new RegExp(`:${replica.port}\\r\\n`));
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.masters, this.replica].map((server) => server.stop()));
  }
}
