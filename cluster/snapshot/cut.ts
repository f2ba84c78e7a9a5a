import { SLOTS } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import { spareVoters, type Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';
import { LONG_PAUSE_MS, type Question, Summary, VOTES, WRITTEN, YES } from './wire.js';

/**
 * The time limit for the pause of writes in each successive attempt, in ms. A pause usually ends after three
 * round trips. Only a pause of `LONG_PAUSE_MS` can be extended, while members are busy.
 */
const PAUSES_MS = [60, 60, 60, 60, 120, 250, 500, LONG_PAUSE_MS, LONG_PAUSE_MS, LONG_PAUSE_MS];
/** Delay between two attempts, in ms, during which clients can write again. */
const AGAIN_MS = 250;
/**
 * A member that has made this many attempts fail is left out of the snapshot, if the other members suffice.
 * Failures due to a pause that was too short (`WRITTEN`) do not count.
 */
const MAX_FAULTS = 4;
/** After this many attempts, slow members are left out of the snapshot, if the other members suffice. */
const WITHOUT_SLOW_FROM = 2;
/** The text that users see for the answer `WRITTEN`. */
const PAUSE_BROKEN =
  'ended its short pause of writes before all nodes were ready, or the ring changed; try again';

/**
 * Sends a question to a member, which may be this node. `done` is always called, even if the member does not
 * answer.
 */
export type Ask = (member: PeerId, question: Question, done: (answer: string) => void) => void;

export interface CutHost extends Pick<NodeContext, 'topology' | 'clock'> {
  readonly ask: Ask;
  /** If true, one replica of each slot suffices when no majority is available. */
  readonly acceptsMinority: boolean;
  readonly newName: () => string;
  /**
   * Called at the moment of the snapshot: all participating members have taken read-only views of their rows,
   * and this node has not yet resumed its writes.
   */
  readonly atMoment: () => void;
  /** Returns the error that prevents an attempt, or null if there is none. */
  readonly objection: () => string | null;
}

/** The members' read-only views of their rows, which together show the data at one moment. */
export interface Views {
  readonly name: string;
  readonly topology: Topology;
  readonly summaries: ReadonlyMap<PeerId, Summary>;
}

/**
 * Makes the live members take read-only views of their rows at one moment. All pause their writes, then all
 * take a view, and then all resume and report whether they have written since. If one has, the attempt is
 * repeated, later attempts with longer pauses. Slow or failing members may be left out.
 *
 * Promise, unless `acceptsMinority` applies: for each slot, the views include a majority of replicas that
 * remember their votes. So every proposal that was chosen before the last view was accepted by one of them
 * before its own view, and is complete in that view.
 */
export class Cut {
  /**
   * The unique name of the latest attempt to take the snapshot; undefined before the first one and after a
   * failed one.
   */
  name: string | undefined;
  private attempts = 0;
  private isMinority = false;
  private readonly faults = new Map<PeerId, number>();

  constructor(
    private readonly host: CutHost,
    /** Receives the views, or an error message for the client. */
    private readonly done: (result: Views | string) => void,
  ) {}

  attempt(): void {
    const { host } = this;
    const objection = host.objection();
    if (objection !== null) return this.done(objection);
    const topology = host.topology();
    const live = [topology.self, ...topology.peers].filter((member) => topology.alive[member] === 1);
    this.isMinority = host.acceptsMinority && spareVoters(topology) < 0;
    const lack = this.lackOf(topology, (member) => live.includes(member));
    if (lack !== null)
      return this.done(
        `NOQUORUM ${lack} are reachable: start or reconnect the nodes that are down; no snapshot was taken`,
      );
    const members = this.withoutUnreliable(topology, live);
    const name = host.newName();
    this.name = name;
    const ms = PAUSES_MS[this.attempts++];
    const others = live.filter((member) => !members.includes(member));
    const tell = (some: readonly PeerId[], question: Question): void => {
      for (const member of some) host.ask(member, question, () => {});
    };
    const failed = (reason: string): void => {
      this.name = undefined;
      tell(live, { ask: 'close', name });
      this.again(reason);
    };
    const all = (question: Question, next: (answers: string[]) => void): void =>
      this.askAll(members, question, next, failed);
    all({ ask: 'facts' }, () => {
      tell(others, { ask: 'pause', name, ms });
      all({ ask: 'pause', name, ms, isMinority: this.isMinority || undefined }, () =>
        all({ ask: 'view', name, isEverybody: members.length > topology.peers.length }, () => {
          host.atMoment();
          tell(others, { ask: 'close', name });
          all({ ask: 'resume', name }, (answers) => {
            const summaries = this.judge(topology, members, answers);
            if (typeof summaries === 'string') failed(summaries);
            else this.done({ name, topology, summaries });
          });
        }),
      );
    });
  }

  private again(reason: string): void {
    if (this.attempts < PAUSES_MS.length) this.host.clock.setTimer(AGAIN_MS, () => this.attempt());
    else
      this.done(
        `NOQUORUM no snapshot was taken in ${this.attempts} attempts, so try again later; the last one failed because ${reason}`,
      );
  }

  /**
   * Returns the live members without the slow or repeatedly failing ones, as long as enough replicas remain.
   */
  private withoutUnreliable(topology: Topology, live: readonly PeerId[]): readonly PeerId[] {
    let members = live;
    for (const member of live) {
      const isSlow = this.attempts >= WITHOUT_SLOW_FROM && topology.slow[member] === 1;
      if (!isSlow && (this.faults.get(member) ?? 0) < MAX_FAULTS) continue;
      const rest = members.filter((other) => other !== member);
      if (this.lackOf(topology, (other) => rest.includes(other)) === null) members = rest;
    }
    return members;
  }

  /** Asks all members. The first refusal ends the attempt, so that writes do not stay paused in vain. */
  private askAll(
    members: readonly PeerId[],
    question: Question,
    next: (answers: string[]) => void,
    failed: (reason: string) => void,
  ): void {
    const answers: string[] = [];
    let left = members.length;
    let hasFailed = false;
    for (const [i, member] of members.entries()) {
      if (hasFailed) return;
      this.host.ask(member, question, (answer) => {
        if (hasFailed) return;
        hasFailed = !answer.startsWith(YES);
        if (hasFailed && answer !== WRITTEN) this.faults.set(member, (this.faults.get(member) ?? 0) + 1);
        const reason = answer === WRITTEN ? PAUSE_BROKEN : answer;
        if (hasFailed) return failed(`${this.host.topology().members[member].name} ${reason}`);
        answers[i] = answer.slice(YES.length);
        if (--left === 0) next(answers);
      });
    }
  }

  /** Returns the members' summaries, or a text that says why their views do not suffice. */
  private judge(
    topology: Topology,
    members: readonly PeerId[],
    answers: readonly string[],
  ): Map<PeerId, Summary> | string {
    const summaries = new Map<PeerId, Summary>();
    for (const [i, member] of members.entries()) {
      const summary = Summary.parse(answers[i]);
      if (summary?.epoch !== topology.epoch) return 'the ring is changing';
      summaries.set(member, summary);
    }
    const votes = (member: PeerId, slot: number): boolean =>
      summaries.get(member)?.has(topology.groupOf(slot), VOTES) === true;
    const lack = this.lackOf(topology, votes);
    return lack === null ? summaries : `${lack} are reachable and complete`;
  }

  /**
   * Returns a description of the first slot that has too few replicas for which `counts` is true, or null if
   * all slots have enough.
   */
  private lackOf(topology: Topology, counts: (member: PeerId, slot: number) => boolean): string | null {
    for (let slot = 0; slot < (topology.unsharded || topology.alone ? 1 : SLOTS); slot++) {
      let count = 0;
      for (const replica of topology.replicas(slot)) if (counts(replica, slot)) count++;
      const needed = this.isMinority ? 1 : topology.majorityOf(slot);
      if (count < needed)
        return `${count} of ${needed} needed replicas${topology.unsharded ? '' : ` of slot ${slot}`}`;
    }
    return null;
  }
}
