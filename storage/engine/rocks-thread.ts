import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';
import { unpack } from './packed-buffers.js';
import { type Answer, BY_PORT, type Call, GONE, type Reply, type Shared, Signal } from './rocks-calls.js';

export type Replied = (error: Error | null, reply: Reply) => void;

/** A thread cannot run TypeScript, so tests of the sources use the built file too. */
const WORKER = join(
  dirname(createRequire(import.meta.url).resolve('ringkv/package.json')),
  'dist/storage/engine/rocks-worker.js',
);
/** Longer replies to a blocking call take the slower way of a message. */
const ROOM_BYTES = 512 * 1024;
/** A blocking call gives up after so long, ms. */
const PATIENCE_MS = 30_000;
/** It counts waits of this length instead of reading a clock: a process that was suspended has not waited. */
const WAIT_MS = 100;
const MOST_TICKETS = 2 ** 30;

let shared: RocksThread | undefined;

/** The thread of this process's databases. The first call starts it, which takes a while in the background. */
export function rocksThread(): RocksThread {
  shared ??= new RocksThread();
  return shared;
}

/** The main thread's end of `rocks-worker.ts`. It keeps the process alive only while a reply is due. The thread's death is an uncaught error. */
export class RocksThread {
  private readonly signals = new Int32Array(new SharedArrayBuffer(12));
  private readonly room = new SharedArrayBuffer(ROOM_BYTES);
  private readonly channel = new MessageChannel();
  private readonly worker: Worker;
  private readonly waiting = new Map<number, Replied>();
  private readonly open = new Set<number>();
  private tickets = 0;
  private numbers = 0;

  constructor(
    file: string | URL = WORKER,
    private readonly patienceMs = PATIENCE_MS,
  ) {
    const workerData: Shared = { signals: this.signals, room: this.room, port: this.channel.port2 };
    this.worker = new Worker(file, {
      workerData,
      transferList: [workerData.port],
      execArgv: [],
      // Without NODE_OPTIONS: what that preloads is meant for the main thread.
      env: {},
      // It prints nothing, and to pipe its streams would open those of the process.
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: 3, codeRangeSizeMb: 16 },
    });
    this.worker.on('message', (answer: Answer) => this.answered(answer));
    this.worker.unref();
    process.once('exit', () => this.closeAll());
  }

  /** For a database or a walk. */
  newNumber(): number {
    return ++this.numbers;
  }

  /** `transfer`: memory of the call that this thread gives up. */
  call(database: number, call: Call, done: Replied | null, transfer?: ArrayBuffer[]): void {
    const ticket = done === null ? 0 : this.newTicket();
    if (call.op === 'open') this.open.add(database);
    this.worker.postMessage({ ticket, database, call }, transfer);
    if (done === null) return;
    if (this.waiting.size === 0) this.worker.ref();
    this.waiting.set(ticket, done);
  }

  /** The database is closed for good. */
  forget(database: number): void {
    this.open.delete(database);
  }

  /** Blocks until the call has its reply, and throws its error. */
  callNow(database: number, call: Call): (Buffer | undefined)[] {
    const ticket = this.ask(database, call);
    if (!this.waitFor(ticket)) throw new Error("RocksDB's thread does not answer");
    const length = Atomics.load(this.signals, Signal.length);
    if (length !== BY_PORT) return unpack({ bytes: new Uint8Array(this.room, 0, length), apart: [] }, true);
    for (;;) {
      // A reply that was given up may lie before it.
      const [answered, { error, parts }]: Answer = receiveMessageOnPort(this.channel.port1)!.message;
      if (answered !== ticket) continue;
      if (error !== undefined) throw new Error(error);
      return unpack(parts!, true);
    }
  }

  private ask(database: number, call: Call): number {
    const ticket = -this.newTicket();
    Atomics.store(this.signals, Signal.awaited, ticket);
    this.worker.postMessage({ ticket, database, call });
    return ticket;
  }

  private waitFor(ticket: number): boolean {
    for (let waited = 0; ; ) {
      const answered = Atomics.load(this.signals, Signal.answered);
      if (answered === ticket) return true;
      if (answered === GONE || waited >= this.patienceMs) return false;
      if (Atomics.wait(this.signals, Signal.answered, answered, WAIT_MS) === 'timed-out') waited += WAIT_MS;
    }
  }

  private newTicket(): number {
    this.tickets = (this.tickets % MOST_TICKETS) + 1;
    return this.tickets;
  }

  private answered([ticket, reply]: Answer): void {
    const done = this.waiting.get(ticket)!;
    this.waiting.delete(ticket);
    if (this.waiting.size === 0) this.worker.unref();
    done(reply.error === undefined ? null : new Error(reply.error), reply);
  }

  /**
   * Node.js is about to end the thread, and would wait without a limit for the binding to close what is open. RocksDB may never be done with that
   * (facebook/rocksdb#11440); all that was acknowledged is in the logs.
   */
  private closeAll(): void {
    for (const database of this.open) {
      const ticket = this.ask(database, { op: 'close' });
      if (!this.waitFor(ticket) && Atomics.load(this.signals, Signal.answered) !== GONE)
        process.kill(process.pid, 'SIGKILL');
    }
  }
}
