import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { CLUSTERS, settingsFor } from '../harness/layouts.js';
import { bulk } from '../harness/replies.js';
import { becomes } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';
import { History } from '../sim/linearizability/history.js';
import { linearize } from '../sim/linearizability/linearize.js';
import { describeOn } from '../suites/on-layouts.js';

const KEYS = 50;
const NOT_APPLIED = /^-NOQUORUM .*(not applied|nothing was read( or written)?)\r\n$/;

describeOn(CLUSTERS, '%s', (layout) => {
  let cluster: WiredCluster;
  let to: RespConnection[];
  beforeAll(async () => {
    cluster = await WiredCluster.start(3, settingsFor(layout));
    to = await Promise.all(cluster.nodes.map((node) => node.connect()));
  });
  afterAll(() => cluster.stop());
  afterEach(async () => {
    cluster.wires.heal();
    for (const node of to.keys()) await becomes(to[node], ['KV.NODES'], /^(?!.*(suspect|down))/s);
  });

  describe('conditional operations on real nodes', { timeout: 120_000 }, () => {
    it('exactly one of the competing clients of all nodes wins', async () => {
      const tries = to.map((connection, node) =>
        connection.pipeline(
          Array.from({ length: KEYS }, (_, i) => ['SET', `first:${i}`, `node ${node}`, 'NX']),
        ),
      );
      const replies = await Promise.all(tries);
      for (let i = 0; i < KEYS; i++) {
        const winners = replies.flatMap((one, node) => (one[i] === '+OK\r\n' ? [node] : []));
        expect(winners).toHaveLength(1);
        const seen = await Promise.all(
          to.map((connection) => connection.command('KV.AT', 'SERIAL', 'GET', `first:${i}`)),
        );
        expect(new Set(seen)).toEqual(new Set([bulk(`node ${winners[0]}`)]));
      }
    });

    it('a compare of versions that is sent twice is applied once', async () => {
      await to[0].command('SET', 'twice', 'old');
      const reply = await to[0].command('KV.AT', 'SERIAL', 'KV.GET', 'twice');
      const version = /[0-9a-f]{32}-\d+:\d+/.exec(reply)![0];
      const swap = ['CAS', 'twice', 'VERSION', version, 'new'];
      const replies = await Promise.all([
        to[0].command(...swap),
        to[1].command(...swap),
        to[2].command(...swap),
      ]);
      expect(replies.sort()).toEqual([':0\r\n', ':0\r\n', ':1\r\n']);
    });

    it('counters at SERIAL give every number once', async () => {
      const asked = to.map((connection) =>
        connection.pipeline(Array.from({ length: KEYS }, () => ['KV.AT', 'SERIAL', 'INCR', 'ids'])),
      );
      const numbers = (await Promise.all(asked)).flat().map((reply) => Number(reply.slice(1)));
      expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: 3 * KEYS }, (_, i) => i + 1));
    });

    it('EXEC does nothing when what it watched was changed through another node, else all of it', async () => {
      const [one, other] = to;
      await one.command('MSET', '{bank}a', '5', '{bank}b', '5');
      const transfer = [['MULTI'], ['DECRBY', '{bank}a', '2'], ['INCRBY', '{bank}b', '2'], ['EXEC']];
      await one.command('WATCH', '{bank}a', '{bank}b');
      expect(await other.command('SET', '{bank}b', '6', 'XX')).toBe('+OK\r\n');
      expect((await one.pipeline(transfer)).at(-1)).toBe('*-1\r\n');
      await one.command('WATCH', '{bank}a', '{bank}b');
      expect((await one.pipeline(transfer)).at(-1)).toBe('*2\r\n:3\r\n:8\r\n');
      expect(await to[2].command('KV.AT', 'SERIAL', 'MGET', '{bank}a', '{bank}b')).toBe(
        '*2\r\n$1\r\n3\r\n$1\r\n8\r\n',
      );
    });
  });

  describe('a node that is cut off from the others', { timeout: 120_000 }, () => {
    const deeds = (value: string): string[][] => [
      ['SET', 'cut', value, 'NX'],
      ['SET', 'cut', value, 'IFEQ', 'before'],
      ['CAS', 'cut', 'before', value],
      ['SETNX', 'cut', value],
      ['DELIFEQ', 'cut', 'before'],
      ['KV.AT', 'SERIAL', 'SET', 'cut', value],
      ['KV.AT', 'SERIAL', 'APPEND', 'cut', value],
      ['KV.AT', 'SERIAL', 'GET', 'cut'],
    ];

    it('refuses, saying that nothing was done once it knows; the others go on', async () => {
      await to[1].command('SET', 'cut', 'before', 'NX');
      cluster.wires.part([0], [1, 2]);
      for (const argv of deeds('from the cut off side').slice(0, 2)) {
        expect(await to[0].command(...argv)).toMatch(/^-NOQUORUM/);
      }
      await becomes(to[0], ['KV.NODES'], /((suspect|down).*){2}/s);
      for (const argv of deeds('from the cut off side')) {
        expect(await to[0].command(...argv), argv.join(' ')).toMatch(NOT_APPLIED);
      }
      await becomes(to[1], ['CAS', 'cut', 'before', 'from the majority'], /^:1/);
      expect(await to[2].command('KV.AT', 'SERIAL', 'GET', 'cut')).toBe(bulk('from the majority'));
      cluster.wires.heal();
      await becomes(to[0], ['KV.AT', 'SERIAL', 'GET', 'cut'], /from the majority/);
    });

    it('reads stale values at ONE, which the linearizability checker detects', async () => {
      const history = new History(['stale']);
      await to[1].command('SET', 'stale', 'old');
      await becomes(to[0], ['KV.AT', 'ONE', 'GET', 'stale'], /old/);
      cluster.wires.part([0], [1, 2]);
      const written = history.ask('b', { do: 'set', value: 'new' }, ['stale']);
      await becomes(to[1], ['KV.AT', 'SERIAL', 'SET', 'stale', 'new'], /^\+OK/);
      written.answered({ reply: 'OK' });
      const read = history.ask('a', { do: 'get' }, ['stale']);
      const reply = await to[0].command('KV.AT', 'ONE', 'GET', 'stale');
      read.answered({ reply: '', saw: [reply === bulk('new') ? 'new' : null] });
      cluster.wires.heal();
      expect(linearize(history).kind).toBe('anomaly');
    });
  });

  it('a paused node refuses linearizable writes past their deadline, so SERIAL reads stay true', {
    timeout: 120_000,
  }, async () => {
    const [, node] = cluster.nodes;
    const keys = ['known client', 'new client', 'behind a read'];
    await to[0].pipeline(keys.map((key) => ['SET', key, 'old']));
    const others = await Promise.all([node.connect(), node.connect()]);
    await node.process.freeze();
    const replies = [
      others[0].command('SET', keys[0], 'late', 'XX'),
      node.connect().then((client) => client.command('KV.AT', 'SERIAL', 'SET', keys[1], 'late')),
      others[1].pipeline([
        ['GET', keys[2]],
        ['SET', keys[2], 'late', 'XX'],
      ]),
    ];
    await pause(2100);
    const seen = () => to[0].pipeline(keys.map((key) => ['KV.AT', 'SERIAL', 'GET', key]));
    expect(new Set(await seen())).toEqual(new Set([bulk('old')]));
    node.process.signal('SIGCONT');
    for (const reply of (await Promise.all(replies)).map((one) => [one].flat().at(-1)))
      expect(reply).toMatch(/^-NOQUORUM .* waited too long .* not applied\r\n$/);
    expect(new Set(await seen())).toEqual(new Set([bulk('old')]));
  });

  describe('all nodes killed at once', { timeout: 120_000 }, () => {
    it('come back with everything that was answered', async () => {
      const deeds = Array.from({ length: KEYS }, (_, i) => ['SETNX', `kept:${i}`, `${i}`]);
      expect(new Set(await to[0].pipeline(deeds))).toEqual(new Set([':1\r\n']));
      await Promise.all(cluster.nodes.map((node) => node.process.stop('SIGKILL')));
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await Promise.all(cluster.nodes.map((node) => node.serves()));
      to = await Promise.all(cluster.nodes.map((node) => node.connect()));
      for (let i = 0; i < KEYS; i++)
        await becomes(to[i % 3], ['KV.AT', 'SERIAL', 'GET', `kept:${i}`], /^\$\d+\r\n\d+\r\n$/);
      expect(new Set(await to[1].pipeline(deeds))).toEqual(new Set([':0\r\n']));
    });
  });
});
