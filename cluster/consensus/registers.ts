import {
  loadRecordsOfEntries,
  type PendingProposalWaitLevel,
  type RecordCacheEntry,
} from '../../storage/records/index.js';
import { countWorkForWatchdog, type KeyRecord, releaseBuffer } from '../../storage/values/index.js';
import {
  type KeyWithDbAndSlot,
  type LinearizableOperations,
  type Operation,
  unlessPageUnreadable,
} from '../replication/index.js';
import { type Topology, UNSHARDED_CLUSTER_SHARD } from '../ring/index.js';
import {
  FORWARD_REPLY_IN_DOUBT,
  type FrameReader,
  lacksWritableMajority,
  PeerMessageType,
  RequestFailure,
} from '../rpc/index.js';
import { AbandonedProposalFinder } from './abandoned-proposals.js';
import { Acceptor } from './acceptor/acceptor.js';
import type { ProposalOutcome } from './acceptor/pending.js';
import { AcceptorPendingProposals } from './acceptor/pending-proposals.js';
import { AcceptorRequestHandler } from './acceptor/voter.js';
import { arePeerTimestampsAcceptable } from './admitted-stamps.js';
import type { BlockedClientQueues } from './blocked/blocked-first.js';
import { failReadIfTransactionMayWrite } from './diskless-parts.js';
import { FullDiskQuorumRead } from './diskless-read.js';
import type { Batch } from './leader/batch.js';
import type { Leader, LeaderHost } from './leader/leader.js';
import { otherLiveReplicas } from './leader/round-time.js';
import { ShardLeader } from './leader/shard-leader.js';
import { SlotLeader } from './leader/slot-leader.js';
import { detachTaskFromLeader } from './leaving-task.js';
import {
  encodeProposal,
  encodeRebasedProposal,
  type Proposal,
  type ProposalWithoutRecords,
  pinKeys,
} from './proposal.js';
import { ReadLeaseGrants } from './read-lease/grants.js';
import { DamagedKeyRecovery } from './recovery/damaged-key-recovery.js';
import { UnreadableProposals } from './recovery/unreadable-proposals.js';
import { isWriteSizeFailure, NO_LONGER_COORDINATOR_ERROR } from './refusals.js';
import { PaxosMessageCodec } from './register-wire.js';
import type { PaxosRegistersOptions } from './registers-options.js';
import { endTask, isStandaloneRead, notAppliedFailure, Task } from './task.js';

const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";

/**
 * Runs linearizable operations through the Paxos registers of this node's slots. It leads rounds for the
 * operations that arrive here, and votes on other leaders' requests (`voter.ts`).
 */
export class PaxosRegisters implements LinearizableOperations {
  /** The members that keep some node waiting, and may be found slow soon. They get no read lease. */
  stalled: ReadonlySet<number> = new Set();
  /** Null while no client is blocked on this node's keys. */
  blockedOnKeys: BlockedClientQueues | null = null;
  readonly messages: readonly number[];
  readonly counters = { operations: 0, asks: 0, proposals: 0, orphans: 0, settledLate: 0 };
  /**
   * Total number of keys that operations have run on since the process started. It counts towards the node's
   * load, which it shows even in the middle of a long pipeline.
   */
  keysRun = 0;
  readonly held: AcceptorPendingProposals;
  readonly acceptor: Acceptor;
  private readonly grants = new Map<number, ReadLeaseGrants>();
  private readonly startedMs: number;
  /** Restores this node's damaged records from the other replicas. */
  readonly recoveries: DamagedKeyRecovery;
  private readonly leaders = new Map<number, Leader>();
  private planned: Leader[] = [];
  /** The leaders that have work in progress and so need ticks. */
  private readonly active = new Set<Leader>();
  /** Maps the id of each outstanding prepare request or proposal to the leader that sent it. */
  private readonly askers = new Map<number, Leader>();
  private readonly abandoned: AbandonedProposalFinder;
  private readonly unreadable: UnreadableProposals;
  private readonly world: LeaderHost;
  private readonly voter: AcceptorRequestHandler;
  private readonly wire: PaxosMessageCodec;
  private nextTenure = 1;
  private running: Batch | undefined;
  private formedMs: number | undefined;

  constructor(private readonly options: PaxosRegistersOptions) {
    const { store, clock, saved } = options;
    this.wire = new PaxosMessageCodec(options.transport, store);
    this.held = new AcceptorPendingProposals(
      options,
      () => clock.elapsed(),
      (proposal, outcome) => this.resolved(proposal, outcome),
      options.spread,
      (slot, certainty) => this.isHopeless(slot, certainty),
    );
    store.attach({
      unsettledPut: (entry) => this.held.changed(entry),
      flushed: (db) => this.held.flushed(db),
      whenRecordSettles: (entry, run, certainty) => this.held.whenSettled(entry, run, certainty),
    });
    const mayVote = (slot: number): boolean => !this.isClosed && options.mayVote(slot);
    this.startedMs = clock.elapsed();
    this.acceptor = new Acceptor(store, this.held, mayVote, options.fetchFrom, (slot, proposer, send) =>
      this.hasShards ? this.grantsOf(slot).beforePromise(proposer, send) : send(),
    );
    this.voter = new AcceptorRequestHandler(options, this.wire, this.acceptor, (proposal) =>
      arePeerTimestampsAcceptable(options, [proposal]),
    );
    this.messages = [PeerMessageType.Promise, PeerMessageType.Accepted, ...this.voter.messages];
    this.abandoned = new AbandonedProposalFinder(options, this.acceptor);
    this.unreadable = new UnreadableProposals(options, this.acceptor, (slot) => this.dropProposals(slot));
    this.world = this.makeWorld();
    this.recoveries = new DamagedKeyRecovery(this.world, options.requests);
    this.acceptor.restore(saved, options.doubt);
  }

  /**
   * The number of unfinished operations, pending proposals, and reads that wait for those proposals on this
   * node.
   */
  get inFlight(): number {
    let count = this.held.size;
    for (const leader of this.leaders.values()) count += leader.waiting;
    return count;
  }

  /** This node's leader of a shard's register. */
  shardLeader(register: number): ShardLeader {
    return this.leaderOf(register) as ShardLeader;
  }

  /** Like `Acceptor.follows`, but also while the registers are closed, when no promise can change. */
  follows(register: number, proposer: string): boolean {
    if (!this.isClosed) return this.acceptor.follows(register, proposer);
    return this.acceptor.promised(register).proposer === proposer && this.options.mayVote(register);
  }

  /** Whether a read of the key must wait for a transaction across shards, as far as this node knows. */
  delaysRead({ slot, key }: KeyWithDbAndSlot): boolean {
    const topology = this.options.topology();
    const leader = topology.shards > 1 ? this.leaders.get(topology.shardOf(slot)) : undefined;
    return leader instanceof ShardLeader && leader.parts.queue.delaysRead(slot, key);
  }

  grantsOf(register: number): ReadLeaseGrants {
    if (!this.grants.has(register))
      this.grants.set(register, new ReadLeaseGrants(this.options.clock, this.startedMs));
    return this.grants.get(register)!;
  }

  /** Whether this node leads an unsharded cluster and its data rows contain every chosen write. */
  get isCaughtUp(): boolean {
    const leader = this.leaders.get(UNSHARDED_CLUSTER_SHARD);
    return leader instanceof ShardLeader && this.options.topology().unsharded && leader.isCaughtUp;
  }

  /**
   * Starts an operation, normally by queuing it at this node's leader of its register. The operation
   * is refused unless all its keys belong to one register of which this node is a replica.
   */
  begin(operation: Operation): void {
    const { topology, clock } = this.options;
    this.counters.operations++;
    const { hasSteps, shards, isReplica } = topology();
    const { step, keys } = operation.request;
    if (
      step !== undefined &&
      !(step.id.isOfSlot ? shards === 0 : hasSteps && shards === (step.id.shards ?? 1))
    )
      return operation.move(notAppliedFailure(NO_LONGER_COORDINATOR_ERROR, operation));
    if (!keys.shareRegister(topology())) return operation.end(RequestFailure.of(CROSS_SLOT));
    const register = topology().shardOf(keys.slot);
    if (isReplica[register] === 0)
      return operation.move(notAppliedFailure(NO_LONGER_COORDINATOR_ERROR, operation));
    if (operation.deadline === 0) operation.deadline = clock.elapsed() + this.options.requestTimeout();
    operation.mayWait = true;
    if (lacksWritableMajority(topology(), register) && isStandaloneRead(operation))
      return failReadIfTransactionMayWrite(
        this.options,
        operation,
        new FullDiskQuorumRead(this.options, operation).collect,
      );
    const entries = operation.places.map(this.pin);
    const leader = this.leaderOf(register);
    leader.take(new Task(operation, entries, clock.elapsed()));
    this.plan(leader);
  }

  private readonly pin = ({ db, slot, key }: KeyWithDbAndSlot): RecordCacheEntry =>
    this.options.store.pin(db, slot, key);

  writerOf(db: number, key: string): number {
    return this.options.names.of(db, key);
  }

  /** Called by the running operation to write the record of its key at `index`. */
  write(index: number, record: KeyRecord): void {
    countWorkForWatchdog();
    this.running!.write(index, record);
  }

  raiseMarks(marks: readonly number[]): void {
    this.running!.written.flush(marks);
  }

  tenureOf(slot: number): number {
    return this.leaders.get(this.options.topology().shardOf(slot))?.tenure ?? 0;
  }

  reach(_: Operation, db: number, slot: number, key: string): boolean {
    return this.running?.reach(db, slot, key) ?? false;
  }

  /** Lets the scheduled leaders advance. Called at the end of an event-loop turn. */
  flush(): void {
    if (this.formedMs === undefined || this.planned.length === 0) return;
    const leaders = this.planned;
    this.planned = [];
    for (const leader of leaders) leader.isPlanned = false;
    for (const leader of leaders) leader.advance();
  }

  /** Whether the next `flush` will probably run steps for a long time. */
  get expectsLongBatch(): boolean {
    return this.planned.some((leader) => leader instanceof ShardLeader && leader.expectsLongBatch);
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    if (type === PeerMessageType.Promise) return this.onPromise(peer, body);
    return type === PeerMessageType.Accepted
      ? this.onAccepted(peer, body)
      : this.voter.onMessage(type, peer, body);
  }

  delaysLong(type: number): boolean {
    return type === PeerMessageType.Accept && this.waitsForLongProposal();
  }

  /**
   * Whether a long proposal of this slot, or of any slot if none is given, is being stored. That counts as
   * progress, so that no request times out for the wait. A leader asks again at its next tick.
   */
  private waitsForLongProposal(slot?: number): boolean {
    const { busySlot } = this.held.pace;
    if (busySlot === undefined || busySlot !== (slot ?? busySlot)) return false;
    this.options.progress.made();
    return true;
  }

  formed(): void {
    this.formedMs ??= this.options.clock.elapsed();
    this.options.plan();
  }

  /**
   * Ends the tenure of each slot whose replicas have changed, because the new majority has promised nothing.
   * If this node skipped a ring epoch, all tenures end: a replica may have left and returned meanwhile, and
   * forgotten votes that a round still counts.
   */
  ringChanged(topology: Topology, before: Topology): void {
    this.recoveries.calls.giveUp('connection-lost', () => true);
    if (topology.shards !== before.shards) {
      const leaders = [...this.leaders.values()];
      this.leaders.clear();
      for (const leader of leaders) leader.retire();
    }
    const hasMissedSome = topology.epoch > before.epoch + 1;
    for (const leader of this.leaders.values())
      if (hasMissedSome || !topology.sameReplicas(leader.register, before)) leader.replicasChanged();
  }

  /**
   * In a cluster with shards, calls `run` once the proposals that this node has accepted are decided, or the
   * wait times out. Key scans need this, because clients may already have the replies to those writes. In any
   * other cluster, calls `run` at once.
   */
  whenCurrent(run: (isDecided: boolean) => void): void {
    if (this.formedMs === undefined || !this.hasShards) return run(true);
    // The caller is a script in the running batch, whose earlier steps are not proposed yet. Try again after
    // the batch.
    if ([...this.active].some((leader) => leader instanceof ShardLeader && leader.isRunning))
      this.options.clock.defer(() => this.whenCurrent(run));
    else this.held.whenDecided(run);
  }

  /** Whether this node holds a promise or a proposal for the slot. */
  remembers(slot: number): boolean {
    return this.acceptor.remembers(slot);
  }

  rememberedSlots(): Iterable<number> {
    return this.acceptor.rememberedSlots();
  }

  /**
   * Deletes the Paxos state of a slot that this node no longer replicates, in memory and on disk. That state
   * would be stale if the slot came back. Returns false if the caller must try again later.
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

  /**
   * This node will not learn the outcome of the slot's open proposals. It takes new writer names for their
   * keys, so that its later versions do not claim to have seen those proposals.
   */
  private renameWriters(slot: number): void {
    for (const { proposal, open } of this.held.of(slot)) if (open) this.options.names.orphaned(proposal.keys);
  }

  /** Whether this node still counts votes on a prepare or a proposal that began at or before this time. */
  hasRoundFrom(elapsedMs: number): boolean {
    return [...this.leaders.values()].some(
      ({ round, preparePhase }) =>
        (round !== null && round.time.startedMs <= elapsedMs) || preparePhase.hasAskFrom(elapsedMs),
    );
  }

  peerUp(peer: number): void {
    this.abandoned.peerUp(peer);
  }

  peerDown(peer: number): void {
    this.recoveries.calls.peerDown(peer);
    for (const leader of this.leaders.values()) leader.peerDown(peer);
  }

  /**
   * The longest time that the peer's vote has been outstanding on a proposal that was chosen without it, in
   * ms. Returns 0 if no such vote is awaited.
   */
  waitsFor(peer: number): number {
    const now = this.options.clock.elapsed();
    let waitsMs = 0;
    for (const leader of this.active) waitsMs = Math.max(waitsMs, leader.commitNotifier.waitsFor(peer, now));
    return waitsMs;
  }

  needsTicks(): boolean {
    return this.active.size > 0;
  }

  tick(_: number, elapsedMs: number): void {
    const cutoff = this.options.progress.cutoff();
    this.held.readers.expire(cutoff - this.options.requestTimeout());
    this.held.tidy();
    this.recoveries.calls.expire(cutoff);
    this.unreadable.tick(elapsedMs);
    this.resolveAbandoned(elapsedMs);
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
    // The reply is late: its request has already ended.
    if (question === undefined) return body.ok;
    const answer = this.wire.readPromise(body, question.register, question.entries, question.rebuild);
    if (answer === undefined) return false;
    if (
      !this.options.marks.hasRefused(peer) &&
      arePeerTimestampsAcceptable(this.options, answer.proposals, answer.records)
    )
      question.answered(peer, request, answer);
    else question.answered(peer, request, { ...answer, vote: 'none', proposals: [], records: [] });
    return true;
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
        this.hasShards && this.options.topology().shardOf(slot) === slot
          ? new ShardLeader(slot, this.world, () => this.blockedOnKeys)
          : new SlotLeader(slot, this.world);
      this.leaders.set(slot, leader);
    }
    return leader;
  }

  private get hasShards(): boolean {
    return this.options.topology().shards > 0;
  }

  /** Whether the shards are about to change. No proposal may be pending then, so this node does not vote. */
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

  private resolved(proposal: Proposal, outcome: ProposalOutcome): void {
    const chosen = outcome === 'chosen';
    if (!chosen) this.counters.orphans++;
    if (!chosen) this.options.names.orphaned(proposal.keys);
    this.leaders.get(proposal.slot)?.resolved(proposal, chosen);
  }

  /**
   * Whether readers should stop waiting for the slot's proposals. That is so if the cluster uses sloppy
   * quorums and fewer than a majority of the slot's replicas are up.
   */
  private isHopeless(slot: number, certainty: PendingProposalWaitLevel): boolean {
    const topology = this.options.topology();
    const isSloppy = certainty === 'final' ? topology.hasSloppyMajorities : topology.sloppy;
    return isSloppy && topology.liveReplicas(slot) < topology.majorityOf(slot);
  }

  /** Starts a round in each slot that has a pending proposal whose leader is gone or slow. */
  private resolveAbandoned(now: number): void {
    for (const slot of this.abandoned.slots(now)) {
      this.held.recheck(slot);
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
      takeTenure: () => this.nextTenure++,
      plan: (leader) => this.plan(leader),
      isPaused: (leader) =>
        this.waitsForLongProposal(leader.register) || options.pause.delays(leader, () => this.plan(leader)),
      encode: (proposal) => unlessPageUnreadable(() => encodeProposal(proposal, store.writers, true)),
      sendPrepare: (peer, question) => {
        this.counters.asks++;
        return (
          this.hasRoom(peer, question.slot) && wire.sendPrepare(peer, options.topology().epoch, question)
        );
      },
      sendAccept: (peer, id, proposal, bytes) => {
        this.counters.proposals++;
        if (!this.hasRoom(peer, proposal.slot)) return false;
        const sent = bytes ?? unlessPageUnreadable(() => encodeRebasedProposal(proposal, store).bytes);
        return sent !== undefined && wire.sendAccept(peer, id, options.topology().epoch, proposal, sent);
      },
      sendAgain: (peers, id, proposal) => {
        if (!peers.some((peer) => this.hasRoom(peer, proposal.slot))) return;
        const bytes = this.world.encode(proposal);
        for (const peer of peers) this.world.sendAccept(peer, id, proposal, bytes);
        if (bytes !== undefined) releaseBuffer(bytes);
      },
      isHeldUp: (peer) => options.transport.isHeldUp(peer),
      sendOwnVote: (peer, proposal) => wire.sendSettled(peer, proposal, options.topology().epoch),
      sendSettled: (peer, proposal, isPatient) => wire.sendSettled(peer, proposal, undefined, isPatient),
      spread: (proposal) => this.spread(proposal),
      runs: (batch, operation) => this.run(batch, operation),
      end: (task, failure) => this.end(task, failure),
      move: (task, failure, bounce) => {
        detachTaskFromLeader(task, this.held);
        for (const entry of task.entries) store.unpin(entry);
        task.operation.move(failure, bounce);
      },
    };
  }

  private spread(proposal: ProposalWithoutRecords): void {
    const { store, spread } = this.options;
    // Records that this node's disk has not stored yet are sent once it has stored them.
    this.held.chosen(proposal, true);
    const entries = pinKeys(store, proposal.keys);
    loadRecordsOfEntries(store, entries, () => {
      for (const entry of entries) {
        // The record may be on disk already. Put it again, because replication sends only what is put in this
        // turn.
        if (entry.record != null) {
          store.put(entry, entry.record);
          spread(entry);
        }
        store.unpin(entry);
      }
    });
  }

  /**
   * Whether to send to the peer. A replica with a full send queue is left out of a round, unless the majority
   * needs it.
   */
  private hasRoom(peer: number, slot: number): boolean {
    const { transport, topology } = this.options;
    if (!transport.isFull(peer)) return true;
    const others = otherLiveReplicas(topology(), slot).filter((replica) => !transport.isFull(replica));
    return others.length + 1 < topology().majorityOf(slot);
  }

  private run(batch: Batch, operation: Operation): void {
    if (this.options.sweepWaits.delaysStep(operation)) return;
    this.running = batch;
    this.keysRun += operation.count;
    operation.request.run(operation);
    this.running = undefined;
  }

  private end(task: Task, failure: RequestFailure | null): void {
    detachTaskFromLeader(task, this.held);
    const { operation, entries, suspendedIn } = task;
    if (suspendedIn !== undefined) this.options.scriptClaims.scriptEnded(suspendedIn);
    // If a retried step fails, the error would not tell the sender whether an earlier attempt was applied, so
    // let the sender ask another leader. That is pointless if the step is too large, or if too few replicas
    // are up for its consistency level.
    const isOpen = failure !== null && !isWriteSizeFailure(failure) && operation.request.step?.id.isRetry;
    const slot = entries[0]?.slot ?? UNSHARDED_CLUSTER_SHARD;
    if (isOpen && operation.neededInRegister <= this.options.topology().liveReplicas(slot))
      this.world.move(task, failure, FORWARD_REPLY_IN_DOUBT);
    else endTask(this.options, task, failure);
  }
}
