// @module-tag long
import { describe, expect, it } from 'vitest';
import { story as fillCarts } from '../../examples/cart.js';
import { story as countOnce } from '../../examples/counter.js';
import { story as readEvents } from '../../examples/event-log.js';
import { story as lockAndFence } from '../../examples/lock.js';
import { story as workAndDie } from '../../examples/queue.js';
import { WiredCluster } from '../harness/wired-cluster.js';

describe('the examples do what they say', { timeout: 120_000 }, () => {
  it('lock: the later holder prints, the earlier one is refused; queue and event log: nothing is lost when workers die', async () => {
    const cluster = await WiredCluster.start(3);
    const url = `redis://127.0.0.1:${cluster.nodes[0].port}`;
    try {
      const [locked, queued, read] = await Promise.all([
        lockAndFence(url),
        workAndDie(url, 50),
        readEvents(url, 20),
      ]);
      expect(locked).toEqual({ bobPrinted: true, alicePrinted: false });
      expect(queued.rescued).toBe(2);
      const workers = Object.values(queued.results).map((result) => result.split(' ').at(-1));
      expect(workers.length).toBe(50);
      expect(new Set(workers)).toEqual(new Set(['cleo', 'dan']));
      expect(Object.keys(read.counted)).toHaveLength(20);
      expect(new Set(Object.keys(read.mailed))).toEqual(new Set(Object.keys(read.counted)));
      expect(Object.values(read.mailed)).toContain('order 1 by cleo');
    } finally {
      await cluster.stop();
    }
  });

  it('counter: every request is counted once while a node dies', async () => {
    const { sum, expected } = await countOnce();
    expect(sum).toBe(expected);
  });

  it('cart: nothing that either side of a partition has put in is lost', async () => {
    const told = await fillCarts();
    const union = ['book', 'pen', 'lamp'];
    expect(told.siblings).toEqual([
      ['book', 'pen'],
      ['book', 'lamp'],
    ]);
    expect(told.union).toEqual(union);
    expect(told.after).toEqual([[...union, 'ink']]);
    expect(told.conflict).toBe('SIBLINGS 2 concurrent versions, use KV.SIBLINGS');
    expect(told.merged).toEqual([[...union, 'ink']]);
  });
});
