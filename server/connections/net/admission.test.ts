import { beforeEach, expect, it, vi } from 'vitest';
import { Admission, type Applicant } from './admission.js';

const MB = 1 << 20;
let admission: Admission;
let forwarded: number;
beforeEach(() => {
  forwarded = 0;
  const limits = { maxRequests: 1000, maxLag: 1000, maxPendingWriteBytes: 4 * MB, memoryLimit: 512 * MB };
  admission = new Admission(limits, () => forwarded, { held: 0, heldByLag: 0 });
});

/** A session with an endless pipeline of commands of one size. */
class Pipeline implements Applicant {
  admittedBytes = 0;
  started = 0;

  constructor(private readonly bytes = 100) {
    this.pump();
  }

  pump(): void {
    for (; admission.admits(this, this.bytes); this.started++) admission.began(this, this.bytes);
  }

  wake(): void {}

  finish(count: number): void {
    for (let i = 0; i < count; i++) admission.ended(this, this.bytes);
    this.pump();
    admission.letIn();
  }
}

it('shares freed room among the held sessions, whichever of them freed it', () => {
  const [first, second] = [new Pipeline(), new Pipeline()];
  expect([first.started, second.started]).toEqual([1000, 0]);
  first.finish(64);
  expect([first.started, second.started]).toEqual([1032, 32]);
});

it('bounds the bytes, gives a command above the bound its turn, and lets small commands pass', () => {
  const [large, huge, small] = [new Pipeline(MB), new Pipeline(50 * MB), new Pipeline(4096)];
  expect([large.started, huge.started, small.started]).toEqual([5, 0, 2]);
  large.finish(1);
  large.finish(1);
  expect([large.started, huge.started]).toEqual([6, 1]);
});

it('admits fewer bytes while commands queue, and more when they are prompt again', () => {
  const session = new Pipeline(MB / 2);
  const underWay = [600, 600, 600, 5, 5, 5].map((tookMs, i) => {
    admission.window.ended(tookMs);
    admission.tick(300 * (i + 1));
    session.finish(session.admittedBytes / (MB / 2));
    return session.admittedBytes / MB;
  });
  expect(underWay).toEqual([2.5, 1.5, 1.5, 1.5, 2, 2]);
});

it('does not let one late command of an idle node narrow the window', () => {
  admission.window.ended(600);
  admission.tick(300);
  expect(new Pipeline(MB).started).toBe(5);
});

it("leaves a node's own clients a share beside any number of forwarded requests", () => {
  forwarded = 5000;
  expect(new Pipeline().started).toBe(250);
});

it('rations commands while tick after tick is late', () => {
  for (const ms of [0, 2000, 4000, 6000]) admission.tick(ms);
  const session = new Pipeline();
  expect(session.started).toBe(256);
  admission.tick(6050);
  admission.letIn();
  expect(session.started).toBe(1000);
});

it('does not take a pause for lag', () => {
  for (const ms of [0, 20_000, 20_050, 40_000, 60_000]) admission.tick(ms);
  expect(new Pipeline().started).toBe(1000);
});

it('lets only so many sessions run KEYS, in the order in which they came', () => {
  const [first, second, third] = [1, 2, 3].map(() => ({ admittedBytes: 0, pump: () => {}, wake: vi.fn() }));
  expect([first, second, third].map((one) => admission.admitsListing(one, 1))).toEqual([true, false, false]);
  admission.listingEnded(first);
  expect(second.wake).toHaveBeenCalled();
  expect([first, third, second].map((one) => admission.admitsListing(one, 1))).toEqual([false, false, true]);
});

/** A client that sends one read of so many keys. */
class Read implements Applicant {
  admittedBytes = 0;
  isRunning = false;

  constructor(private readonly keys: number) {
    this.pump();
  }

  pump(): void {
    this.isRunning = admission.admits(this, 100, this.keys);
    if (this.isRunning) admission.began(this, 100, this.keys);
  }

  wake(): void {}

  finish(): void {
    this.isRunning = false;
    admission.ended(this, 100, this.keys);
  }
}

const running = (reads: Read[]): number[] => reads.flatMap((read, i) => (read.isRunning ? [i] : []));

it('runs only as many short reads as fit if every value is long, in the order in which they came', () => {
  const reads = Array.from({ length: 12 }, () => new Read(16));
  expect(running(reads)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(new Read(0).isRunning).toBe(true);
  reads[0].finish();
  expect(new Read(1).isRunning).toBe(false);
  admission.forget(reads[8]);
  admission.letIn();
  expect(running(reads)).toEqual([1, 2, 3, 4, 5, 6, 7, 9]);
});

it('leaves half of the places of short reads to clients that have no read under way', () => {
  const pipeline = { admittedBytes: 0, pump: () => {}, wake: () => {} };
  let started = 0;
  for (; started < 120 && admission.admits(pipeline, 100, 1); started++) admission.began(pipeline, 100, 1);
  expect(started).toBe(57);
  expect(running(Array.from({ length: 60 }, () => new Read(1)))).toHaveLength(56);
});

it('runs reads of very many keys one at a time, and lets short reads pass', () => {
  const reads = [3000, 200, 3000, 1].map((keys) => new Read(keys));
  expect(running(reads)).toEqual([0, 3]);
  reads[0].finish();
  admission.letIn();
  expect(running(reads)).toEqual([1, 3]);
});

it('starts no read of several keys while unread replies fill their budget', () => {
  const readers = { areFull: true };
  const limits = { maxRequests: 1000, maxLag: 1000, maxPendingWriteBytes: 4 * MB, memoryLimit: 512 * MB };
  admission = new Admission(limits, () => 0, { held: 0, heldByLag: 0 }, readers);
  const reads = [3000, 16, 1].map((keys) => new Read(keys));
  expect(running(reads)).toEqual([2]);
  readers.areFull = false;
  admission.letIn();
  expect(running(reads)).toEqual([0, 1, 2]);
});
