import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Settings } from '../../server/settings/config/index.js';
import { parseReply } from '../harness/replies.js';
import { RingCluster } from '../harness/servers.js';

let cluster: RingCluster;
const send = (line: string) => cluster.nodes[0].command(...line.split(' '));
const ask = async (line: string) => parseReply(await send(line));

beforeAll(async () => {
  cluster = await RingCluster.start(1, { 'notify-keyspace-events': 'Ed$g' });
});
afterAll(() => cluster?.stop());

it('MODULE LIST, HELLO and INFO name the same modules, and COMMAND their commands', async () => {
  const modules = (await ask('MODULE LIST')) as string[][];
  expect(modules.map(([, name]) => name)).toEqual(['ReJSON', 'search', 'bf', 'timeseries', 'vectorset']);
  expect(((await ask('HELLO')) as unknown[]).at(-1)).toEqual(modules);
  expect((await send('INFO')).match(/^module:name=\w+,ver=\d+/gm)).toEqual(
    modules.map(([, name, , version]) => `module:name=${name},ver=${version}`),
  );
  expect(await ask('COMMAND LIST FILTERBY MODULE ReJSON')).toEqual(
    await ask('COMMAND LIST FILTERBY PATTERN json.*'),
  );
  const ofBloom = (await ask('COMMAND LIST FILTERBY MODULE bf')) as string[];
  expect(new Set(ofBloom.map((name) => name.split('.')[0]))).toEqual(
    new Set(['bf', 'cf', 'cms', 'topk', 'tdigest']),
  );
  expect(String(await ask('COMMAND DOCS json.get'))).toMatch(/,group,module,.*,module,ReJSON/);
});

it('a sharded server does not offer search', async () => {
  const sharded = await RingCluster.start(1, { sharding: 'dynamo' });
  onTestFinished(() => sharded.stop());
  expect((await sharded.nodes[0].command('INFO', 'modules')).match(/(?<=name=)\w+/g)).toEqual([
    'ReJSON',
    'bf',
    'timeseries',
    'vectorset',
  ]);
});

it.each([
  ['+@json', [true, true, false, false]],
  ['+@bloom +@search', [false, false, true, true]],
  ['+@all -@json', [false, false, true, true]],
  ['+@read', [true, false, false, true]],
  ['+@string +@keyspace', [false, false, false, false]],
])('the rules %s allow only their commands', async (rules, allowed) => {
  await send(`ACL SETUSER u reset on ~* ${rules}`);
  const lines = ['JSON.GET k', 'JSON.SET k $ 1', 'BF.ADD k a', 'FT.SEARCH i *'];
  const replies = await Promise.all(lines.map((line) => send(`ACL DRYRUN u ${line}`)));
  expect(replies.map((reply) => reply === '+OK\r\n')).toEqual(allowed);
});

it('JSON commands publish events of the class d, and Bloom filters none', async () => {
  const listener = await cluster.nodes[0].connect();
  onTestFinished(() => listener.close());
  await listener.command('PSUBSCRIBE', '*');
  const lines = `JSON.SET k $ [1]; JSON.ARRAPPEND k $ 2; BF.ADD f a; JSON.FORGET k $[0]; JSON.DEL k
    CONFIG SET notify-keyspace-events E$g; JSON.SET k $ 1; DEL k`;
  for (const line of lines.split(/[;\n] */)) await send(line);
  for (const event of ['json.set', 'json.arrappend', 'json.del', 'json.del', 'del'])
    expect(parseReply(await listener.next())).toEqual(['pmessage', '*', `__keyevent@0__:${event}`, 'k']);
});

it('the bf-* settings shape a new Bloom filter', async () => {
  onTestFinished(async () => {
    await send('CONFIG SET bf-initial-size 100 bf-expansion-factor 2 bf-error-rate 0.01');
  });
  await send('CONFIG SET bf-initial-size 5000 bf-expansion-factor 4 bf-error-rate 0.0001');
  for (const line of ['BF.ADD added a', 'BF.INSERT inserted ITEMS a', 'BF.RESERVE reserved 0.0001 5000'])
    await send(line);
  await send('BF.ADD reserved a');
  expect(await ask('BF.INFO reserved EXPANSION')).toEqual([4]);
  for (const key of ['added', 'inserted'])
    expect(await send(`DUMP ${key}`)).toBe(await send('DUMP reserved'));
  expect(await send('CONFIG SET bf-error-rate 1')).toContain('must be in the range (0.000000, 1.000000)');
});

it.each([
  ['/opt/lib/rejson.so', false],
  ['redisearch.so MAXSEARCHRESULTS 10', true],
  ['./redisbloom.so', false],
  ['/lib/libvalkey_bloom.so', false],
  ['redistimeseries.so', false],
  ['/search/redisgraph.so PASSWORD secret', true],
])('loadmodule %s is accepted; a warning names it: %s', (loadmodule, isNamed) => {
  const notes = Settings.load({ flags: { loadmodule }, env: {} }).notes.join('\n');
  expect(notes.includes(loadmodule.split(' ')[0])).toBe(isNamed);
  expect(notes).not.toContain('secret');
});
