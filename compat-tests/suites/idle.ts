// Before each file of the simulator's tests: under `npm run test:all` the process gets only the processor
// time that nobody else wants.
import { execFileSync } from 'node:child_process';
import { afterEach } from 'vitest';

if (process.env['SIMULATE_WHEN_IDLE'] === 'yes')
  execFileSync('chrt', ['--idle', '--all-tasks', '--pid', '0', String(process.pid)]);

// The clock would mostly measure the wait for a core, so durations.ts gets the processor time.
const before = process.cpuUsage();
afterEach(({ task }) => {
  const { user, system } = process.cpuUsage(before);
  Object.assign(task.file.meta, { processorMs: (user + system) / 1000 });
});
