import { beforeEach, expect, it, vi } from 'vitest';
import type { EngineHealth } from '../../storage/engine/engine-rocksdb.js';
import { DiskHealth } from './disk-health.js';

const FINE = { backgroundErrors: 0, writesStopped: false, roomBytes: 1e12 };
const STOPPED = { ...FINE, writesStopped: true };
const SECOND = 1000;

let said: string[];
let now: number;
let errors: number;
const make = (alone: boolean): DiskHealth =>
  new DiskHealth('/data/db', alone, {
    log: { error: (text) => said.push(text), fatal: (text) => said.push(`fatal: ${text}`) },
    elapsed: () => now,
    damaged: (what) => said.push(`noted: ${what}`),
    end: () => said.push('ended'),
  });
let health: DiskHealth;
beforeEach(() => {
  said = [];
  now = 0;
  errors = 0;
  health = make(false);
});

it('says what is damaged and what to do, once a minute, and notes it', () => {
  for (; now < 90 * SECOND; now += SECOND) health.failed(new Error('Corruption: block checksum mismatch'));
  expect(said).toEqual([
    'noted: Corruption: block checksum mismatch',
    expect.stringMatching(/^the database in \/data\/db is damaged: Corruption: block.*--rebuild yes/),
    'noted: Corruption: block checksum mismatch',
    expect.anything(),
  ]);
});

it('ends the node when some of its log was lost under it', () => {
  health.lostSome({ bytes: 1000, reason: 'Corruption: checksum mismatch', isTornTail: false });
  expect(said).toEqual([
    expect.stringMatching(/^fatal: the log .* was damaged \(Corruption: .*1000 bytes/),
    'ended',
  ]);
});

/**
 * So long, with a look each second at which the database is so; with `failing` one more merge has failed each
 * time.
 */
function look(seconds: number, state: EngineHealth, failing = true): void {
  for (let i = 0; i < seconds; i++, now += SECOND) {
    if (failing) errors++;
    health.check({ ...state, backgroundErrors: errors });
  }
}

it('says nothing of other failures', () => {
  health.failed(new Error('IO error: no space left on device'));
  health.failed(new Error('Corruption: While appending to file: MANIFEST-000004: No space left on device'));
  look(60, FINE, false);
  // A full disk is no damage, and passes.
  look(60, { ...STOPPED, roomBytes: 1e6 });
  expect(said).toEqual([]);
});

it('does not mistake a failure from a full disk for damage', () => {
  look(20, { ...STOPPED, roomBytes: 1e6 });
  look(1, STOPPED);
  // Much has to be merged before writes go on.
  look(60, STOPPED, false);
  // Room that is there only until a merge has filled it.
  for (let i = 0; i < 10; i++) {
    look(1, { ...FINE, roomBytes: 1e6 });
    look(8, FINE);
  }
  expect(said).toEqual([]);
});

it('tells of tables that cannot be merged before they stop the writes', () => {
  look(10, FINE);
  expect(said).toEqual([]);
  look(1, FINE);
  expect(said).toEqual([
    'noted: this is not certain, but inferred from RocksDB compactions that fail although the disk has free space',
    expect.stringContaining('--rebuild yes'),
  ]);
});

it('ends the node when damage has stopped the writes for good, not for a moment', () => {
  look(10, FINE);
  for (const state of [STOPPED, FINE, STOPPED]) {
    look(10, state);
    expect(said).not.toContain('ended');
  }
  look(1, STOPPED);
  expect(said.slice(-2)).toEqual([
    expect.stringMatching(/^fatal: .*takes no more writes.*--rebuild yes/),
    'ended',
  ]);
});

it('ends the node when the database does not close', () => {
  vi.useFakeTimers();
  health.closing()();
  const closed = health.closing();
  vi.advanceTimersByTime(9000);
  expect(said).toEqual([]);
  vi.advanceTimersByTime(1000);
  expect(said).toEqual([expect.stringMatching(/^fatal: .*does not close/), 'ended']);
  closed();
  vi.useRealTimers();
});

it('gives a single node a different remedy', () => {
  make(true).failed(new Error('Corruption: block checksum mismatch'));
  expect(said.pop()).toMatch(/from a backup$/);
});
