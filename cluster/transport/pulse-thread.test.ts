import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { countWork, onWork } from '../../storage/values/index.js';
import { PulseThread } from './pulse-thread.js';

const HANG_MS = 400;

// The thread runs the compiled worker.
it.runIf(process.env['IS_BUILT'])('a long task counts as a stop only if it handles no keys', async () => {
  const peer = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(peer, 'listening');
  const thread = new PulseThread(
    { nodeId: 'a'.repeat(32), secret: 'b', log: console },
    'b'.repeat(16),
    HANG_MS,
  );
  onTestFinished(() => thread.close().then(() => void peer.close()));
  onWork(thread.countWork);
  thread.pulseTo([`127.0.0.1:${(peer.address() as AddressInfo).port}`]);
  thread.tick();
  // The thread must still notice long tasks after a rest.
  thread.sleeps(1000);
  const ticks = setInterval(() => thread.tick(), 300);
  await once(peer, 'connection').finally(() => clearInterval(ticks));
  const isStop = (work: () => void): boolean => {
    thread.tick();
    const before = thread.stoppedMs();
    for (const end = performance.now() + 3 * HANG_MS; performance.now() < end;) work();
    return thread.stoppedMs() > before;
  };
  await expect.poll(() => isStop(() => {})).toBe(true);
  // A loaded machine may really stop the process in one try.
  await expect.poll(() => isStop(countWork)).toBe(false);
});
