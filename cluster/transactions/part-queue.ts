import { INTERNAL_DB } from '../../storage/records/index.js';
import {
  claimsConflict,
  isConditionKeyClaim,
  type KeyClaim,
  KeyClaimIndex,
  KeyClaimMode,
  KeyClaimSet,
  makeKeyClaim,
  makeWholeShardClaim,
  WALK_GUARD,
} from './claims.js';
import {
  decodeCrossShardTxnQueue,
  encodeCrossShardTxnQueue,
  encodeTransactionPart,
  type InternalKey,
  type LastTransactionFlush,
  type TransactionPart,
} from './parts.js';
import type { RunTransactionPartStepMessage, TransactionStep } from './protocol.js';
import { TransactionKeyReservations } from './reservations.js';

/** What the queue needs to know of a request. `CoordinatorRequest` explains the fields. */
export interface KeyClaimingRequest {
  readonly keys: { readonly count: number; at(index: number): InternalKey };
  readonly isWrite: boolean;
  readonly now: number;
  readonly repeatable?: string;
  readonly isCommand?: boolean;
  /** True for a followed import's request, whose internal keys parts may write. */
  readonly isReplayed?: boolean;
  readonly partStep?: TransactionStep | undefined;
  readonly claims?: readonly KeyClaim[] | undefined;
}

/** A stored part, or a request that waits. */
interface Place {
  readonly claims: KeyClaimSet;
  /** The places that must be gone before this request runs. A part has none: it runs by its number. */
  readonly earlier: Place[];
  isGone: boolean;
  /** For a part: see `seenAt`. */
  seenAt?: number;
}

interface QueuedPart extends Place {
  part: TransactionPart;
  encoded: string;
}

/**
 * A walk changes no guarded key. If it met every guard, frequent walks and conditions would starve each
 * other.
 */
const WALKS = makeWholeShardClaim(KeyClaimMode.Reads);

const isEitherGuard = (own: KeyClaim, held: KeyClaim): boolean =>
  own === WALKS || held === WALKS
    ? own === WALK_GUARD || held === WALK_GUARD
    : (isConditionKeyClaim(own) || isConditionKeyClaim(held)) && claimsConflict(own, held);
const isHeldGuard = (own: KeyClaim, held: KeyClaim): boolean =>
  isConditionKeyClaim(held) && isEitherGuard(own, held);

/**
 * The queue of one shard, in its leader's memory: the stored parts, and the requests that wait for them. The
 * parts are saved with each round. The waiting requests are not, since they come again under a new leader.
 *
 * Promise: a request runs only after the conflicting parts that were queued when it came, and after the
 * conflicting requests that waited then.
 */
export class TransactionPartQueue {
  /** The number of the last part that has run. */
  ran = 0;
  /** Counts the changes that must be saved. */
  changes = 0;
  private savedChanges = 0;
  isLoaded = false;
  readonly reservations = new TransactionKeyReservations(isEitherGuard);
  private partners = new Map<number, number>();
  /** The step that has begun last in the round that is being built. */
  private begun: RunTransactionPartStepMessage | undefined;
  private lastFlush: LastTransactionFlush | undefined;
  private readonly parts = new Map<string, QueuedPart>();
  private readonly waiting = new Map<KeyClaimingRequest, Place>();
  private drafted: (() => void)[] | undefined;
  private readonly index = new KeyClaimIndex<Place>();

  /** `onRoom` is called when a waiting request may have become ready. */
  constructor(private readonly onRoom: () => void) {}

  get isEmpty(): boolean {
    return this.parts.size === 0;
  }

  get isChanged(): boolean {
    return this.changes !== this.savedChanges;
  }

  load(text: string | undefined): void {
    const { ran, partners, lastFlush, parts } = decodeCrossShardTxnQueue(text);
    this.forget();
    this.ran = ran;
    this.partners = new Map(partners);
    this.lastFlush = lastFlush;
    for (const part of parts) this.add(part, Number.POSITIVE_INFINITY);
    this.isLoaded = true;
  }

  /** Drops all state, which may rest on a round that is never chosen. */
  forget(): void {
    const hadParts = !this.isEmpty;
    this.isLoaded = false;
    this.begun = undefined;
    this.savedChanges = this.changes;
    this.parts.clear();
    this.waiting.clear();
    this.index.clear();
    if (hadParts) this.onRoom();
  }

  save(): string {
    this.savedChanges = this.changes;
    this.begun = undefined;
    return encodeCrossShardTxnQueue(
      { ran: this.ran, partners: [...this.partners], lastFlush: this.lastFlush },
      Array.from(this.parts.values(), ({ encoded }) => encoded),
    );
  }

  find(id: string): TransactionPart | undefined {
    return this.parts.get(id)?.part;
  }

  /**
   * The latest time by which a request ahead of the part has judged the expiry of its keys. A new leader does
   * not know it, and returns infinity.
   */
  seenAt(id: string): number {
    return this.parts.get(id)?.seenAt ?? Number.POSITIVE_INFINITY;
  }

  /** Notes that a part has judged the expiry of its keys by this time. */
  judged(id: string, time: number): void {
    const place = this.parts.get(id);
    if (place !== undefined && this.parts.size > 1) this.noteSeen(place, time);
  }

  private noteSeen(place: Place, time: number): void {
    for (const other of this.index.find(place.claims))
      if (other !== place && other.seenAt !== undefined) other.seenAt = Math.max(other.seenAt, time);
  }

  /** Whether a part with these claims would break a guard, or would guard a key that may yet change. */
  objectsTo(request: KeyClaimingRequest, claims: readonly KeyClaim[]): boolean {
    const [own, all, step] = [this.waiting.get(request), new KeyClaimSet(claims), request.partStep];
    if (step?.kind === 'store' && !this.reservations.admit(step, all, request.now)) return true;
    return this.index.find(all, isEitherGuard).some((place) => place !== own);
  }

  store(part: TransactionPart): void {
    this.add(part, 0);
    this.changes++;
  }

  /** Call it in each round in which a part, or one of its stages, runs. */
  begin(step: RunTransactionPartStepMessage): void {
    for (const [shard, number] of step.partners) this.partners.set(shard, number);
    if (step.mark !== undefined) this.lastFlush = { id: step.id, stage: step.stage!, mark: step.mark };
    this.begun = step;
    this.changes++;
  }

  /** Notes that a stage of a part has run, and that another follows. */
  endStage(step: RunTransactionPartStepMessage, reading: number): void {
    this.begin(step);
    const place = this.parts.get(step.id);
    if (place === undefined) return;
    place.part = { ...place.part, stage: (step.stage ?? 0) + 1, reading };
    place.encoded = encodeTransactionPart(place.part);
    this.putAhead(place);
    this.onRoom();
  }

  /** Nothing may run between the stages of a part, not even a request that has come before it. */
  private putAhead(part: Place): void {
    for (const [request, { earlier }] of this.waiting)
      if (request.partStep === undefined && !earlier.includes(part)) earlier.push(part);
  }

  /**
   * Returns this shard's reading for the mark of a stage, or that mark. It returns 0 if the part is lost, or
   * if the shard has come to a later flush, which shows that all shards have run the stage.
   */
  readingBefore(id: string, stage: number): number {
    const { lastFlush } = this;
    if (lastFlush?.id === id && lastFlush.stage === stage) return lastFlush.mark;
    const part = this.find(id);
    return part?.stage === stage ? part.reading : 0;
  }

  /** Takes the part out of the queue. `number` is its number if it has run. */
  remove(id: string | undefined, number = 0): void {
    if (this.drafted !== undefined) return void this.drafted.push(() => this.remove(id, number));
    const place = id === undefined ? undefined : this.parts.get(id);
    if (place === undefined && number <= this.ran) return;
    this.ran = Math.max(this.ran, number);
    this.changes++;
    if (place === undefined) return this.onRoom();
    this.parts.delete(id!);
    this.vacate(place);
  }

  /** Runs a step that may be dropped. The parts that it removes stay queued unless it returns true. */
  draft(run: () => boolean): void {
    const removals: (() => void)[] = [];
    this.drafted = removals;
    const isKept = run();
    this.drafted = undefined;
    if (isKept) for (const remove of removals) remove();
  }

  /** Whether the request must wait. If so, it keeps its place until `leave`. */
  delays(request: KeyClaimingRequest): boolean {
    const step = request.partStep;
    if (step !== undefined && step.kind !== 'store') return this.isBehind(request);
    if (this.isEmpty || step?.yields) return false;
    if (!this.waiting.has(request) || step !== undefined) this.enter(request);
    return this.isBehind(request);
  }

  /** Whether a request that `delays` has seen must still wait. */
  isBehind(request: KeyClaimingRequest): boolean {
    const step = request.partStep;
    if (step?.kind === 'skip' && step.id === undefined) return false;
    if (step?.kind === 'run' && this.begun !== undefined && step.window !== this.begun.window) return true;
    if (step?.kind === 'mark') return (this.find(step.id)?.stage ?? step.stage) < step.stage;
    if (step !== undefined && 'number' in step) return step.number > this.ran + 1;
    const earlier = this.isEmpty ? undefined : this.waiting.get(request)?.earlier;
    while (earlier?.at(-1)?.isGone) earlier.pop();
    return earlier !== undefined && earlier.length > 0;
  }

  /** Gives a place to a request whose run goes on between the rounds, so that no later one overtakes it. */
  stand(request: KeyClaimingRequest): void {
    if (request.partStep?.kind === 'run') this.putFirst(this.parts.get(request.partStep.id));
    else if (!this.waiting.has(request))
      this.occupy(request, { claims: claimsOf(request), earlier: [], isGone: false });
  }

  /** A request that came before this part and still waits must not run in the middle of the part's walks. */
  private putFirst(part: Place | undefined): void {
    if (part === undefined) return;
    for (const { earlier } of this.index.find(part.claims))
      if (earlier.length > 0 && !earlier.includes(part)) earlier.push(part);
  }

  leave(request: KeyClaimingRequest): void {
    const place = this.waiting.size === 0 ? undefined : this.waiting.get(request);
    if (place === undefined) return;
    this.waiting.delete(request);
    if (request.partStep === undefined) this.noteSeen(place, request.now);
    this.vacate(place);
  }

  /** Whether a read of this key would have to wait. */
  delaysRead(slot: number, key: string): boolean {
    if (this.isEmpty || !this.index.hasSlot(slot)) return false;
    return this.index.find(new KeyClaimSet([makeKeyClaim(slot, key, KeyClaimMode.Reads)])).length > 0;
  }

  /** A part that is to be stored waits only for guards, and looks for new ones each time. */
  private enter(request: KeyClaimingRequest): void {
    const isStore = request.partStep !== undefined;
    if (!isStore && !this.concernsSlotOf(request)) return;
    const own = this.waiting.get(request);
    const claims = own?.claims ?? claimsOf(request);
    const earlier = this.index.find(claims, isStore ? isHeldGuard : claimsConflict);
    if (own !== undefined) own.earlier.splice(0, own.earlier.length, ...earlier);
    else if (earlier.length > 0) this.occupy(request, { claims, earlier, isGone: false });
  }

  private concernsSlotOf({ keys }: KeyClaimingRequest): boolean {
    for (let i = 0; i < keys.count; i++) if (this.index.hasSlot(keys.at(i).slot)) return true;
    return false;
  }

  private add(part: TransactionPart, seenAt: number): void {
    const claims = new KeyClaimSet(part.claims);
    const place = { part, encoded: encodeTransactionPart(part), claims, earlier: [], isGone: false, seenAt };
    this.parts.set(part.id, place);
    this.index.add(place);
  }

  private occupy(request: KeyClaimingRequest, place: Place): void {
    this.waiting.set(request, place);
    this.index.add(place);
  }

  private vacate(place: Place): void {
    place.isGone = true;
    this.index.remove(place);
    this.onRoom();
  }
}

/** A script, or a command that follows links, may come to use any key of its slot. */
function claimsOf(request: KeyClaimingRequest): KeyClaimSet {
  const { keys, isWrite, repeatable, isCommand, isReplayed, partStep, claims } = request;
  const named = partStep?.kind === 'store' ? partStep.claims : claims;
  const all = new KeyClaimSet(named);
  const use = isWrite && repeatable !== 'reads' ? KeyClaimMode.Writes : KeyClaimMode.Reads;
  for (let i = 0; named === undefined && i < keys.count; i++) {
    const { db, slot, key } = keys.at(i);
    if (db !== INTERNAL_DB || isReplayed) all.add(makeKeyClaim(slot, isCommand ? key : null, use));
  }
  return all;
}
