// @module-tag long
import { describe, expect, it } from 'vitest';
import { story as playApart } from '../../examples/leaderboard.js';
import { story as signInAndOut } from '../../examples/sessions.js';
import { RingCluster } from '../harness/servers.js';

describe('the examples with collections do what they say', { timeout: 120_000 }, () => {
  it('leaderboard: scores from both sides of a partition count, and a re-added player stays', async () => {
    const { east, west, together } = await playApart();
    expect(east).toEqual(['ada 110', 'ben 80', 'dora 70', 'cleo 60']);
    expect(west).toEqual(['ada 105', 'emil 90']);
    expect(together).toEqual(['ada 115', 'emil 90', 'dora 70', 'cleo 60']);
  });

  it('sessions: servers share them, and a code works once', async () => {
    const cluster = await RingCluster.start(1);
    try {
      const url = `redis://127.0.0.1:${cluster.nodes[0].port}`;
      expect(await signInAndOut([url, url])).toEqual({ requests: '2', codeWorked: 1, afterwards: null });
    } finally {
      await cluster.stop();
    }
  });
});
