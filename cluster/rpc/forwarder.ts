import { NOBODY, type Topology } from '../ring/index.js';
import { Effect, Failure } from './failure.js';
import {
  LEADERLESS,
  NO_REPLICA,
  NOBODYS,
  NOT_TAKEN,
  OF_CALL,
  OVERTAKEN,
  TOO_OLD,
} from './forward-failures.js';
import type { ForwardedRequest } from './forwarded-request.js';
import type { Lanes } from './lanes.js';
import type { CallDone, CallFailure } from './peer-calls.js';
import { MAX_WAIT_MS, type Progress } from './progress.js';
import {
  type Bounce,
  DECLINED,
  hasSlotSteps,
  IN_DOUBT,
  isBounce,
  lacksWriters,
  NOT_JOINT,
  OUT_OF_TURN,
  type StepId,
  type StepWindow,
  StepWindows,
} from './steps.js';
import { type PeerId, SELF } from './transport.js';
import type { UnreadTime } from './unread-time.js';

/** The most waiters that `hold` takes. The requests of this node's clients are bounded by `max-requests`. */
const MAX_WAITING = 4096;

/**
 * A step may be what killed its leader if it has more bytes than `LARGE_STEP`, or if the leader was busy within
 * `LAST_SIGN_MS` of its loss. After `MAX_SUSPECT_LOSSES` such leaders it is not sent again: it would kill every node.
 */
const LARGE_STEP = 8 << 20;
const LAST_SIGN_MS = 2000;
const MAX_SUSPECT_LOSSES = 2;

/** Where no replica can lead they are asked again so soon, ms, */
const LEADER_AGAIN_MS = 100;
/** and for so long: one may have started only now. */
const LEADERLESS_MS = 500;

/** In the place of the answer to a step that has run on this node, and has finished by itself. */
const TOLD = '=';

/** Waits until somebody comes or goes. */
export interface TopologyWaiter {
  /** Those of one slot are tried again in their order; null: in whichever order. */
  readonly slot: number | null;
  /** By `Clock.elapsed`. */
  readonly deadline: number;
  /** It waits beyond its deadline while the cluster makes progress. */
  readonly isPatient?: boolean;
  again(): void;
  giveUp(): void;
}

/**
 * Takes requests to the coordinators of their slots, and to the next one when that one dies, as long as their time lasts.
 *
 * Promises: what may have been applied is tried again only if that is as good as once, or it is a step; what a request is told never denies an
 * earlier try; requests of one slot are never put out of order by waiting, and writes of one connection not by being tried again.
 */
export class Forwarder {
  readonly counters = { sent: 0, retried: 0, held: 0 };
  /** Requests that were sent to another node, and are not answered. */
  underWay = 0;
  /** Requests that wait here for a coordinator. */
  waitingRequests = 0;
  private isPaused = false;
  private waiting: TopologyWaiter[] = [];
  private readonly waitingOfSlot = new Map<number, number>();
  private epoch = 0;
  private readonly windows: StepWindows;
  private changedMs = 0;
  /** When to try again for a replica that can lead, or for room in a queue. No membership event announces these. */
  private retryAt = Number.POSITIVE_INFINITY;

  constructor(
    private readonly topology: () => Topology,
    private readonly send: (
      peer: PeerId,
      budgetMs: number,
      payload: string,
      done: CallDone,
      isRead: boolean,
      step?: StepId,
    ) => void,
    private readonly elapsedMs: () => number,
    /** ms */
    private readonly requestTimeout: () => number,
    private readonly progress: Pick<Progress, 'cutoff' | 'timeLeft' | 'isBusy'>,
    private readonly unread: Pick<UnreadTime, 'ofClient'>,
    /** Is told of each request, wherever it runs. */
    private readonly traffic: { count(slot: number): void },
    /** Uniform in [0, 1). */
    chance: () => number = () => 0,
  ) {
    this.windows = new StepWindows(chance);
  }

  /** Whether this node may run a request of the slot without asking anybody. If so, the caller runs it; if not, it goes to `start`. */
  runsHere(slot: number): boolean {
    if (this.topology().firstLive[slot] !== SELF || this.holds(slot)) return false;
    this.traffic.count(slot);
    return true;
  }

  /** All requests wait, in their order, until `resume`: for a moment, so as many as clients may have under way. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.tryAgain();
  }

  /** `lanes`: those of its connection, if it is a plain write or a step that others may follow before it is answered. */
  start(request: ForwardedRequest, lanes?: Lanes): void {
    this.traffic.count(request.slot);
    const now = this.elapsedMs();
    request.startedMs = now;
    request.deadline = now + this.requestTimeout();
    if (request.serial && request.repeatable !== 'reads') {
      // Its time counts from when it was sent: a client that has heard nothing asks the register afterwards what came of it, and the answer is to hold for good.
      request.deadline -= this.unread.ofClient(now);
      if (request.deadline <= now) return request.failed(TOO_OLD);
    }
    if (lanes !== undefined) request.traveller = lanes.enter(request.slot);
    if (request.traveller !== null && request.repeatable !== 'reads') request.traveller.lane.hasWrites = true;
    if (this.holds(request.slot)) this.wait(request, OF_CALL['not-sent']);
    else this.attempt(request);
  }

  /** Somebody came or went, or can be talked to again: what waited for that is tried again, in order. */
  changed(): void {
    this.epoch = this.topology().membershipVersion;
    this.changedMs = this.elapsedMs();
    this.tryAgain();
  }

  private tryAgain(): void {
    this.retryAt = Number.POSITIVE_INFINITY;
    const { waiting } = this;
    this.waiting = [];
    this.waitingOfSlot.clear();
    for (const waiter of waiting) {
      // One of the same slot that came before it waits again.
      if (this.holds(waiter.slot)) this.keep(waiter);
      else waiter.again();
    }
  }

  /** To be called some times a second. */
  tick(now: number): void {
    this.expire(now);
    if (this.topology().membershipVersion !== this.epoch) this.changed();
    else if (now >= this.retryAt) this.tryAgain();
  }

  /** False: too many wait already. */
  hold(waiter: TopologyWaiter): boolean {
    if (this.waiting.length - this.waitingRequests >= MAX_WAITING && !this.isPaused) return false;
    this.keep(waiter);
    return true;
  }

  private keep(waiter: TopologyWaiter): void {
    this.counters.held++;
    this.waiting.push(waiter);
    this.count(waiter, 1);
  }

  private expire(now: number): void {
    const cutoff = this.progress.cutoff();
    const isLate = ({ deadline, isPatient }: TopologyWaiter): boolean =>
      deadline <= (isPatient ? cutoff : now);
    const late = this.waiting.filter(isLate);
    if (late.length === 0) return;
    this.waiting = this.waiting.filter((waiter) => !isLate(waiter));
    for (const waiter of late) {
      this.count(waiter, -1);
      waiter.giveUp();
    }
  }

  private count({ slot }: TopologyWaiter, change: 1 | -1): void {
    if (slot !== null) this.waitingOfSlot.set(slot, (this.waitingOfSlot.get(slot) ?? 0) + change);
  }

  get holdsAny(): boolean {
    return this.isPaused || this.waiting.length > 0;
  }

  /** Whether a request of the slot would have to wait. */
  holds(slot: number | null): boolean {
    if (slot === null) return false;
    return this.isPaused || (this.waiting.length > 0 && (this.waitingOfSlot.get(slot) ?? 0) > 0);
  }

  private ownerOf({ slot, serial, passedBy }: ForwardedRequest): number {
    const topology = this.topology();
    return serial ? topology.firstLiveReplica(slot, passedBy) : topology.firstLive[slot];
  }

  private attempt(request: ForwardedRequest): void {
    if (request.fallsApart(this.topology())) return;
    const owner = this.ownerOf(request);
    if (request.isStep && this.needsJournal(request, owner)) return this.attemptStep(request, owner);
    const { traveller } = request;
    if (traveller?.lane.isOvertaken(traveller, request.doubtful)) return this.fail(request, OVERTAKEN);
    if (traveller?.lane.admits(traveller, owner) === false) return this.waitInLane(request);
    if (owner === SELF) this.runPlainly(request);
    else if (owner === NOBODY) this.waitForSomebody(request);
    else this.sendTo(owner, request);
    traveller?.lane.move();
  }

  private waitInLane(request: ForwardedRequest): void {
    request.traveller!.goOn = () => this.again(request, OF_CALL['not-sent']);
  }

  private runPlainly(request: ForwardedRequest): void {
    request.traveller?.lane.leave(request.traveller, 'done');
    request.traveller = null;
    request.runHere((bounce = DECLINED) => this.declined(request, SELF, bounce));
  }

  /** A lone request that this node leads needs none: the node finds out by itself what became of its round, as long as it stays a replica. */
  private needsJournal(
    { isOfSlot, traveller, window, awaitsOutcome }: ForwardedRequest,
    owner: PeerId,
  ): boolean {
    if (!isOfSlot || traveller !== null || window !== null || owner !== SELF || awaitsOutcome) return true;
    return this.topology().ring.phase !== 'stable';
  }

  /** A step stays in its lane also while it runs on this node: it may come back, as from any other. */
  private attemptStep(request: ForwardedRequest, owner: PeerId): void {
    const { traveller } = request;
    const hasSteps = this.hasSteps(request);
    // The cluster has no journals any more. Without one it goes alone, and only if that is its first try.
    if (!hasSteps && request.doubtful) return this.fail(request, NOBODYS);
    if (request.doubtful && !this.mayRetry(request)) return this.fail(request, OF_CALL.timeout);
    const window = hasSteps ? this.windowOf(request) : null;
    // No journal keeps the order of reads that do without the register.
    const goesAlone = window === null || (request.repeatable === 'reads' && lacksWriters(this.topology()));
    if (traveller?.lane.admits(traveller, owner, goesAlone ? -1 - traveller.place : window.journal) === false)
      return this.waitInLane(request);
    if (window === null) {
      request.isStep = false;
      return this.attempt(request);
    }
    if (owner === NOBODY) this.waitForSomebody(request);
    else this.sendTo(owner, request, this.idOf(request, window));
    traveller?.lane.move();
  }

  private windowOf({ window, isOfSlot, slot }: ForwardedRequest): StepWindow {
    return window ?? this.windows.open(isOfSlot ? slot : null, this.elapsedMs());
  }

  private idOf(request: ForwardedRequest, window: StepWindow): StepId {
    if (request.window === null) {
      request.window = window;
      request.number = window.take();
    }
    const { traveller, number, doubtful, isOfSlot } = request;
    const after = traveller?.lane.lastStep ?? 0;
    if (traveller !== null) traveller.step = number;
    const { journal, floor } = window;
    const isLone = isOfSlot && traveller === null;
    // A read that was lost before a write of its connection may have its answer in the journal.
    const isRetry =
      doubtful || (request.wasLost && traveller?.lane.hasWrites === true && lacksWriters(this.topology()));
    return { journal, number, after, floor, isRetry, isOfSlot, isLone };
  }

  private sendTo(owner: PeerId, request: ForwardedRequest, id?: StepId): void {
    const { traveller } = request;
    const payload = owner === SELF ? '' : request.payload();
    if (payload === undefined) return this.fail(request, OF_CALL['too-long']);
    const isLarge = payload.length > LARGE_STEP;
    this.underWay++;
    traveller?.lane.sent(owner, id?.journal);
    const done: CallDone = (answer, failure) => {
      this.underWay--;
      traveller?.lane.returned(answer !== null && !isBounce(answer));
      const isLost = failure === 'connection-lost' && !request.awaitsOutcome;
      if (isLost && (isLarge || this.progress.isBusy(owner, LAST_SIGN_MS))) request.suspectLosses++;
      if (answer === null) this.failed(request, owner, failure!, id !== undefined);
      else if (isBounce(answer)) this.declined(request, owner, answer);
      else {
        request.window?.end(request.number);
        if (id !== undefined && traveller !== null) traveller.lane.answeredMs = this.elapsedMs();
        // First: the answer may hold the lane.
        if (answer !== TOLD) request.answered(answer);
        traveller?.lane.leave(traveller, 'done');
      }
      traveller?.lane.move();
    };
    if (owner === SELF) {
      const step = {
        id: id!,
        replay: (answer: string) => done(answer, null),
        finished: () => done(TOLD, null),
      };
      return request.runHere((bounce = DECLINED) => done(bounce, null), step);
    }
    this.counters.sent++;
    const budget = this.progress.timeLeft(request.deadline);
    this.send(owner, budget, payload, done, request.repeatable === 'reads' || id !== undefined, id);
  }

  /** A failover may be under way; later on it is no use to keep everybody waiting. */
  private waitForSomebody(request: ForwardedRequest): void {
    const now = this.elapsedMs();
    if (request.passedBy !== undefined) return this.waitForLeader(request, now);
    if (now - this.changedMs < this.requestTimeout()) this.wait(request, NO_REPLICA);
    else this.fail(request, NO_REPLICA);
  }

  /** All replicas that are there have handed it on. */
  private waitForLeader(request: ForwardedRequest, now: number): void {
    const topology = this.topology();
    const [live, needed] = [topology.liveReplicas(request.slot), topology.majorityOf(request.slot)];
    if (live < needed)
      return this.fail(
        request,
        Failure.of(`NOQUORUM ${live} of ${needed} needed home replicas are reachable`, Effect.NotApplied),
      );
    request.leaderlessMs ||= now;
    if (now - request.leaderlessMs >= LEADERLESS_MS) this.fail(request, LEADERLESS);
    else this.askAllAgain(request);
  }

  private askAllAgain(request: ForwardedRequest): void {
    request.passedBy = undefined;
    this.retryAt = Math.min(this.retryAt, this.elapsedMs() + LEADER_AGAIN_MS);
    // Of no slot: plain requests need no leader, and go past it.
    this.wait(request, LEADERLESS, null);
  }

  /**
   * The node we take for the coordinator does not see it so, and has waited a while for news (`Node.takeForwarded`). One of us knows more
   * by now, or soon: a node that has just started takes all those for dead whom it has not met yet. Or it is a replica that cannot lead the register: its disk
   * is full, or it reaches too few of the others.
   */
  private declined(request: ForwardedRequest, owner: PeerId, bounce: Bounce): void {
    const isRefused = bounce === DECLINED && request.isJointWrite && !request.doubtful;
    if (isRefused || bounce === NOT_JOINT) return this.fail(request, NOT_TAKEN);
    if (bounce === IN_DOUBT) request.lose();
    if (request.serial && bounce !== OUT_OF_TURN) request.passedBy = new Set(request.passedBy).add(owner);
    if (!this.isLate(request)) this.counters.retried++;
    this.again(request, bounce === IN_DOUBT ? OF_CALL.timeout : NOBODYS);
  }

  private isLate(request: ForwardedRequest): boolean {
    const lane = request.traveller?.lane;
    if (lane !== undefined)
      request.deadline = Math.max(request.deadline, lane.answeredMs + this.requestTimeout());
    return request.deadline <= this.progress.cutoff();
  }

  /** Whether a step in doubt may be sent again. After `MAX_WAIT_MS` its journal could expire before the next try runs. */
  private mayRetry({ startedMs, client }: ForwardedRequest): boolean {
    return this.elapsedMs() - startedMs < MAX_WAIT_MS && client?.hasLeft !== true;
  }

  /** `failure` is what it is told if its time runs out. */
  private again(request: ForwardedRequest, failure: Failure): void {
    if (this.isLate(request)) this.fail(request, failure);
    else if (this.holds(request.slot)) this.wait(request, failure);
    else this.attempt(request);
  }

  private failed(request: ForwardedRequest, owner: PeerId, failure: CallFailure, isStep: boolean): void {
    if (failure === 'crowded') {
      this.retryAt = 0;
      return this.wait(request, OF_CALL[failure]);
    }
    const mayResend = isStep && request.suspectLosses < MAX_SUSPECT_LOSSES;
    if (mayResend && (failure === 'connection-lost' || failure === 'slow' || failure === 'timeout')) {
      request.lose();
      // Most of its time has gone into noticing that the leader is silent.
      if (!request.hasLostLeader && failure !== 'timeout')
        request.deadline = this.elapsedMs() + this.requestTimeout();
      request.hasLostLeader = true;
    } else if (!isStep && failure === 'connection-lost' && request.repeatable !== 'no') {
      if (request.repeatable === 'yes') request.doubtful = true;
    } else if (failure !== 'not-sent' && failure !== 'slow') return this.fail(request, OF_CALL[failure]);
    if (this.isLate(request)) return this.fail(request, OF_CALL[failure]);
    this.counters.retried++;
    const isOver = failure === 'slow' || failure === 'timeout' || this.ownerOf(request) !== owner;
    if (isOver && !this.holds(request.slot)) this.attempt(request);
    // Nobody is sure yet that it is dead.
    else this.wait(request, OF_CALL[failure]);
  }

  private wait(request: ForwardedRequest, failure: Failure, slot: number | null = request.slot): void {
    this.waitingRequests++;
    this.keep({
      slot,
      deadline: request.deadline,
      isPatient: failure !== NO_REPLICA,
      again: () => {
        this.waitingRequests--;
        this.attempt(request);
      },
      giveUp: () => {
        this.waitingRequests--;
        this.fail(request, failure);
      },
    });
  }

  private hasSteps({ isOfSlot, slot }: ForwardedRequest): boolean {
    return isOfSlot ? hasSlotSteps(this.topology(), slot) : this.topology().hasSteps;
  }

  private fail(request: ForwardedRequest, failure: Failure): void {
    const { awaitsOutcome, doubtful, isStep } = request;
    if (awaitsOutcome && doubtful && isStep && this.hasSteps(request) && this.mayRetry(request)) {
      request.deadline = this.elapsedMs() + this.requestTimeout();
      return this.askAllAgain(request);
    }
    const { traveller } = request;
    request.window?.end(request.number);
    const told = request.doubtful ? failure.doubted() : failure;
    traveller?.lane.leave(traveller, told.isNotApplied ? 'not applied' : 'in doubt');
    request.failed(told);
    traveller?.lane.move();
  }
}
