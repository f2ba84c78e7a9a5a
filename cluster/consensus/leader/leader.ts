import { assert } from '../../../storage/invariants.js';
import type { RecordCacheEntry } from '../../../storage/records/index.js';
import {
  ABSTENTION,
  type Ballot,
  compareBallots,
  NO_BALLOT,
  nextPrePromisedBallot,
  ProposerBackoff,
} from '../../paxos/index.js';
import { tooFewReachableError } from '../../rpc/index.js';
import { asReplicaCacheEntry } from '../../versions/index.js';
import type { AcceptorVote } from '../acceptor/acceptor.js';
import { isProposalUndecided } from '../acceptor/pending.js';
import { type LeaderState, LeaderTaskQueueingBase } from '../leader-waits.js';
import { type Proposal, pinKeys, sameProposal } from '../proposal.js';
import {
  DAMAGED_RECORD_ERROR,
  LEADER_CANNOT_VOTE_ERROR,
  LEADER_DISK_FAILING_ERROR,
  NO_LONGER_COORDINATOR_ERROR,
  tooFewVotersError,
} from '../refusals.js';
import { cacheEntriesOfTasks, markTasksDecided, type Task, tasksUsingCacheEntries } from '../task.js';
import type { LeaderBatchWorld } from './batch.js';
import { LeaderRowCatchUp } from './catch-up.js';
import type { LastProposalKey } from './chain.js';
import { CommitNotifier } from './commit-notifier.js';
import { DuelingLeaderBackoff, yieldLongScriptToRivalLeader } from './duel.js';
import { ParkedLeaderTasks } from './held-tasks.js';
import { InheritedProposals } from './inherited-proposals.js';
import { KEY_TIMESTAMP_AHEAD_ERROR } from './key-reach.js';
import { KeysReadFromMajority } from './known-keys.js';
import { shouldLeaderVoteFirst } from './lagging-keys.js';
import type { LeaderScheduler } from './leader-world.js';
import { type OutstandingPrepare, PreparePhase } from './prepare-phase.js';
import { isMajorityWithSelf } from './round-time.js';
import { AcceptRound, failIfOutcomeUnknowable, type PrepareRound } from './rounds.js';
import { SenderStillWaitingCheck } from './sender-check.js';
import {
  abandonRoundOnSlowDisk,
  endTasksPastDeadline,
  LEADER_WAIT_FOR_VOTERS_MS,
  noteLeaderQueueProgress,
  VoterShortageTimer,
} from './waiting.js';

export type LeaderHost = LeaderBatchWorld & LeaderScheduler<Leader>;

/**
 * Leads one register, as a CASPaxos proposer (Rystsov 2018) for all its keys at once.
 * It is that of a shard (`ShardLeader`), or in a cluster without shards that of one slot (`SlotLeader`).
 *
 * The leader's *tenure* is a ballot that a majority has promised, including this node. Under the tenure, the
 * merge of a majority's records is a key's current state. Operations run here in sequence, and their writes
 * go to all replicas as one proposal. A replica that accepts it also promises the next ballot, so the next
 * round needs no prepare phase.
 */
export abstract class Leader extends LeaderTaskQueueingBase {
  /** Whether a call of `advance` is scheduled for the end of this event-loop turn. */
  isPlanned = false;
  /**
   * The number that identifies the current tenure (a ballot that a majority has promised), or 0 if this node
   * holds none. It is replaced whenever all keys must be read from a majority again.
   */
  tenure = 0;
  /** The ballot for the next prepare request or proposal. */
  protected ballot: Ballot = NO_BALLOT;
  /**
   * The ballot with which this node won the tenure, or is trying to win it. All rounds under the tenure have
   * this ballot or a higher one.
   */
  protected first: Ballot = NO_BALLOT;
  private lastProposed: Ballot = NO_BALLOT;
  protected membershipVersion = 0;
  protected readonly inherited = new InheritedProposals();
  protected readonly knownKeys: KeysReadFromMajority;
  private isRetired = false;
  readonly preparePhase: PreparePhase;
  readonly commitNotifier: CommitNotifier;
  protected readonly senders: SenderStillWaitingCheck;
  private readonly shortage = new VoterShortageTimer();
  round: AcceptRound | null = null;
  private readonly backoff = new ProposerBackoff();
  private readonly duel: DuelingLeaderBackoff;
  protected readonly heldTasks: ParkedLeaderTasks;
  protected readonly catchUp: LeaderRowCatchUp;
  /** The replicas that have promised since this node became leader, and have not gone down since. */
  protected readonly promised = new Set<number>();
  /** True if the last batch ended before all waiting steps had run. */
  protected hasMoreWork = false;

  constructor(
    /** The register's number: its first slot, which stands for it wherever a slot is asked for. */
    readonly register: number,
    protected readonly world: LeaderHost,
  ) {
    super();
    this.knownKeys = new KeysReadFromMajority(register, world);
    this.duel = new DuelingLeaderBackoff(register, world);
    this.heldTasks = new ParkedLeaderTasks(register, world, this.queue, {
      ballot: () => this.ballot,
      knows: this.knows,
      missed: (task) => this.missed(task),
      plan: () => world.plan(this),
    });
    this.catchUp = new LeaderRowCatchUp(register, world);
    this.senders = new SenderStillWaitingCheck(world, this.queue, () => world.plan(this));
    this.commitNotifier = new CommitNotifier(register, world);
    this.preparePhase = new PreparePhase(register, world, {
      takeId: () => world.takeId(this),
      ended: (ask) => this.askEnds(ask),
      needsMore: (ask) => this.needsMorePromises(ask),
      lost: (promised) => this.lose(promised),
      hopeless: (answers, needed) => this.backOff(tooFewVotersError(answers, needed)),
    });
  }

  /** Whether the leader has no queued operations and no work in progress. */
  get idle(): boolean {
    if (this.busy || this.commitNotifier.busy || this.wanted || this.inherited.any) return false;
    return this.queue.length === 0 && this.doubts.waiting === 0;
  }

  protected plan(): void {
    this.world.plan(this);
  }

  protected leave(state: LeaderState): void {
    if (this.state !== state) return;
    this.state = 'ready';
    if (this.round !== null) this.roundEnds(this.round);
    this.round = null;
    this.preparePhase.drop();
  }

  /** Returns the receiver of the promises with this id. A shard's leader has a second one, for reads. */
  questionOf(_id: number): OutstandingPrepare {
    return this.preparePhase;
  }

  get waiting(): number {
    return this.queue.length + (this.round?.tasks.length ?? 0) + this.doubts.waiting;
  }

  take(task: Task): void {
    this.queue.add(task);
  }

  /**
   * Starts the leader's next piece of work, unless it is still waiting for the previous one. Any replica may
   * lead, since ballots keep rivals apart. The pauses for a rival only let one of them finish.
   */
  advance(): void {
    const hasYielded =
      this.heldTasks.suspended !== null &&
      yieldLongScriptToRivalLeader(this.world, this.register, this.queue);
    // End the tenure after giving up a long script. If its sender cannot reach the coordinator, it sends the
    // script here again, and this node then needs a new ballot.
    if (hasYielded && !this.busy) this.endTenure();
    this.park();
    if (!this.senders.busy) this.leave('asking senders');
    if (this.busy || (this.queue.length === 0 && !this.wanted && !this.inherited.any)) return;
    const topology = this.world.topology();
    // This node is no longer a replica, so it must not count its own vote.
    if (topology.isReplica[this.register] === 0 || this.isRetired)
      return this.handOn(NO_LONGER_COORDINATOR_ERROR);
    if (this.backoff.untilMs > this.world.elapsedMs() || this.duel.yields) return;
    const needed = topology.majorityOf(this.register);
    const live = topology.liveReplicas(this.register);
    if (live < needed) return this.handOn(tooFewReachableError(live, needed));
    // This leader's tasks are waiting for a rival leader's long script. That counts as progress, so they must
    // not time out.
    if (this.world.scriptClaims.mustWait(this.register)) return this.world.progress.made();
    // If this node may not vote and the other replicas suffice, let one of them lead, because a new disk may
    // take hours to fill. Only right after a start is it worth waiting.
    const isNew = this.world.elapsedMs() - this.world.formedMs() < LEADER_WAIT_FOR_VOTERS_MS;
    if (live > needed && !isNew && !this.world.acceptor.mayVote(this.register))
      return this.handOn(LEADER_CANNOT_VOTE_ERROR);
    if (this.world.tenureVersion(this.register) !== this.membershipVersion) {
      // A replica came or went, so other nodes may have coordinated plain writes, which no ballot shows. The
      // promises still hold. A new tenure number makes the leader read every key from a majority again.
      this.membershipVersion = this.world.tenureVersion(this.register);
      if (this.tenure !== 0) this.tenure = this.world.takeTenure();
    }
    if (this.tenure === 0) return this.askFor(this.firstQuestion());
    // Resolve the proposals of earlier leaders first. A client may already have the reply to one, so no
    // operation may run on records that lack its writes.
    if (this.inherited.any) return this.resolve();
    this.wanted = false;
    this.senders.parkUnanswered();
    if (this.isUnsettled() || this.world.isPaused(this)) return;
    const unknown = this.heldTasks.suspended?.deliver(this.tenure);
    if (unknown?.length) return this.askFor(unknown);
    if (this.hasMoreWork) this.queue.takeTurns();
    this.runNext();
  }

  /** The keys that the prepare phase of a new ballot reads. */
  protected firstQuestion(): readonly RecordCacheEntry[] {
    return cacheEntriesOfTasks(this.queue.first());
  }

  /** Sets aside the tasks that must stay out of the rounds. */
  protected park(): void {
    this.heldTasks.park();
  }

  /**
   * Reads the entries from a majority. Without a tenure, this is the prepare phase of a new ballot. With one,
   * the present ballot is prepared again, because a promise reports only the records that were asked for.
   */
  protected askFor(entries: readonly RecordCacheEntry[]): void {
    if (this.isLoading(entries)) return;
    const { world, register } = this;
    if (this.tenure === 0) {
      // With a failing disk this node cannot vote. Preparing would only keep deposing other leaders.
      if (world.store.writeError !== null) return this.handOn(LEADER_DISK_FAILING_ERROR);
      const round = Math.max(this.ballot.round, world.acceptor.promised(register).round) + this.backoff.lead;
      // No other process has this ballot: `proposer` names the node and its synced count of starts.
      this.ballot = { round, proposer: world.proposer };
      this.first = this.ballot;
    }
    const isRead = this.knownKeys.isAnyUnheard(this.queue.first(), this.tenure);
    this.enter('preparing');
    this.preparePhase.start(this.ballot, entries, [...this.queue.waiting], isRead, this.first);
  }

  /**
   * Gives up the tenure and pauses briefly, because too few replicas voted or had intact records. Waiting
   * tasks fail with `reason` only after `LEADER_WAIT_FOR_VOTERS_MS`, except those that can run without the
   * register (`canFallBackToNonPaxosRequest`), which fail at once.
   */
  private backOff(reason: string): void {
    this.leave('preparing');
    const now = this.world.elapsedMs();
    this.failWaiting(reason, this.shortage.tasksToFail(this.queue.waiting, now));
    this.endTenure();
    this.backoff.wait(now);
  }

  /**
   * Takes the promises of a majority, which overlaps every majority that has chosen a proposal. The common
   * acceptor accepted before it promised, or it would have refused. So each chosen write is among the
   * reported proposals or in the records.
   */
  private askEnds(ask: PrepareRound): void {
    const { world } = this;
    assert(
      isMajorityWithSelf(world.topology(), this.register, ask.answers),
      'a tenure is promised by a majority',
    );
    this.leave('preparing');
    if (this.tenure === 0) {
      this.tenure = world.takeTenure();
      this.termBegins();
      this.backoff.won(world.elapsedMs());
      this.membershipVersion = world.tenureVersion(this.register);
      this.senders.reset();
    } else noteLeaderQueueProgress(world, ask.tasks[0]);
    for (const { proposals } of ask.answers.values())
      for (const proposal of proposals) this.inherit(proposal);
    for (const peer of ask.answers.keys()) this.promised.add(peer);
    const untold = new Set(this.knownKeys.take(ask, this.tenure));
    // Earlier leaders' proposals must be resolved first. If damaged records hide the outcome of one, no
    // operation can run.
    if (this.kept.some((entry) => untold.has(entry))) return this.backOff(DAMAGED_RECORD_ERROR);
    if (untold.size > 0)
      this.failWaiting(DAMAGED_RECORD_ERROR, tasksUsingCacheEntries(this.queue.waiting, untold));
    const asked = new Set(ask.entries);
    // The prepare request confirms only the tasks that had arrived before it was sent. A later task may have
    // to see a rival leader's write.
    for (const task of ask.tasks) {
      task.confirmed = task.entries.every((entry) => asked.has(entry));
      task.isFresh ||= task.confirmed;
    }
    if (!this.isLoading(ask.entries)) this.advance();
  }

  private inherit(proposal: Proposal): void {
    const { ballot } = proposal;
    // Skip this tenure's own earlier rounds. Each was chosen: none is under way here, and a round that ends
    // unchosen also ends the tenure.
    if (ballot.proposer === this.world.proposer && compareBallots(ballot, this.first) >= 0) return;
    this.inherited.add(proposal);
  }

  /**
   * Resolves inherited proposals, highest ballot first. If a majority's records do not decide one, it may
   * have been chosen, so it is proposed again before anything else. Once it is chosen, its records make
   * orphans of the lower ones that conflict with it. That is Paxos's rule that the highest ballot wins.
   */
  private resolve(): void {
    const { store } = this.world;
    const entries = this.inherited.inOrder().flatMap(({ keys }) => pinKeys(store, keys));
    this.keep(entries);
    // First drop the inherited proposals whose dots this node's records have seen. That needs no majority: a
    // dot gets into a record only if its proposal was chosen.
    if (this.inherited.dropCovered(entries)) {
      this.keep([]);
      return this.advance();
    }
    // Telling whether a proposal can still be chosen needs the records of a majority, because this node may
    // have missed the write that rules it out.
    const unknown = [...new Set(entries)].filter((entry) => !this.isKnown(entry));
    if (unknown.length > 0) return this.askFor(unknown);
    const adopted = this.inherited.takeNext(entries, this.world);
    this.keep([]);
    // Propose them one at a time: a replica that has seen one dot of a proposal treats all of it as chosen.
    if (adopted.length > 0) this.propose(adopted, []);
    else this.advance();
  }

  /**
   * Runs the next queued operations, or fetches the records that they need. Called only when the leader holds
   * a tenure and is not busy.
   */
  protected abstract runNext(): void;

  /** Whether the key is already marked as current under this tenure. Unlike `knows`, this marks none. */
  private readonly isKnown = (entry: RecordCacheEntry): boolean =>
    asReplicaCacheEntry(entry).tenure === this.tenure && entry.record !== undefined;

  /**
   * Whether the entry holds the key's latest record, as all do once the leader has caught up. A rival may
   * have written the key since. But then a majority refuses this ballot, and the round or confirmation that
   * precedes a reply fails. Under a read lease no rival gets that far.
   */
  protected readonly knows = (entry: RecordCacheEntry): boolean => {
    if (entry.record === undefined || this.tenure === 0) return false;
    if (asReplicaCacheEntry(entry).tenure === this.tenure) return true;
    if (this.catchUp.isDone(this.tenure)) this.knownKeys.learn(entry, this.tenure);
    return asReplicaCacheEntry(entry).tenure === this.tenure;
  };

  /** Lets this node go on from the chain key, if it knows that key. If it cannot, the tasks go elsewhere. */
  protected cannotFollow(chain: LastProposalKey): boolean {
    if (!chain.entries.every(this.knows) || chain.follow(this.world)) return false;
    this.handOn(`NOQUORUM ${KEY_TIMESTAMP_AHEAD_ERROR}`);
    return true;
  }

  /** Called when a script has needed a key that must first be read from a majority. */
  protected abstract missed(task: Task): void;

  protected needsMorePromises(_ask: PrepareRound): boolean {
    return false;
  }

  /** Called when this node has won the lead. */
  protected termBegins(): void {
    this.knownKeys.begin();
  }

  /** Forgets what holds only under the tenure. */
  protected endTenure(): void {
    this.tenure = 0;
    this.promised.clear();
    // Forget the inherited proposals. Acceptors report them again under the next tenure if they are still
    // undecided. A copy kept here could outlive the tombstone that shows its outcome, and proposing it then
    // would bring a deleted key back.
    this.inherited.clear();
    this.heldTasks.suspended?.spoil();
  }

  /** Called when a round is won or lost, before its tasks are answered or put in doubt. */
  protected roundEnds(_round: AcceptRound): void {}

  /**
   * Whether this node's own acceptor has open proposals in the register, which must end before anything else
   * runs. Starts to resolve them.
   */
  private isUnsettled(): boolean {
    const { held } = this.world.acceptor;
    if (!held.of(this.register).some(isProposalUndecided)) return false;
    held.recheck(this.register, this.queue.length > 0);
    const left = held.of(this.register).filter(isProposalUndecided);
    for (const { proposal, chosen } of left) if (!chosen) this.inherit(proposal);
    if (this.inherited.any) this.resolve();
    // A chosen proposal stays open while its records are being reloaded. It ends without the leader's help.
    return left.length > 0;
  }

  /**
   * Starts a round. This node's acceptor gets the proposal before any other. So it holds whatever may be
   * chosen, and can report the outcome after a lost round (`resolved`).
   */
  protected propose(keys: Proposal['keys'], tasks: Task[]): void {
    const { world } = this;
    assert(this.tenure !== 0, 'a leader proposes only under a tenure');
    assert(compareBallots(this.ballot, this.lastProposed) > 0, 'a ballot carries only one proposal');
    assert(tasks.length === 0 || !this.inherited.any, 'inherited proposals are resolved before new ones');
    this.lastProposed = this.ballot;
    const proposal = { slot: this.register, ballot: this.ballot, keys };
    const round = new AcceptRound(world, world.takeId(this), proposal, tasks);
    this.enter('proposing');
    this.round = round;
    this.wanted = false;
    // Queued tasks need a new confirmation of the tenure, because theirs may be stale after this round.
    for (const task of this.queue.waiting) task.confirmed = false;
    // If this node's acceptor refuses synchronously, nothing has been sent yet, so the proposal certainly has
    // no effect. A later refusal is only one vote among others.
    let refused: AcceptorVote | null = null;
    let isNow = true;
    const bytes = world.encode(proposal);
    if (bytes === undefined) return this.refusedHere(round, ABSTENTION);
    round.bytes = bytes.length;
    const isVoteFirst = this.commitNotifier.hasStraggler && shouldLeaderVoteFirst(world, proposal);
    world.acceptor.accept(proposal, bytes, (vote) => {
      if (isVoteFirst && vote.vote === 'yes' && this.round === round) round.send(bytes, true);
      if (isNow && vote.vote !== 'yes') refused = vote;
      else this.voted(round, world.topology().self, vote);
    });
    isNow = false;
    // The acceptor may have decided the proposal at once, which has ended the round.
    if (this.round !== round) return;
    if (refused !== null) return this.refusedHere(round, refused);
    if (!isVoteFirst) round.send(bytes, false);
    this.roundMayEnd(round);
  }

  /**
   * Handles a proposal that this node's own acceptor refused. It was never sent, so its tasks can safely run
   * again.
   */
  private refusedHere(round: AcceptRound, { vote, promised }: AcceptorVote): void {
    this.world.over(round.id);
    this.leave('proposing');
    this.queue.putFirst(markTasksDecided(round.tasks));
    if (vote === 'no') return this.lose(promised);
    this.backOff(LEADER_CANNOT_VOTE_ERROR);
  }

  /** Handles an acceptor's vote on the proposal with this id. */
  roundAnswered(peer: number, id: number, vote: AcceptorVote): void {
    if (this.round?.id === id) this.voted(this.round, peer, vote);
    else this.commitNotifier.answered(peer, id, vote);
  }

  private voted(round: AcceptRound, peer: number, { vote, promised }: AcceptorVote): void {
    if (this.round !== round) return;
    // A replica has promised a rival leader, so give up the round. The others might still choose the
    // proposal, but giving up is safe, because the round's tasks wait for its outcome.
    if (vote === 'no') return this.lose(promised);
    if (round.count(peer, vote)) this.roundMayEnd(round);
  }

  /**
   * A majority counts only while its votes are fresh. A voter that has lost its disk recovers from the others
   * once old rounds are over. If its vote counted after that, only a minority might hold a chosen proposal.
   */
  private roundMayEnd(round: AcceptRound): void {
    if (this.round !== round) return;
    if (round.time.hasMajority) {
      if (round.time.areVotesFresh(() => this.roundMayEnd(round))) this.chosen(round);
      return;
    }
    if (!round.time.isHopeless) return;
    failIfOutcomeUnknowable(round, this.world);
    this.lose(NO_BALLOT);
  }

  private chosen(round: AcceptRound): void {
    const { world } = this;
    assert(
      isMajorityWithSelf(world.topology(), this.register, round.yes),
      'a proposal is chosen by a majority',
    );
    this.leave('proposing');
    // Each yes has also promised the next ballot, so the tenure goes on without a prepare phase.
    this.ballot = nextPrePromisedBallot(round.proposal.ballot);
    noteLeaderQueueProgress(world, round.tasks[0] ?? this.queue.waiting[0]);
    const isTold = this.commitNotifier.chosen(round);
    world.acceptor.held.chosen(round.proposal, !isTold);
    // The replies need not wait for data rows: a majority has synced the proposal, and keeps it until then.
    for (const task of markTasksDecided(round.tasks)) world.end(task, null);
    this.queue.recall();
    world.plan(this);
  }

  /**
   * Gives up the tenure, for example because another node leads or the round cannot finish. `promised` is the
   * rival's ballot, or `NO_BALLOT` if none is known. The outcome of the current round, if any, is then in
   * doubt. Any later leader may adopt its proposal. Until that is decided, running its tasks again could
   * apply them twice, and "not applied" could be a lie.
   */
  protected lose(promised: Ballot): void {
    const { world, round } = this;
    this.leave('preparing');
    if (round !== null) world.over(round.id);
    this.leave('proposing');
    this.endTenure();
    this.keep([]);
    if (round !== null) {
      world.missedBy(world.topology().replicas(this.register));
      this.doubts.add(round);
      // Lead again even with an empty queue, to learn the outcome.
      this.wanted = true;
    }
    // Remember the rival's round number, so that the next prepare request (`askFor`) begins above it. Nothing
    // is sent under this ballot itself.
    if (promised.round > this.ballot.round) this.ballot = { ...this.ballot, round: promised.round };
    if (promised !== NO_BALLOT) this.duel.beaten();
    this.backoff.lost(world.elapsedMs(), world.random.next());
    world.plan(this);
  }

  /**
   * Ends the tenure because the register's replicas have changed. If this node is no longer one of them,
   * waiting tasks move elsewhere at the end of the turn.
   */
  replicasChanged(): void {
    this.commitNotifier.replicasChanged();
    this.lose(NO_BALLOT);
  }

  /** Stops this leader for good, because the number of shards has changed. */
  retire(): void {
    this.replicasChanged();
    this.handOn(NO_LONGER_COORDINATOR_ERROR);
    this.isRetired = true;
  }

  /**
   * Called when a proposal that this node holds turns out to be chosen, or to be an orphan, which can never
   * be chosen. An orphan's tasks can therefore run again.
   */
  resolved(proposal: Proposal, chosen: boolean): void {
    // The proposal of the running round was decided before its votes came in, normally by a rival leader. End
    // the round. Its tasks are put in doubt, and settled below.
    if (this.round !== null && sameProposal(this.round.proposal, proposal)) this.lose(NO_BALLOT);
    this.duel.end();
    const tasks = markTasksDecided(this.doubts.takeOut(() => true, proposal));
    if (tasks.length === 0) return;
    if (chosen) for (const task of tasks) this.world.end(task, null);
    else this.queue.putFirst(tasks);
    this.world.plan(this);
  }

  peerDown(peer: number): void {
    // Stop counting the promise of a peer that went down: it may return with an empty disk. It promises again
    // only after it has recovered its rows.
    this.promised.delete(peer);
    this.duel.end();
    this.preparePhase.peerDown(peer);
    this.commitNotifier.peerDown(peer);
    if (this.round?.time.peerDown(peer)) this.roundMayEnd(this.round);
  }

  /**
   * Called several times a second. Ends tasks that have timed out, and resends messages that may have been
   * lost.
   */
  tick(now: number): void {
    endTasksPastDeadline(this.world, this.queue, this.round, this.doubts);
    this.senders.tick();
    this.commitNotifier.tick(now);
    const { round } = this;
    if (round?.time.isOwnDiskLate()) abandonRoundOnSlowDisk(this.world, round);
    if (round === null) this.preparePhase.tick(now);
    else if (round.time.isOver) this.lose(NO_BALLOT);
    else round.resend(now);
    this.advance();
  }
}
