import { expect, it } from 'vitest';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

// The events are those of Redis 8.8.
it.each([
  ['HEXPIRE h 100 FIELDS 1 a', 'hexpire'],
  ['HEXPIRE h 0 FIELDS 1 a', 'hdel'],
  ['HPEXPIREAT h 1 FIELDS 2 a b', 'hdel del'],
  ['HGETEX h PXAT 1 FIELDS 1 a', 'hdel'],
  ['HSETEX h PXAT 1 FIELDS 1 a 1', 'hset hdel'],
  ['HSETEX h PXAT 1 FIELDS 2 a 1 b 1', 'hset hdel del'],
  ['HSETEX h PXAT 1 FIELDS 1 missing 1', 'hset hdel'],
])('%s publishes %s', (line, events) => {
  const scene = new SeriesScene(LAYOUTS[0]);
  const listener = scene.connect(scene.world.nodes[0]);
  scene.ask('HSET h a 1 b 2');
  scene.ask('CONFIG SET notify-keyspace-events KA');
  listener.ask('SUBSCRIBE __keyspace@1__:h');
  scene.ask(line);
  scene.world.runFor(1000);
  expect(listener.messages).toEqual(events.split(' ').map((name) => `[message __keyspace@1__:h ${name}]`));
});

it('HSETEX with a past time creates a missing key, and deletes it again', () => {
  const scene = new SeriesScene(LAYOUTS[0]);
  const listener = scene.connect(scene.world.nodes[0]);
  scene.ask('CONFIG SET notify-keyspace-events KAn');
  listener.ask('SUBSCRIBE __keyspace@1__:h');
  scene.ask('HSETEX h PXAT 1 FIELDS 1 a 1');
  scene.world.runFor(1000);
  expect(listener.messages).toEqual(
    ['new', 'hset', 'hdel', 'del'].map((name) => `[message __keyspace@1__:h ${name}]`),
  );
});
