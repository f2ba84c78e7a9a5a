import { isLarge, type RecordEntry } from '../../../storage/records/index.js';
import { CORRUPT, type KeyRecord } from '../../../storage/values/index.js';
import { applyRecord, isHuge } from '../../replication/index.js';
import type { Topology } from '../../ring/index.js';
import { Effect, Failure } from '../../rpc/index.js';
import { hasAllOf, type RecordDots, sameRecord, stateOf } from '../../versions/index.js';
import type { Ballot } from '../ballot.js';
import { type Proposal, travelMs } from '../proposal.js';
import type { AskAnswer } from '../register-wire.js';
import { isStep, type Task, takeFrom } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import { otherReplicas, RoundTime } from './round-time.js';

/** After so many tries in one round a replica that lacks a huge collection has no vote. */
const MAX_RESENDS = 2;

/** A question to all replicas. */
export class Ask {
  /** Our own records when it was asked. */
  readonly own: readonly (KeyRecord | null)[];
  readonly answers = new Map<number, AskAnswer>();
  readonly failed = new Set<number>();
  readonly time: RoundTime;

  constructor(
    world: LeaderWorld,
    slot: number,
    readonly id: number,
    readonly ballot: Ballot,
    readonly entries: readonly RecordEntry[],
    /** The tasks that waited when it was asked. */
    readonly tasks: readonly Task[],
    /** Not only a majority is to answer, but for a while all who can. */
    readonly patient: boolean,
  ) {
    this.own = entries.map(({ record }) => record ?? null);
    this.time = new RoundTime(world, slot, this.answers, this.failed);
  }
}

/** How many of those that have answered can tell of the entry of that number: at the others its record is damaged. */
export function tellersOf({ answers }: Ask, index: number): number {
  let tellers = 0;
  for (const { records } of answers.values()) if (records[index] !== CORRUPT) tellers++;
  return tellers;
}

/** Merges what the others have of the entry of that number into ours. Returns how many of all, this node among them, have what came of it. */
export function mergeAnswers(ask: Ask, index: number, { store, topology }: LeaderWorld): number {
  const { answers, own } = ask;
  const entry = ask.entries[index];
  const others: (KeyRecord | null)[] = [];
  const outlined: RecordDots[] = [];
  for (const [peer, { records, dots }] of answers) {
    if (peer === topology().self) continue;
    // undefined: it has what we had when we asked, and may have lost since, if a group commit failed.
    const record = records[index] === undefined ? own[index] : records[index];
    if (record === CORRUPT) continue;
    // With dots the record is one of ours that has all of them: see `PreparePhase`.
    const told = dots?.get(index);
    if (told === undefined) others.push(record);
    else outlined.push(told);
    if (record !== null && entry.record !== undefined && record !== entry.record)
      applyRecord(store, entry, record);
  }
  const merged = entry.record ?? null;
  const holders = outlined.filter(
    (dots) => merged !== null && hasAllOf(dots, merged) && hasAllOf(merged, dots),
  );
  return others.filter((record) => sameRecord(record, merged)).length + holders.length + 1;
}

/** A proposal to all replicas. */
export class Round {
  readonly yes = new Set<number>();
  readonly failed = new Set<number>();
  readonly time: RoundTime;
  /** A large proposal is sent again no sooner than this, ms: most wires are ten times as fast as the slowest. */
  private workMs: number | undefined;
  /** How often each replica has said that it lacks what the proposal builds on. */
  private lacking: Map<number, number> | undefined;

  constructor(
    private readonly world: LeaderWorld,
    readonly id: number,
    readonly proposal: Proposal,
    public tasks: Task[],
  ) {
    this.time = new RoundTime(world, proposal.slot, this.yes, this.failed);
  }

  /** Sends the encoded proposal to the other replicas. `withOwnVote`: see `votesFirst`. */
  send(bytes: Buffer, withOwnVote: boolean): void {
    const { world, id, proposal } = this;
    for (const peer of otherReplicas(world.topology(), proposal.slot)) {
      if (!world.sendAccept(peer, id, proposal, bytes)) this.failed.add(peer);
      else if (withOwnVote) world.sendOwnVote(peer, proposal);
    }
  }

  /** Sends the proposal again to the replicas that may have missed it. */
  resend(now: number): void {
    this.workMs ??= travelMs(this.proposal) / 10;
    this.world.sendAgain(this.time.again(now, this.workMs), this.id, this.proposal);
  }

  /** Counts a vote. False: the replica is asked again instead. */
  count(peer: number, vote: 'yes' | 'none' | 'lacks'): boolean {
    const { world, id, proposal } = this;
    this.time.heard(peer);
    if (vote === 'lacks' && this.mayResend(peer) && world.sendAccept(peer, id, proposal)) return false;
    if (vote === 'yes') {
      this.failed.delete(peer);
      this.yes.add(peer);
    } else {
      this.failed.add(peer);
      // Nobody knows whether our own disk has the proposal.
      if (peer === world.topology().self) world.names.orphaned(proposal.keys);
    }
    return true;
  }

  /** Notes that the replica lacks the base. Returns whether it is sent the proposal in another form: of a huge collection that is a change too. */
  private mayResend(peer: number): boolean {
    this.lacking ??= new Map();
    const times = (this.lacking.get(peer) ?? 0) + 1;
    this.lacking.set(peer, times);
    return times <= MAX_RESENDS || !this.proposal.keys.some(({ record }) => isHuge(record));
  }
}

/** Replicas that can be asked and may still answer. */
export function awaited(topology: Topology, slot: number, { answers, failed }: Ask): readonly number[] {
  return otherReplicas(topology, slot).filter((peer) => !answers.has(peer) && !failed.has(peer));
}

/** Whether one of them is worth waiting for where a majority has answered: who is slow is not. */
export function isAwaited(topology: Topology, slot: number, ask: Ask): boolean {
  return awaited(topology, slot, ask).some((peer) => topology.slow[peer] === 0);
}

/**
 * Tells the operations of a hopeless round at once that they are in doubt, unless the leader can still find out the outcome: a replica that is there
 * may have refused only because it is a phase of the ring ahead. Steps are left to their senders.
 */
export function endIfUnknowable(round: Round, world: Pick<LeaderWorld, 'topology' | 'end'>): void {
  const topology = world.topology();
  const { slot } = round.proposal;
  const needed = topology.majorityOf(slot);
  if (!round.failed.has(topology.self) && topology.liveReplicas(slot) >= needed) return;
  const failure = Failure.of(
    `NOQUORUM ${round.yes.size} of ${needed} needed home replicas confirmed the write`,
    Effect.ItInDoubt,
  );
  for (const task of takeFrom(round.tasks, (one) => !isStep(one))) world.end(task, failure);
}

/** A large collection of which the other replicas have yet to be sent the latest plain changes. */
export function isUnsent(entry: RecordEntry): boolean {
  return stateOf(entry).replicate !== null && isLarge(entry.record ?? null);
}
