import { expect, it, onTestFinished } from 'vitest';
import { measure, residentMB } from '../bench/measure.js';
import { ringkv } from '../bench/systems.js';

it.runIf(process.platform === 'linux')(
  'a node keeps within memory-limit while it takes more data than that',
  async () => {
    const system = await ringkv(1, { 'memory-limit': '384mb', 'request-timeout': '30000' });
    onTestFinished(system.stop);
    await measure(system, { test: 'set', keys: 2e9, bytes: 1000, pipeline: 16, requests: 400_000 });
    expect(residentMB(system.pids[0], 'VmHWM')).toBeLessThan(384);
  },
  120_000,
);
