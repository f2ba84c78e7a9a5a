import type { RecordCacheEntry } from '../../storage/records/record-cache.js';
import type { KeyRecord } from '../../storage/values/record.js';
import {
  Frames,
  handClock,
  liveTopology,
  logTo,
  readerOf,
  testContext,
  testProgress,
} from '../kit.test-support.js';
import { NO_BALLOT, proposerName } from '../paxos/ballot.js';
import {
  type CoordinatorRequest,
  type CoordinatorRequestOrigin,
  Operation,
} from '../replication/operation.js';
import { RequestKeys } from '../replication/request-keys.js';
import { NodeWritePause } from '../replication/write-pause.js';
import { type ConsistencyLevel, DEFAULT_CONSISTENCY } from '../ring/levels.js';
import type { RequestFailure } from '../rpc/index.js';
import { PeerMessageType } from '../rpc/messages.js';
import { FlushMarks } from '../versions/flush-marks.js';
import { HybridClock } from '../versions/hlc.js';
import { ReplicaStoreBench } from '../versions/replica-store.test-support.js';
import type { Proposal } from './proposal.js';
import { AcceptorBench, SLOT } from './register.test-support.js';
import { PaxosMessageCodec } from './register-wire.js';
import { PaxosRegisters } from './registers.js';
import { PaxosVersionWriterNames } from './serial-names.js';

const NOW = Date.UTC(2026, 0, 1);
export const MAX_DRIFT = 500;

/** Reads its key, and puts a value there. */
export class PutOperation implements CoordinatorRequest {
  readonly keys = new RequestKeys();
  isWrite = true;
  serial = false;
  readonly readLevel: ConsistencyLevel = DEFAULT_CONSISTENCY;
  readonly writeLevel: ConsistencyLevel = DEFAULT_CONSISTENCY;
  now = 0;
  moved: CoordinatorRequestOrigin['moved'];
  readonly ends: (string | null)[] = [];

  constructor(
    key: string,
    private readonly put: (found: KeyRecord | null, operation: Operation) => void,
  ) {
    this.keys.add(0, SLOT, key);
  }

  run(operation: Operation): void {
    this.put(operation.record(0), operation);
  }

  finish(failure: RequestFailure | null): void {
    this.ends.push(failure?.line ?? null);
  }
}

/** The request under way, without a coordinator. */
export function operationOf(request: CoordinatorRequest): Operation {
  return new Operation(request, {
    reach: () => false,
    holds: { suspend: () => null },
    fetched: () => {},
    neededInRegister: () => 0,
    hold: () => () => {},
    ended: () => {},
    replace: () => {},
    raiseMarks: () => {},
  });
}

/**
 * The registers of node 0 of three; the others are the test, which writes with `theirs` what node 0 reads.
 */
export class RegistersBench {
  readonly flushMarks = new FlushMarks(1);
  readonly disk = new ReplicaStoreBench((db, record) => this.flushMarks.admit(db, record));
  readonly store = this.disk.store;
  topology = liveTopology(3);
  readonly frames = new Frames();
  readonly theirFrames = new Frames();
  readonly theirs = new PaxosMessageCodec(this.theirFrames.transport, this.disk.store);
  readonly hlc = new HybridClock(0, () => MAX_DRIFT);
  readonly registers: PaxosRegisters;
  readonly now = NOW;
  readonly warnings: string[] = [];
  /** Payloads that had to be sent to the other replicas. */
  readonly spread: (string | undefined)[] = [];
  elapsed = 1;
  /** Proposals and records to send, made by other nodes. */
  readonly others = new AcceptorBench(this.disk);

  constructor() {
    this.registers = new PaxosRegisters({
      sweepWaits: { delaysStep: () => false },
      ...testContext({
        store: this.store,
        topology: () => this.topology,
        transport: this.frames.transport,
        clock: { ...handClock(() => this.elapsed), now: () => NOW },
        log: logTo(this.warnings),
      }),
      hlc: this.hlc,
      marks: this.others.marks,
      names: new PaxosVersionWriterNames(this.others.serial, () => this.others.otherSerial),
      proposer: proposerName('0'.repeat(32), 1),
      copies: { pull: () => {}, offer: () => {} },
      reads: () => ({ start: () => {} }),
      missedBy: () => {},
      diskLags: () => {},
      diskDelays: () => {},
      fitsDisks: () => true,
      scriptClaims: {
        runBegan: () => {},
        runEnded: () => {},
        scriptEnded: () => {},
        readerWaits: () => {},
        mustWait: () => false,
      },
      currentHold: () => null,
      isLeased: () => false,
      replyRoom: { holdsBackInRegister: () => false, ran: () => {} },
      ping: (_, done) => done(true),
      query: () => {},
      maxClockDrift: () => MAX_DRIFT,
      tenureVersion: () => this.topology.membershipVersion,
      requestTimeout: () => 2000,
      saved: { promises: new Map(), proposals: [], damaged: new Set(), whole: true, blank: false },
      plan: () => {},
      spread: ({ record }) => void this.spread.push(record?.siblings[0]?.payload),
      fetchFrom: (_peer, _entry, done) => done(false),
      pause: new NodeWritePause(
        handClock(() => this.elapsed),
        testProgress(() => this.elapsed),
      ),
      mayVote: () => true,
      confirm: () => {},
      repairWith: (_peer, _slot, done) => done('nobody repairs here'),
      doubt: () => {},
    });
    this.registers.formed();
  }

  /** Turns and answers of the disk until nothing moves. */
  settle(): void {
    for (let i = 0; i < 10; i++) {
      this.registers.flush();
      this.disk.settle();
    }
  }

  /** False: the message was refused as garbled. */
  take(peer: number, type: number, body: Buffer): boolean {
    return this.registers.onMessage(type, peer, readerOf(body));
  }

  /** The last message that the peers have written. */
  written(): Buffer {
    return this.theirFrames.sent().at(-1)!.body;
  }

  /** What node 0 has sent of that type. */
  sent(type: number): { peer: number; body: Buffer }[] {
    return this.frames.sent().filter((one) => one.type === type);
  }

  begin(request: CoordinatorRequest): void {
    this.registers.begin(operationOf(request));
  }

  /** Begins an operation, and returns the number of the question it leads to. */
  asked(request: CoordinatorRequest): number {
    this.begin(request);
    this.settle();
    return this.sent(PeerMessageType.Prepare)[0].body.readUInt32BE(0);
  }

  /** Writes a peer's yes to a leader's first question: for these records, and for the slot's chain keys. */
  promise(
    request: number,
    entries: readonly RecordCacheEntry[],
    proposals: readonly Proposal[] = [],
  ): Buffer {
    const told = [...entries, { record: null, hash: 0 }, { record: null, hash: 0 }];
    const asked = told.map(() => ({ db: 0, key: '', a: 0, b: 0 }));
    this.theirs.sendPromise(0, request, { vote: 'yes', promised: NO_BALLOT }, proposals, asked, told);
    return this.written();
  }

  loaded(key: string): RecordCacheEntry {
    return this.others.loaded(key);
  }
}
