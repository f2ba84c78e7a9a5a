// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { playOnBoth, Stage } from '../tracking/stage.js';
import { pubsubScenes } from './scenes.js';

let redis: RedisServer;
let ring: RingCluster;

beforeAll(async () => {
  redis = await RedisServer.start();
  ring = await startAs('three nodes');
  // So that no connection has an id that could be a count.
  for (let i = 0; i < 5; i++) (await redis.connect()).close();
});
afterAll(async () => {
  await Promise.all([redis?.stop(), ring?.stop()]);
});

function message(channel: string, text: string): string {
  const words = ['message', channel, text].map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*3\r\n${words.join('')}`;
}

async function subscribed(node: number, ...channels: string[]): Promise<RespConnection> {
  const client = await ring.nodes[node].connect();
  await client.command('SUBSCRIBE', ...channels);
  return client;
}

describe('publish and subscribe over three nodes', () => {
  it.each(pubsubScenes)('as in Redis: $what', async ({ lines }) => {
    const ours = new Stage(...ring.nodes.map(({ port }) => port));
    await playOnBoth(new Stage(redis.port), ours, lines.trim().split('\n'));
  });

  it('gives each subscriber all messages of a publisher in their order, once', async () => {
    const subscribers = await Promise.all([0, 1, 2].map((node) => subscribed(node, 'order')));
    const publisher = await ring.nodes[1].connect();
    const texts = Array.from({ length: 3000 }, (_, i) => `${i}`);
    const counts = await publisher.pipeline(texts.map((text) => ['PUBLISH', 'order', text]));
    expect(new Set(counts)).toEqual(new Set([':3\r\n']));
    for (const subscriber of subscribers) {
      for (const text of texts) expect(await subscriber.next()).toBe(message('order', text));
      subscriber.close();
    }
    publisher.close();
  });

  it('goes on between the others while a node is away, and reaches its clients again', async () => {
    const [gone, ...others] = ring.nodes;
    const subscriber = await subscribed(1, 'news');
    const publisher = await others[1].connect();
    await gone.process.stop('SIGKILL');
    expect(await publisher.command('PUBLISH', 'news', 'one is away')).toBe(':1\r\n');
    expect(await subscriber.next()).toBe(message('news', 'one is away'));
    await gone.start();
    await gone.serves();
    const back = await subscribed(0, 'news');
    expect(await publisher.command('PUBLISH', 'news', 'all are here')).toBe(':2\r\n');
    for (const one of [subscriber, back]) {
      expect(await one.next()).toBe(message('news', 'all are here'));
      one.close();
    }
    publisher.close();
  });
});
