// @module-tag long
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { asked, until } from '../harness/cluster-sight.js';
import { freePorts } from '../harness/ports.js';
import { RingNode, temporaryFolder } from '../harness/servers.js';

const folder = temporaryFolder();
const nodes: RingNode[] = [];
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.process.stop('SIGKILL')));
  folder.remove();
});

const tell = (node: RingNode, ...argv: string[]): Promise<string> =>
  asked(node, (connection) => connection.command(...argv));

it('a single node with swapped databases accepts no new member until they are swapped back', async () => {
  const [port, otherPort, bus, otherBus, http] = await freePorts(5);
  const shared = { seeds: `127.0.0.1:${bus}`, 'cluster-secret': 'of the tests' };
  const first = new RingNode(port, join(folder.path, '1'), {
    ...shared,
    'bus-port': String(bus),
    'http-port': String(http),
  });
  const second = new RingNode(otherPort, join(folder.path, '2'), { ...shared, 'bus-port': String(otherBus) });
  nodes.push(first);
  await first.start();
  await first.serves();
  expect(await tell(first, 'SET', 'k', 'v')).toBe('+OK\r\n');
  await tell(first, 'RPUSH', 'jobs', 'job');
  // Who waits does so in the database that has the number.
  const worker = await first.connect();
  await worker.command('SELECT', '1');
  const popped = worker.command('BLPOP', 'jobs', '0');
  await until('it waits', async () => /blocked_clients:1/.test(await tell(first, 'INFO', 'clients')));
  expect(await tell(first, 'SWAPDB', '0', '1')).toBe('+OK\r\n');
  expect(await popped).toContain('job\r\n');
  worker.close();
  await tell(first, 'SWAPDB', '1', '5');
  nodes.push(second);
  await second.start();
  await until('it is told why', async () => /databases are swapped/.test(await tell(second, 'GET', 'k')));
  await first.process.says(/databases are swapped.*is turned away/);
  const page = await (await fetch(`http://127.0.0.1:${http}/cluster`)).json();
  expect(page).toMatchObject({ state: 'warning', advice: [{ title: 'No node can join' }, {}] });
  const status = (): string =>
    execFileSync(process.execPath, ['dist/server/main.js', 'status', '--port', `${port}`], {
      encoding: 'utf8',
    });
  // The operator does as told.
  const swaps = /no node can join: .*/.exec(status())![0].match(/SWAPDB \d+ \d+/g)!;
  expect(swaps).toHaveLength(2);
  for (const swap of swaps) expect(await tell(first, ...swap.split(' '))).toBe('+OK\r\n');
  expect(status()).not.toContain('no node can join');
  await second.serves();
  expect(await tell(second, 'GET', 'k')).toBe('$1\r\nv\r\n');
});
