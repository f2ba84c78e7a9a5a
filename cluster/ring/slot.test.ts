import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../compat-tests/harness/ports.js';
import { type RawConnection, RedisOracle } from '../../server/protocol/resp/redis-oracle.test-support.js';
import { setSlotPrefixes, slotOf } from './slot.js';

it.each([
  // The check value of CRC16/XMODEM.
  ['123456789', 0x31c3],
  ['', 0],
  ['foo', 12182],
  ['bar', 5061],
  ['user1000', 3443],
])('%j lies in slot %i', (key, slot) => expect(slotOf(key)).toBe(slot));

it.each([
  ['{user1000}.following', 'user1000'],
  ['{user1000}.followers', 'user1000'],
  ['foo{bar}{zap}', 'bar'],
  ['foo{{bar}}zap', '{bar'],
  ['a}b{c}', 'c'],
])('%j is hashed by its tag %j', (key, tag) => expect(slotOf(key)).toBe(slotOf(tag)));

it.each(['foo{}{bar}', '{}x', 'foo{bar', 'foo}bar{', '}{'])(
  '%j has no hash tag, so all its bytes decide the slot',
  (key) => {
    expect(slotOf(key)).not.toBe(slotOf('bar'));
    expect(slotOf(`${key}!`)).not.toBe(slotOf(key));
  },
);

describe('with prefixes', () => {
  beforeAll(() => setSlotPrefixes('rq: bull:*: *|*|'));
  afterAll(() => setSlotPrefixes(''));

  it.each([
    ['rq:', 'rq:'],
    ['rq:job:1', 'rq:'],
    ['bull:mail:wait', 'bull:mail:'],
    ['bull:mail:wait:1', 'bull:mail:'],
    ['bull::wait', 'bull::'],
    ['a|b|c|d', 'a|b|'],
  ])('%j is hashed by its prefix %j', (key, beginning) => expect(slotOf(key)).toBe(hashed(beginning)));

  it.each(['rq', 'bull:mail', 'a|b', 'of rq:1', ''])('%j matches no prefix', (key) =>
    expect(slotOf(key)).toBe(hashed(key)),
  );

  it('a hash tag takes precedence over a prefix', () => expect(slotOf('bull:{a}:wait')).toBe(slotOf('a')));

  /** As a hash tag it counts as it is. */
  function hashed(text: string): number {
    return text === '' ? 0 : slotOf(`{${text}}`);
  }
});

describe('against redis-server', { tags: ['redis'] }, () => {
  let redis: RedisOracle;
  let connection: RawConnection;
  beforeAll(async () => {
    const [bus] = await freePorts(1);
    redis = await RedisOracle.start(
      'redis-server',
      '--cluster-enabled',
      'yes',
      '--cluster-port',
      String(bus),
    );
    connection = await redis.open();
  });
  afterAll(async () => {
    connection?.close();
    await redis?.stop();
  });

  it('gives every key the slot of CLUSTER KEYSLOT', async () => {
    const byte = fc.oneof(
      fc.constantFrom('{', '}'),
      fc.nat(255).map((code) => String.fromCharCode(code)),
    );
    const keys = await fc.sample(
      fc.array(byte, { maxLength: 40, size: 'max' }).map((bytes) => bytes.join('')),
      { numRuns: 5000 },
    );
    const command = (key: string) => `*3\r\n$7\r\nCLUSTER\r\n$7\r\nKEYSLOT\r\n$${key.length}\r\n${key}\r\n`;
    const slots = (await connection.ask(keys.map(command).join(''))).split('\r\n').slice(0, -1);
    expect(slots).toHaveLength(keys.length);
    for (const [i, key] of keys.entries())
      expect(`${JSON.stringify(key)} :${slotOf(key)}`).toBe(`${JSON.stringify(key)} ${slots[i]}`);
  });
});
