import { jsonRow } from '../../storage/records/index.js';
import { isAbove, recoveryQuorum } from '../paxos/index.js';
import { type Member, majority } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';
import { type FactWorld, SharedFact } from './shared-fact.js';
import {
  CAUGHT_UP_ROW,
  mergeVoted,
  type Note,
  noteText,
  parseNote,
  type SavedVoted,
  USERS_QUERY,
  USERS_ROW,
  type VotedState,
} from './voted-state.js';

/**
 * One node's copy of a voted fact, and its exchanges with peers. Every question and answer is merged in, so one message
 * serves as prepare, accept and gossip. An answer is a vote for a ballot if it shows no higher promise.
 *
 * A node may thus take a proposal below its promise. That is safe: it does not count as a vote, and every proposal
 * builds on what was chosen before it.
 */
export class FactVoter {
  readonly fact: SharedFact<VotedState>;
  /** This node has every value that was chosen with its vote. A new or restored disk has to ask the others first. */
  isCaughtUp: boolean;
  /** Peers that have answered this process, and whether they were caught up. */
  readonly heard = new Map<PeerId, boolean>();
  onHeard: () => void = () => {};

  constructor(
    private readonly world: FactWorld,
    saved: SavedVoted,
  ) {
    this.isCaughtUp = saved.isCaughtUp;
    const kind = {
      row: USERS_ROW,
      merge: mergeVoted,
      // Even without a proposal: the answer may bring one.
      isWorthTelling: () => world.node.ready,
      tell: (peer: PeerId, _: VotedState, done: (isKept: boolean) => void) => this.exchange(peer, done),
    };
    this.fact = new SharedFact(world, kind, saved.state);
  }

  /** Tells a peer a state. `done` gets its answer once that is merged in here; undefined: there is none. */
  ask(peer: PeerId, state: VotedState, withProposal: boolean, done: (answer?: Note) => void): void {
    this.world.node.query(peer, USERS_QUERY, noteText(this.noteOf(state, withProposal)), (text) => {
      const answer = parseNote(text);
      if (answer === undefined) return done();
      this.take(answer, () => {});
      this.heard.set(peer, answer.isCaughtUp);
      this.catchUp();
      this.onHeard();
      done(answer);
    });
  }

  /** Answers when the question is merged in and on the disk. */
  answer(question: string, reply: (answer: string) => void): void {
    const note = parseNote(question);
    if (note === undefined) return reply('');
    // Read before the disk is waited for: the answer must not vouch for anything later.
    const state = mergeVoted(this.fact.value, this.stateIn(note));
    const answer = this.noteOf(state, isAbove(state.proposal.ballot, note.has));
    this.take(note, (failure) => reply(failure === null ? noteText(answer) : ''));
  }

  /** A chosen value is on a majority, and so on one of any n - majority + 1 others that have forgotten nothing. */
  catchUp(): void {
    if (this.isCaughtUp) return;
    const { node, store } = this.world;
    const { ring, self, gone } = node.topology;
    const others = this.numbersOf(ring.current).filter((member) => member !== self);
    const witnesses = others.filter((member) => this.heard.get(member) === true).length;
    const hasHeardAll = others.every((member) => this.heard.has(member) || gone.has(member));
    if (!hasHeardAll && witnesses < recoveryQuorum(ring.current.length)) return;
    this.isCaughtUp = true;
    // The mark must not reach the disk without what was heard.
    this.fact.take(this.fact.value, (failure) => {
      if (failure === null) store.putSynced(CAUGHT_UP_ROW, jsonRow(true));
    });
  }

  /** Whether these answers include a majority of caught-up members of a side of the ring, or all that are left of it. */
  isQuorum(side: readonly Member[], answers: ReadonlyMap<PeerId, boolean>): boolean {
    const members = this.numbersOf(side);
    const { gone } = this.world.node.topology;
    if (members.every((member) => answers.has(member) || gone.has(member))) return true;
    return members.filter((member) => answers.get(member) === true).length >= majority(members.length);
  }

  /** Compares ballots first, so that a value travels only to a node that lacks it. */
  private exchange(peer: PeerId, done: (isKept: boolean) => void, withProposal = false): void {
    const state = this.fact.value;
    this.ask(peer, state, withProposal, (answer) => {
      if (answer === undefined) return done(false);
      if (isAbove(state.proposal.ballot, answer.has) && !withProposal) return this.exchange(peer, done, true);
      // Until this node is caught up it keeps asking.
      done(this.isCaughtUp);
    });
  }

  private take(note: Note, done: (failure: string | null) => void): void {
    this.fact.take(this.stateIn(note), done);
  }

  private stateIn({ promised, proposal }: Note): VotedState {
    return { promised, proposal: proposal ?? this.fact.value.proposal };
  }

  private noteOf({ promised, proposal }: VotedState, withProposal: boolean): Note {
    const { epoch } = this.world.node.topology;
    const { isCaughtUp } = this;
    return { epoch, promised, has: proposal.ballot, isCaughtUp, ...(withProposal && { proposal }) };
  }

  private numbersOf(side: readonly Member[]): PeerId[] {
    const { topology } = this.world.node;
    return side.map(({ name }) => topology.numberOf(name)!);
  }
}
