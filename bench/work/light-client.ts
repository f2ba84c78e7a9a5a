import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { CLIENTS, KEYS, VALUE_BYTES } from '../measure.js';
import type { System } from '../systems.js';

const run = promisify(execFile);
const PROGRAM = 'dist/bench/work/light-client';
let built: Promise<unknown> | undefined;

/** The first call compiles `light-client.c` with `cc`. Rejects at any reply that is not a whole value. */
export async function readLightly(
  { host = '127.0.0.1', ports, login = [] }: System,
  count: number,
): Promise<void> {
  built ??= run('cc', ['-O2', '-o', PROGRAM, 'bench/work/light-client.c']);
  await built;
  const credentials = login.filter((word) => !word.startsWith('-'));
  await run(PROGRAM, [host, ports[0], count, CLIENTS, KEYS, VALUE_BYTES, ...credentials].map(String));
}
