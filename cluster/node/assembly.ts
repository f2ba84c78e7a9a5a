import type { CompletionCallback } from '../../storage/engine/index.js';
import { HintStore } from '../../storage/indexes/index.js';
import type { RecordStore } from '../../storage/records/index.js';
import { ChangeFeed } from '../change-feed/index.js';
import {
  type KeylessLeaderReads,
  PaxosRegisters,
  PaxosVersionWriterNames,
  VoteRecovery,
} from '../consensus/index.js';
import type { NodeContext, NodePart } from '../context/index.js';
import { Eviction } from '../eviction/index.js';
import { type VotedMetadata, WriteAheadMetadataPublisher } from '../facts/index.js';
import { ClusterFlushService, type DurableFlushMarks } from '../flush/index.js';
import { TrafficHandoverPolicy } from '../handover/index.js';
import {
  type AntiEntropy,
  DamagedRecords,
  DiskRefillTracker,
  ExpiredFieldSweeper,
  type ExpiryCollector,
  type ExpirySweeper,
  type FetchFromOtherReplicas,
  HintedHandoff,
  type RebalanceThrottle,
  SweeperReplicatedWrites,
  type TombstoneCollector,
} from '../healing/index.js';
import { ClusterKeyspace, MemberLoadQueries } from '../keyspace/index.js';
import {
  BusyPeerDetector,
  ClockDriftGuard,
  FullDisks,
  GossipNodeComponent,
  type Membership,
  NodeWorkProgressReporter,
  randomId,
  SlowMembers,
} from '../membership/index.js';
import { proposerName } from '../paxos/index.js';
import type {
  AutoSharding,
  CrossSlotUses,
  MigrationTasks,
  RingChangeDriver,
  RingControl,
  RingJoining,
  RingRegister,
  ShardingChange,
} from '../rebalance/index.js';
import { FailedLocalWrites, LargeRecordCopySource, UrgentKeyCopies } from '../replication/index.js';
import { PeerRequestIdGenerator, QueuedWorkProgressTracker, type RpcHandlers } from '../rpc/index.js';
import { SnapshotService } from '../snapshot/index.js';
import type { TableFileBootstrap } from '../table-copy/index.js';
import { CrossShardTransactions } from '../transactions/index.js';
import { defaultSerialWriterId, type WallClockTrust } from '../versions/index.js';
import { NodeAvailability } from './availability.js';
import { addClockComponentsToNode, addFlushMarksComponent, makeExpirySweeper } from './clock-parts.js';
import { WriteDeliveryTracker } from './deliveries.js';
import { TombstonePurgeComponents } from './forgetting-parts.js';
import { LARGE_REQUEST_TURN_QUERY, LargeRequestTurns } from './large-turns.js';
import { LocalStore } from './local-store.js';
import { makeMigrationTasks, makeShardingChange } from './migration-parts.js';
import { Node } from './node.js';
import type { NodeDependencies } from './node-inputs.js';
import type { SlotPrefixPatternChange } from './prefix-change.js';
import { dispatchPeerQuery } from './queries.js';
import { LocalReadComponents, makeLeaderReads } from './read-parts.js';
import { assembleRebalanceThrottle, makeAntiEntropy } from './repair-parts.js';
import { makeMembership, RingChangeComponents } from './ring-parts.js';
import { saveNodeStateAtShutdown } from './saved-facts.js';
import { SstFileCopyComponents } from './table-parts.js';

/** Creates and connects the protocol parts of one node. The server and the simulator both use it. */
export class NodeAssembly {
  readonly records: LocalStore;
  readonly store: RecordStore;
  readonly context: NodeContext;
  private readonly clocks: ClockDriftGuard;
  readonly damaged: DamagedRecords;
  readonly node: Node;
  readonly gossip: GossipNodeComponent;
  readonly fullDisks: FullDisks;
  readonly slowMembers: SlowMembers;
  private readonly peerLoads: BusyPeerDetector = new BusyPeerDetector(
    () => this.node.coordinator.begun + this.registers.keysRun + this.node.forwarder.counters.sent,
    () => this.context.clock.elapsed(),
  );
  readonly hints: HintStore;
  readonly handoff: HintedHandoff;
  readonly sweeper: ExpirySweeper;
  readonly fieldSweeper: ExpiredFieldSweeper;
  readonly tombstoneCollector: TombstoneCollector;
  readonly expiryCollector: ExpiryCollector;
  readonly pace: RebalanceThrottle;
  readonly repair: AntiEntropy;
  readonly keyspace: ClusterKeyspace;
  readonly writeAhead: WriteAheadMetadataPublisher;
  readonly keptMarks: DurableFlushMarks;
  readonly flushing: ClusterFlushService;
  readonly deliveries: WriteDeliveryTracker;
  readonly loads: MemberLoadQueries;
  readonly names: PaxosVersionWriterNames;
  private readonly ownClock: WallClockTrust;
  readonly urgentCopies: UrgentKeyCopies;
  readonly registers: PaxosRegisters;
  readonly voteRecovery: VoteRecovery;
  readonly filling: DiskRefillTracker;
  readonly availability: NodeAvailability;
  readonly shardingChange: ShardingChange;
  readonly migrationTasks: MigrationTasks;
  readonly changes: ChangeFeed;
  readonly reads: LocalReadComponents;
  readonly followTraffic: TrafficHandoverPolicy;
  readonly eviction: Eviction;
  readonly snapshots: SnapshotService;
  readonly ring: RingRegister;
  readonly control: RingControl;
  readonly prefixChange: SlotPrefixPatternChange;
  readonly crossSlotUses: CrossSlotUses;
  readonly autoSharding: AutoSharding;
  readonly joining: RingJoining;
  readonly driver: RingChangeDriver;
  readonly users: VotedMetadata;
  readonly searchIndexes: VotedMetadata;
  readonly leaderReads: KeylessLeaderReads;
  readonly transactions: CrossShardTransactions;
  readonly tableCopy: TableFileBootstrap | undefined;
  private readonly forgetting: TombstonePurgeComponents;

  constructor(private readonly inputs: NodeDependencies) {
    const { settings, engine, transport, clock, random, log, turn } = inputs;
    this.records = this.makeRecords();
    const { store, counts } = this.records;
    this.store = store;
    const topology = () => this.node.topology;
    const requests = new PeerRequestIdGenerator(inputs.firstRequest);
    const isAlone = (): boolean => this.node.ready && this.node.topology.alone;
    const progress = new QueuedWorkProgressTracker(clock, inputs.vitals, settings.requestTimeout, isAlone);
    this.context = { store, topology, transport, clock, random, log, requests, progress };
    this.clocks = new ClockDriftGuard(settings.maxClockDrift, () => clock.now(), log);
    this.damaged = this.makeDamaged();
    this.hints = new HintStore(store, settings.maxHintsBytes);
    this.handoff = this.makeHandoff();
    this.node = this.makeNode(makeMembership(inputs, this.records.folderGenerations));

    // Add this part first, so that the flush marks and the slew are the first messages on a new link.
    this.writeAhead = this.add(new WriteAheadMetadataPublisher(this.node, store));
    this.add(new NodeWorkProgressReporter(this.context, inputs.vitals, settings, this.node));
    this.add(new LargeRecordCopySource(this.context));
    const ring = new RingChangeComponents(
      inputs,
      this.context,
      this.node,
      this.records.rehash,
      () => this.gossip,
    );
    this.prefixChange = this.add(ring.prefixChange);
    this.ring = this.add(ring.register);
    this.control = ring.control;
    this.crossSlotUses = this.add(ring.uses);
    this.autoSharding = this.add(ring.autoSharding);
    this.joining = this.add(ring.joining);
    this.driver = this.add(ring.driver);
    this.users = this.add(ring.users);
    this.searchIndexes = this.add(ring.searchIndexes);
    this.gossip = this.add(this.makeGossip());
    this.fullDisks = this.add(new FullDisks(this.context, this.gossip));
    this.slowMembers = this.add(this.makeSlowMembers());
    this.add(this.handoff);
    this.voteRecovery = this.add(this.makeVoteRecovery());
    this.filling = this.add(this.makeFilling());
    this.availability = this.add(new NodeAvailability(this.context, this, this.node.membership, settings));
    this.names = new PaxosVersionWriterNames(
      this.records.writers.index(defaultSerialWriterId(inputs.nodeId, inputs.startNumber)),
      () => this.records.writers.index(defaultSerialWriterId(randomId(random), 0)),
    );
    this.ownClock = addClockComponentsToNode(this.context, this, this.clocks, settings.maxClockDrift);
    this.urgentCopies = new UrgentKeyCopies(store, this.node.replica.bases, this.node.calls);
    const sweepWrites = new SweeperReplicatedWrites(clock, this.node.coordinator);
    this.fieldSweeper = new ExpiredFieldSweeper(this.context, sweepWrites);
    this.sweeper = makeExpirySweeper(this.context, inputs, this, this.ownClock, sweepWrites);
    this.changes = this.makeChanges();
    // Create the registers after the parts above, because a restored proposal may run a flush at once, which
    // needs them.
    this.keptMarks = addFlushMarksComponent(this.context, this, this.clocks);
    this.registers = this.add(this.makeRegisters());
    this.forgetting = this.makeForgetting();
    this.tombstoneCollector = this.forgetting.collector;
    this.expiryCollector = this.forgetting.expiries;
    this.add(this.damaged);
    this.add(this.makeUpkeep());
    this.pace = assembleRebalanceThrottle(inputs, this.context, this);
    this.repair = this.add(makeAntiEntropy(inputs, this.context, this));
    this.transactions = new CrossShardTransactions(this.context, this.node);
    this.shardingChange = this.add(makeShardingChange(inputs, this.context, this));
    this.node.objection = () => this.shardingChange.refusal;
    this.migrationTasks = this.add(makeMigrationTasks(inputs, this.context, this));
    this.add(this.changes);
    this.reads = new LocalReadComponents(inputs, this.context, this.node, this.registers);
    this.leaderReads = this.add(makeLeaderReads(inputs, this.context, this));
    this.keyspace = this.add(this.makeKeyspace());
    this.followTraffic = this.add(new TrafficHandoverPolicy(this.context, this, settings));
    this.eviction = this.add(new Eviction(this.context, this.node, counts, settings));
    turn.addStage('disk', () => this.eviction.enforce());
    this.snapshots = this.add(new SnapshotService(this.context, this, settings.streamShare));
    this.flushing = new ClusterFlushService(this, settings.databases);
    this.deliveries = this.add(new WriteDeliveryTracker(this.context, this));
    this.loads = new MemberLoadQueries(this.node, counts, engine, this.inputs.folderCreatedMs);
    this.tableCopy =
      inputs.tableDisk && new SstFileCopyComponents(inputs, this.context, this, inputs.tableDisk).copy;
  }

  private makeRecords(): LocalStore {
    return new LocalStore(this.inputs, {
      expires: (expireAt) => this.expectExpiry(expireAt),
      unreadable: (error) => this.filling.unreadable(error),
      hasFoundDamage: () => this.damaged.counters.found > 0,
      isWatched: (key) => this.node.watched.has(key),
      isAlone: () => this.node.ready && this.node.topology.alone && this.registers.held.size === 0,
      isOnlyReplica: (slot) => this.isOnlyReplica(slot),
      clusterLevel: () => (this.node.ready ? this.node.topology.clusterLevel : 0),
      rehashed: () => this.prefixChange.ended(),
    });
  }

  private get isProvisional(): boolean {
    return this.tableCopy?.isProvisional === true;
  }

  private add<Part extends NodePart>(part: Part): Part {
    this.node.addPart(part);
    return part;
  }

  private makeUpkeep(): NodePart {
    const { records, sweeper, damaged, context } = this;
    const tick = (): void =>
      records.tick(context.clock.elapsed(), sweeper.flushes.isNearlyDone, damaged.open === 0);
    return { tick, skippedTick: tick, needsTicks: () => records.scrub.isDue };
  }

  private makeChanges(): ChangeFeed {
    const plan = this.inputs.turn.addOnDemand('disk', () => this.changes.flush());
    return new ChangeFeed(this.context, plan);
  }

  private makeDamaged(): DamagedRecords {
    const { own, lostSome } = this.records;
    const askOthers: FetchFromOtherReplicas = (entry, done) => this.registers.recoveries.ask(entry, done);
    new FailedLocalWrites(this.store, own, (slot) => this.isOnlyReplica(slot), lostSome);
    return new DamagedRecords(this.context, this.records.quarantine, askOthers, {
      forgot: () => own.forgot(null),
      lostSome,
    });
  }

  private expectExpiry(expireAt: number): void {
    this.sweeper.expects(expireAt);
    this.eviction.candidates.expects(expireAt);
  }

  private isOnlyReplica(slot: number): boolean {
    const { node } = this;
    return node.ready && node.topology.sizeOf(slot) === 1 && node.topology.isReplica[slot] === 1;
  }

  private makeHandoff(): HintedHandoff {
    return new HintedHandoff(this.context, this.hints, {
      throttle: () => this.pace.hints,
      window: this.inputs.settings.hintWindow,
      forgot: (record) => this.records.own.forgot(record),
    });
  }

  private makeNode(membership: Membership): Node {
    const { turn, settings, saved, removed } = this.inputs;
    const { hlc, own } = this.records;
    return new Node(this.context, membership, hlc, own, turn, this.handoff, {
      ...settings,
      vitals: this.inputs.vitals,
      savedStarts: saved.starts,
      clocks: this.clocks,
      generations: this.records.folderGenerations,
      forgottenUpTo: this.records.forgottenUpTo,
      outlived: (by) => this.forgetting.outlived(by),
      removed,
      sawEpoch: (peer, epoch) => this.ring.sawEpoch(peer, epoch),
    });
  }

  private makeGossip(): GossipNodeComponent {
    const { settings, nodeId, clientAddress } = this.inputs;
    return new GossipNodeComponent({
      ...this.context,
      facts: () => ({
        id: nodeId,
        address: clientAddress(),
        policies: settings.policies,
        release: settings.release,
        ring: this.migrationTasks.facts(),
        filling: this.filling.isFilling || undefined,
        copy: this.tableCopy?.progress,
        ...this.inputs.ports?.(),
        crossSlot: this.crossSlotUses.all.length > 0 ? this.crossSlotUses.all : undefined,
        diskFill: this.fullDisks.own,
        diskFreeBytes: this.fullDisks.ownFreeBytes,
        ...this.slowMembers.facts,
      }),
      heartbeatMs: settings.heartbeatInterval,
      phiThreshold: settings.phiThreshold,
      gossipInterval: settings.gossipInterval,
      clocks: this.clocks,
      loads: this.peerLoads,
      slowMembers: () => this.slowMembers,
      node: this.node,
    });
  }

  private makeSlowMembers(): SlowMembers {
    return new SlowMembers({
      ...this.context,
      node: this.node,
      loads: this.peerLoads,
      hasLargeWork: () => this.node.coordinator.ledger.turn.isInUse,
      hasRecountFailed: () => this.records.recounter.isStuck,
      isDiskFillingUp: () => this.fullDisks.isOwnFull && !this.fullDisks.isNeeded,
      heartbeatMs: this.inputs.settings.heartbeatInterval,
      registers: () => this.registers,
      brokenLinks: () => this.gossip.brokenLinks(),
      ask: (peer, number) => this.gossip.probe(peer, number),
      factsOf: (member) => this.gossip.factsOf(member),
      tell: () => this.gossip.spread(),
    });
  }

  private makeVoteRecovery(): VoteRecovery {
    return new VoteRecovery({
      ...this.context,
      acceptor: () => this.registers.acceptor,
      nodeId: this.inputs.nodeId,
      saved: this.inputs.saved.registers,
      isProvisional: () => this.isProvisional,
      isFounder: () => this.filling.isFounder,
      waitsSinceMs: this.inputs.waitsSinceMs,
      repairWith: (peer, done) => {
        const compared: typeof done = (failure) => {
          if (failure === null) this.filling.compared(peer);
          done(failure);
        };
        if (!this.repair.repairWith(peer, compared)) done('too many repairs are waiting');
      },
    });
  }

  private makeFilling(): DiskRefillTracker {
    return new DiskRefillTracker({
      ...this.context,
      isNew: !this.inputs.saved.registers.whole,
      isFounder: () => this.inputs.saved.registers.blank && this.node.membership.isInFirstRing,
      isWhole: () => this.voteRecovery.complete,
      idOf: (peer) => this.node.members.memberByGreeting(peer)?.nodeId,
      factsOf: (peer) => this.gossip.factsOf(peer),
    });
  }

  /**
   * A follower's vote takes longer than the leader's own, so new proposals leave before this node's append.
   * If other messages wait, all keep their one frame at the end of the turn.
   */
  private startRounds(): void {
    const { transport } = this.context;
    // Before a long batch, send the frames and replies that are ready. Clients and followers can then work on
    // the last round's outcome while the batch runs.
    if (this.registers.expectsLongBatch) this.inputs.turn.sendEarly();
    const { hasGathered } = transport;
    this.registers.flush();
    if (!hasGathered && transport.hasGathered) transport.flush();
  }

  private makeRegisters(): PaxosRegisters {
    const { nodeId, startNumber, settings, saved, turn } = this.inputs;
    const registers = new PaxosRegisters({
      ...this.context,
      hlc: this.records.hlc,
      marks: this.keptMarks,
      names: this.names,
      proposer: proposerName(nodeId, startNumber),
      requestTimeout: settings.requestTimeout,
      saved: saved.registers,
      plan: turn.addOnDemand('commands', () => this.startRounds()),
      spread: (entry) => this.node.coordinator.shipments.spread(entry),
      confirm: (operation, entries) => this.node.coordinator.confirm(operation, entries),
      repairWith: (peer, slot, done) => {
        if (!this.repair.repairWith(peer, done, slot)) done('too many repairs are waiting');
      },
      fetchFrom: (peer, entry, done) => this.node.replica.bases.ask(peer, entry, done),
      copies: this.urgentCopies,
      reads: () => this.node.coordinator.reads,
      missedBy: (replicas) => this.node.coordinator.shipments.missedBy(replicas),
      diskLags: () => this.slowMembers.diskLags(),
      diskDelays: () => this.slowMembers.diskDelays(),
      fitsDisks: (register, bytes) => this.fullDisks.fits(register, bytes),
      scriptClaims: this.gossip.scriptClaims,
      currentHold: () => this.node.coordinator.holds.current,
      isLeased: (request) => this.reads.leased.covers(request),
      replyRoom: this.node.coordinator.replyRoom,
      ping: (peer, done) => this.node.calls.ping(peer, done),
      query: (...question) => this.node.query(...question),
      maxClockDrift: settings.maxClockDrift,
      tenureVersion: (register) => this.node.absences.tenureVersion(register),
      pause: this.node.coordinator.pause,
      sweepWaits: this.node.coordinator.sweepWaits,
      mayVote: (slot) => this.voteRecovery.mayVote(slot) && !this.ownClock.mayBeAhead && !this.isProvisional,
      doubt: (slot) => this.voteRecovery.doubt(slot),
    });
    this.node.coordinator.registers = registers;
    registers.recoveries.copy = (order) => this.node.replica.bases.copies.start(order);
    return registers;
  }

  private makeForgetting(): TombstonePurgeComponents {
    return new TombstonePurgeComponents(this.inputs, this.context, {
      ...{ node: this.node, records: this.records, sweeper: this.sweeper },
      isClockRight: () => this.ownClock.isRight,
      filling: this.filling,
    });
  }

  private makeKeyspace(): ClusterKeyspace {
    const unreadable = (error: Error): void => this.filling.unreadable(error);
    const records = { ...this.records, parts: this };
    return new ClusterKeyspace(this.node, records, this.context, unreadable, this.inputs.shownByPolicy);
  }

  /**
   * Starts communication with peers. `forwarded` runs a command that another node sent here. `answered` is
   * offered each query of a peer before the cluster's parts are.
   */
  start(
    forwarded: RpcHandlers['forwarded'],
    /** Handles a peer's query. Returns false if the query is of a kind that it does not handle. */
    answered: (question: number, payload: string, reply: (answer: string) => void) => boolean = () => false,
  ): void {
    const { context, node, registers } = this;
    const isStoring = (): boolean => registers.held.pace.busySlot !== undefined;
    const largeTurns = this.add(new LargeRequestTurns(context, node, node.coordinator.ledger, isStoring));
    this.node.start({
      forwarded,
      query: (kind, payload, reply, from) => {
        if (answered(kind, payload, reply)) return;
        if (kind === LARGE_REQUEST_TURN_QUERY) largeTurns.answer(from, payload, reply);
        else dispatchPeerQuery(this, kind, payload, reply, from);
      },
    });
    this.sweeper.start();
  }

  /**
   * Tells the peers to stop sending requests, and waits a limited time for the open ones. Call it before
   * `stop` in a graceful shutdown.
   */
  retire(done: () => void): void {
    this.node.retire(done);
  }

  stop(): void {
    this.node.stop();
    this.sweeper.stop();
    this.records.derivedUpkeep.stop();
  }

  /**
   * Finishes a clean shutdown: refuses new writes, waits for pending ones, and saves the hybrid clock. It
   * also saves the key counts and Merkle trees if they are exact.
   */
  saveFacts(done: CompletionCallback): void {
    this.store.seal(() => {
      const isExact = this.records.recounter.exact && this.records.isUnharmed;
      const summaries = isExact ? this.records.summaries.save() : undefined;
      saveNodeStateAtShutdown(this.inputs.engine, this.records.hlc, summaries, done);
    });
  }
}
