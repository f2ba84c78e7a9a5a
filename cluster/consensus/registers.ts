import { loadAll, type RecordEntry } from '../../storage/records/index.js';
import { CORRUPT, countWork, type KeyRecord } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import {
  ifReadable,
  type Operation,
  type SerialOperations,
  type StoredKey,
  SweepWaits,
  type WritePause,
} from '../replication/index.js';
import { ONLY_GROUP, type Topology } from '../ring/index.js';
import { Failure, type FrameReader, IN_DOUBT, lacksWriters, Message } from '../rpc/index.js';
import { highestHlc } from '../versions/index.js';
import { AbandonedProposals } from './abandoned-proposals.js';
import { Acceptor } from './acceptor/acceptor.js';
import { PendingProposals } from './acceptor/pending-proposals.js';
import type { FetchFrom } from './acceptor/proposal-bases.js';
import type { SavedRegisters } from './acceptor/register-rows.js';
import { Voter } from './acceptor/voter.js';
import { DisklessRead, type DisklessWorld } from './diskless-read.js';
import type { Batch } from './leader/batch.js';
import { GroupLeader } from './leader/group-leader.js';
import type { Leader, LeaderHost } from './leader/leader.js';
import type { LeaderContext } from './leader/leader-world.js';
import { otherReplicas } from './leader/round-time.js';
import { SlotLeader } from './leader/slot-leader.js';
import { encodeProposal, type Proposal, pinKeys, rebased } from './proposal.js';
import { DamagedKeyRecovery } from './recovery/damaged-key-recovery.js';
import { UnreadableProposals } from './recovery/unreadable-proposals.js';
import { NOT_REPLICA, TOO_LARGE } from './refusals.js';
import { RegisterWire, type ToldRecord } from './register-wire.js';
import { type EndWorld, endTask, isLoneRead, notApplied, Task } from './task.js';

const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";

export interface RegistersOptions extends NodeContext, LeaderContext, EndWorld, DisklessWorld {
  readonly saved: SavedRegisters;
  /** `flush` has to be called at the end of this turn. */
  readonly plan: () => void;
  /** The entry's record, put in this turn, has to go to the key's other replicas. */
  readonly spread: (entry: RecordEntry) => void;
  readonly pause: WritePause;
  readonly fetchFrom: FetchFrom;
  readonly mayVote: (slot: number) => boolean;
  /** Something that was saved of that slot cannot be read. */
  readonly doubt: (slot: number) => void;
}

/**
 * The registers of this node's slots: what is linearizable goes through them. It leads rounds for the operations that come here; others'
 * questions and proposals get this node's votes (`voter.ts`).
 */
export class Registers implements SerialOperations {
  readonly messages: readonly number[];
  readonly counters = { operations: 0, asks: 0, proposals: 0, orphans: 0, settledLate: 0 };
  /** Records that the only group's operations have run on, since the start. A pipeline is begun at once, and may run for seconds. */
  keysRun = 0;
  readonly held: PendingProposals;
  readonly acceptor: Acceptor;
  /** What others know of keys whose records here are damaged. */
  readonly recoveries: DamagedKeyRecovery;
  private readonly leaders = new Map<number, Leader>();
  private planned: Leader[] = [];
  /** Those that time may change something for. */
  private readonly active = new Set<Leader>();
  /** Who asked or proposed under a number. */
  private readonly askers = new Map<number, Leader>();
  private readonly abandoned: AbandonedProposals;
  private readonly unreadable: UnreadableProposals;
  private readonly sweepWaits: SweepWaits;
  private readonly world: LeaderHost;
  private readonly voter: Voter;
  private readonly wire: RegisterWire;
  private nextLease = 1;
  private running: Batch | undefined;
  private formedMs: number | undefined;

  constructor(private readonly options: RegistersOptions) {
    const { store, clock, saved } = options;
    this.wire = new RegisterWire(options.transport, store);
    this.held = new PendingProposals(
      store,
      () => clock.elapsed(),
      (proposal, chosen) => this.resolved(proposal, chosen),
      options.spread,
      (slot) => this.isHopeless(slot),
    );
    store.attach({
      unsettledPut: (entry) => this.held.changed(entry),
      whenRecordSettles: (entry, run, certainty) => this.held.readers.add(entry, run, certainty),
    });
    const mayVote = (slot: number): boolean => !this.isClosed && options.mayVote(slot);
    this.acceptor = new Acceptor(store, this.held, mayVote, options.fetchFrom);
    this.voter = new Voter(options, this.wire, this.acceptor, (proposal) => this.admits([proposal], []));
    this.messages = [Message.Promise, Message.Accepted, ...this.voter.messages];
    this.abandoned = new AbandonedProposals(options, this.acceptor);
    this.unreadable = new UnreadableProposals(options, this.acceptor, (slot) => this.dropProposals(slot));
    this.sweepWaits = new SweepWaits(options);
    this.world = this.makeWorld();
    this.recoveries = new DamagedKeyRecovery(this.world, options.requests);
    this.acceptor.restore(saved, options.doubt);
  }

  /** What is waited for here: operations, and proposals that are not settled. */
  get inFlight(): number {
    let count = this.held.size;
    for (const leader of this.leaders.values()) count += leader.waiting;
    return count;
  }

  /** This node leads an unsharded cluster, and its rows have all that was chosen. */
  get isCaughtUp(): boolean {
    const leader = this.leaders.get(ONLY_GROUP);
    return leader instanceof GroupLeader && leader.isCaughtUp;
  }

  /** Takes an operation whose keys are all in one group, of which this node is a replica. Others are refused. */
  begin(operation: Operation): void {
    const { topology, clock } = this.options;
    this.counters.operations++;
    const { unsharded, hasSteps, isReplica } = topology();
    const { step, keys } = operation.request;
    if (step !== undefined && !(step.id.isOfSlot ? !unsharded : hasSteps))
      return operation.move(notApplied(NOT_REPLICA, operation));
    if (!unsharded && !keys.inOneSlot) return operation.end(Failure.of(CROSS_SLOT));
    const group = unsharded ? ONLY_GROUP : keys.slot;
    if (isReplica[group] === 0) return operation.move(notApplied(NOT_REPLICA, operation));
    if (operation.deadline === 0) operation.deadline = clock.elapsed() + this.options.requestTimeout();
    operation.mayWait = true;
    if (lacksWriters(topology()) && isLoneRead(operation))
      return new DisklessRead(this.options, operation).collect();
    const entries = operation.places.map(this.pin);
    const leader = this.leaderOf(group);
    leader.take(new Task(operation, entries, clock.elapsed()));
    this.plan(leader);
  }

  private readonly pin = ({ db, slot, key }: StoredKey): RecordEntry => this.options.store.pin(db, slot, key);

  writerOf(db: number, key: string): number {
    return this.options.names.of(db, key);
  }

  /** Called by an operation of ours that runs. */
  write(index: number, record: KeyRecord): void {
    countWork();
    this.running!.write(index, record);
  }

  reach(_: Operation, db: number, slot: number, key: string): boolean {
    return this.running?.reach(db, slot, key) ?? false;
  }

  /** The end of a turn: what waits goes on. */
  flush(): void {
    if (this.formedMs === undefined || this.planned.length === 0) return;
    const leaders = this.planned;
    this.planned = [];
    for (const leader of leaders) leader.isPlanned = false;
    for (const leader of leaders) leader.advance();
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    if (type === Message.Promise) return this.onPromise(peer, body);
    return type === Message.Accepted ? this.onAccepted(peer, body) : this.voter.onMessage(type, peer, body);
  }

  formed(): void {
    this.formedMs ??= this.options.clock.elapsed();
    this.options.plan();
  }

  /**
   * Where the replicas are others now, a lease means nothing any more: their majority has to promise anew. So it is where this node has missed
   * a step: replicas that are the same may have been others in between, and have forgotten votes that a round still counts.
   */
  ringChanged(topology: Topology, before: Topology): void {
    this.recoveries.calls.giveUp('connection-lost', () => true);
    if (topology.unsharded !== before.unsharded) {
      const leaders = [...this.leaders.values()];
      this.leaders.clear();
      for (const leader of leaders) leader.retire();
    }
    const hasMissedSome = topology.epoch > before.epoch + 1;
    for (const leader of this.leaders.values())
      if (hasMissedSome || !topology.sameReplicas(leader.slot, before)) leader.replicasChanged();
  }

  /**
   * In an unsharded cluster a walk over this node's rows waits for the steps that it has accepted: their clients may have their replies. It goes on without
   * them after `request-timeout`.
   */
  whenCurrent(run: () => void): void {
    const leader = this.leaders.get(ONLY_GROUP);
    // A script asks, behind steps of its own batch.
    if (leader instanceof GroupLeader && leader.isRunning)
      return this.options.clock.defer(() => this.whenCurrent(run));
    const last = this.held.of(ONLY_GROUP).findLast(({ open }) => open);
    if (last === undefined || !this.isUnsharded) run();
    else this.held.readers.add(last.entries.at(-1)!, run);
  }

  /** Something of that slot is remembered here. */
  remembers(slot: number): boolean {
    return this.acceptor.remembers(slot);
  }

  /**
   * Forgets a slot of which this node is no replica any more, in memory and on the disk. What it would still know when the slot came back to it
   * would be of a time long past. False: not yet.
   */
  forget(slot: number): boolean {
    this.renameWriters(slot);
    return this.acceptor.forget(slot);
  }

  private dropProposals(slot: number): void {
    this.leaders.get(slot)?.replicasChanged();
    this.renameWriters(slot);
    this.held.forget(slot);
  }

  /** This node will not learn the outcome of the slot's open proposals, so its later versions must not claim their dots. */
  private renameWriters(slot: number): void {
    for (const { proposal, open } of this.held.of(slot)) if (open) this.options.names.orphaned(proposal.keys);
  }

  peerUp(peer: number): void {
    this.abandoned.peerUp(peer);
  }

  peerDown(peer: number): void {
    this.recoveries.calls.peerDown(peer);
    for (const leader of this.leaders.values()) leader.peerDown(peer);
  }

  /** How long the peer has owed its vote for what was chosen without it, ms. */
  waitsFor(peer: number): number {
    const now = this.options.clock.elapsed();
    let waitsMs = 0;
    for (const leader of this.active) waitsMs = Math.max(waitsMs, leader.commitNotifier.waitsFor(peer, now));
    return waitsMs;
  }

  tick(_: number, elapsedMs: number): void {
    const cutoff = this.options.progress.cutoff();
    this.held.readers.expire(cutoff - this.options.requestTimeout());
    this.held.tidy();
    this.recoveries.calls.expire(cutoff);
    this.unreadable.tick(elapsedMs);
    this.settleOld(elapsedMs);
    for (const leader of this.active) {
      leader.tick(elapsedMs);
      if (leader.idle) this.active.delete(leader);
    }
  }

  // --- messages ---

  private onPromise(peer: number, body: FrameReader): boolean {
    const request = body.u32();
    const question =
      this.recoveries.calls.get(peer, request) ?? this.askers.get(request)?.questionOf(request);
    // Late: nobody is interested any more.
    if (question === undefined) return body.ok;
    const answer = this.wire.readPromise(body, question.slot, question.entries, question.rebuild);
    if (answer === undefined) return false;
    if (this.admits(answer.proposals, answer.records)) question.answered(peer, request, answer);
    else question.answered(peer, request, { ...answer, vote: 'none', proposals: [], records: [] });
    return true;
  }

  /** Nothing that is too far ahead of this node's clock is taken in. */
  private admits(proposals: readonly Proposal[], records: readonly ToldRecord[]): boolean {
    const { hlc, clock, log } = this.options;
    const now = clock.now();
    const isNear = (record: ToldRecord): boolean =>
      record === CORRUPT || hlc.observe(highestHlc(record ?? null), now);
    const isSane =
      records.every(isNear) && proposals.every(({ keys }) => keys.every(({ record }) => isNear(record)));
    if (!isSane) log.warn({}, 'a register told of a version from a clock too far ahead of ours');
    return isSane;
  }

  private onAccepted(peer: number, body: FrameReader): boolean {
    const request = body.u32();
    const vote = this.wire.readVote(body);
    if (vote === undefined) return false;
    this.askers.get(request)?.roundAnswered(peer, request, vote);
    return true;
  }

  // --- leading ---

  private leaderOf(slot: number): Leader {
    let leader = this.leaders.get(slot);
    if (leader === undefined) {
      leader =
        slot === ONLY_GROUP && this.isUnsharded
          ? new GroupLeader(this.world)
          : new SlotLeader(slot, this.world);
      this.leaders.set(slot, leader);
    }
    return leader;
  }

  private get isUnsharded(): boolean {
    return this.options.topology().unsharded;
  }

  /** The mode is about to change: no proposal may be pending then. */
  private get isClosed(): boolean {
    const { regrouping, phase } = this.options.topology().ring;
    return regrouping === true && phase === 'sealed';
  }

  private plan(leader: Leader): void {
    if (!leader.isPlanned) this.planned.push(leader);
    leader.isPlanned = true;
    this.active.add(leader);
    this.options.plan();
  }

  private resolved(proposal: Proposal, chosen: boolean): void {
    if (!chosen) this.counters.orphans++;
    if (!chosen) this.options.names.orphaned(proposal.keys);
    this.leaders.get(proposal.slot)?.resolved(proposal, chosen);
  }

  /** A sloppy cluster goes on reading and writing where too few replicas are left to settle anything. */
  private isHopeless(slot: number): boolean {
    const topology = this.options.topology();
    return topology.sloppy && topology.liveReplicas(slot) < topology.majorityOf(slot);
  }

  /** Whoever led the round is gone, or slow: this node leads one itself, when it is its turn. */
  private settleOld(now: number): void {
    for (const slot of this.abandoned.slots(now)) {
      this.held.lookAgain(slot);
      if (!this.held.of(slot).some(({ open }) => open)) continue;
      const leader = this.leaderOf(slot);
      if (leader.busy) continue;
      this.counters.settledLate++;
      leader.wanted = true;
      this.plan(leader);
    }
  }

  private makeWorld(): LeaderHost {
    const { options, wire } = this;
    const { store, clock } = options;
    return {
      ...options,
      acceptor: this.acceptor,
      now: () => clock.now(),
      elapsedMs: () => clock.elapsed(),
      formedMs: () => this.formedMs ?? clock.elapsed(),
      takeId: (leader) => {
        const id = options.requests.next();
        this.askers.set(id, leader);
        return id;
      },
      over: (id) => this.askers.delete(id),
      takeLease: () => this.nextLease++,
      plan: (leader) => this.plan(leader),
      isPaused: (leader) => options.pause.delays(leader, () => this.plan(leader)),
      encode: (proposal) => ifReadable(() => encodeProposal(proposal, store.writers, true)),
      sendPrepare: (peer, question) => {
        this.counters.asks++;
        return (
          this.hasRoom(peer, question.slot) && wire.sendPrepare(peer, options.topology().epoch, question)
        );
      },
      sendAccept: (peer, id, proposal, bytes) => {
        this.counters.proposals++;
        if (!this.hasRoom(peer, proposal.slot)) return false;
        const sent = bytes ?? ifReadable(() => rebased(proposal, store).bytes);
        return sent !== undefined && wire.sendAccept(peer, id, options.topology().epoch, proposal, sent);
      },
      sendAgain: (peers, id, proposal) => {
        if (!peers.some((peer) => this.hasRoom(peer, proposal.slot))) return;
        const bytes = this.world.encode(proposal);
        for (const peer of peers) this.world.sendAccept(peer, id, proposal, bytes);
      },
      isHeldUp: (peer) => options.transport.isHeldUp(peer),
      sendOwnVote: (peer, proposal) => wire.sendSettled(peer, proposal, options.topology().epoch),
      sendSettled: (peer, proposal) => wire.sendSettled(peer, proposal),
      spread: (proposal) => this.spread(proposal),
      runs: (batch, operation) => this.run(batch, operation),
      end: (task, failure) => this.end(task, failure),
      move: ({ operation, entries }, failure, bounce) => {
        for (const entry of entries) store.unpin(entry);
        operation.move(failure, bounce);
      },
    };
  }

  private spread(proposal: Proposal): void {
    const { store, spread } = this.options;
    // What this node's disk has yet to take of it follows when it does.
    this.held.chosen(proposal, true);
    const entries = pinKeys(store, proposal.keys);
    loadAll(store, entries, () => {
      for (const entry of entries) {
        // It is long on the disk, perhaps, and travels with what is put.
        if (entry.record != null) {
          store.put(entry, entry.record);
          spread(entry);
        }
        store.unpin(entry);
      }
    });
  }

  /** A replica with a full queue is left out of a round, unless the majority needs it. Then the round waits for it. */
  private hasRoom(peer: number, slot: number): boolean {
    const { transport, topology } = this.options;
    if (!transport.isFull(peer)) return true;
    const others = otherReplicas(topology(), slot).filter((replica) => !transport.isFull(replica));
    return others.length + 1 < topology().majorityOf(slot);
  }

  private run(batch: Batch, operation: Operation): void {
    if (this.sweepWaits.delaysStep(operation)) return;
    this.running = batch;
    this.keysRun += operation.count;
    operation.request.run(operation);
    this.running = undefined;
  }

  private end(task: Task, failure: Failure | null): void {
    const { request, needed } = task.operation;
    // A refusal would not tell the sender what came of an earlier try, but another leader may. None would take a step
    // that is too large, or one whose level cannot be reached.
    const isOpen = failure !== null && failure !== TOO_LARGE && request.step?.id.isRetry;
    if (isOpen && needed <= this.options.topology().liveReplicas(ONLY_GROUP))
      this.world.move(task, failure, IN_DOUBT);
    else endTask(this.options, task, failure);
  }
}
