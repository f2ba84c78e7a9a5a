import type { RecordEntry, RecordStore } from '../../../storage/records/index.js';
import { hlcIn } from '../../versions/index.js';
import { compareBallots } from '../ballot.js';
import { type Proposal, type ProposalKey, sameProposal } from '../proposal.js';
import { knowsMoreSerial } from '../serial-names.js';

/** Proposals that acceptors have told of without knowing what came of them, for a new leader to find out. */
export class InheritedProposals {
  private proposals: Proposal[] = [];

  get any(): boolean {
    return this.proposals.length > 0;
  }

  add(proposal: Proposal): void {
    const at = this.proposals.findIndex((other) => sameProposal(other, proposal));
    if (at < 0) this.proposals.push(proposal);
    else if (compareBallots(this.proposals[at].ballot, proposal.ballot) < 0) this.proposals[at] = proposal;
  }

  /** Highest ballots first: what was chosen later knows what was chosen before it. */
  inOrder(): readonly Proposal[] {
    this.proposals.sort((a, b) => compareBallots(b.ballot, a.ballot));
    return this.proposals;
  }

  /** What is to be proposed again of the first proposal of which anything is; that one, and those before it, are done with. */
  takeNext(entries: readonly RecordEntry[], store: RecordStore): readonly ProposalKey[] {
    for (let at = 0; this.any; ) {
      const proposal = this.proposals.shift()!;
      const adopted = adoptable(proposal, entries.slice(at, at + proposal.keys.length), store);
      if (adopted.length > 0) return adopted;
      at += proposal.keys.length;
    }
    return [];
  }

  /** Forgets those of which all is in these records, one for each of their keys in order: somebody has settled them. Returns whether there were any. */
  dropCovered(entries: readonly RecordEntry[]): boolean {
    let at = 0;
    const open = this.proposals.filter(({ keys }) => {
      const from = at;
      at += keys.length;
      return keys.some(({ writer, hlc }, i) => hlcIn(entries[from + i].record?.context ?? [], writer) < hlc);
    });
    const isLess = open.length < this.proposals.length;
    this.proposals = open;
    return isLess;
  }

  clear(): void {
    this.proposals = [];
  }
}

/**
 * What of a proposal has to be proposed again, by what a majority holds of its keys, which is in the entries: nothing if it is an orphan
 * (`pending-proposals.ts`), or all of it has been seen.
 */
export function adoptable(
  { keys }: Proposal,
  entries: readonly RecordEntry[],
  store: RecordStore,
): readonly ProposalKey[] {
  const contexts = entries.map(({ record }) => record?.context ?? []);
  const unseen = keys.filter(({ writer, hlc }, i) => hlcIn(contexts[i], writer) < hlc);
  const isOrphan =
    unseen.length === keys.length &&
    keys.some(({ db, record }, i) =>
      knowsMoreSerial(contexts[i], record.context, store.writers, store.flushedUpTo(db)),
    );
  // Otherwise it was chosen, or may have been; and if it was not, it is now, as nothing has come between.
  return isOrphan ? [] : unseen.filter(({ db, record }) => store.admit(db, record) !== null);
}
