import type { RespConnection } from './connection.js';
import { parseReply, type Reply } from './replies.js';

/**
 * The commands with which RedisShake and RIOT copy a database, as their published sources have them. The
 * programs themselves are in no registry that the tests install from, and do not run here.
 */
export type CopyProgram = (source: RespConnection, target: RespConnection) => Promise<void>;

type Commands = readonly (readonly string[])[];

/** Both programs stop at an error. */
async function send(server: RespConnection, commands: Commands): Promise<Reply[]> {
  const replies = await server.pipeline(commands);
  const failed = replies.findIndex((reply) => reply.startsWith('-'));
  if (failed >= 0) throw new Error(`${commands[failed].slice(0, 2).join(' ')}: ${replies[failed]}`);
  return replies.map(parseReply);
}

async function* scan(source: RespConnection, ...options: string[]): AsyncGenerator<string[]> {
  let cursor = '0';
  do {
    const [[next, keys]] = (await send(source, [['SCAN', cursor, ...options]])) as [string, string[]][];
    if (keys.length > 0) yield keys;
    cursor = next;
  } while (cursor !== '0');
}

/**
 * RedisShake 4 with `scan_reader` and `redis_writer`: it asks which databases there are, and copies dumps.
 */
export const redisShake: CopyProgram = async (source, target) => {
  for (const server of [source, target]) await send(server, [['ping']]);
  const sections = ['Cluster', 'keyspace'].map((section) => ['INFO', section]);
  const [cluster, keyspace] = (await send(source, sections)) as string[];
  const named = Array.from(keyspace.matchAll(/db(\d+):/g), ([, db]) => db);
  for (const db of cluster.includes('cluster_enabled:1') ? ['0'] : named) {
    for (const server of [source, target]) await send(server, [['select', db]]);
    for await (const keys of scan(source, 'COUNT', '1'))
      for (const key of keys) {
        const reads = ['DUMP', 'PTTL'].map((read) => [read, key]);
        const [dump, ttl] = await send(source, reads);
        await send(target, [['RESTORE', key, String(ttl === -1 ? 0 : ttl), dump as string, 'replace']]);
      }
  }
};

/**
 * Makes the calls of RIOT's script: a key's type, when it ends, its size and, by the command given for its
 * type, its value.
 */
const READ_KEY = `
  local kind, left = redis.call('TYPE', KEYS[1]).ok, redis.call('PTTL', KEYS[1])
  local now = redis.call('TIME')
  local size = redis.call('MEMORY', 'USAGE', KEYS[1], 'SAMPLES', 5)
  local read = cjson.decode(ARGV[1])[kind]
  return {kind, left < 0 and 0 or now[1] * 1000 + now[2] / 1000 + left, size, redis.call(read[1], KEYS[1], unpack(read, 2))}`;

type Read = readonly [type: string, endsAt: number, size: number, value: Reply];

/** RIOT 4's `replicate`, of one database. */
function riot(reads: Record<string, string[]>, writes: (key: string, read: Read) => Commands): CopyProgram {
  return async (source, target) => {
    const [sha] = (await send(source, [['SCRIPT', 'LOAD', READ_KEY]])) as string[];
    for await (const keys of scan(source, 'COUNT', '1000')) {
      const calls = keys.map((key) => ['EVALSHA', sha, '1', key, JSON.stringify(reads)]);
      const found = (await send(source, calls)) as unknown as Read[];
      const commands = keys.flatMap((key, i) => writes(key, found[i]));
      await send(target, commands);
    }
  };
}

const BY_TYPE: Readonly<Record<string, string[]>> = {
  string: ['GET'],
  hash: ['HGETALL'],
  list: ['LRANGE', '0', '-1'],
  set: ['SMEMBERS'],
  zset: ['ZRANGE', '0', '-1', 'WITHSCORES'],
  stream: ['XRANGE', '-', '+'],
};

export const riotDumps: CopyProgram = riot(
  Object.fromEntries(Object.keys(BY_TYPE).map((type) => [type, ['DUMP']])),
  (key, [, endsAt, , dump]) => [
    ['RESTORE', key, String(endsAt), dump as string, 'REPLACE', ...(endsAt > 0 ? ['ABSTTL'] : [])],
  ],
);

/** With `--struct`: it leaves the groups of streams behind. */
export const riotValues: CopyProgram = riot(BY_TYPE, (key, [type, endsAt, , value]) => [
  ['DEL', key],
  ...adding(key, type, value),
  ...(endsAt > 0 ? [['PEXPIREAT', key, String(endsAt)]] : []),
]);

function adding(key: string, type: string, value: Reply): Commands {
  if (type === 'stream')
    return (value as [string, string[]][]).map(([id, texts]) => ['XADD', key, id, ...texts]);
  const texts = [value].flat() as string[];
  if (type === 'zset') return [['ZADD', key, ...texts.toReversed()]];
  return [[{ string: 'SET', hash: 'HSET', list: 'RPUSH', set: 'SADD' }[type]!, key, ...texts]];
}
