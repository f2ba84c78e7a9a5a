// A command without keys runs in its place in a transaction, or the transaction is refused.
import { expect, it } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';

it.each(LAYOUTS)('a walk leaves the slot to the first key of a script: $name', (layout) => {
  const scene = new SeriesScene(layout);
  for (const [i, node] of scene.world.nodes.entries())
    expect(scene.askAt(node, 'MULTI', ['EVAL', "return redis.call('incr','x')", '0'], 'DBSIZE', 'EXEC')).toBe(
      `OK QUEUED QUEUED [${i + 1} 1]`,
    );
  expect(scene.ask('MULTI', 'DBSIZE', ['EVAL', "return redis.call('incr','y')", '0'], 'DBSIZE', 'EXEC')).toBe(
    'OK QUEUED QUEUED QUEUED [1 1 2]',
  );
  expect(scene.ask('MULTI', ['EVAL', 'return 7', '0'], 'DBSIZE', 'EXEC')).toBe('OK QUEUED QUEUED [7 2]');
  scene.expectSound();
});

it.each(['DBSIZE', 'KEYS *'])('a lone %s in a transaction sees no half of a long MSET', (walk) => {
  const scene = new SeriesScene(LAYOUTS[0], { cacheBytes: 64 << 20 });
  const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`);
  const { queue, nodes } = scene.world;
  const { node, server } = nodes[0].instance!;
  const { holds } = node.coordinator;
  // Pieces take no simulated time, so nothing would run between them.
  server!.frontend.executor.disk.pace = (piece) => void queue.at(queue.now + 10, piece);
  const write = scene.connect().start(['MSET', ...keys.flatMap((key) => [key, '1'])]);
  expect(scene.world.runUntil(() => (holds.current?.entries.length ?? 0) > 0)).toBe(true);
  const seen = scene.ask('MULTI', walk, 'EXEC');
  expect([write.replies(), seen]).toEqual(['OK', `OK QUEUED [${scene.ask(walk)}]`]);
});

it('a lone walk in a transaction answers while the disk is full', () => {
  const scene = new SeriesScene(LAYOUTS[0]);
  scene.ask('SET a 1');
  scene.world.nodes[0].disk.full = true;
  expect(scene.ask('SET b 1')).toContain('MISCONF');
  expect(scene.ask('MULTI', 'KEYS a', 'EXEC')).toBe('OK QUEUED [[a]]');
});

it('a walk before a flush is refused until all nodes can run it in the step', () => {
  const walkFirst = ['MULTI', 'KEYS *', 'DBSIZE', 'FLUSHALL', 'EXEC'];
  const old = new ThreeNodes(1, {}, ClusterLevel.KeylessInSteps - 1);
  expect(old.ask(old.second, ...walkFirst)).toMatch(/EXECABORT.*KEYS cannot precede a flush/);
  expect(old.ask(old.second, 'GET begun')).toBe('1');
  expect(old.ask(old.second, 'MULTI', 'FLUSHALL', 'DBSIZE', 'EXEC')).toBe('OK QUEUED QUEUED [OK 0]');
  const upgraded = new ThreeNodes(1);
  expect(upgraded.ask(upgraded.second, ...walkFirst)).toBe('OK QUEUED QUEUED QUEUED [[begun] 1 OK]');
});

it.each(LAYOUTS.slice(0, 2))(
  "a module's setting takes effect in its place, or is refused: $name",
  (layout) => {
    const scene = new SeriesScene(layout);
    const settings = [
      'ts-retention-policy 0',
      'BF-error-rate 0.1',
      'cf-bucket-size 4',
      'search-default-dialect 2',
    ];
    for (const [i, setting] of settings.entries()) {
      const [set, add] = [`CONFIG SET maxclients 100 ${setting}`, `TS.ADD u${i} 1 1`];
      const name = setting.split(' ')[0].toLowerCase();
      expect(scene.ask('MULTI', set, add, 'EXEC', `EXISTS u${i}`)).toMatch(
        layout.nodes === 1 ? /\[OK 1\] 1$/ : new RegExp(`EXECABORT.*CONFIG SET ${name} cannot precede.* 0$`),
      );
      expect(scene.ask('MULTI', `TS.ADD v${i} 1 1`, set, 'EXEC')).toBe('OK QUEUED QUEUED [1 OK]');
    }
    expect(scene.ask('MULTI', 'FT.CONFIG SET DEFAULT_DIALECT 3', 'INCR n', 'EXEC', 'EXISTS n')).toMatch(
      layout.nodes === 1 ? /\[OK 1\] 1$/ : /EXECABORT.*FT.CONFIG SET cannot precede.* 0$/,
    );
  },
);

it('a change of the protocol is refused until all nodes can run it in its place', () => {
  const old = new ThreeNodes(1, {}, ClusterLevel.KeylessInSteps - 1);
  expect(old.ask(old.second, 'MULTI', 'HELLO 3', 'INCR n', 'EXEC', 'EXISTS n')).toMatch(
    /EXECABORT.*HELLO cannot change the protocol .* until all nodes run 0.37.* 0$/,
  );
});
