import { MessageChannel } from 'node:worker_threads';
import { bufferOf, memoryOf, type Packed, unpack } from './packed-buffers.js';
import { type Call, CLOSED, type Way } from './rocks-calls.js';
import type { RocksBinding } from './rocksdb-binding.js';
import { markLogEnds } from './torn-log.js';

/** A `Reply` before it is packed. */
export interface Outcome {
  readonly error?: string;
  readonly parts?: readonly (Buffer | undefined)[];
  readonly finished?: boolean;
  /** About how much memory the call has left to the garbage collector. */
  readonly bytes?: number;
}

type Tell = (outcome: Outcome) => void;
type CallOf<Op> = Extract<Call, { op: Op }>;

interface Walk extends Way {
  readonly context: unknown;
  readonly to: Buffer;
  /** Why its last step failed. RocksDB aborts if a failed iterator moves on without a seek. */
  failure?: string;
  /** See `checkLastRow`. */
  maySeek?: true;
}

/** The binding takes a seek that has failed for one behind the last row. A walk that seeks always has a row behind it. */
const SEEK_FAILED = 'IO error: a table cannot be read';
const GET_OPTIONS = { asBuffer: true, fillCache: true };
/** Threads that one read may use: the pool has four. Each gets so many keys at least. */
const READERS = 4;
const LEAST_SHARE = 32;
/** Reads get their turn after so many rows of a batch, which take about 0.1 ms. */
const ROWS_AT_ONCE = 200;
/** The binding's batch is used again, and keeps its memory, up to this size. */
const KEPT_BATCH_BYTES = 4 << 20;

const nowhere = new MessageChannel().port1;
nowhere.close();
let rocks: RocksBinding;

/** One database, in RocksDB's thread. It guards the binding, which crashes the process when it is used before `open` or after `close`. */
export class RocksDatabase {
  private db: unknown = null;
  private location = '';
  /** Why it is not open; null: it is. */
  private down: string | null = CLOSED;
  /** The calls that wait while it opens or closes. */
  private held: (() => void)[] | null = null;
  private readonly walks = new Map<number, Walk>();
  private spareBatch: unknown = null;
  /** A write has failed since the database was opened: see `markLogEnds`. */
  private cutLogs: (() => void) | null = null;

  get isUnused(): boolean {
    return this.down === CLOSED && (this.held?.length ?? 0) === 0;
  }

  run(call: Call, tell: Tell): void {
    if (this.held !== null) return void this.held.push(() => this.run(call, tell));
    if (call.op === 'open') return this.open(call, tell);
    if (this.down !== null) return tell({ error: this.down });
    switch (call.op) {
      case 'get':
        return this.get(call.keys, tell);
      case 'write':
        return this.write(call, tell);
      case 'iterate':
        return this.iterate(call);
      case 'step':
        return this.step(call, tell);
      case 'end':
        return this.end(call.walk, tell);
      case 'properties':
        return tell({ parts: call.names.map((name) => Buffer.from(rocks.db_get_property(this.db, name))) });
      case 'compact':
        return this.compact(call.range, tell);
      case 'close':
        return this.close(tell);
    }
  }

  private open({ binary, location, options }: CallOf<'open'>, tell: Tell): void {
    rocks ??= bindingIn(binary);
    this.db ??= rocks.db_init();
    this.location = location;
    this.held = [];
    rocks.db_open(this.db, location, options, (error) => {
      this.down = error ? `the database in ${location} does not open: ${error.message}` : null;
      this.resume(tell, { error: this.down ?? undefined });
    });
  }

  /** The binding ends the walks, and waits for the calls that are under way. */
  private close(tell: Tell): void {
    this.held = [];
    this.down = CLOSED;
    this.walks.clear();
    rocks.db_close(this.db, (error) => {
      this.cutLogs?.();
      this.cutLogs = null;
      this.resume(tell, { error: error?.message });
    });
  }

  private resume(tell: Tell, outcome: Outcome): void {
    tell(outcome);
    const held = this.held ?? [];
    this.held = null;
    for (const run of held) run();
  }

  /** The binding reads one key after the other, and each may wait for the disk. So many keys are shared among threads of the pool. */
  private get(packed: Packed, tell: Tell): void {
    const keys = unpack(packed) as Buffer[];
    const share = Math.max(LEAST_SHARE, Math.ceil(keys.length / READERS));
    const found: (Buffer | undefined)[][] = [];
    let left = Math.max(1, Math.ceil(keys.length / share));
    let failure: string | undefined;
    for (let i = left - 1; i >= 0; i--)
      rocks.db_get_many(this.db, keys.slice(i * share, (i + 1) * share), GET_OPTIONS, (error, values) => {
        failure ??= error?.message;
        found[i] = values;
        if (--left > 0) return;
        if (failure !== undefined) return tell({ error: failure });
        const parts = found.flat();
        tell({ parts, bytes: bytesOf(parts) });
      });
  }

  private write({ rows, sync, isProbe }: CallOf<'write'>, tell: Tell): void {
    const parts = unpack(rows);
    const bytes = bytesOf(parts);
    const memory = memoryOf(rows);
    const batch = this.spareBatch ?? rocks.batch_init(this.db);
    this.spareBatch = null;
    this.fill(batch, parts, 0, (isFilled) => {
      if (!isFilled) return tell({ error: CLOSED });
      // Before RocksDB makes yet another copy.
      free(memory);
      rocks.batch_write(batch, { sync }, (error) => {
        rocks.batch_clear(batch);
        if (bytes <= KEPT_BATCH_BYTES) this.spareBatch = batch;
        if (error && !isProbe) this.cutLogs = markLogEnds(this.location);
        tell({ error: error?.message, bytes: bytes > KEPT_BATCH_BYTES ? bytes : 0 });
      });
    });
  }

  private fill(
    batch: unknown,
    parts: readonly (Buffer | undefined)[],
    from: number,
    done: (isFilled: boolean) => void,
  ): void {
    if (this.down !== null) return done(false);
    const to = Math.min(parts.length, from + 2 * ROWS_AT_ONCE);
    for (let i = from; i < to; i += 2) {
      const value = parts[i + 1];
      if (value === undefined) rocks.batch_del(batch, parts[i]!);
      else rocks.batch_put(batch, parts[i]!, value.length === 0 ? null : value);
    }
    if (to === parts.length) done(true);
    else setImmediate(() => this.fill(batch, parts, to, done));
  }

  private compact(range: Packed, tell: Tell): void {
    const [from, to] = unpack(range) as Buffer[];
    rocks.db_compact_range(this.db, from, to, () => tell({}));
  }

  private iterate({ walk, range, way }: CallOf<'iterate'>): void {
    const [from, to] = unpack(range) as Buffer[];
    const context = rocks.iterator_init(this.db, {
      gte: from,
      ...(!way.seeks && { lt: to }),
      reverse: way.reverse,
      keys: true,
      values: !way.keysOnly,
      keyAsBuffer: true,
      // Otherwise the binding makes an empty buffer for each row, which costs as much as reading the row.
      valueAsBuffer: !way.keysOnly,
      fillCache: false,
      highWaterMark: way.aheadBytes,
    });
    this.walks.set(walk, { ...way, context, to });
  }

  private step(call: CallOf<'step'>, tell: Tell): void {
    const walk = this.walks.get(call.walk);
    if (walk === undefined) return tell({ error: CLOSED });
    if (call.seek !== null && !walk.maySeek) return this.checkLastRow(walk, call, tell);
    if (call.seek !== null) rocks.iterator_seek(walk.context, bufferOf(call.seek));
    else if (walk.failure !== undefined) return tell({ error: walk.failure });
    const parts: (Buffer | undefined)[] = [];
    let bytes = 0;
    const fetch = (): void => {
      if (!this.walks.has(call.walk)) return tell({ error: CLOSED });
      rocks.iterator_next(walk.context, (error, pairs, isLast) => {
        const hasSeekFailed = !error && call.seek !== null && parts.length + pairs.length === 0;
        walk.failure = hasSeekFailed ? SEEK_FAILED : error?.message;
        if (walk.failure !== undefined) return tell({ error: walk.failure });
        const before = parts.length;
        const finished = !addPairs(parts, pairs, walk) || isLast;
        bytes += bytesOf(parts, before);
        if (finished || parts.length >= 2 * call.rows || bytes >= call.bytes)
          tell({ parts, finished, bytes });
        // After this callback the binding takes the walk for idle, and would end it under a trip that began here.
        else process.nextTick(fetch);
      });
    };
    fetch();
  }

  /** After a failed seek the binding steps behind the last row, and aborts the process if that is damaged too. */
  private checkLastRow(walk: Walk, call: CallOf<'step'>, tell: Tell): void {
    const last = rocks.iterator_init(this.db, { reverse: true, values: false, valueAsBuffer: false });
    rocks.iterator_next(last, (error) =>
      process.nextTick(() => {
        // Closing the database has ended all iterators.
        if (this.down !== null) return tell({ error: CLOSED });
        rocks.iterator_end(last, () => {
          walk.failure = error?.message;
          if (error) return tell({ error: error.message });
          walk.maySeek = true;
          this.step(call, tell);
        });
      }),
    );
  }

  private end(id: number, tell: Tell): void {
    const walk = this.walks.get(id);
    if (walk === undefined) return tell({});
    this.walks.delete(id);
    rocks.iterator_end(walk.context, () => tell({}));
  }
}

/** The main thread has loaded it, with the flags that it needs. */
function bindingIn(binary: string): RocksBinding {
  const module = { exports: {} };
  process.dlopen(module, binary);
  return module.exports as RocksBinding;
}

/** At once, without the garbage collector: a closed port drops what is transferred to it. */
function free(memory: ArrayBuffer[]): void {
  if (memory.length > 0) nowhere.postMessage(null, memory);
}

/** The binding gives pairs back to front. False: some lie behind the range. */
function addPairs(parts: (Buffer | undefined)[], pairs: readonly Buffer[], walk: Walk): boolean {
  const { keysOnly, seeks, to } = walk;
  const isPastEnd = seeks && pairs.length > 0 && pairs[1].compare(to) >= 0;
  for (let i = pairs.length - 1; i > 0; i -= 2) {
    if (isPastEnd && pairs[i].compare(to) >= 0) break;
    parts.push(pairs[i], keysOnly ? undefined : pairs[i - 1]);
  }
  return !isPastEnd;
}

function bytesOf(parts: readonly (Buffer | undefined)[], from = 0): number {
  let bytes = 0;
  for (let i = from; i < parts.length; i++) bytes += parts[i]?.length ?? 0;
  return bytes;
}
