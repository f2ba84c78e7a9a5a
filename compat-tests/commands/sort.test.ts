import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { CLUSTERS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { parseReply, type Reply } from '../harness/replies.js';
import type { RingCluster } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';

const DENIED = (option: string): string =>
  `-ERR ${option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.`;
const ELEMENTS = Array.from({ length: 300 }, (_, i) => String((i * 7) % 300));

let ring: RingCluster;
let client: RespConnection;

async function ask(...argv: readonly string[]): Promise<Reply> {
  return parseReply(await client.command(...argv));
}

describeOn(CLUSTERS, 'SORT on %s', (layout) => {
  const bySlot = refusesCrossSlot(layout);
  beforeAll(async () => {
    ring = await startAs(layout);
    client = await ring.nodes[0].connect();
    await ask('RPUSH', 'k', ...ELEMENTS);
    await ask('MSET', ...ELEMENTS.flatMap((one) => [`weight_${one}`, String(-Number(one))]));
    await ask('MSET', ...ELEMENTS.flatMap((one) => [`name_${one}`, `n${one}`]));
  });
  afterAll(() => ring.stop());

  it('sorts by keys of all nodes, and gets others, as for a single Redis', async () => {
    const wanted = ELEMENTS.map(Number).sort((a, b) => b - a);
    expect(await ask('SORT', 'k', 'BY', 'weight_*', 'GET', 'name_*')).toEqual(wanted.map((n) => `n${n}`));
    expect(await ask('SORT_RO', 'k', 'BY', 'weight_*', 'LIMIT', '0', '2')).toEqual(['299', '298']);
  });

  it('refuses patterns whose keys do not fit into max-command-memory', async () => {
    const limit = (most: string) =>
      Promise.all(ring.nodes.map((node) => node.command('CONFIG', 'SET', 'max-command-memory', most)));
    const many = Array.from({ length: 20_001 }, (_, i) => String(i));
    await ask('RPUSH', 'many', ...many);
    await limit('16mb');
    expect(await ask('SORT', 'many', 'BY', 'weight_*')).toMatch(/^-ERR .* keys, and max-command-memory is/);
    expect(await ask('SORT', 'many', 'DESC', 'LIMIT', '0', '1')).toEqual(['20000']);
    await limit('auto');
  });

  it.runIf(!bySlot)('stores what it has sorted by any keys', async () => {
    expect(await ask('SORT', 'k', 'BY', 'weight_*', 'GET', 'name_*', 'STORE', 'sorted')).toBe(
      ELEMENTS.length,
    );
    expect(await ask('LRANGE', 'sorted', '0', '1')).toEqual(['n299', 'n298']);
  });

  it.runIf(bySlot)('stores only where the keys of the patterns share the slot', async () => {
    expect(await ask('SORT', 'k', 'BY', 'weight_*', 'STORE', '{k}2')).toBe(DENIED('BY'));
    expect(await ask('SORT', 'k', 'GET', 'name_*', 'STORE', '{k}2')).toBe(DENIED('GET'));
    expect(await ask('EXISTS', '{k}2')).toBe(0);
    expect(await ask('SORT', 'k', 'BY', 'weight_{k}*', 'STORE', '{k}2')).toBe(ELEMENTS.length);
  });

  it.runIf(bySlot)('refuses what a Redis Cluster refuses to a connection that asks for one', async () => {
    expect(await ask('READONLY')).toBe('OK');
    expect(await ask('SORT', 'k', 'BY', 'weight_*')).toBe(DENIED('BY'));
    expect(await ask('SORT', 'k', 'GET', '#', 'GET', 'name_*')).toBe(DENIED('GET'));
    expect(await ask('SORT', 'k', 'BY', 'weight_{k}*', 'GET', '#', 'LIMIT', '0', '1')).toEqual(['0']);
    expect(await ask('READWRITE')).toBe('OK');
    expect(await ask('SORT', 'k', 'BY', 'weight_*', 'LIMIT', '0', '1')).toEqual(['299']);
  });
});
