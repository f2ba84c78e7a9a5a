import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { WiredCluster } from '../harness/wired-cluster.js';

const MEMBERS = 20_000;
/** The nodes also tell each other all the time that they are there. */
const LITTLE_BYTES = 50_000;

let cluster: WiredCluster;
/** To the node that has no copy of the set. */
let far: RespConnection;

beforeAll(async () => {
  cluster = await WiredCluster.start(2, { sharding: 'dynamo', replicas: '1' });
  const replicas = await (await cluster.nodes[0].connect()).command('KV.WHERE', 'set');
  far = await cluster.nodes.find(({ port }) => !replicas.includes(`:${port}\r\n`))!.connect();
  await far.command('SADD', 'set', ...Array.from({ length: MEMBERS }, (_, i) => `member ${i}`));
});

afterAll(() => cluster.stop());

it.each([
  ['TYPE set', '+set\r\n'],
  ['TTL set', ':-1\r\n'],
  ['EXISTS set', ':1\r\n'],
  ['TOUCH set', ':1\r\n'],
  ['OBJECT ENCODING set', '$9\r\nhashtable\r\n'],
  ['SCARD set', `:${MEMBERS}\r\n`],
])('%s at a node without a copy does not fetch the members', async (command, reply) => {
  const { carried } = cluster.wires;
  expect(await far.command(...command.split(' '))).toBe(reply);
  expect(cluster.wires.carried - carried).toBeLessThan(LITTLE_BYTES);
});
