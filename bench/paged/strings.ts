// A long string: commands on a few of its bytes beside the same on a short one, and work on all of it.
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../../compat-tests/harness/servers.js';
import { repairAll } from '../repair-client.js';
import { below, type Command, repeat, sumOf, timeOf, timeOfTool } from './clients.js';
import { inBytes, inMs, type Part, type Trial } from './part.js';
import { emptied } from './stores.js';

const LONG_BYTES = 100e6;
const SHORT_BYTES = 1000;
/** Each command is repeated on each string for this share of the length of a load. */
const SHARE_OF_LOAD = 0.1;
const PIECE = 'ten bytes.';

/**
 * The words behind the key, for a random offset in the string. `APPEND` comes last, because it lengthens the
 * strings.
 */
const TOUCHES: Record<string, (at: number) => Command> = {
  SETBIT: (at) => [String(at * 8), String(below(2))],
  GETBIT: (at) => [String(at * 8)],
  BITFIELD: (at) => ['INCRBY', 'u8', String(at * 8), '1'],
  SETRANGE: (at) => [String(at), PIECE],
  GETRANGE: (at) => [String(at), String(at + PIECE.length - 1)],
  STRLEN: () => [],
  EXPIRE: (at) => [String(1e6 + (at % 1e6))],
  APPEND: () => ['x'],
};

export const strings: Part = async (trial) => {
  const { store, port, scale, cell } = trial;
  const bytes = Math.max(SHORT_BYTES, Math.ceil(LONG_BYTES * scale));
  const size = inBytes(bytes);
  await wholeString(trial, randomBytes(bytes));
  for (const name of Object.keys(TOUCHES))
    await cell(`\`${name}\` on ${size} / on ${inBytes(SHORT_BYTES)}`, async () => {
      await timeOf(port, ['STRLEN', 'long'], `:${bytes}\r\n`);
      await timeOf(port, ['SET', 'short', randomBytes(SHORT_BYTES).latin1Slice()]);
      // Code that is not compiled yet would make the short string look slow.
      await costOf(trial, name, 'short', SHORT_BYTES);
      const short = await costOf(trial, name, 'short', SHORT_BYTES);
      const long = await costOf(trial, name, 'long', bytes);
      const time = `${inMs(long.ms)} / ${inMs(short.ms)} = ${(long.ms / short.ms).toFixed(1)}`;
      return {
        text:
          store.ports.length === 1 ? time : `${time}; sent ${inBytes(long.sent)} / ${inBytes(short.sent)}`,
      };
    });
};

async function wholeString({ store, port, cell }: Trial, bytes: Buffer): Promise<void> {
  const value = bytes.latin1Slice();
  const size = inBytes(value.length);
  const whole = `$${value.length}\r\n${value}\r\n`;
  const timed = (command: Command, expected: string): Promise<void> =>
    cell(`\`${command[0]}\` of ${size}`, async () => ({ text: inMs(await timeOf(port, command, expected)) }));
  await timed(['SET', 'long', value], '+OK\r\n');
  await timed(['GET', 'long'], whole);
  await timed(['BITCOUNT', 'long'], `:${bitsIn(bytes)}\r\n`);
  if (store.cluster === undefined) return;
  const folder = temporaryFolder();
  await cell(`\`ringkv backup\` of ${size}`, async (signal) => {
    const file = join(folder.path, 'backup.rdb');
    const ms = await timeOfTool(port, ['backup', file], signal);
    if (statSync(file).size < value.length) throw new Error('the file lacks the string');
    return { text: inMs(ms) };
  });
  folder.remove();
  if (store.ports.length === 1) return;
  await cell(`repair of ${size} on an emptied node`, async () => {
    const node = await emptied(store);
    const { seconds, sum } = await repairAll(node);
    if (sum('bytes-received') < value.length) throw new Error('the repair has not copied the string');
    return { text: inMs(1000 * seconds) };
  });
}

/** The mean time of one command, and the bytes that all nodes have sent to each other for it. */
async function costOf(
  { store, port, seconds }: Trial,
  name: string,
  key: string,
  bytes: number,
): Promise<{ ms: number; sent: number }> {
  const sentSoFar = (): Promise<number> => sumOf(store.ports, 'total_net_repl_output_bytes');
  const next = (): Command => [name, key, ...TOUCHES[name](below(bytes - PIECE.length))];
  // The first command may have to load the key.
  await timeOf(port, next());
  const before = await sentSoFar();
  const { count, ms } = await repeat(port, 1, seconds * SHARE_OF_LOAD, next);
  return { ms: ms / count, sent: ((await sentSoFar()) - before) / count };
}

function bitsIn(bytes: Buffer): number {
  const ofByte = Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll('0', '').length);
  let bits = 0;
  for (let i = 0; i < bytes.length; i++) bits += ofByte[bytes[i]];
  return bits;
}
