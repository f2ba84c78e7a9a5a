// A command without keys runs in its place in a transaction, or the transaction is refused.
import { expect, it } from 'vitest';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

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
