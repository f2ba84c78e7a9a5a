import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Settings } from '../settings.js';

const folder = mkdtempSync(join(tmpdir(), 'ringkv-eviction-'));
const config = join(folder, 'redis.conf');
afterAll(() => rmSync(folder, { recursive: true }));

function load(text?: string): Settings {
  if (text !== undefined) writeFileSync(config, text);
  return Settings.load({ flags: { config }, env: {} });
}

describe('maxmemory in a file', () => {
  it('has no effect with noeviction, and the log names the setting that makes it count', () => {
    const { values, notes } = load('maxmemory 1gb');
    expect(values.maxmemory).toBe(0);
    expect(notes).toEqual([expect.stringContaining('maxmemory-enforce yes')]);
  });

  it.each(['maxmemory 0.5gb', 'maxmemory-samples 100'])('%s stops the start only where it counts', (line) => {
    expect(load(line).notes).toEqual([expect.stringContaining('allowed:')]);
    expect(() => load(`${line}\nmaxmemory-policy allkeys-lru`)).toThrow('allowed:');
  });

  it.each(['maxmemory-enforce yes', 'maxmemory-policy volatile-ttl'])('counts with %s', (line) => {
    expect(load(`maxmemory 1gb\n${line}`)).toMatchObject({ values: { maxmemory: 2 ** 30 }, notes: [] });
  });

  it.each([
    ['maxmemory', '1m', 1_000_000],
    ['maxmemory-policy', 'allkeys-lru', 0],
  ])('is after CONFIG SET %s and CONFIG REWRITE what it was in the running node', (name, value, bound) => {
    const settings = load('maxmemory 1gb');
    expect(settings.set([[name, value]])).toBeNull();
    expect(settings.rewrite()).toBeNull();
    expect([settings.values.maxmemory, load().values.maxmemory]).toEqual([bound, bound]);
  });
});
