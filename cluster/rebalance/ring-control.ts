import type { MemberFacts, State } from '../membership/index.js';
import {
  MAX_REPLICAS,
  type Member,
  membersToBe,
  type Quorums,
  quorumObjection,
  type RingChange,
  type RingShape,
  type RingState,
  replicasToBe,
  type Topology,
} from '../ring/index.js';
import { findMember } from './find-member.js';
import { stepToMode, stepToReplicas, stepTowards, undone } from './ring-changes.js';
import type { RingRegister } from './ring-register.js';

/** `failure`: why it is not so, or that nobody knows; null: the ring is changing, or has. `note`: what whoever asked should know. */
export type RingControlDone = (failure: string | null, note: string | null) => void;

const NOBODY = 'no member of the ring is called so: see KV.RING for their ids and addresses';

export const QUORUMS_UNTOLD = 'a member has not told its quorums in time: try again';

const BY_SETTING = 'a single node takes its mode from the setting sharding at each start';

export interface RingControlWorld {
  readonly register: RingRegister;
  readonly ring: () => RingState | undefined;
  readonly topology: () => Topology;
  /** Everybody in the ring as last met. */
  readonly members: () => readonly Member[];
  /** Nodes that are connected and want to be members. */
  readonly applicants: () => readonly Member[];
  /** What this node holds a member for. */
  readonly stateOf: (name: string) => State;
  /** What it says of itself; undefined: it was not heard of yet. */
  readonly factsOf: (name: string) => MemberFacts | undefined;
  /** The settings. The ring may name another N. */
  readonly shape: RingShape;
}

/**
 * Changes of the ring as people ask for them. Each begins a change (`done` is called when it has begun), adds to one that is still copying, or
 * is refused. How nodes are called: see `cluster/rebalance/find-member.ts`.
 */
export class RingControl {
  constructor(private readonly world: RingControlWorld) {}

  ring(): RingState | undefined {
    return this.world.ring();
  }

  /** Takes in a node, or with `replaces` puts it in the place of a member: one that is down, or any of an unsharded cluster. */
  join(member: Member, replaces: string, done: RingControlDone): void {
    if (replaces !== '') return this.putInPlace(member, replaces, done);
    this.change({ kind: 'join', member }, done);
  }

  /** It hands over what it has, and goes. */
  leave(node: string, done: RingControlDone): void {
    this.about(node, done, (name) => {
      const state = this.world.stateOf(name);
      if (state === 'up') this.change({ kind: 'leave', name }, done);
      else done(`${name} is ${state}: it cannot hand over what it has; remove it`, null);
    });
  }

  /** It is gone for good: others take over from those that are left. */
  remove(node: string, done: RingControlDone): void {
    this.about(node, done, (name) => {
      const refusal = this.mustBeDown(name, 'it can hand over what it has: let it leave');
      if (refusal === null) this.change({ kind: 'remove', name }, done);
      else done(refusal, null);
    });
  }

  /** A node that wants to be a member takes the place of one: see `join`. */
  replace(node: string, applicant: string, done: RingControlDone): void {
    const found =
      this.meant(this.world.applicants(), applicant) ?? `${applicant} is not a node that waits to join`;
    if (typeof found === 'string') done(found, null);
    else this.putInPlace(found, node, done);
  }

  weight(node: string, weight: number, done: RingControlDone): void {
    this.about(node, done, (name) => this.change({ kind: 'weight', name, weight }, done));
  }

  /** Makes all slots one group, or each slot a group. Clients' commands with keys wait for a moment. */
  regroup(unsharded: boolean, done: RingControlDone): void {
    const { register, shape, topology } = this.world;
    register.change(
      (ring) => {
        const next = stepToMode(ring, unsharded, shape);
        return next === null || typeof next === 'string'
          ? next
          : (this.unfitFor('changing the sharding') ?? next);
      },
      (failure) => done(failure, failure === null && topology().alone ? BY_SETTING : null),
    );
  }

  /** Gives every slot so many replicas. `quorumsOf` tells the settings of a member, by its number; undefined: it has not answered. */
  setReplicas(
    replicas: number,
    quorumsOf: (member: number) => Quorums | undefined,
    done: RingControlDone,
  ): void {
    const { register, shape } = this.world;
    if (!Number.isInteger(replicas) || replicas < 1 || replicas > MAX_REPLICAS)
      return done(`the number of replicas is from 1 to ${MAX_REPLICAS}`, null);
    register.change(
      (ring) => {
        const next = stepToReplicas(ring, replicas, shape);
        if (next === null || typeof next === 'string') return next;
        return (
          this.unfitFor('changing the number of replicas') ??
          this.unfitQuorums(replicasToBe(ring, shape.replicas), replicas, quorumsOf) ??
          next
        );
      },
      (failure) => done(failure, failure === null ? this.note() : null),
    );
  }

  rollback(done: RingControlDone): void {
    this.world.register.change(undone, (failure) => done(failure, null));
  }

  /** Why a change that takes all members would be begun in vain; null: it would not. */
  private unfitFor(what: string): string | null {
    const { members, peers, alive } = this.world.topology();
    const away = peers.find((peer) => alive[peer] === 0);
    return away === undefined ? null : `${members[away].name} is not up: ${what} takes all members`;
  }

  private unfitQuorums(
    from: number,
    to: number,
    quorumsOf: (member: number) => Quorums | undefined,
  ): string | null {
    const { members, self, peers } = this.world.topology();
    for (const member of [self, ...peers]) {
      const { name } = members[member];
      const quorums = quorumsOf(member);
      if (quorums === undefined) return QUORUMS_UNTOLD;
      const objection = quorumObjection(quorums, from, to);
      if (objection !== null)
        return `on ${name}, ${objection}: first change that on all nodes, and in their config files`;
    }
    return null;
  }

  private putInPlace(member: Member, node: string, done: RingControlDone): void {
    // Where it has begun already the other may be gone.
    if (this.world.members().some(({ name }) => name === member.name))
      return this.change({ kind: 'replace', name: node, by: member }, done);
    this.about(node, done, (name, { rack }) => {
      // A sharded cluster can take in a new node first, and let the old one leave.
      const lives = this.world.ring()?.unsharded === true && this.world.stateOf(name) === 'up';
      const refusal = lives ? null : this.mustBeDown(name, 'it is not replaced while it lives');
      if (refusal !== null) return done(refusal, null);
      const moves = member.rack !== '' && member.rack !== rack;
      const note = moves
        ? `rack ${member.rack} is not that of ${name} (${rack || 'none'}): slots move`
        : null;
      this.change({ kind: 'replace', name, by: member, lives }, (failure, other) =>
        done(failure, other ?? note),
      );
    });
  }

  private change(change: RingChange<Member>, done: RingControlDone): void {
    const { register, shape } = this.world;
    register.change(
      (ring) => stepTowards(ring, change, shape),
      (failure) => done(failure, failure === null ? this.note() : null),
    );
  }

  private note(): string | null {
    const ring = this.world.ring();
    if (ring === undefined) return null;
    const left = membersToBe(ring).length;
    const replicas = replicasToBe(ring, this.world.shape.replicas);
    if (left >= replicas) return null;
    return `${left} members are fewer than ${replicas} replicas: each key has only ${left}`;
  }

  private mustBeDown(name: string, otherwise: string): string | null {
    const state = this.world.stateOf(name);
    if (state === 'up') return `${name} is up: ${otherwise}`;
    return state === 'suspect' ? `${name} is not known to be down yet: try again in some seconds` : null;
  }

  /** Goes on with the member that is called so, or says that there is none. */
  private about(node: string, done: RingControlDone, goOn: (name: string, member: Member) => void): void {
    const found = this.meant(this.world.members(), node) ?? NOBODY;
    if (typeof found === 'string') done(found, null);
    else goOn(found.name, found);
  }

  private meant(nodes: readonly Member[], text: string): Member | string | undefined {
    return findMember(nodes, this.world.factsOf, text);
  }
}
