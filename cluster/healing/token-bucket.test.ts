import { expect, it } from 'vitest';
import { TokenBucket } from './token-bucket.js';

it('grants tokens for an interval only once, even if a caller passes an earlier time', () => {
  const bucket = new TokenBucket(() => 1000);
  expect(bucket.open(50)).toBe(true);
  bucket.take(50);
  bucket.open(20);
  expect(bucket.open(50)).toBe(false);
  expect(bucket.open(51)).toBe(true);
});

it('allows an overdraft, and makes the next caller wait until it is repaid', () => {
  const bucket = new TokenBucket(() => 1000);
  bucket.open(1);
  bucket.take(501);
  expect([bucket.open(400), bucket.open(501), bucket.open(502)]).toEqual([false, false, true]);
});

it('with a portion size reopens only when a whole portion is available', () => {
  const bucket = new TokenBucket(() => 1000, 0.1);
  bucket.open(100);
  bucket.take(50);
  expect(bucket.open(100)).toBe(true);
  bucket.take(50);
  expect([100, 101, 199, 200].map((ms) => bucket.open(ms))).toEqual([false, false, false, true]);
});
