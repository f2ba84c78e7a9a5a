import { SLOTS } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import { spareVoters, type Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';
import { LONG_PAUSE_MS, type Question, Summary, VOTES, WRITTEN, YES } from './wire.js';

/** How long writes wait in each attempt, ms. Mostly they wait for three round trips. */
const PAUSES_MS = [60, 60, 60, 60, 120, 250, 500, LONG_PAUSE_MS, LONG_PAUSE_MS, LONG_PAUSE_MS];
/** Between two attempts clients have the nodes to themselves, ms. */
const AGAIN_MS = 250;
/** A member that has spoiled so many attempts is left out, if the others are enough. */
const MAX_FAULTS = 4;
/** From this attempt on slow members are left out too. */
const WITHOUT_SLOW_FROM = 2;

/** Puts a question to a member, which may be this node. An answer always comes. */
export type Ask = (member: PeerId, question: Question, done: (answer: string) => void) => void;

export interface CutHost extends Pick<NodeContext, 'topology' | 'clock'> {
  readonly ask: Ask;
  /** If there is no majority, one replica of each slot is enough. */
  readonly acceptsMinority: boolean;
  readonly newName: () => string;
  /** All members have their views, and this node has yet to resume its writes. */
  readonly atMoment: () => void;
  /** Why no attempt may be made; or null. */
  readonly objection: () => string | null;
}

/** Views that together are of one moment. */
export interface Views {
  readonly name: string;
  readonly topology: Topology;
  readonly summaries: ReadonlyMap<PeerId, Summary>;
}

/**
 * Has all live members take views of their rows at one moment: all pause, then all take a view, then all resume and say whether they have written
 * since. If one has, the attempt is repeated with a longer pause.
 *
 * Promise: the views include a majority of each slot's replicas that remember their votes. Every proposal that was chosen before the last view was
 * accepted by one of these before its own view, and so is whole in it.
 */
export class Cut {
  /** The name of the attempt that is under way. */
  name: string | undefined;
  private attempts = 0;
  private isMinority = false;
  private readonly faults = new Map<PeerId, number>();

  constructor(
    private readonly host: CutHost,
    /** Gets the views, or an error line. */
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
    if (lack !== null) return this.done(`NOQUORUM ${lack} are reachable; no snapshot was taken`);
    const members = this.fittest(topology, live);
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
    else this.done(`NOQUORUM no snapshot was taken in ${this.attempts} attempts: ${reason}`);
  }

  /** Without those that would spoil the attempt, as far as they can be done without. */
  private fittest(topology: Topology, live: readonly PeerId[]): readonly PeerId[] {
    let members = live;
    for (const member of live) {
      const isSlow = this.attempts >= WITHOUT_SLOW_FROM && topology.slow[member] === 1;
      if (!isSlow && (this.faults.get(member) ?? 0) < MAX_FAULTS) continue;
      const rest = members.filter((other) => other !== member);
      if (this.lackOf(topology, (other) => rest.includes(other)) === null) members = rest;
    }
    return members;
  }

  /** The first refusal ends the attempt, so that nobody's writes wait in vain. */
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
        if (hasFailed) return failed(`${this.host.topology().members[member].name} ${answer}`);
        answers[i] = answer.slice(YES.length);
        if (--left === 0) next(answers);
      });
    }
  }

  /** The members' summaries, or why their views do not suffice. */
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

  /** Names a slot where too few replicas count; null: there is none. */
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
