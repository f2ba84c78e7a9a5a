import { LOST_TEXT, type LoadWaiter, type RecordEntry } from '../../storage/records/index.js';
import type { KeyRecord } from '../../storage/values/index.js';
import type { Level } from '../ring/index.js';
import { type Bounce, Failure, type IncomingCall, type Step } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import type { KeyRead, ReadOwner } from './reads/key-read.js';
import type { RequestKeys, StoredKey } from './request-keys.js';
import type { Place, WriteOrder } from './write-order.js';

/** How a request has come to this node's coordinator. Of one that comes straight from a client nothing need be said. */
export interface Route {
  /** By `Clock.elapsed`. The request must not start once `Progress.cutoff` has reached it. None or 0: not set yet. */
  deadline?: number;
  /** The long command that it is a piece of: a `Hold`. */
  hold?: object | undefined;
  /** The call of another node that it is. */
  incoming?: IncomingCall | undefined;
  /** Takes it to where its slot is led by now, when nothing has been done of it here, or its journal can tell. */
  moved?: ((bounce?: Bounce) => void) | undefined;
  step?: Step | undefined;
}

/**
 * What a coordinator is asked for. It goes down with its keys; `run` is called with their records at hand, once and synchronously; and the answer
 * comes up with `finish`, when the outcome is certain (for a write: enough replicas have it). What the coordinator finds and waits for meanwhile
 * is in an `Operation` of its own, which it hands to `run`.
 */
export interface Request extends Route {
  readonly keys: RequestKeys;
  readonly isWrite: boolean;
  /**
   * Goes through the register of its slot, in which all its keys are: linearizable. It is `run` again after a try that was certainly not
   * applied.
   */
  readonly serial: boolean;
  /** It is `serial` only to read or write its keys at one moment. Otherwise it promises no more than its level does. */
  readonly isJoint?: boolean;
  /** See `ForwardedRequest`. A transaction of reads counts as `isWrite`, and has `reads` here. */
  readonly repeatable?: 'yes' | 'reads' | 'no';
  /** A write whose effect does not depend on what its keys hold: see `overwrite.ts`. */
  readonly overwrites?: boolean;
  /** A write of the sweeper, which never waits for a sweep: see `large/sweep-waits.ts`. */
  readonly isSweep?: boolean;
  /** It may be run on made-up records, to find out which keys it and those behind it reach. */
  readonly mayRunDry?: boolean;
  /** Elements of its one key that it is likely to touch: see `large/cold-pages.ts`. */
  readonly elementNames?: readonly string[] | undefined;
  /** Of a plain write of one key: its sender's, who may send more before this one has run. */
  readonly order?: WriteOrder | undefined;
  readonly readLevel: Level;
  readonly writeLevel: Level;
  /** Unix ms: the moment every expiry in it is judged by. It is set anew when the request has waited for a long command. */
  now: number;

  /** Does the command's work on the records. Never throws for what a client sent. */
  run(operation: Operation): void;
  /** What a write that has run answers if all goes well; null: that is not known before `finish`. */
  answer?(): string | null;
  /** Of a step that has run: what its sender is told if all goes well. Null: it has yet to be done in another way, before the steps behind it. */
  wholeAnswer?(): string | null;
  /** A failure is the outcome, whatever `run` replied. */
  finish(failure: Failure | null): void;
  /** In the place of `run` and `finish`, for a read of one key with nothing to wait for. It saves the operation. */
  readAtOnce?(record: KeyRecord | null): void;
}

/** `next` asks once more for what `before` has asked for: for the same client, and in what is left of its time. */
export function askAgain(next: Route, before: Route, operation: Operation | null): void {
  next.hold = before.hold;
  next.moved = before.moved;
  next.incoming = before.incoming;
  next.deadline = operation?.deadline ?? before.deadline ?? 0;
}

/** One key of an operation, with what the coordinator has found of it. */
export class KeyPlace implements StoredKey {
  /** This replica's entry, pinned: for writes, and for reads this node answers alone. */
  entry: RecordEntry | undefined = undefined;
  /** What a quorum read found, where there is no entry. */
  found: KeyRecord | null = null;
  /** The group commit that carries this replica's part of it. */
  foundSeq = 0;

  constructor(
    readonly db: number,
    readonly slot: number,
    readonly key: string,
  ) {}

  get record(): KeyRecord | null {
    return this.entry === undefined ? this.found : (this.entry.record ?? null);
  }

  /** The group commit that carries what of the record came from this replica; 0 when nothing did. */
  get dirtySeq(): number {
    return this.entry === undefined ? this.foundSeq : this.entry.dirtySeq;
  }
}

function placeOf({ db, slot, key }: StoredKey): KeyPlace {
  return new KeyPlace(db, slot, key);
}

function placesOf(keys: RequestKeys): KeyPlace[] {
  // A list that is pushed to takes room for 17.
  if (keys.count === 1) return [placeOf(keys.at(0))];
  const places: KeyPlace[] = [];
  for (let i = 0; i < keys.count; i++) places.push(placeOf(keys.at(i)));
  return places;
}

/**
 * Called by an operation that runs, and turns out to need one more key: in a cluster one of its slot. False: the key's record is not at hand, or may not
 * be changed now.
 */
export type ReachKey = (operation: Operation, db: number, slot: number, key: string) => boolean;

/** Ends a run in its middle, without a trace: something is not at hand. It runs again when `obtain` is done: by default it lacks only keys. */
export class NotAtHand {
  constructor(readonly obtain: (done: () => void) => void = (done) => done()) {}
}

/** The overlay of a tentative run: its new records, by the places of their keys. A draft of null hides its key. */
export class Drafts {
  /** How often a draft was set. */
  writes = 0;
  /** Most runs write one key or none, and need no map. */
  private firstPlace = -1;
  private first: KeyRecord | null = null;
  private others: Map<number, KeyRecord | null> | undefined;

  get(place: number): KeyRecord | null | undefined {
    return place === this.firstPlace ? this.first : this.others?.get(place);
  }

  set(place: number, record: KeyRecord | null): void {
    if (this.writes++ === 0) this.firstPlace = place;
    if (place === this.firstPlace) this.first = record;
    else {
      this.others ??= new Map();
      this.others.set(place, record);
    }
  }

  /** In the order of the keys' first writes. `self` is the visitor's `this`, which saves a closure. */
  forEach(visit: (record: KeyRecord | null, place: number) => void, self?: object): void {
    if (this.writes > 0) visit.call(self, this.first, this.firstPlace);
    this.others?.forEach(visit, self);
  }
}

/** Takes writes to their replicas, and ends the operations that have made them: a `WriteGroup`. */
export interface Carrier {
  /** The state of the ring that it goes by. */
  readonly epoch: number;
  add(operation: Operation): void;
}

/** Who sees operations through. */
interface Owner {
  readonly reach: ReachKey;
  fetched(operation: Operation): void;
  ended(request: Request): void;
  replace(operation: Operation, index: number, next: KeyRecord): void;
}

/** A request on its way through the coordinator, whose state of it this is. */
export class Operation implements LoadWaiter, ReadOwner {
  /** One for each of the request's keys. */
  readonly places: KeyPlace[];
  readonly isWrite: boolean;
  /** By `Clock.elapsed`; 0: it has not had to wait yet. */
  deadline: number;
  /** Fetches still to come, and what went wrong with one of them. */
  pending = 1;
  failure: string | null = null;
  /** Replicas that must have the write. */
  needed = 0;
  wrote = false;
  /** New records of its keys, by their places, that it has yet to write; null: it writes at once. */
  private drafts: Drafts | null = null;
  /** It has run, and what it saw is being confirmed. */
  isConfirming = false;
  /** Its register lets it wait in its place for what a run lacks, */
  mayWait = false;
  /** which this gets. The keys that it lacks it has added. */
  obtain: NotAtHand['obtain'] | null = null;
  /** It runs behind steps of its slot whose writes are not chosen yet: a look at the keyspace would miss them. */
  isAhead = false;
  /** What carries its writes to their replicas. */
  group: Carrier | null = null;
  /** The request's, until it runs; and its place there, if it has had to wait. */
  order: WriteOrder | undefined;
  place: Place | null = null;

  constructor(
    readonly request: Request,
    private readonly owner: Owner,
    /** The group commits that were over when it began. */
    readonly begunSeq = 0,
  ) {
    this.places = placesOf(request.keys);
    this.isWrite = request.isWrite;
    this.order = request.order;
    this.deadline = request.deadline ?? 0;
  }

  get count(): number {
    return this.places.length;
  }

  /** Of some key the record is damaged, is being read again, or could not be written. Hardly ever. */
  get hasDiskTrouble(): boolean {
    for (const { entry } of this.places)
      if (
        entry !== undefined &&
        (entry.record === undefined || entry.lost || stateOf(entry).unwritten !== null)
      )
        return true;
    return false;
  }

  /** One more key, for its request too. */
  addKey(db: number, slot: number, key: string): KeyPlace {
    const place = new KeyPlace(db, slot, key);
    this.request.keys.add(db, slot, key);
    this.places.push(place);
    return place;
  }

  record(index: number): KeyRecord | null {
    const draft = this.drafts?.get(index);
    return draft === undefined ? this.places[index].record : draft;
  }

  /** Of a key with one replica: nobody else has what is damaged. */
  loaded(entry: RecordEntry): void {
    this.failure ??= entry.corrupt ? LOST_TEXT : entry.loadFailure;
    this.owner.fetched(this);
  }

  readDone(read: KeyRead, record: KeyRecord | null, failure: string | null): void {
    const place = this.places[read.index];
    place.found = record;
    place.foundSeq = read.ownSeq;
    this.failure ??= failure;
    this.owner.fetched(this);
  }

  /**
   * Runs what finds out only meanwhile which records it needs, as a script does. What it writes is a draft until it has come to its end, so that
   * nothing is left of a run that was lacking something, or that throws.
   */
  runAsDraft<Result>(work: () => Result): Result | NotAtHand {
    this.drafts = new Drafts();
    try {
      const result = work();
      this.writeDrafts();
      return result;
    } catch (thrown) {
      this.drafts = null;
      if (!(thrown instanceof NotAtHand)) throw thrown;
      return thrown;
    }
  }

  /** Whether what it writes is a draft. */
  get isDraft(): boolean {
    return this.drafts !== null;
  }

  /** How often the run has written a draft. */
  get draftWrites(): number {
    return this.drafts?.writes ?? 0;
  }

  /** The drafts so far. They will not be written. */
  takeDrafts(): Drafts {
    const { drafts } = this;
    this.drafts = new Drafts();
    return drafts!;
  }

  /** Whether the record is kept as a draft. A draft of null hides the key, and has to be taken before the run ends. */
  draft(index: number, next: KeyRecord | null): boolean {
    this.drafts?.set(index, next);
    return this.drafts !== null;
  }

  /** The place of one more key, in the slot of the others. Throws `NotAtHand` where its record has to be fetched first. */
  reach(db: number, slot: number, key: string): number {
    if (this.count === 0 || !this.owner.reach(this, db, slot, key)) throw new NotAtHand();
    return this.count - 1;
  }

  private writeDrafts(): void {
    const { drafts } = this;
    this.drafts = null;
    drafts!.forEach(this.writeDraft, this);
  }

  private writeDraft(record: KeyRecord | null, index: number): void {
    this.owner.replace(this, index, record!);
  }

  /** The coordinator's word on how it ended. */
  end(failure: Failure | null): void {
    const { step } = this.request;
    this.owner.ended(this.request);
    this.request.finish(failure);
    step?.finished();
  }

  /** Ends with an error line, as the store and quorum reads give it. */
  fail(line: string): void {
    this.end(Failure.parse(line));
  }

  /** It is a step, and an earlier try of it was applied. */
  replay(answer: string): void {
    this.owner.ended(this.request);
    this.request.step!.replay(answer);
  }

  /** This node does not lead its slot any more, and has done nothing of it. `failure` is what it is told if nobody takes it elsewhere. */
  move(failure: Failure, bounce?: Bounce): void {
    const { moved } = this.request;
    if (moved === undefined) return this.end(failure);
    this.owner.ended(this.request);
    moved(bounce);
  }
}
