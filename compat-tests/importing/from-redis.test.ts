// @module-tag redis
// The ways of docs/from-redis.md, carried out as they are written.
import { expect, it, onTestFinished } from 'vitest';
import { RespConnection } from '../harness/connection.js';
import { RedisMachine, waysFromRedis } from '../operating/moving-in.js';

const FILL = [
  ['SET', 'greeting', 'hello', 'PXAT', '4102444800000'],
  ['RPUSH', 'jobs', 'a', 'b'],
  ['SELECT', '3'],
  ['HSET', 'user', 'name', 'Ada'],
];
const LOOKS = [
  ['GET', 'greeting'],
  ['PEXPIRETIME', 'greeting'],
  ['LRANGE', 'jobs', '0', '-1'],
  ['SELECT', '3'],
  ['HGETALL', 'user'],
];

const carriedOut: string[] = [];

async function pipeline(port: number, commands: readonly string[][]): Promise<string[]> {
  const connection = await RespConnection.open(port);
  return connection.pipeline(commands).finally(() => connection.close());
}

/**
 * `carryOut` resolves with the port on which RingKV has the data. `config`: lines for the config file of
 * Redis.
 */
function way(title: string, carryOut: (machine: RedisMachine) => Promise<number>, ...config: string[]): void {
  carriedOut.push(title);
  it(title, async () => {
    const machine = await RedisMachine.start(...config);
    onTestFinished(() => machine.end());
    await pipeline(machine.redisPort, FILL);
    const before = await pipeline(machine.redisPort, LOOKS);
    const port = await carryOut(machine);
    expect((await pipeline(port, [['INFO', 'server']]))[0]).toContain('ringkv_version');
    expect(await pipeline(port, LOOKS)).toEqual(before);
  });
}

way('A file', async (machine) => {
  expect((await machine.carryOut('A file')).at(-1)).toMatch(/^3 keys imported in /m);
  return machine.ringPort;
});

way(
  'A folder',
  async (machine) => {
    await machine.carryOut('A folder');
    return machine.redisPort;
  },
  'appendonly yes',
);

way('A running server', async (machine) => {
  expect((await machine.carryOut('A running server')).at(-2)).toMatch(/both sides have 3 keys.*\nswitch now/);
  return machine.ringPort;
});

it('every procedure of docs/from-redis.md that has commands is tested', () => {
  expect([...waysFromRedis().keys()]).toEqual(carriedOut);
});
