import { beforeEach, describe, expect, it } from 'vitest';
import type { RecordCacheEntry } from '../../../storage/records/record-cache.js';
import {
  makeRecord,
  NON_HIDING_TOMBSTONE_PAYLOAD,
  STRING,
  TOMBSTONE,
} from '../../../storage/values/record.js';
import type { CoordinatorRequest, Operation } from '../../replication/operation.js';
import { RequestKeys } from '../../replication/request-keys.js';
import { type ConsistencyLevel, DEFAULT_CONSISTENCY } from '../../ring/levels.js';
import type { RequestFailure } from '../../rpc/index.js';
import { FORWARD_REPLY_OUT_OF_ORDER } from '../../rpc/steps.js';
import { HybridClock, hlcFromMs } from '../../versions/hlc.js';
import { asReplicaCacheEntry } from '../../versions/index.js';
import { highestHlc, supersedeAllVersions } from '../../versions/version.js';
import { AcceptorBench, SLOT } from '../register.test-support.js';
import { operationOf } from '../registers.test-support.js';
import { PaxosVersionWriterNames } from '../serial-names.js';
import type { Task } from '../task.js';
import type { Batch, LeaderBatchWorld } from './batch.js';
import { CAS_LOSERS_PER_ROUND } from './retry-queue.js';
import { UnorderedSlotTaskBatch } from './slot-batch.js';

const NOW = Date.UTC(2026, 0, 1);
const MAX_DRIFT = 500;
const A = '{t}a';
const B = '{t}b';
const C = '{t}c';

/** Looks at its keys, and writes what `writes` says; undefined: nothing. */
class Step implements CoordinatorRequest {
  readonly keys = new RequestKeys();
  isWrite = true;
  readonly serial = false;
  readonly readLevel: ConsistencyLevel = DEFAULT_CONSISTENCY;
  readonly writeLevel: ConsistencyLevel = DEFAULT_CONSISTENCY;
  now = 0;
  deadline = 0;
  /** What it has found, each time it ran. */
  readonly found: (string | null)[][] = [];

  constructor(
    private readonly writes: (found: readonly (string | null)[]) => readonly (string | undefined)[],
  ) {}

  run(operation: Operation): void {
    const found = operation.places.map((_, i) => operation.record(i)?.siblings[0]?.payload ?? null);
    this.found.push(found);
    this.writes(found).forEach((value, i) => {
      if (value !== undefined) write(i, value);
    });
  }

  finish(): void {}
}

let bench: AcceptorBench;
let world: LeaderBatchWorld;
let batch: UnorderedSlotTaskBatch;
let elapsed: number;
/** How those ended that were refused: null is no failure. */
let refused: (string | null)[];
let running: Operation;

function write(index: number, value: string): void {
  const record = running.record(index);
  const hlc = world.hlc.next(NOW, highestHlc(record));
  batch.write(
    index,
    supersedeAllVersions(
      record,
      world.names.of(0, running.places[index].key),
      hlc,
      STRING,
      value,
      0,
      bench.writers,
    ),
  );
}

beforeEach(() => {
  bench = new AcceptorBench();
  elapsed = 100;
  refused = [];
  world = {
    store: bench.store,
    hlc: new HybridClock(0, () => MAX_DRIFT),
    names: new PaxosVersionWriterNames(bench.serial, () => bench.otherSerial),
    now: () => NOW,
    topology: () => ({ unsharded: false, shardOf: (slot: number) => slot }),
    progress: { cutoff: () => Number.POSITIVE_INFINITY },
    elapsedMs: () => elapsed,
    fitsDisks: () => true,
    replyRoom: { holdsBackInRegister: () => false, ran: () => {} },
    runs: (_: Batch, operation: Operation) => {
      running = operation;
      operation.request.run(operation);
    },
    end: (_: Task, failure: RequestFailure | null) => void refused.push(failure?.line ?? null),
  } as unknown as LeaderBatchWorld;
});

function entriesOf(keys: readonly string[]): RecordCacheEntry[] {
  return keys.map((key) => bench.loaded(key));
}

function task(step: Step, ...keys: string[]): Task {
  for (const key of keys) step.keys.add(0, SLOT, key);
  step.deadline = 1000;
  const entries = entriesOf(keys);
  for (const entry of entries) asReplicaCacheEntry(entry).heard = true;
  return {
    operation: operationOf(step),
    entries,
    sinceMs: 0,
    readsOnly: false,
    confirmed: false,
    passedOver: false,
    decided: false,
    undecided: null,
    sawUnlogged: false,
  };
}
const sets = (value: string, ...keys: string[]): Task => task(new Step(() => [value]), ...keys);
const reads = (...keys: string[]): Task => task(new Step(() => []), ...keys);
const found = ({ operation }: Task) => (operation.request as Step).found.at(-1);

function run(tasks: readonly Task[], unstable: readonly string[] = []): void {
  batch = new UnorderedSlotTaskBatch(world, tasks, {
    register: SLOT,
    replyLogs: new Map(),
    replyLogEntries: new Map(),
    isBlocked: () => false,
    knows: ({ record }) => record !== undefined,
    lacks: () => {},
  });
  for (const entry of entriesOf(unstable)) asReplicaCacheEntry(entry).unstable = true;
  batch.run();
}
/** What would be proposed: keys with their values. */
const proposed = () =>
  Object.fromEntries([...batch.written.values()].map(({ key, record }) => [key, record.siblings[0].payload]));

describe('operations of one round', () => {
  it('see what those before them have written, and what the leader holds', () => {
    bench.put(A, bench.record('1', 5));
    const tasks = [reads(A), sets('2', A), reads(A), task(new Step(([old]) => [`${old}3`]), A), reads(A)];
    run(tasks);
    expect(tasks.map(found)).toEqual([['1'], ['1'], ['2'], ['2'], ['23']]);
    expect(proposed()).toEqual({ [A]: '23' });
    expect(batch.waiting).toHaveLength(5);
  });

  it('change nothing that anybody else can see', () => {
    bench.put(A, bench.record('1', 5));
    run([sets('2', A), sets('x', B)]);
    expect([bench.value(A), bench.value(B)]).toEqual(['1', null]);
  });

  it('propose each key once, with the newest dot of this node in it', () => {
    run([sets('1', A), sets('2', A), sets('3', B)]);
    expect([...batch.written.values()].map(({ key }) => key)).toEqual([A, B]);
    for (const { record, writer, hlc } of batch.written.values()) {
      expect(writer).toBe(bench.serial);
      expect(record.context).toEqual([writer, hlc]);
    }
  });

  it('may reach for one more key while they run, if it is in their slot', () => {
    bench.put(B, bench.record('5', 5));
    bench.loaded(B);
    const reached: boolean[] = [];
    const step = new Step(() => {
      reached.push(batch.reach(0, SLOT, B));
      reached.push(batch.reach(0, SLOT + 1, 'of another slot'));
      return [undefined, `${running.places[1].record?.siblings[0].payload}6`];
    });
    run([sets('1', C), task(step, A)]);
    expect(reached).toEqual([true, false]);
    expect(proposed()).toMatchObject({ [B]: '56' });
  });

  it('propose nothing when nothing was written', () => {
    const task = reads(A);
    run([task]);
    expect(batch.written.size).toBe(0);
    expect(batch.again).toEqual([task]);
  });
});

describe('a key that a writing operation has read', () => {
  it('is proposed as it is, with a dot of this node', () => {
    bench.put(A, bench.record('guard', 5, bench.otherSerial));
    run([task(new Step(([, guard]) => [`because ${guard}`]), B, A)]);
    expect(proposed()).toEqual({ [A]: 'guard', [B]: 'because guard' });
    const touched = batch.written.read(bench.loaded(A))!;
    expect(touched.record.siblings).toEqual(bench.loaded(A).record!.siblings);
    expect(touched.record.context).toContain(touched.hlc);
    expect(touched.writer).toBe(bench.serial);
    expect(touched.hlc).toBeGreaterThan(5);
  });

  it('is proposed as a tombstone when there was nothing', () => {
    run([sets('1', A, B)]);
    const [version] = batch.written.read(bench.loaded(B))!.record.siblings;
    expect([version.type, version.payload, version.writer]).toEqual([
      TOMBSTONE,
      NON_HIDING_TOMBSTONE_PAYLOAD,
      bench.serial,
    ]);
  });

  it('is not proposed anew when the round writes it anyway', () => {
    run([sets('1', A), task(new Step(([, old]) => [`saw ${old}`]), B, A)]);
    expect(proposed()).toEqual({ [A]: '1', [B]: 'saw 1' });
    expect(batch.written.read(bench.loaded(A))!.record.siblings).toHaveLength(1);
  });

  it('may be written by a later operation', () => {
    bench.put(A, bench.record('guard', 5, bench.otherSerial));
    run([sets('1', B, A), sets('2', A)]);
    expect(proposed()).toEqual({ [A]: '2', [B]: '1' });
  });
});

describe('an operation that wrote nothing', () => {
  it('is answered with the round if the round proposes everything that it read', () => {
    const idle = reads(A, B);
    run([sets('1', A), sets('2', B), idle]);
    expect(batch.waiting).toContain(idle);
    expect(batch.again).toEqual([]);
  });

  it('is answered with the round if the round replaces what it read', () => {
    bench.put(A, bench.record('old', 5));
    const idle = reads(A);
    run([idle, sets('new', A)]);
    expect(found(idle)).toEqual(['old']);
    expect(batch.waiting).toContain(idle);
  });

  it('runs again as a read if a majority has yet to confirm some of its keys', () => {
    const idle = reads(A, B);
    run([sets('1', A), idle]);
    expect(batch.waiting).not.toContain(idle);
    expect(batch.again).toEqual([idle]);
    expect(idle.readsOnly).toBe(true);
  });

  it('is answered without a proposal once a majority has confirmed its keys', () => {
    bench.put(A, bench.record('1', 5));
    const idle = { ...reads(A), confirmed: true };
    run([idle]);
    expect(batch.waiting).toEqual([idle]);
    expect(batch.written.size).toBe(0);
  });

  it('first writes its keys back to a majority if the replicas differ', () => {
    bench.put(A, bench.record('1', 5));
    const idle = { ...reads(A, B), confirmed: true };
    run([idle], [A, C]);
    expect(batch.waiting).toEqual([idle]);
    expect(proposed()).toEqual({ [A]: '1' });
  });

  it('leaves no tombstone for a missing key, unless an absent replica might have the key', () => {
    run([{ ...reads(A), confirmed: true }]);
    expect(batch.written.size).toBe(0);
    run([{ ...reads(A), confirmed: true }], [A]);
    const [{ record }] = batch.written.values();
    expect(record.siblings[0]).toMatchObject({ type: TOMBSTONE, payload: NON_HIDING_TOMBSTONE_PAYLOAD });
  });

  it('runs again if a replica that might have the key has not answered', () => {
    const idle = { ...reads(A), confirmed: true };
    asReplicaCacheEntry(idle.entries[0]).heard = false;
    run([idle]);
    expect(batch.again).toEqual([idle]);
    expect([idle.readsOnly, idle.confirmed]).toEqual([true, false]);
  });
});

describe('many operations that wrote nothing', () => {
  const many = (key: string): Task[] =>
    Array.from({ length: 2 * CAS_LOSERS_PER_ROUND }, () => ({ ...reads(key), confirmed: true }));

  it('are mostly answered later if another operation has won their key', () => {
    const beaten = many(A);
    run([sets('1', A), ...beaten]);
    expect(batch.waiting.slice(1)).toEqual(beaten.slice(0, CAS_LOSERS_PER_ROUND));
    expect(batch.beaten).toEqual(beaten.slice(CAS_LOSERS_PER_ROUND));
  });

  it('are all answered at once if no other operation has won their key', () => {
    const idle = many(B);
    run([sets('1', A), ...idle]);
    expect(batch.waiting.slice(1)).toEqual(idle);
    expect(batch.beaten).toEqual([]);
  });
});

describe('an operation is not run', () => {
  it('if its deadline has passed, and its error says so', () => {
    const write = sets('1', A);
    const read = reads(A);
    Object.assign(read.operation, { isWrite: false });
    elapsed = 1000;
    run([write, read]);
    expect(refused).toEqual([
      'NOQUORUM the command timed out while it was queued on the node that coordinates its key: try again; the write was not applied',
      'NOQUORUM the command timed out while it was queued on the node that coordinates its key: try again; nothing was read',
    ]);
    expect([found(write), batch.written.size, batch.waiting, batch.again]).toEqual([undefined, 0, [], []]);
  });

  it('but goes back to another node that may still wait for it, if this process was paused', () => {
    const moved: unknown[] = [];
    Object.assign(world, {
      progress: { cutoff: () => 1000, quietMs: 0 },
      requestTimeout: () => 2000,
      move: (_: Task, __: RequestFailure, bounce: unknown) => void moved.push(bounce),
    });
    const write = sets('1', A);
    Object.assign(write.operation.request, { incoming: {} });
    elapsed = 1000;
    run([write]);
    expect([refused, moved, found(write)]).toEqual([[], [FORWARD_REPLY_OUT_OF_ORDER], undefined]);
  });

  it('if its key has a version from a clock too far ahead', () => {
    bench.put(A, bench.record('1', hlcFromMs(NOW + MAX_DRIFT + 1)));
    bench.put(B, bench.record('1', hlcFromMs(NOW + MAX_DRIFT)));
    const ahead = sets('2', A);
    run([ahead, sets('2', B)]);
    expect(refused).toEqual([expect.stringContaining('max-clock-drift ahead of the clock')]);
    expect(proposed()).toEqual({ [B]: '2' });
  });

  it('if its key has more writers than a record has room for', () => {
    const crowd: number[] = [];
    for (let i = 0; i < 1 << 15; i++)
      crowd.push(bench.writers.index(`${i.toString(16).padStart(16, '0')}\x80\0`), 1);
    bench.put(A, makeRecord(crowd, []));
    bench.put(B, makeRecord(crowd.slice(2), []));
    run([sets('2', A), sets('2', B)]);
    expect(refused).toEqual([
      expect.stringMatching(/lists too many writers: use another key; the write was not applied$/),
    ]);
    expect(proposed()).toEqual({ [B]: '2' });
  });

  it('in a round that already holds about a megabyte, but in the next one', () => {
    const large = 'x'.repeat(300_000);
    const tasks = ['1', '2', '3', '4', '5', '6'].map((name) => sets(large, `{t}${name}`));
    run(tasks);
    expect(batch.waiting).toEqual(tasks.slice(0, 4));
    expect(batch.again).toEqual(tasks.slice(4));
    expect(found(tasks[4])).toBeUndefined();
    expect(batch.isTooLarge).toBe(false);
  });
});

describe('the write-back of keys that were read', () => {
  it('fills no round beyond what a message can carry: the rest comes in the next', () => {
    const keys = Array.from({ length: 6 }, (_, i) => `{t}${i}`);
    for (const [i, key] of keys.entries()) bench.put(key, bench.record('x'.repeat(300_000), 5 + i));
    const reading = keys.map((key) => ({ ...reads(key), confirmed: true }));
    run([sets('2', A), ...reading], keys);
    expect(batch.waiting.slice(1)).toEqual(reading.slice(0, 4));
    expect(batch.again).toEqual(reading.slice(4));
  });

  it('waits for its own round if it does not fit beside the writes', () => {
    const large = 'x'.repeat(300 * 2 ** 20);
    bench.put(B, bench.record(large, 5));
    const reading = { ...reads(B), confirmed: true };
    run([sets(large, A), reading], [B]);
    expect([batch.again, batch.isTooLarge]).toEqual([[reading], false]);
    run([reading], [B]);
    expect([batch.waiting, batch.isTooLarge]).toEqual([[reading], false]);
  });
});

describe('an operation that runs a second time', () => {
  it('sees the current records', () => {
    const twice = task(new Step(([old]) => [`${old}+`]), A);
    run([twice]);
    bench.put(A, bench.record('other', 9, bench.otherSerial));
    run([twice]);
    expect((twice.operation.request as Step).found).toEqual([[null], ['other']]);
    expect(proposed()).toEqual({ [A]: 'other+' });
    expect(batch.written.read(bench.loaded(A))!.hlc).toBeGreaterThan(9);
  });
});
