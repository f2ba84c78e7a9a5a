import type { Socket } from 'node:net';
import { cpuSeconds, type Figures, KEYS, VALUE_BYTES } from './measure.js';
import { open } from './socket.js';
import type { System } from './systems.js';

const CLIENTS = 50;
const VALUE = 'x'.repeat(VALUE_BYTES);
/** Of 16 commands ten read and six write. The keys are there, so the length of each reply is known. */
const BATCH: readonly { readonly words: readonly string[]; readonly reply: string }[] = [
  ...repeat(8, ['GET'], `$${VALUE_BYTES}\r\n${VALUE}\r\n`),
  ...repeat(2, ['EXISTS'], ':1\r\n'),
  ...repeat(4, ['SET', VALUE], '+OK\r\n'),
  ...repeat(2, ['EXPIRE', '100000'], ':1\r\n'),
];
const REPLY_BYTES = BATCH.reduce((sum, { reply }) => sum + reply.length, 0);

/**
 * Clients that each send 16 commands of several kinds at once, and wait for all replies. Times are those of a
 * batch.
 */
export async function measureMixed({ host, ports, pids }: System, commands: number): Promise<Figures> {
  const times: number[] = [];
  let batches = Math.ceil(commands / BATCH.length);
  const sockets = await Promise.all(Array.from({ length: CLIENTS }, () => open(ports[0], host)));
  const cpu = cpuSeconds(pids);
  const began = performance.now();
  await Promise.all(
    sockets.map(async (socket) => {
      while (batches-- > 0) times.push(await ask(socket));
    }),
  );
  const seconds = (performance.now() - began) / 1000;
  const used = cpuSeconds(pids) - cpu;
  for (const socket of sockets) socket.destroy();
  times.sort((a, b) => a - b);
  const done = times.length * BATCH.length;
  return {
    throughput: done / seconds,
    p50: times[times.length >> 1],
    p99: times[Math.floor(times.length * 0.99)],
    cpu: (used * 1e6) / done,
  };
}

/** One batch; resolves with the time that it took, ms. */
function ask(socket: Socket): Promise<number> {
  const sent = performance.now();
  socket.write(BATCH.map(({ words }) => command(words)).join(''), 'latin1');
  return new Promise((resolve, reject) => {
    let left = REPLY_BYTES;
    const take = (bytes: Buffer): void => {
      left -= bytes.length;
      const isError = bytes.includes('-') || left < 0;
      if (isError) reject(new Error(`another reply than expected: ${bytes.toString('latin1', 0, 200)}`));
      if (left > 0) return;
      socket.off('data', take);
      resolve(performance.now() - sent);
    };
    socket.on('data', take);
  });
}

function command([name, ...rest]: readonly string[]): string {
  const key = `key:${String(Math.floor(Math.random() * KEYS)).padStart(12, '0')}`;
  const words = [name, key, ...rest];
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

function repeat(times: number, words: readonly string[], reply: string): typeof BATCH {
  return Array.from({ length: times }, () => ({ words, reply }));
}
