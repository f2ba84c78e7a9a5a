import { expect } from 'vitest';
import { Quarantine } from '../../storage/indexes/quarantine.js';
import { dataKey } from '../../storage/records/key-layout.js';
import { type KeyRecord, STRING } from '../../storage/records/record.js';
import type { RecordEntry } from '../../storage/records/record-cache.js';
import { RecordScratch } from '../../storage/records/record-scratch.js';
import { StoreBench } from '../../storage/records/record-store.test-support.js';
import { fnv1a, writerId } from '../../storage/records/writers.js';
import type { Clock } from '../environment.js';
import { type AskOthers, DamagedRecords } from '../healing/damaged-records.js';
import { testContext } from '../node-context.test-support.js';
import { DEFAULT, type Level } from '../ring/levels.js';
import { Topology } from '../ring/topology.js';
import { membersOf } from '../ring/topology.test-support.js';
import { FrameReader } from '../rpc/frame-reader.js';
import { FrameWriter } from '../rpc/frame-writer.js';
import { Message } from '../rpc/messages.js';
import type { Transport } from '../rpc/transport.js';
import { NEWEST } from '../transport/versions.js';
import { HybridClock, hlcFromMs } from '../versions/hlc.js';
import { OwnWriters } from '../versions/own-writers.js';
import { digestA, digestB } from '../versions/version.js';
import { Coordinator } from './coordinator.js';
import type { Hints } from './hints.js';
import type { Operation, Request, Route } from './operation.js';
import { Replica } from './replica.js';
import { RequestKeys } from './request-keys.js';
import { Unwritten } from './unwritten.js';

const START_MS = Date.UTC(2026, 0, 1);

const CARRY_EPOCH: ReadonlySet<number> = new Set([Message.Write, Message.WriteHinted, Message.Read]);

/** A message this node has sent. */
export interface Sent {
  readonly peer: number;
  readonly type: number;
  /** The request's or the group's number. */
  readonly id: number;
  /** Read: 1 for the full record; WriteEnd: records; WriteAck: 1 for yes. */
  readonly value: number;
}

/** An operation on some keys that appends to what it finds (a write) or looks at it. */
export class TestOperation implements Request {
  readonly keys = new RequestKeys();
  isWrite: boolean;
  serial = false;
  overwrites = false;
  readLevel: Level = DEFAULT;
  writeLevel: Level = DEFAULT;
  now = 0;
  deadline = 0;
  incoming: Route['incoming'];
  answer = (): string | null => null;
  /** What it found each time it ran. */
  readonly found: (string | null)[] = [];
  /** How it ended, each time. */
  readonly ends: (string | null)[] = [];

  constructor(
    private readonly bench: CoreBench,
    private readonly append: string | null,
  ) {
    this.isWrite = append !== null;
  }

  run(operation: Operation): void {
    const found = operation.record(0)?.siblings[0]?.payload ?? null;
    this.found.push(found);
    if (this.append === null) return;
    for (let i = 0; i < this.keys.count; i++) {
      const before = operation.record(i)?.siblings[0]?.payload ?? '';
      this.bench.coordinator.write(operation, i, STRING, before + this.append, 0);
    }
  }

  finish(failure: string | null): void {
    this.ends.push(failure);
  }
}

/** Remembers who lacks what. */
class HintsInMemory implements Hints {
  /** `replica key` of every hint. */
  readonly kept = new Set<string>();
  full = false;

  insist(replica: number, { key }: RecordEntry): void {
    this.kept.add(`${replica} ${key}`);
  }

  keep(replica: number, { key }: RecordEntry): boolean {
    if (this.full) return false;
    this.kept.add(`${replica} ${key}`);
    return true;
  }

  secure({ key }: RecordEntry): boolean {
    return [...this.kept].some((hint) => hint.endsWith(` ${key}`));
  }
}

/**
 * Node 0 of a cluster whose other members are the test: its disk, its turns and what the peers say move only when told. All
 * of it in slot `slot`, of which node 0 is the first replica.
 */
export class CoreBench {
  readonly disk = new StoreBench();
  readonly store = this.disk.store;
  topology: Topology;
  readonly coordinator: Coordinator;
  readonly replica: Replica;
  readonly damaged: DamagedRecords;
  /** Damaged records that the others were asked about. */
  readonly asked: { readonly key: string; readonly done: Parameters<AskOthers>[1] }[] = [];
  /** How often the node was told that its disk has lost versions. */
  lostSome = 0;
  readonly slot: number;
  readonly hints = new HintsInMemory();
  now = START_MS;
  /** Peers that cannot be sent anything, though nobody has said that they are down. */
  readonly deaf = new Set<number>();
  /** Peers for which too much is queued. */
  readonly crowded = new Set<number>();
  /** So much may wait for the disk before own clients are held up. */
  maxPendingBytes = 1 << 20;
  /** So much may be queued for a peer. */
  maxQueuedBytes = Number.POSITIVE_INFINITY;
  /** Before what peers have said is trusted. */
  noticeAbsence: () => void = () => {};
  /** Of the protocol, that the peers speak. */
  version = NEWEST;
  /** How often it was asked for a look at the reads under way. */
  looksPlanned = 0;
  readonly otherWriter = this.disk.writers.index(writerId('b'.repeat(32), 0));
  /** What is to run in the next turn. */
  readonly deferred: (() => void)[] = [];
  /** Fresh ones this node has taken. */
  private names = 0;
  /** Sent, and not yet looked at. */
  private readonly unread: Sent[] = [];
  private readonly frames = new Map<number, FrameWriter>();
  private readonly scratch = new RecordScratch(this.disk.writers);

  constructor(members = 3, sloppy = false) {
    const list = membersOf(members);
    this.topology = new Topology(list, 0, 3, 8, sloppy);
    for (let peer = 1; peer < members; peer++) this.topology.setAlive(peer, true);
    this.slot = this.topology.firstLive.indexOf(0);
    const clock: Clock = {
      now: () => this.now,
      defer: (run) => void this.deferred.push(run),
      elapsed: () => this.now,
      setTimer: () => 0,
      clearTimer: () => {},
    };
    const transport = {
      writer: (peer: number, isEnd = false) => {
        const isFull = this.crowded.has(peer) || this.frame(peer).length >= this.maxQueuedBytes;
        return this.deaf.has(peer) || (isFull && !isEnd) ? undefined : this.frame(peer);
      },
      isUp: (peer: number) => !this.deaf.has(peer),
      versionOf: () => this.version,
      isFull: (peer: number) => this.crowded.has(peer),
      queuedBytes: (peer: number) => this.frame(peer).length,
    } as unknown as Transport;
    const hlc = new HybridClock(0, () => 60_000);
    const { store } = this;
    const topology = () => this.topology;
    const { hints, disk } = this;
    const options = {
      readQuorum: () => -1,
      writeQuorum: () => -1,
      requestTimeout: () => 1000,
      gcGrace: () => 1000,
    };
    const own = new OwnWriters(disk.writer, () => disk.writers.index(writerId('c'.repeat(32), this.names++)));
    const lostSome = (): void => void (own.lostSome() && this.lostSome++);
    const planLook = (): void => {
      this.looksPlanned++;
    };
    const context = testContext({ store, topology, transport, clock });
    this.coordinator = new Coordinator(context, hlc, own, hints, options, planLook, () =>
      this.noticeAbsence(),
    );
    this.replica = new Replica(context, hlc, hints, () => this.maxPendingBytes);
    this.damaged = new DamagedRecords(
      context,
      new Quarantine(store, () => 1 << 20),
      (entry, done) => this.asked.push({ key: entry.key, done }),
      { forgot: () => own.forgot(null), lostSome },
    );
    new Unwritten(store, own, () => this.topology.alone, lostSome);
    this.damaged.formed();
    const { groups } = this.coordinator;
    store.onCommitBegin = (seq) => groups.commitBegins(seq);
    store.onCommitRecord = (entry, bytes, base) => groups.commitRecord(entry, bytes, base);
    store.onCommitSent = (seq) => groups.commitSent(seq);
    store.onCommitEnd = (seq, error) => {
      this.coordinator.commitEnds(seq, error);
      this.replica.commitEnds(seq, error);
    };
  }

  /** A record another node has written, `age` being the ticks since the world began. */
  record(payload: string, age: number): KeyRecord {
    const hlc = hlcFromMs(START_MS) + age;
    const version = { writer: this.otherWriter, hlc, type: STRING, expireAt: 0, payload } as const;
    return { context: [this.otherWriter, hlc], siblings: [version] };
  }

  /** Puts a record on this node's disk, out of its cache. */
  onDisk(key: string, record: KeyRecord): void {
    this.inCache(key, record);
    const { cacheBytes } = this.disk;
    this.disk.cacheBytes = 0;
    for (let i = 0; i < 3; i++) this.store.unpin(this.store.pin(0, this.slot, `other${i}`));
    this.disk.cacheBytes = cacheBytes;
  }

  /** Puts a record on this node's disk and in its cache. */
  inCache(key: string, record: KeyRecord): void {
    const entry = this.store.pin(0, this.slot, key);
    this.store.load(entry, { loaded: () => this.store.put(entry, record) });
    this.disk.settle();
    this.store.unpin(entry);
  }

  /** Turns the record that is on the disk into rubbish. */
  damage(key: string): void {
    const batch = this.disk.engine.batch();
    batch.put(dataKey(this.slot, 0, fnv1a(key), key), Buffer.from('rubbish'));
    batch.write(true, () => {});
    this.disk.settle();
  }

  /** What this node has now, from the disk if need be. */
  load(key: string): string | null {
    const entry = this.store.pin(0, this.slot, key);
    if (entry.record === undefined) this.store.load(entry, { loaded: () => {} });
    this.disk.settle();
    const payload = entry.record?.siblings[0]?.payload ?? null;
    this.store.unpin(entry);
    return payload;
  }

  begin(key: string, append: string | null, level = 0, ...more: string[]): TestOperation {
    const operation = new TestOperation(this, append);
    for (const one of [key, ...more]) operation.keys.add(0, this.slot, one);
    operation.readLevel = level;
    operation.writeLevel = level;
    this.coordinator.begin(operation);
    return operation;
  }

  /** A write that does not depend on what the key holds; null: it writes nothing after all. */
  overwrite(key: string, value: string | null): TestOperation {
    const operation = new TestOperation(this, value);
    operation.isWrite = true;
    operation.overwrites = true;
    operation.keys.add(0, this.slot, key);
    this.coordinator.begin(operation);
    return operation;
  }

  /** What was sent since the last call. */
  sent(): Sent[] {
    const all = this.unread.splice(0);
    for (const [peer, frame] of this.frames) {
      const bytes = frame.take();
      for (let at = 0; at < bytes.length; ) {
        const end = at + 4 + bytes.readUInt32BE(at);
        const body = new FrameReader().reset(bytes, at + 4, end);
        const type = body.u8();
        const id = body.u32();
        if (CARRY_EPOCH.has(type)) expect(body.u32()).toBe(this.topology.epoch);
        const value = type === Message.WriteEnd ? body.u32() : body.u8();
        all.push({ peer, type, id, value });
        at = end;
      }
    }
    return all;
  }

  /** Every `Read` sent since is answered by its peer with what `records` says it has. */
  answerReads(records: Readonly<Record<number, KeyRecord | null>>): void {
    const sent = this.sent();
    this.unread.push(...sent.filter(({ type }) => type !== Message.Read));
    this.answer(sent, records);
  }

  /** The same for what was sent before; peers that are not named do not answer. */
  answer(sent: readonly Sent[], records: Readonly<Record<number, KeyRecord | null>>): void {
    const { writers } = this.disk;
    for (const { peer, type, id, value } of sent) {
      const record = records[peer];
      if (type !== Message.Read || record === undefined) continue;
      this.coordinator.reads.answered(peer, id, (read) => {
        if (value === 1) read.full(peer, record);
        else read.digest(peer, digestA(record, writers), digestB(record, writers));
      });
    }
  }

  /** All that was asked about damaged records is answered with what the others know together; undefined: not all have told. */
  tellOfDamaged(found: Parameters<Parameters<AskOthers>[1]>[0]): void {
    for (const { done } of this.asked.splice(0)) done(found);
    this.disk.settle();
  }

  /** Every group of writes sent since is confirmed, or not, by its peer. Returns how many. */
  confirmAll(ok = true): number {
    const ends = this.sent().filter(({ type }) => type === Message.WriteEnd);
    for (const { peer, id } of ends) this.coordinator.acknowledged(peer, id, ok);
    return ends.length;
  }

  /** A peer sends one record of a group, or its end. */
  write(peer: number, group: number, key: string, record: KeyRecord, epoch = this.topology.epoch): void {
    const encoded = this.scratch.encode(record, fnv1a(key));
    const message = new FrameWriter(1 << 20);
    message.begin();
    message.u32(group);
    message.u32(epoch);
    message.u8(0);
    message.u16(this.slot);
    message.latin1(key);
    message.bytes(encoded);
    message.end();
    this.replica.onWrite(peer, readerOf(message));
  }

  writeEnd(peer: number, group: number, records: number): void {
    const message = new FrameWriter(64);
    message.begin();
    message.u32(group);
    message.u32(records);
    message.end();
    this.replica.onWriteEnd(peer, readerOf(message));
  }

  /** A peer asks for the digest of a key. */
  read(peer: number, request: number, key: string, isWhole = false): void {
    const message = new FrameWriter(1024);
    message.begin();
    message.u32(request);
    message.u32(this.topology.epoch);
    message.u8(Number(isWhole));
    message.u8(0);
    message.u16(this.slot);
    message.latin1(key);
    message.end();
    this.replica.reads.onRead(peer, readerOf(message));
  }

  private frame(peer: number): FrameWriter {
    let frame = this.frames.get(peer);
    if (frame === undefined) {
      frame = new FrameWriter(16 << 20);
      this.frames.set(peer, frame);
    }
    return frame;
  }
}

function readerOf(message: FrameWriter): FrameReader {
  const bytes = message.take();
  return new FrameReader().reset(bytes, 4, bytes.length);
}
