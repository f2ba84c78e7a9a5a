import { randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { encode, RespConnection } from '../../compat-tests/harness/connection.js';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { DIST_MAIN, RedisServer, temporaryFolder } from '../../compat-tests/harness/servers.js';
import { settles } from '../../compat-tests/harness/waiting.js';
import { filledKey } from '../fill.js';
import { cpuSeconds, VALUE_BYTES } from '../measure.js';
import { head, Report, say, whole } from '../report.js';
import { ringkv } from '../systems.js';

const HELP = `npm run bench -- import [--keys 1000000] [--only WORDS]
Imports an RDB file of strings into one node and into three, beside Redis loading that file and beside redis-cli --pipe with SET.
--only runs the rows with these words.
Figures are of single runs. Nodes are unsharded unless a row says otherwise.`;

const KEYS_AT_ONCE = 10_000;
const TICKS_PER_SECOND = 100;

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
  },
});

/** All in seconds: the wall clock's, and the processor's in the servers and in the program that sends. */
type Times = readonly [wall: number, servers: number, sender: number];

if (options.help) say(HELP);
else await main(Number(options.keys));

async function main(keys: number): Promise<void> {
  const folder = temporaryFolder();
  try {
    const [commands, dump] = await makeFiles(folder.path, keys);
    const importing = (port: number): string =>
      `${process.execPath} ${DIST_MAIN} import ${dump} --port ${port}`;
    const piping = (port: number): string => `redis-cli -p ${port} --pipe < ${commands}`;
    const ways: Record<string, () => Promise<Times>> = {
      'Redis starts on the file': () => redisLoads(folder.path, keys),
      'one node, `ringkv import`': () => into(1, 'auto', importing, keys),
      'one node, `redis-cli --pipe`': () => into(1, 'auto', piping, keys),
      'three nodes, `ringkv import`': () => into(3, 'auto', importing, keys),
      'three nodes, `redis-cli --pipe`': () => into(3, 'auto', piping, keys),
      'three Dynamo nodes, `ringkv import`': () => into(3, 'dynamo', importing, keys),
    };
    const report = new Report();
    report.say(head([`${whole(keys)} keys`, 'seconds', 'CPU s, servers', 'sender']));
    for (const [name, run] of Object.entries(ways))
      if (name.includes(options.only!)) report.row(name, ...(await run()).map((time) => time.toFixed(1)));
  } finally {
    folder.remove();
  }
}

/** The same keys as SET commands and as an RDB file. The values are random, so nothing compresses them. */
async function makeFiles(folder: string, keys: number): Promise<[commands: string, dump: string]> {
  const commands = join(folder, 'commands.resp');
  for (let first = 0; first < keys; first += KEYS_AT_ONCE) {
    const count = Math.min(KEYS_AT_ONCE, keys - first);
    const text = randomBytes(count * VALUE_BYTES).toString('base64');
    const sets = Array.from({ length: count }, (_, i) =>
      encode(['SET', filledKey(first + i), text.slice(i * VALUE_BYTES, (i + 1) * VALUE_BYTES)]),
    );
    appendFileSync(commands, sets.join(''), 'latin1');
  }
  const redis = await RedisServer.start('--dir', folder);
  try {
    await run(`redis-cli -p ${redis.port} --pipe < ${commands}`);
    await redis.command('SAVE');
  } finally {
    await redis.stop();
  }
  return [commands, join(folder, 'dump.rdb')];
}

async function redisLoads(folder: string, keys: number): Promise<Times> {
  const startedAt = performance.now();
  const redis = await RedisServer.start('--dir', folder);
  try {
    const times: Times = [(performance.now() - startedAt) / 1000, cpuSeconds([redis.process.pid]), 0];
    await holds(redis.port, keys);
    return times;
  } finally {
    await redis.stop();
  }
}

async function into(
  nodes: number,
  sharding: string,
  line: (port: number) => string,
  keys: number,
): Promise<Times> {
  const { ports, pids, stop } = await ringkv(nodes, { sharding });
  try {
    const now = (): Times => [performance.now() / 1000, cpuSeconds(pids), cpuOfEndedChildren()];
    const before = now();
    await run(line(ports[0]));
    const [wall, servers, sender] = now().map((time, i) => time - before[i]);
    await holds(ports[0], keys);
    return [wall, servers, sender];
  } finally {
    await stop();
  }
}

async function run(line: string): Promise<void> {
  const program = new TestProcess('sh', ['-c', `exec ${line}`]);
  if ((await program.ended()) !== 0) throw new Error(`${line}: ${program.output.slice(-1000)}`);
}

async function holds(port: number, keys: number): Promise<void> {
  await settles(
    () => RespConnection.once(port, ['DBSIZE']),
    (reply) => reply === `:${keys}\r\n`,
  );
}

/** Seconds (proc(5)). */
function cpuOfEndedChildren(): number {
  const fields = readFileSync('/proc/self/stat', 'latin1').split(') ')[1].split(' ');
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}
