import type { Visit } from '../../../cluster/blocking/blocked-client.js';
import type { AwaitedKey, WaitQueues } from '../../../cluster/blocking/wait-queues.js';
import type { Coordinator } from '../../../cluster/replication/coordinator.js';
import { type Request as KeyRequest, Operation } from '../../../cluster/replication/operation.js';
import { RequestKeys } from '../../../cluster/replication/request-keys.js';
import { type Level, SERIAL } from '../../../cluster/ring/levels.js';
import { slotOf } from '../../../cluster/ring/slot.js';
import type { Failure } from '../../../cluster/rpc/index.js';
import type { PeerId } from '../../../cluster/rpc/transport.js';
import { type Edit, edited } from '../../../cluster/versions/collection-edit.js';
import { keptUntil } from '../../../cluster/versions/expiry-edit.js';
import { covers } from '../../../cluster/versions/version.js';
import {
  type KeyRecord,
  STRING,
  TOMBSTONE,
  type Version,
  type VersionType,
  visible,
} from '../../../storage/values/record.js';
import { SET, SORTED_SET } from '../../../storage/values/version-type.js';
import { visibleCollection } from '../../../storage/values/visible.js';
import { fnv1a } from '../../../storage/values/writers.js';
import type { Checker } from '../checks/checker.js';
import { contextOf, dotOf, NOTHING_SEEN, type Sight, sightOf } from '../checks/sight.js';
import type { Answer } from '../linearizability/history.js';
import { type Step, takeStep } from '../linearizability/step.js';

type FullAnswer = Required<Omit<Answer, 'connection'>>;

/**
 * What a client may ask for. `flush`, `scan` and `size` are about the whole keyspace, the others about their
 * keys.
 */
export type RequestKind =
  | 'get'
  | 'set'
  | 'expiring'
  | 'del'
  | 'incr'
  | 'put'
  | 'forget'
  | 'keep'
  | 'join'
  | 'leave'
  | 'take'
  | 'step'
  | 'flush'
  | 'scan'
  | 'size';

/** What a simulated client asks for; as JSON it goes to the coordinator. */
export interface Request {
  readonly kind: RequestKind;
  /** All in one slot when there are several. */
  readonly keys: readonly string[];
  /** Of a `get`; by default 0. */
  readonly db?: number;
  readonly value: string;
  readonly level: Level;
  /** Of an `expiring` value, ms. */
  readonly ttlMs?: number;
  /** What the client has seen of the key that it wants to `put` or to `forget`; undefined: nothing. */
  readonly seen?: Sight;
  /** Where a `scan` begins. */
  readonly cursor?: number;
  /** What a `step` does to its keys. */
  readonly step?: Step;
  /** A script takes the step, and names so many of the keys beforehand. */
  readonly declared?: number;
  /**
   * Of a `take`, on its way to the coordinator; and how long its client waits for somebody to be in the set,
   * ms (0: for ever).
   */
  readonly visit?: Visit;
  readonly timeoutMs?: number;
}

/** Where clients wait that `take`. */
export interface SimQueue {
  readonly queues: WaitQueues;
  /** The client's node. */
  readonly peer: PeerId;
}

/** Whether it is known only to look; a script may write. */
export function isRead({ kind, step, declared, visit }: Request): boolean {
  if (declared !== undefined) return false;
  return kind === 'get' || step?.do === 'get' || visit?.takes === false;
}

export interface Outcome {
  /** A whole error line, or null. */
  readonly failure: string | null;
  /** Dots written, one per key written. */
  readonly dots: readonly string[];
  /** What was read, one per key. */
  readonly sights: readonly Sight[];
  /** What a scan found. */
  readonly scanned?: readonly string[];
  /** Where the scan goes on; 0: it is over. */
  readonly next?: number;
  /** How many keys there are. */
  readonly size?: number;
  /** The keys a step changed, beside `dots`: it may leave some of its keys alone. */
  readonly changed?: readonly string[];
  /** What came of a step. */
  readonly answer?: FullAnswer;
  /** Whom the set held that was read or changed, before; of a `take`, who was taken. */
  readonly members?: readonly string[];
  /** A `take` has taken nobody, and its client waits. */
  readonly ticket?: number;
}

export function failed(failure: string): Outcome {
  return { failure, dots: [], sights: [] };
}

/** What a node runs for a client. */
export interface SimOperation extends KeyRequest {
  start(): void;
}

const DAY_MS = 86_400_000;

/** One request under way on the node that coordinates it: the simulator's counterpart of a command. */
export class SimCall implements SimOperation {
  readonly keys = new RequestKeys();
  readonly isWrite: boolean;
  readonly serial: boolean;
  readonly readLevel: Level;
  readonly writeLevel: Level;
  now: number;
  readonly overwrites: boolean;
  private operation!: Operation;
  private dots: string[] = [];
  private changed: string[] = [];
  private sights: Sight[] = [];
  private reply: FullAnswer | undefined;
  private members: readonly string[] | undefined;
  private ticket: number | undefined;
  private finished = false;

  constructor(
    private readonly coordinatorOfRecords: Coordinator,
    private readonly checker: Checker,
    private readonly request: Request,
    /** Of the node, Unix ms. */
    private readonly clock: () => number,
    private readonly done: (outcome: Outcome) => void,
    private readonly queue: SimQueue,
  ) {
    this.now = clock();
    this.isWrite = !isRead(request);
    this.serial = request.level === SERIAL;
    this.overwrites = request.kind === 'set' || request.kind === 'del';
    this.readLevel = request.level;
    this.writeLevel = request.level;
    for (const key of request.keys) this.keys.add(request.db ?? 0, slotOf(key), key);
  }

  start(): void {
    this.coordinatorOfRecords.begin(this);
  }

  run(operation: Operation): void {
    this.operation = operation;
    this.dots = [];
    this.changed = [];
    this.sights = [];
    if (this.request.visit !== undefined) this.take(this.request.visit);
    else if (this.request.step === undefined) this.runSimple();
    else this.runStep(this.request.step);
  }

  /** The coordinator's short way, which the server's commands take too. */
  readAtOnce(record: KeyRecord | null): void {
    const operation = new Operation(this, this.coordinatorOfRecords);
    operation.places[0].found = record;
    this.run(operation);
    this.finish(null);
  }

  finish(failure: Failure | null): void {
    const { keys } = this.request;
    if (this.finished) this.checker.violation(`an operation on ${keys} finished twice`, keys[0]);
    this.finished = true;
    this.done(failure === null ? this.outcome : failed(failure.line));
  }

  answer(): string {
    return JSON.stringify(this.outcome);
  }

  private get outcome(): Outcome {
    const { dots, changed, sights, reply: answer, members, ticket } = this;
    return { failure: null, dots, changed, sights, answer, members, ticket };
  }

  private runSimple(): void {
    const { kind, value, ttlMs = 0 } = this.request;
    for (let i = 0; i < this.keys.count; i++) {
      const present = this.visible(i);
      this.members = this.membersOf(i);
      if (kind === 'join')
        this.edit(i, { name: value, to: this.isRanked(i) ? String(fnv1a(value) % 50) : '' });
      else if (kind === 'leave') {
        if (this.members.includes(value)) this.edit(i, { name: value, to: null });
      } else if (kind === 'get') this.sights.push(this.sight(i));
      else if (kind === 'set') this.write(i, STRING, value, 0);
      else if (kind === 'expiring') this.write(i, STRING, value, this.now + ttlMs);
      else if (kind === 'incr') this.increment(i);
      else if (kind === 'keep' && present !== undefined) this.keep(i);
      else if (kind === 'put' || kind === 'forget') this.writeSeen(i);
      else if (present !== undefined) this.write(i, TOMBSTONE, '', 0);
    }
  }

  /** One of the teams is a sorted set. */
  private isRanked(index: number): boolean {
    return this.keys.at(index).key === 'team1';
  }

  /** As the server's `BlockingAttempt`. */
  private take({ id, slot, takes, ticket }: Visit): void {
    const { queues, peer } = this.queue;
    const place: AwaitedKey = { db: 0, slot, key: this.request.keys[0], type: SET };
    const members = this.membersOf(0);
    this.ticket = undefined;
    if (takes && queues.mayTake(place, { peer, id }, members.length)) {
      queues.leave({ peer, id });
      this.members = [members[0]];
      this.edit(0, { name: members[0], to: null });
    } else this.ticket = queues.join(place, this.operation.record(0), { peer, id }, ticket);
  }

  /** Puts, or deletes, in the place of what the client has seen. */
  private writeSeen(index: number): void {
    const { kind, value, seen = NOTHING_SEEN } = this.request;
    const coordinator = this.coordinatorOfRecords;
    const context = coordinator.admitContext(
      contextOf(seen, coordinator.writers),
      this.operation.record(index),
    );
    if (context === null) return;
    const before = this.sight(index);
    if (kind === 'put') coordinator.write(this.operation, index, STRING, value, 0, context);
    else if (this.operation.record(index)?.siblings.some((version) => covers(context, version)))
      coordinator.write(this.operation, index, TOMBSTONE, '', 0, context);
    else return;
    this.dots.push(this.checker.madeOf(seen, this.keys.at(index).key, before, this.sight(index)));
  }

  private runStep(step: Step): void {
    const present = this.operation.places.map((_, i) => this.visible(i));
    const saw = present.map((version) => version?.payload ?? null);
    this.sights = saw.map((_, i) => this.sight(i));
    const { reply, writes } = takeStep(step, saw, this.findsVersion(step));
    this.reply = { reply, saw, now: this.now, ranAt: this.clock() };
    if (step.do === 'incr') return this.increment(0);
    writes.forEach((held, i) => {
      if (held === undefined) return;
      const type = held.value === null ? TOMBSTONE : STRING;
      this.write(i, type, held.value ?? '', held.expireAt);
    });
  }

  /** Undefined: it asks for none. */
  private findsVersion(step: Step): boolean | undefined {
    if (step.do !== 'cas' || step.version === undefined) return undefined;
    const shown = this.visible(0);
    return shown !== undefined && dotOf(this.sight(0).siblings[0]) === step.version;
  }

  private write(index: number, type: VersionType, payload: string, expireAt: number): void {
    this.make(index, expireAt, () =>
      this.coordinatorOfRecords.write(this.operation, index, type, payload, expireAt),
    );
  }

  private membersOf(index: number): readonly string[] {
    const { writers } = this.coordinatorOfRecords;
    const shown = visibleCollection(this.operation.record(index), this.now, writers);
    return shown === undefined ? [] : [...shown.collection.elements.keys()];
  }

  private edit(index: number, change: Edit): void {
    const coordinator = this.coordinatorOfRecords;
    this.make(index, 0, () =>
      coordinator.change(this.operation, index, (record, dot) =>
        edited(record, this.now, dot, this.isRanked(index) ? SORTED_SET : SET, [change], coordinator.writers),
      ),
    );
  }

  private increment(index: number): void {
    this.make(index, 0, () => this.coordinatorOfRecords.increment(this.operation, index, 1));
  }

  /** `how` makes a new version of the key. */
  private make(index: number, expireAt: number, how: () => void): void {
    const before = this.sight(index);
    how();
    const after = this.sight(index);
    this.checker.made(this.keys.at(index).key, before, after, expireAt);
    this.dots.push(dotOf(after.siblings[0]));
    this.changed.push(this.keys.at(index).key);
  }

  /** As EXPIRE does, with a time far away. */
  private keep(index: number): void {
    const coordinator = this.coordinatorOfRecords;
    const until = this.now + DAY_MS;
    this.make(index, until, () =>
      coordinator.change(this.operation, index, (record, dot) =>
        keptUntil(record!, this.now, dot, until, coordinator.writers),
      ),
    );
  }

  private visible(index: number): Version | undefined {
    return visible(this.operation.record(index), this.now, this.coordinatorOfRecords.writers);
  }

  private sight(index: number): Sight {
    return sightOf(this.operation.record(index), this.coordinatorOfRecords.writers);
  }
}
