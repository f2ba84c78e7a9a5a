// Samples with the time `*` keep their own times while they wait behind a slow commit.
import { describe, expect, it } from 'vitest';
import type { Command } from '../commands/client-link.js';
import { LAYOUTS, SeriesScene } from './scene.test-support.js';

const SAMPLES = 60;
const APART_MS = 5;
const SLOW_DISK_MS = 100;

const SCRIPT = "return redis.call('TS.ADD', KEYS[1], '*', ARGV[1])";
const WAYS: Record<string, (value: number) => (string | Command)[]> = {
  'TS.ADD': (value) => [`TS.ADD s * ${value}`],
  'TS.MADD': (value) => [`TS.MADD s * ${value}`],
  'TS.INCRBY': () => ['TS.INCRBY s 1'],
  'a transaction': (value) => ['MULTI', `TS.ADD s * ${value}`, 'EXEC'],
  'a script': (value) => [['EVAL', SCRIPT, '1', 's', `${value}`]],
};

function samplesOf(scene: SeriesScene): { time: number; value: number }[] {
  const pairs = scene.ask('TS.RANGE s - +').matchAll(/\[(\d+) (\d+)\]/g);
  return [...pairs].map(([, time, value]) => ({ time: Number(time), value: Number(value) }));
}

describe.each(LAYOUTS)('on $name', (layout) => {
  function slowScene(): SeriesScene {
    const scene = new SeriesScene(layout, { syncMode: 'always' });
    scene.ask('TS.CREATE s');
    for (const { disk } of scene.world.nodes) disk.delay = () => SLOW_DISK_MS;
    return scene;
  }

  describe.each(Object.entries(WAYS))('samples sent by %s', (_, linesOf) => {
    it.each(['one connection', 'a connection each'])('over %s keep their distances', (connections) => {
      const scene = slowScene();
      const { world } = scene;
      const only = scene.connect(world.nodes.at(-1));
      const clients = Array.from({ length: SAMPLES }, (_, i) =>
        connections === 'one connection' ? only : scene.connect(world.nodes[i % world.nodes.length]),
      );
      world.runFor(APART_MS);
      const sent = clients.map((client, i) => {
        world.runFor(APART_MS);
        return client.start(...linesOf(i + 1));
      });
      const replies = sent.map((one) => one.replies());
      const samples = samplesOf(scene);
      expect(samples.map(({ value }) => value)).toEqual(clients.map((_, i) => i + 1));
      for (const [i, { time }] of samples.entries()) {
        expect(replies[i]).toContain(`${time}`);
        expect(Math.abs(time - samples[0].time - i * APART_MS)).toBeLessThan(APART_MS);
      }
      scene.expectSound();
    });
  });

  it("a sample's time follows the one before, whatever the clock of the client's node says", () => {
    const scene = new SeriesScene(layout);
    for (const [i, node] of scene.world.nodes.entries()) node.skewMs = 200 * i;
    for (let value = 1; value <= 9; value++) {
      scene.world.runFor(APART_MS);
      scene.ask(`TS.ADD s * ${value}`);
    }
    expect(samplesOf(scene).map(({ value }) => value)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  it('a sample is no older than the time that its script has seen', () => {
    const scene = slowScene();
    const script =
      "local t = redis.call('TIME') return redis.call('TS.ADD', KEYS[1], '*', 1) - t[1] * 1000 - t[2] / 1000";
    const waiting = scene.connect().start('MULTI', 'TS.ADD s 1 1', 'EXEC', ['EVAL', script, '1', 's']);
    expect(waiting.replies()).toBe('OK QUEUED [1] 0');
  });

  it('samples behind a blocking command get a time after its end', () => {
    const scene = new SeriesScene(layout);
    const replies = scene.ask('TS.ADD s * 1', 'BLPOP {s}none 1', 'TS.ADD {s}t * 1', 'TS.ADD {s}u * 1');
    const [before, ...after] = replies.match(/\d{6,}/g)!.map(Number);
    expect(after.map((time) => time - before >= 1000)).toEqual([true, true]);
  });
});
