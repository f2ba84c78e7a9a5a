import { describe, expect, it } from 'vitest';
import { type NodeContext, TICK_MS } from '../context/index.js';
import type { ProcessVitals } from '../environment.js';
import { membersOf, testProgress } from '../kit.test-support.js';
import { Topology } from '../ring/topology.js';
import { PeerMessageType } from '../rpc/index.js';
import { NodeWorkProgressReporter } from './progress-reports.js';

/** Whether a node calls itself busy within a second in which it uses this share of a core. */
function reportsBusy(share: number, run: 'none' | 'waits' | 'advances'): boolean {
  let now = 0;
  const topology = new Topology(membersOf(2), 0, 2, 8);
  topology.setAlive(1, true);
  const progress = testProgress(() => now);
  const frames: number[][] = [];
  const out = { begin: () => frames.push([]), u8: (byte: number) => frames.at(-1)!.push(byte), end() {} };
  const context = {
    topology: () => topology,
    progress,
    clock: { elapsed: () => now },
    transport: { writer: () => out, isHeldUp: () => false },
    store: {
      engine: { tick() {}, readTicks: 0 },
      counters: { loads: 0 },
      bodies: { continuedLoads: 0 },
      batches: 0,
      isWriting: false,
    },
  };
  const reporter = new NodeWorkProgressReporter(
    context as unknown as NodeContext,
    { processorMs: () => share * now } as ProcessVitals,
    { requestTimeout: () => 2000, hangTimeout: 10_000 },
    { members: { connected: [] }, coordinator: { holds: { current: run === 'none' ? null : {} } } },
  );
  for (now = TICK_MS; now <= 1000; now += TICK_MS) {
    // Without a run, the progress is that of other requests. One that waits has had a single turn.
    if (run !== 'waits' || now === TICK_MS) progress.made();
    reporter.tick(0, now);
    if (now === 500) frames.length = 0;
  }
  return frames.some(([type, isBusy]) => type === PeerMessageType.Progress && isBusy === 1);
}

describe('a node with a part of a core', () => {
  it('is busy while a long script advances', () => {
    expect(reportsBusy(0.3, 'advances')).toBe(true);
  });

  it('is not busy without such a script, or while that waits for data', () => {
    expect([reportsBusy(0.3, 'none'), reportsBusy(0.3, 'waits')]).toEqual([false, false]);
  });

  it('is not busy if the script takes next to no processor time', () => {
    expect(reportsBusy(0.02, 'advances')).toBe(false);
  });
});
