import type { TimerHandle } from '../environment.js';
import type { NodeContext } from '../node-part.js';
import type { Calls, Forwarder, PeerId } from '../rpc/index.js';

/** Its questions, frozen among those of `keyspace-questions.ts`. */
export const HANDOVER_QUERY = 11;

/** So long each of the first two steps may take, ms; */
const STEP_MS = 100;
/** or so many round trips, since a write that is under way takes up to three; */
const STEP_ROUND_TRIPS = 5;
/** but no more than this share of `request-timeout`, within which held writes have yet to run. */
const STEP_SHARE = 0.2;
/** A node holds its clients' writes for the time of so many steps at most: whoever has asked for it may be gone. */
const HOLD_STEPS = 3;
/** So often a node looks whether its writes have ended, ms. */
const LOOK_MS = 1;

const TAKEN = 'most writes come in at this node: it coordinates all slots that it is a replica of';
const GIVEN_BACK = 'this node is not preferred any more: it coordinates its own share of the slots';

export const YES = 'yes';
export const NO = 'no';

export interface HandoverNode {
  readonly calls: Pick<Calls, 'query'>;
  readonly forwarder: Pick<Forwarder, 'pause' | 'resume' | 'underWay'>;
  readonly coordinator: { readonly writing: number };
  /** Tells all others whether this node is preferred, ahead of whatever it sends them next. */
  announcePreferred(is: boolean): void;
}

/**
 * Makes this node the preferred coordinator of the slots that it is a replica of, or ends that. README.md has the reasoning.
 *
 * Promises: a node goes by its own preference only while all others do, so no two are sure of their copies of one key; and unless a
 * node stands still in the middle, no write is under way anywhere while the coordinators change.
 */
export class Handover {
  readonly counters = { done: 0, abandoned: 0 };
  /** What the others have been told. */
  isAnnounced = false;
  /** A handover has put this node first in the line of succession, and it still is. */
  private hasWonLead = false;
  private isUnderWay = false;
  private stepMs = STEP_MS;
  /** For whom this node holds its clients' writes, and what ends that. */
  private readonly holds = new Map<PeerId, TimerHandle>();

  constructor(
    private readonly context: NodeContext,
    private readonly node: HandoverNode,
    /** ms */
    private readonly requestTimeout: () => number,
  ) {}

  /** This node coordinates because most writes came in here. */
  get isPreferred(): boolean {
    return this.isAnnounced || this.hasWonLead;
  }

  /** This node's, or another's. */
  get isBusy(): boolean {
    return this.isUnderWay || this.holds.size > 0;
  }

  /** All members are up and well, and no slot moves. */
  get mayTake(): boolean {
    const { ring, peers, alive, anySlow, anyFilling } = this.context.topology();
    if (ring.phase !== 'stable' || anySlow || anyFilling || this.context.store.writeError !== null)
      return false;
    return peers.every((peer) => alive[peer] === 1);
  }

  /**
   * A node whose disk takes nothing would fail the writes of all its slots. And one that the others do without would, when it is back, take
   * all of them once more, with no handover.
   */
  tick(): void {
    const { slow, self, alive, peers, unsharded, line } = this.context.topology();
    const isFirst = unsharded && line[0] === self;
    this.hasWonLead &&= isFirst;
    if (!this.isAnnounced) return;
    if (isFirst && !this.isUnderWay) return this.leadByLine();
    const isDoneWithout = slow[self] === 1 || peers.every((peer) => alive[peer] === 0);
    if (isDoneWithout || this.context.store.writeError !== null) this.resign();
  }

  /** The line keeps the lead here. The preference ends, because it would block the next handover. */
  private leadByLine(): void {
    const topology = this.context.topology();
    topology.setPreferred(topology.self, false);
    this.announce(false);
    this.hasWonLead = true;
  }

  /** `done` says whether it is so. `roundTripMs`: to the farthest member. */
  begin(isPreferred: boolean, done: (isDone: boolean) => void, roundTripMs = 0): void {
    if (this.isUnderWay || (isPreferred && !this.mayTake)) return done(false);
    this.stepMs = Math.min(
      Math.max(STEP_MS, STEP_ROUND_TRIPS * roundTripMs),
      STEP_SHARE * this.requestTimeout(),
    );
    const { topology, log } = this.context;
    const end = (isDone: boolean): void => {
      this.isUnderWay = false;
      this.askAll('resume', () => {});
      this.counters[isDone ? 'done' : 'abandoned']++;
      if (isDone && isPreferred) log.info({ preferred: true }, TAKEN);
      done(isDone);
    };
    this.isUnderWay = true;
    this.askAll(`hold ${HOLD_STEPS * this.stepMs}`, (allHold) => {
      if (!allHold || (isPreferred && !this.mayTake)) return end(false);
      if (!isPreferred) {
        this.resign();
        return this.askAll('confirm no', () => end(true));
      }
      this.announce(true);
      this.askAll('confirm yes', (allKnow) => {
        const isTaken = allKnow && this.isAnnounced && this.mayTake;
        if (isTaken) topology().setPreferred(topology().self, true);
        else this.resign();
        end(isTaken);
      });
    });
  }

  /** At once. This node first, then the others. */
  resign(): void {
    const topology = this.context.topology();
    if (topology.setPreferred(topology.self, false)) this.context.log.info({ preferred: false }, GIVEN_BACK);
    this.announce(false);
  }

  /** A step of the member's handover, which may be this node's own. */
  answer(member: PeerId, step: string, reply: (answer: string) => void): void {
    const topology = this.context.topology();
    if (step.startsWith('hold ')) return this.hold(member, reply, Number(step.slice(5)));
    if (step === 'resume') this.release(member);
    const isKnown = member === topology.self ? this.isAnnounced : topology.preferred[member] === 1;
    reply(step === `confirm ${isKnown ? YES : NO}` ? YES : NO);
  }

  private announce(is: boolean): void {
    this.isAnnounced = is;
    this.node.announcePreferred(is);
  }

  private hold(member: PeerId, reply: (answer: string) => void, atMostMs: number): void {
    const { clock } = this.context;
    const { forwarder, coordinator } = this.node;
    const timer = clock.setTimer(atMostMs, () => this.release(member));
    if (this.holds.has(member)) clock.clearTimer(this.holds.get(member));
    this.holds.set(member, timer);
    forwarder.pause();
    const look = (): void => {
      if (this.holds.get(member) !== timer) reply(NO);
      else if (forwarder.underWay === 0 && coordinator.writing === 0) reply(YES);
      else clock.setTimer(LOOK_MS, look);
    };
    look();
  }

  private release(member: PeerId): void {
    if (!this.holds.has(member)) return;
    this.context.clock.clearTimer(this.holds.get(member));
    this.holds.delete(member);
    if (this.holds.size === 0) this.node.forwarder.resume();
  }

  /** All live members, this node last. `done` comes once: whether all that are well have said yes in time. */
  private askAll(step: string, done: (allAgree: boolean) => void): void {
    const { clock, topology } = this.context;
    const { peers, alive, slow, self } = topology();
    const asked = peers.filter((peer) => alive[peer] === 1);
    const deadline = clock.elapsed() + this.stepMs;
    const awaited = new Set(asked.filter((peer) => slow[peer] === 0));
    // Those of the peers, this node's own, and one for the end of the asking: the next step must not overtake this one.
    let missing = awaited.size + 2;
    let allAgree = true;
    const timer = clock.setTimer(this.stepMs, () => {
      missing = 0;
      done(false);
    });
    const answered = (answer: string | null): void => {
      allAgree &&= answer === YES;
      if (--missing !== 0) return;
      clock.clearTimer(timer);
      done(allAgree && clock.elapsed() <= deadline);
    };
    for (const peer of asked)
      this.node.calls.query(peer, HANDOVER_QUERY, step, (answer) => awaited.has(peer) && answered(answer));
    this.answer(self, step, answered);
    answered(YES);
  }
}
