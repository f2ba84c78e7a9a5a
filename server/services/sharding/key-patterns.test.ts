import { afterEach, expect, it } from 'vitest';
import { setSlotPrefixes, slotOf } from '../../../cluster/ring/slot.js';
import { Settings } from '../../settings/config/settings.js';
import { patternsOf, prefixesFor } from './key-patterns.js';

afterEach(() => setSlotPrefixes(''));

it.each([
  [['bull:mail:wait', 'bull:mail:id', 'bull:mail:'], 'bull:mail:'],
  [['user:4711:cart', 'user:4711:name'], 'user:*:'],
  [['user:4711', 'user:4712'], 'user:'],
  [['session:abcdefghijklmnopqrstuvwx:a', 'session:abcdefghijklmnopqrstuvwx:b'], 'session:*:'],
  [['lock:door', 'lock-signal:door'], 'lock'],
  [['a:b:c:d:e', 'a:b:c:d:f'], 'a:b:c:'],
  [['my key:1', 'my key:2'], 'my'],
  [['7::a', '7::b'], '*::'],
])('the prefix for %j is a valid setting that puts them into one slot', (keys, prefix) => {
  expect(patternsOf(keys)).toEqual({ keys: `${prefix}*`, prefix });
  setSlotPrefixes(Settings.load({ flags: { 'slot-prefixes': prefix }, env: {} }).values.slotPrefixes);
  expect(new Set(keys.map(slotOf)).size).toBe(1);
});

it.each([
  [['orders:1', 'stock:5', 'orders:2'], 'orders:* stock:*'],
  [['q:{a}:1', 'q:{b}:1'], 'q:*'],
  [['\xff\r\n', '"'], '*'],
])('no prefix helps %j', (keys, shown) => {
  expect(patternsOf(keys)).toEqual({ keys: shown, prefix: '' });
});

it('the setting keeps the widest prefixes, and those that are set', () => {
  const uses = ['bull:mail:', '', 'bull:', 'rq:'].map((prefix) => ({ command: 'EVAL', keys: '', prefix }));
  expect(prefixesFor(uses, 'bq:*:')).toBe('bull: rq: bq:*:');
  expect(prefixesFor([uses[1]], 'bq:*:')).toBe('');
});
