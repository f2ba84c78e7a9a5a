import { beforeEach, expect, it } from 'vitest';
import { MemoryLedger } from './memory-ledger.js';

let ledger: MemoryLedger;
let begun: number[];
beforeEach(() => {
  ledger = new MemoryLedger({ defer: (run) => run() });
  [ledger.encoding.share, ledger.large.share] = [10, 80];
  begun = [];
});

const encode = (bytes: number): (() => void) => ledger.reserveForEncoding(bytes, () => begun.push(bytes));

it('values are encoded together within the share, and a larger one alone', () => {
  const [first, second, large] = [4, 5, 50, 1].map(encode);
  expect([begun, ledger.bytes]).toEqual([[4, 5], 9]);
  first();
  second();
  expect([begun, ledger.bytes]).toEqual([[4, 5, 50], 50]);
  large();
  large();
  expect([begun, ledger.bytes]).toEqual([[4, 5, 50, 1], 1]);
});

it('a value beyond the share and a large request wait for each other', () => {
  ledger.large.bytes = 60;
  encode(50);
  expect(begun).toEqual([]);
  ledger.releaseLater(ledger.large, 60);
  expect([begun, ledger.fits(60, 0), ledger.fits(30, 0)]).toEqual([[50], false, true]);
});

it('a wait that is given up books nothing', () => {
  const [first, second] = [8, 9].map(encode);
  second();
  first();
  expect([begun, ledger.bytes, ledger.waiting]).toEqual([[8], 0, 0]);
});
