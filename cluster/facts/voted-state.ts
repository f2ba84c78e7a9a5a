import { DamagedRow, metaKey, parseJsonRow } from '../../storage/records/index.js';
import { type Ballot, NO_BALLOT } from '../consensus/index.js';
import { higherBallot, higherProposal } from '../paxos/index.js';

export const USERS_ROW = metaKey('users');
/** Present while this disk is known to have forgotten none of its votes on the users. */
export const CAUGHT_UP_ROW = metaKey('users caught up');
/** The number of the question on the wire: frozen. */
export const USERS_QUERY = 30;

/** A value of a voted fact. It builds on every value that was chosen under a lower ballot. */
export interface Proposal {
  readonly ballot: Ballot;
  readonly text: string;
  /** The latest proposal of each recent proposer that this one builds on. A retry sees by it that it has had its effect. */
  readonly includes: readonly Ballot[];
}

export interface VotedState {
  /** Never below the proposal's ballot. */
  readonly promised: Ballot;
  readonly proposal: Proposal;
}

export interface SavedVoted {
  readonly state: VotedState;
  readonly isCaughtUp: boolean;
}

/** What one node tells another, as a question and as an answer. */
export interface Note {
  readonly epoch: number;
  /** In a question it asks for that promise. */
  readonly promised: Ballot;
  /** The ballot of the sender's proposal. */
  readonly has: Ballot;
  /** Left out unless the receiver is taken to lack it. */
  readonly proposal?: Proposal;
  readonly isCaughtUp: boolean;
}

const UNVOTED: VotedState = { promised: NO_BALLOT, proposal: { ballot: NO_BALLOT, text: '', includes: [] } };

/** The higher promise and the higher proposal. */
export function mergeVoted(own: VotedState, told: VotedState): VotedState {
  const proposal = higherProposal(own.proposal, told.proposal);
  const promised = higherBallot(own.promised, told.promised);
  return proposal === own.proposal && promised === own.promised ? own : { promised, proposal };
}

/** Throws `DamagedRow`: a node that went on without its users might let anybody in. */
export function readVoted(row: Buffer | undefined, caughtUp: Buffer | undefined): SavedVoted {
  const state = row === undefined ? UNVOTED : (parseJsonRow(row) as VotedState | undefined);
  if (!isBallot(state?.promised) || !isProposal(state.proposal)) throw new DamagedRow('the users');
  return { state, isCaughtUp: caughtUp !== undefined };
}

export function noteText(note: Note): string {
  return Buffer.from(JSON.stringify(note)).toString('latin1');
}

/** undefined: there is none, or it is garbled. */
export function parseNote(text: string | null): Note | undefined {
  try {
    const note = JSON.parse(Buffer.from(text ?? '', 'latin1').toString()) as Note;
    const isWhole = isBallot(note.promised) && isBallot(note.has) && Number.isSafeInteger(note.epoch);
    return isWhole && (note.proposal === undefined || isProposal(note.proposal)) ? note : undefined;
  } catch {
    return undefined;
  }
}

function isBallot(ballot: Ballot | undefined): ballot is Ballot {
  return Number.isSafeInteger(ballot?.round) && typeof ballot?.proposer === 'string';
}

function isProposal(proposal: Proposal | undefined): boolean {
  return (
    isBallot(proposal?.ballot) &&
    typeof proposal.text === 'string' &&
    Array.isArray(proposal.includes) &&
    proposal.includes.every(isBallot)
  );
}
