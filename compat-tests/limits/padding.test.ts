// A few bytes of `SETRANGE` or `SETBIT` may ask for megabytes of zeros.
import { expect, it, onTestFinished } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const PAD = "for i = 1, ARGV[1] do redis.call('setrange', ARGV[2] .. ':' .. i, ARGV[2], 'x') end return 1";

it.each([1, 3])(
  'on %i nodes long padding takes no memory, and short padding counts as written values',
  async (count) => {
    const ring = await RingCluster.start(count, { 'memory-limit': '512mb' });
    onTestFinished(() => ring.stop());
    const client = await ring.nodes[0].connect();
    onTestFinished(() => client.close());
    for (const offset of ['500000', '500000000']) {
      expect(await client.command('EVAL', PAD, '0', '200', offset)).toBe(':1\r\n');
      expect(await client.command('STRLEN', `${offset}:200`)).toBe(`:${Number(offset) + 1}\r\n`);
    }
    const [, cached] = /record_cache_bytes:(\d+)/.exec(await client.command('INFO', 'memory'))!;
    expect(Number(cached)).toBeLessThan(5_000_000);
    expect(await client.command('EVAL', PAD, '0', '2000', '60000')).toMatch(/^-.*memory-limit/);
    expect(await client.command('EXISTS', '60000:1')).toBe(':0\r\n');
  },
);
