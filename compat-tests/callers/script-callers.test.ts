// @module-tag long
// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NEWEST_CLUSTER_LEVEL } from '../../cluster/ring/index.js';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { counted, LIBRARY, longCalls, monitored, shortCalls } from './calls.js';
import { becomeFull, FULL_COMMANDS, fullAtExec, fullScripts, refusedWhenFull } from './memory.js';
import { denied, deniedCalls, LIMITED } from './rights.js';
import { onAll, type Place, play, SPIN, script } from './scene.js';
import { type Invalidated, invalidated, keysOf, type TrackedCase, trackedCases } from './tracked.js';

const RENAMES = [
  ['GETDEL', ''],
  ['APPEND', 'EXTEND'],
];

// A script runs on one node of three: so each scene is played through every node.
describe.runIf(process.env['NEWEST_REDIS']).each(LAYOUTS)('scripts and their callers: %s', (layout) => {
  let server: RedisServer;
  let cluster: RingCluster;
  let redis: Place;
  let places: Place[];
  let rounds = 0;

  beforeAll(async () => {
    [server, cluster] = await Promise.all([
      RedisServer.startNewest(...RENAMES.flatMap((pair) => ['--rename-command', ...pair])),
      startAs(layout, {
        'rename-command': RENAMES.map(([from, to]) => `${from} "${to}"`).join(' '),
      }),
    ]);
    redis = { entry: server, nodes: [server] };
    places = cluster.nodes.map((entry) => ({ entry, nodes: cluster.nodes }));
    for (const { entry } of [redis, places[0]]) await entry.command('FUNCTION', 'LOAD', LIBRARY);
    for (const { entry } of [redis, ...places]) await entry.command('ACL', 'SETUSER', ...LIMITED);
    for (const { entry } of places) {
      await becomes(entry, ['FUNCTION', 'LIST'], /callers/);
      await becomes(entry, ['INFO', 'ring'], new RegExp(`ring_cluster_level:${NEWEST_CLUSTER_LEVEL}`));
    }
  });
  afterAll(() => Promise.all([server?.stop(), cluster?.stop()]));

  async function expectAsRedis(
    scene: (place: Place, round: number) => Promise<unknown>,
    through = places,
  ): Promise<void> {
    for (const place of through) {
      const round = ++rounds;
      expect(await scene(place, round)).toEqual(await scene(redis, round));
    }
  }

  /** A long script runs on its client's node, whichever that is. */
  async function withLongScripts(work: (through: Place[]) => Promise<void>): Promise<void> {
    await onAll(places[0], 'CONFIG', 'SET', 'busy-reply-threshold', '1');
    await work(places.slice(-1)).finally(() =>
      onAll(places[0], 'CONFIG', 'SET', 'busy-reply-threshold', '5000'),
    );
  }

  async function expectInvalidations(cases: readonly TrackedCase[], through = places): Promise<void> {
    for (const place of through)
      for (const one of cases) {
        const prefix = `{t}${++rounds}:`;
        const theirs = await invalidated(redis, one, prefix);
        const ours = await invalidated(place, one, prefix, keysOf(theirs));
        // A cluster may tell of a key early, or twice.
        const compared = layout === 'one node' ? (told: Invalidated) => told : keysOf;
        expect([one, compared(ours)]).toEqual([one, compared(theirs)]);
      }
  }

  it('MONITOR shows each call once, behind its script', () =>
    expectAsRedis((place, round) => monitored(place, shortCalls(round))));

  it('MONITOR shows the calls of a script inside KV.AT, and no password', async () => {
    const body = `
      local password = 'sec' .. 'ret'
      redis.pcall('auth', password)
      redis.pcall('config', 'set', 'requirepass', password)
      redis.pcall('migrate', 'host', 1, '', 'no number', 1, 'AUTH2', 'me', password, 'KEYS')`;
    for (const place of places)
      expect((await monitored(place, [['KV.AT', 'QUORUM', ...script(body)]])).slice(2, -1)).toEqual([
        '[0 lua] "migrate" "host" "1" "" "no number" "1" "AUTH2" "(redacted)" "(redacted)" "KEYS"\r\n',
      ]);
  });

  it('commandstats and errorstats count each call once', () =>
    expectAsRedis((place, round) => counted(place, shortCalls(round))));

  it('CLIENT TRACKING tells of the keys that a script has read', () => expectInvalidations(trackedCases()));

  it("each call needs its rights, and ACL LOG of the client's node has each denial once", () =>
    expectAsRedis((place, round) => denied(place, deniedCalls(round))));

  it('the script inside KV.AT has the rights of its user', async () => {
    for (const place of places) {
      const { replies } = await denied(place, [['KV.AT', 'ALL', ...script("redis.call('get', 'secret')")]]);
      expect(replies[1]).toContain('-ERR ACL failure in script: No permissions to access a key');
    }
  });

  it('a script calls commands by the names of rename-command', () =>
    expectAsRedis(async ({ entry }, round) => {
      const calls = ["'getdel', ARGV[1]", "'append', ARGV[1], 1", "'extend', ARGV[1], 1"];
      const client = await entry.connect();
      const told = await play(
        client,
        calls.map((words) => [...script(`return redis.call(${words})`), `{t}renamed${round}`]),
      );
      client.close();
      return told;
    }));

  it('users with different rights share no Lua', async () => {
    const client = await places[0].entry.connect();
    const count = ['FCALL_RO', 'count', '0'];
    const replies = await client.pipeline([count, count, ['AUTH', 'limited', 'password'], count]);
    expect(replies).toEqual([':1\r\n', ':2\r\n', '+OK\r\n', ':1\r\n']);
    client.close();
  });

  it('OOM refuses the commands, transactions and scripts that Redis refuses', () =>
    expectAsRedis((place) => refusedWhenFull(place, [...FULL_COMMANDS, ...fullScripts()])));

  it('EXEC is refused if memory has run out since its commands were queued', () => expectAsRedis(fullAtExec));

  it('one full node refuses through every node, the commands of RingKV too, and nothing is written', async () => {
    const [place] = places;
    await becomeFull(place, true, [place.nodes[1] ?? place.entry]);
    const refused = [
      ['MSET', 'one slot', '1', 'another slot', '1'],
      ['KV.AT', 'ONE', 'SET', 'one slot', '1'],
      ['KV.AT', 'ONE', ...script("redis.call('set', '{t}never', 1)")],
      ['KV.PUT', 'one slot', '', '1'],
      ['CAS', 'one slot', '1', '2'],
    ];
    for (const { entry } of places) {
      const client = await entry.connect();
      for (const told of await play(client, refused)) expect(told).toContain('-> -OOM command not allowed');
      expect(await client.command('EXISTS', 'one slot', 'another slot', '{t}never')).toBe(':0\r\n');
      client.close();
    }
    await becomeFull(place, false);
  });

  it('long scripts are shown, counted, tracked and checked as others are', () =>
    withLongScripts(async (through) => {
      await expectAsRedis((place, round) => monitored(place, longCalls(round)), through);
      await expectAsRedis((place, round) => counted(place, longCalls(round)), through);
      await expectInvalidations(trackedCases(SPIN), through);
      await expectAsRedis((place, round) => denied(place, deniedCalls(round, SPIN).slice(0, 1)), through);
      await expectAsRedis((place) => refusedWhenFull(place, fullScripts(SPIN).slice(0, 2)), through);
    }));

  it('a client that CLIENT PAUSE holds up counts as blocked', () =>
    expectAsRedis(
      async ({ entry }) => {
        const client = await entry.connect();
        const id = (await client.command('CLIENT', 'ID')).slice(1, -2);
        await entry.command('CLIENT', 'PAUSE', '60000', 'WRITE');
        const written = client.command('SET', '{t}paused', '1');
        await becomes(entry, ['INFO', 'clients'], /blocked_clients:1\r/);
        const flags = /flags=\w+/.exec(await entry.command('CLIENT', 'LIST', 'ID', id))![0];
        const told = [
          flags,
          await entry.command('CLIENT', 'UNBLOCK', id),
          await entry.command('CLIENT', 'UNPAUSE'),
        ];
        told.push(await written, `${await client.figure('blocked_clients', 'clients')}`);
        client.close();
        return told;
      },
      places.slice(0, 1),
    ));
});
