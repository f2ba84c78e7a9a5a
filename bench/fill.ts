import { KEYS, measure, VALUE_BYTES } from './measure.js';
import { open } from './socket.js';
import type { System } from './systems.js';

const WARM_UP_MS = 6000;
const COMMANDS_PER_CHUNK = 500;
const CHUNKS_AHEAD = 8;
const REPLY_BYTES = '+OK\r\n'.length;

/** `key:000000000000` and up, the names redis-benchmark uses. */
export function filledKey(index: number): string {
  return `key:${String(index).padStart(12, '0')}`;
}

/** Sets so many of these keys. Rejects when a reply is not OK. */
export async function fill(
  port: number,
  keys: number,
  host = '127.0.0.1',
  valueBytes = VALUE_BYTES,
): Promise<void> {
  const socket = await open(port, host);
  const value = 'x'.repeat(valueBytes);
  let sent = 0;
  let received = 0;
  await new Promise<void>((resolve, reject) => {
    const send = (): void => {
      while (sent < keys && sent * REPLY_BYTES - received < CHUNKS_AHEAD * COMMANDS_PER_CHUNK * REPLY_BYTES) {
        let chunk = '';
        const end = Math.min(keys, sent + COMMANDS_PER_CHUNK);
        for (; sent < end; sent++)
          chunk += `*3\r\n$3\r\nSET\r\n$16\r\n${filledKey(sent)}\r\n$${valueBytes}\r\n${value}\r\n`;
        socket.write(chunk, 'latin1');
      }
    };
    socket.on('data', (bytes) => {
      if (bytes.includes('-')) reject(new Error(`filling failed: ${/-.*/.exec(bytes.toString('latin1'))}`));
      received += bytes.length;
      if (received === keys * REPLY_BYTES) resolve();
      else send();
    });
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('filling failed: the connection was closed')));
    send();
  });
  socket.destroy();
}

/**
 * Writes for some seconds, and then all keys: code is compiled, and the coordinators of a cluster have
 * followed the clients.
 */
export async function warmUp(system: System): Promise<void> {
  const until = performance.now() + WARM_UP_MS;
  while (performance.now() < until) await measure(system, { test: 'set', requests: 5000 });
  await fill(system.ports[0], KEYS, system.host);
}
