import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runServer } from './run-server.js';

/** The first and only message from `startNode`: settings by their names. */
type Flags = Record<string, string>;

process.once('message', async (flags: Flags) => {
  const dir = flags['dir'] ?? temporaryFolder();
  await runServer({ ...flags, dir }, (port) => process.send?.({ port, dir }));
  // A wrong setting: the connection to the other program would keep this one alive.
  if (process.exitCode !== undefined) process.exit();
});

// `close` disconnects, and so does the end of the program that has started this node, however it came about.
process.on('disconnect', () => {
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit();
});

function temporaryFolder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'ringkv-'));
  process.on('exit', () => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
