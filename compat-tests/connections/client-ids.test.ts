import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

let cluster: RingCluster;
beforeAll(async () => {
  cluster = await RingCluster.start(2);
});
afterAll(() => cluster?.stop());

/**
 * More clients than the start of the cluster can have made the counts of its nodes differ by, with their ids.
 */
async function many(node: RingNode): Promise<{ clients: RespConnection[]; ids: string[] }> {
  const clients = await Promise.all(Array.from({ length: 200 }, () => node.connect()));
  const replies = await Promise.all(clients.map((client) => client.command('CLIENT', 'ID')));
  return { clients, ids: replies.map((reply) => reply.slice(1, -2)) };
}

it('client ids differ between nodes, since a load balancer may lead to any of them', async () => {
  const [here, there] = await Promise.all(cluster.nodes.map(many));
  const [client] = here.clients;
  for (const id of there.ids) {
    expect(await client.command('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)).toMatch(/does not exist\r\n$/);
    expect(await client.command('CLIENT', 'KILL', 'ID', id)).toBe(':0\r\n');
  }
  expect(await client.command('CLIENT', 'TRACKING', 'ON', 'REDIRECT', here.ids[1])).toBe('+OK\r\n');
  for (const one of [...here.clients, ...there.clients]) one.close();
});
