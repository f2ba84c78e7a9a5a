// Before each file of the simulator's tests: under `npm run test:all` the process gets only the processor
// time that nobody else wants.
import { execFileSync } from 'node:child_process';

if (process.env['SIMULATE_WHEN_IDLE'] === 'yes')
  execFileSync('chrt', ['--idle', '--all-tasks', '--pid', '0', String(process.pid)]);
