import { expect, it } from 'vitest';
import { ReplicationBacklog } from './replication-backlog.js';

it('a quiet stream keeps all needed chunks, but only some thousand acknowledged ones', () => {
  const backlog = new ReplicationBacklog();
  backlog.add(Array(50_000).fill(Buffer.from('x')), 0);
  backlog.trim(30_000, Infinity);
  expect(backlog.start).toBeGreaterThan(20_000);
  expect(backlog.start).toBeLessThan(30_000);
  backlog.trim(30_000, 100);
  expect(backlog.start).toBe(49_900);
});
