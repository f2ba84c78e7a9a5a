import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CommitLog } from '../../storage/engine/commit-log.js';
import { openLogFiles } from '../../storage/engine/commit-log-files.js';
import { LoggedEngine } from '../../storage/engine/engine-logged.js';
import { MemoryEngine } from '../../storage/engine/engine-memory.js';
import { BackPressure } from './back-pressure.js';

it('while the database stalls, a node alone holds new writes up before any batch has to wait', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringkv-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  let isStalled = false;
  const later = (run: () => void): unknown => setTimeout(() => (isStalled ? later(run) : run()), 1);
  const engine = new LoggedEngine(new MemoryEngine(later), () => new CommitLog(openLogFiles(folder)));
  await engine.open();
  const node = { ready: true, topology: { alone: true } };
  const resumed = vi.fn();
  const pressure = new BackPressure(
    { store: { gatheringBytes: 0 }, node },
    engine,
    { maxPendingWriteBytes: 1 },
    resumed,
  );
  isStalled = true;
  for (let i = 0; !pressure.holds(); i++) {
    const batch = engine.batch();
    batch.put(Buffer.from(`key ${i}`), Buffer.alloc(1 << 20));
    expect(await new Promise((resolve) => batch.write(false, resolve))).toBe(null);
  }
  node.topology.alone = false;
  expect(pressure.holds()).toBe(false);
  node.topology.alone = true;
  expect(resumed).not.toHaveBeenCalled();
  isStalled = false;
  await vi.waitFor(() => expect(resumed).toHaveBeenCalledOnce(), 10_000);
  await engine.close();
});
