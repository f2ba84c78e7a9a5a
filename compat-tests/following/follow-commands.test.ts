// @module-tag long
// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { sequenceOf } from '../differential/generator.js';
import { encode } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { IS_LONG } from '../harness/long.js';
import { Move } from '../harness/move.js';
import { RedisServer } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import { type Abilities, contentsOf, OF_REDIS_7, type Readable } from './contents.js';
import { applied, PROMPT_SOURCE } from './writers.js';

const SEQUENCES = Number(process.env['DIFFERENTIAL_SEQUENCES'] ?? (IS_LONG ? 400 : 25));
const FIRST_SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const NEWEST: Abilities = { ...OF_REDIS_7, fieldsExpire: true };
const { NEWEST_REDIS, VALKEY, REDIS_6 } = process.env;

/** What random commands seldom or never make a source send. Older sources refuse some of it. */
const RARE = `XADD s 1-1 a b; XADD s 2-1 a b; XADD s * a b; XADD s MAXLEN ~ 100 * a b; XGROUP CREATE s g 0
  XREADGROUP GROUP g one COUNT 2 STREAMS s >; XREADGROUP GROUP g two NOACK COUNT 1 STREAMS s >; XREADGROUP GROUP g one STREAMS s 0
  XCLAIM s g three 0 1-1 RETRYCOUNT 7; XAUTOCLAIM s g four 0 0; XDEL s 2-1; XGROUP CREATE s h $; XGROUP SETID s h 1-1 ENTRIESREAD 1
  XSETID s 99999999999999-1; XGROUP CREATE empty g $ MKSTREAM; XADD once IDMP producer first * a b; XADD once IDMP producer first * a b
  XADD once IDMPAUTO producer * c d; XADD once IDMPAUTO producer * c d; XNACK s g FAIL IDS 1 1-1; XACKDEL s g IDS 1 2-1
  XADD capped MAXLEN ~ 5 LIMIT 200 * a b; XTRIM capped MINID ~ 99999999999999 LIMIT 200; XADD capped LIMIT 0 MINID ~ 1 * a b
  SADD set a b c d e; SPOP set; SPOP set 2; INCRBYFLOAT float 0.1; HINCRBYFLOAT hash float 0.1; PFADD sketch a b; PFCOUNT sketch
  HSET hash a 1 b 2; HEXPIRE hash 1000 FIELDS 1 a; HSETEX hash EX 1000 FIELDS 1 c 3; HGETEX hash PX 1 FIELDS 1 b
  SETEX later 1000 v; SET soon v PX 1; GETEX float EX 1000; RPUSH list 3 1 2; SORT list STORE sorted; BLMOVE list other LEFT RIGHT 0
  SELECT 3; SET moved v; MOVE moved 4; SET flushed v; MULTI; INCR n; FLUSHDB; INCR n; SELECT 5; INCR n; EXEC; SWAPDB 5 6
  EVAL redis.call('incr',KEYS[1])redis.call('expire',KEYS[1],1000) 1 scripted; EVAL redis.call('incr','undeclared') 0`
  .split(/\s*[;\n]\s*/)
  .map((line) => line.split(' '));

/**
 * The keys in which the node differs from the source. In a few facts of streams a replica of Redis differs
 * too, and either may be followed.
 */
async function differences(servers: readonly Readable[], abilities: Abilities): Promise<readonly object[]> {
  const [source, replica, node] = await Promise.all(servers.map((one) => contentsOf([one], abilities)));
  return Object.keys({ ...source, ...node })
    .filter((key) => node[key] !== source[key] && node[key] !== replica[key])
    .map((key) => ({ key, source: source[key], replica: replica[key], node: node[key] }));
}

async function play(redis: RedisServer, commands: readonly (readonly string[])[]): Promise<void> {
  const client = await redis.connect();
  client.send([...commands, ['QUIT']].map(encode).join(''));
  await until(() => client.closed);
}

it.for([
  ['Redis 7.0', 'redis-server', OF_REDIS_7, 'no'],
  ['the newest Redis', NEWEST_REDIS, NEWEST, 'yes'],
  ['Valkey', VALKEY, NEWEST, 'yes'],
  ['Redis 6.2', REDIS_6, { ...OF_REDIS_7, isRecent: false }, 'no'],
] as const)(
  'a node that follows %s has its data after any commands',
  { timeout: 120_000 + 500 * SEQUENCES },
  async ([, program, abilities, diskless], { skip }) => {
    if (program === undefined) return skip();
    const [redis, replica, cluster] = await Promise.all([
      RedisServer.of(program, [...PROMPT_SOURCE, '--repl-diskless-sync', diskless]),
      RedisServer.of(program, []),
      startAs('one node'),
    ]);
    const [node] = cluster.nodes;
    const move = Move.of(redis, node);
    onTestFinished(async () => {
      await Promise.all([move, redis, replica, cluster].map((one) => one.stop()));
    });
    await replica.command('REPLICAOF', '127.0.0.1', String(redis.port));
    await play(redis, RARE);
    const importer = await move.follow();
    const mustBeEqual = async (what: string): Promise<void> => {
      await applied(redis, importer, 2).catch((error) => expect.fail(`${what}: ${error.message}`));
      // A key may expire between the looks.
      await expect.poll(() => differences([redis, replica, node], abilities), { message: what }).toEqual([]);
    };

    await mustBeEqual('the full copy');
    await play(redis, [['FLUSHALL'], ...RARE]);
    await mustBeEqual('rare commands');
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEQUENCES; seed++) {
      const options = {
        oneSlot: false,
        layout: 'one node',
        keyspace: false,
        newest: seed % 2 === 0,
      } as const;
      const { commands } = sequenceOf(seed, options);
      await play(redis, [['FLUSHALL'], ...commands]);
      await mustBeEqual(`seed ${seed}: ${JSON.stringify(commands.slice(0, 15))}`);
    }
    await play(redis, RARE);
    expect(await move.ends(0, 'switch')).toMatch(/compared are equal\nswitch now/);
    expect(await importer.ended()).toBe(0);
    expect(importer.output.match(/keys copied/g)).toHaveLength(1);
  },
);
