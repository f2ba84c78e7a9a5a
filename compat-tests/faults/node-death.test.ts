import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import type { RespConnection } from '../harness/connection.js';
import { andIfLong } from '../harness/long.js';
import { RingCluster } from '../harness/servers.js';

const CONNECTIONS = 8;
const KEYS = 400;
/** Under way on a connection at once. */
const PIPELINE = 8;

/** What has to ask other nodes. */
const WALKS = [
  ['SCAN', '0', 'COUNT', '1000'],
  ['DBSIZE'],
  ['RANDOMKEY'],
  ['CLUSTER', 'COUNTKEYSINSLOT', '7'],
];

let cluster: RingCluster;
afterEach(() => cluster.stop());

/** Clients of one node that set and get without end, and what they felt. */
class Clients {
  readonly failures: string[] = [];
  done = 0;
  private stopped = false;
  private readonly running: Promise<void>[] = [];

  constructor(connections: readonly RespConnection[]) {
    connections.forEach((connection, client) => void this.running.push(this.run(connection, client)));
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.running);
  }

  async reach(requests: number): Promise<void> {
    while (this.done < requests) await pause(10);
  }

  private async run(connection: RespConnection, client: number): Promise<void> {
    for (let round = 0; !this.stopped; round++) {
      const requests: Promise<void>[] = [];
      for (let i = 0; i < PIPELINE; i++) {
        const key = `key ${client} ${(round * PIPELINE + i) % KEYS}`;
        requests.push(this.ask(connection, i % 2 === 0 ? ['SET', key, `${round}`] : ['GET', key]));
      }
      await Promise.all(requests);
    }
    connection.close();
  }

  /** Asks about all keys, as long as the others run. */
  async walk(connection: RespConnection): Promise<void> {
    while (!this.stopped) for (const question of WALKS) await this.ask(connection, question);
    connection.close();
  }

  private async ask(connection: RespConnection, argv: readonly string[]): Promise<void> {
    const reply = await connection.command(...argv);
    this.done++;
    if (reply.startsWith('-')) this.failures.push(`${argv[0]}: ${reply.trim()}`);
  }
}

describe.each(
  andIfLong<[string, number, Record<string, string>, number]>(
    [
      // Without handovers the lead does not move to the clients' node, so the leader dies.
      ['one of three', 3, { 'handover-min-writes': '0' }, 1],
      ['one of three sharded nodes', 3, { sharding: 'consensus' }, 1],
      ['one of three Dynamo nodes', 3, { sharding: 'dynamo', sloppy: 'no' }, 1],
      // With fallbacks a second one may die once the first is known to be dead.
      ['two of five, with fallbacks', 5, { sharding: 'dynamo', sloppy: 'yes' }, 2],
    ],
    [['one of five', 5, { sharding: 'dynamo', sloppy: 'no' }, 1]],
  ),
)('kill -9 of %s, under the load of clients of another node', (_, count, settings, deaths) => {
  const tags = settings['sharding'] !== 'dynamo' ? [] : ['long'];

  it('no SET, GET or walk fails', { tags, timeout: 120_000 }, async () => {
    cluster = await RingCluster.start(count, settings);
    const nodes = await leaderFirst(cluster.nodes);
    const node = nodes[count - 1];
    const clients = new Clients(await Promise.all(Array.from({ length: CONNECTIONS }, () => node.connect())));
    await clients.reach(3000);
    const walks = clients.walk(await node.connect());
    for (const victim of nodes.slice(0, deaths)) {
      await victim.process.stop('SIGKILL');
      const reached = clients.done;
      await clients.reach(reached + 3000);
      await pause(1500);
    }
    await Promise.all([clients.stop(), walks]);
    expect(clients.failures).toEqual([]);
  });
});
