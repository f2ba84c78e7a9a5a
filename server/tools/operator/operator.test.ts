import { createServer, type Server } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { cutIntoShards, enterDynamoMode, leave, type OperatorOptions, remove, rollBack } from './operator.js';

/** A reply in RESP2; a text is a status or an error. */
type Told = string | number | readonly Told[];

const A = ['bus', 'a:2', 'address', '', 'id', 'aaaa'];
const B = ['bus', 'b:2', 'address', '', 'id', 'bbbb'];
/** Two nodes, of which one leaves, and what is left of them. */
const LEAVING = [...['epoch', 4, 'phase', 'clearing'], 'members', [[...A, 'self', 1], B]];
const LEFT = [...['epoch', 5, 'phase', 'stable'], 'members', [B]];

let nodes: Server[] = [];
let printed: string;
beforeEach(() => {
  printed = '';
  const print = (text: unknown): boolean => {
    printed += text;
    return true;
  };
  vi.spyOn(process.stdout, 'write').mockImplementation(print);
  vi.spyOn(process.stderr, 'write').mockImplementation(print);
  vi.spyOn(process, 'exit').mockImplementation((code) => print(`exit ${code}`) as never);
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const node of nodes) node.close();
  nodes = [];
});

function bytes(told: Told): string {
  if (typeof told === 'number') return `:${told}\r\n`;
  return typeof told === 'string'
    ? `${/^[-+]/.test(told) ? '' : '+'}${told}\r\n`
    : `*${told.length}\r\n${told.map(bytes).join('')}`;
}

/** A node that answers so; null: it ends. */
async function node(answer: (command: string) => Told | null): Promise<number> {
  const server = createServer((socket) => {
    socket.on('data', (sent) => {
      const told = answer(/\r\n(KV\.\w+)/.exec(String(sent))![1]);
      if (told !== null) return void socket.write(bytes(told));
      server.close();
      socket.destroy();
    });
  });
  nodes.push(server);
  await new Promise<void>((ready) => void server.listen(0, '127.0.0.1', ready));
  return (server.address() as { port: number }).port;
}

const asking = (port: number): OperatorOptions => ({
  ...{ host: '127.0.0.1', port, password: '' },
  ...{ json: false, wait: true },
});

const BUSY = '-TRYAGAIN another change of the ring has gone too far';

it('a repeated leave succeeds once the node has left, without asking it again', async () => {
  const other = await node(() => LEFT);
  B[3] = `127.0.0.1:${other}`;
  let asked = false;
  const port = await node((command) => {
    if (command === 'KV.RING') return asked ? null : LEAVING;
    asked = true;
    return BUSY;
  });
  await leave(asking(port), undefined);
  expect(printed).toMatch(/waits for it to finish, and then continues\na:2 has left\nexit 0$/);
});

it('no other node is asked again to remove a node that has left', async () => {
  let removes = 0;
  const port = await node((command) => {
    if (command === 'KV.RING') return removes === 0 ? LEAVING : LEFT;
    return ++removes === 1 ? BUSY : '-ERR no member of the ring has this id or address';
  });
  // As CLUSTER NODES writes the id.
  await remove(asking(port), 'AAAA0000');
  expect(printed).toMatch(/a:2 is removed\nexit 0$/);
});

it('a request is repeated if the ring does not show its outcome', async () => {
  let asked = 0;
  const port = await node((command) => {
    if (command === 'KV.RING') return asked === 0 ? LEAVING : LEFT;
    return ++asked === 1 ? BUSY : '-ERR no change of the ring is under way';
  });
  await rollBack(asking(port));
  expect(printed).toMatch(/ringkv: ERR no change of the ring is under way\nexit 1$/);
});

// Each pair has `shards` and `shards-to-be`: at first, and after each request.
it.each([
  ['cuts an unsharded cluster', '1,1 4,4', /^the cluster is sharded.*\nexit 0$/],
  ['waits for the move and for the switch', '0,0 0,4 4,4', /most of the data moves.*is sharded.*exit 0$/s],
  ['tells that the cut was rolled back', '1,1 1,1', /the change was rolled back.*\nexit 1$/],
  ['tells that the move was rolled back', '0,0 0,0', /the change was rolled back.*\nexit 1$/],
  ['tells that the switch was rolled back', '0,0 0,4 0,4', /the slots have moved, but.*\nexit 1$/],
])('ringkv shard --consensus %s', async (_, pairs, expected) => {
  const rings = pairs.split(' ').map((pair) => pair.split(',').map(Number));
  const port = await node((command) => {
    const [shards, toBe] = rings[0];
    if (command === 'KV.RING')
      return ['epoch', 5, 'phase', 'stable', 'members', [A, B], 'shards', shards, 'shards-to-be', toBe];
    rings.shift();
    return 'OK';
  });
  await cutIntoShards(asking(port));
  expect(printed).toMatch(expected);
});

it('ringkv shard --consensus asks for an upgrade of a node that knows no shards', async () => {
  await cutIntoShards(asking(await node(() => LEFT)));
  expect(printed).toMatch(/upgrade all nodes first\nexit 1$/);
});

it('ringkv shard --dynamo fails if the cluster gets shards meanwhile', async () => {
  let kind: Told[] = ['mode', 'unsharded'];
  const port = await node((command) => {
    if (command === 'KV.RING') return [...LEFT, ...kind];
    kind = ['mode', 'sharded', 'serial-writes', 1];
    return 'OK';
  });
  await enterDynamoMode(asking(port));
  expect(printed).toMatch(/did not take effect.*\nexit 1$/);
});
