import { loadAll, type RecordEntry } from '../../storage/records/index.js';
import type { LeaderWorld } from './leader/leader-world.js';
import type { Proposal } from './proposal.js';

/** See `LeaderWorld.spread`. `spread` sends an entry's record, put in this turn, to the key's other replicas. */
export function spreadProposal(
  { store, acceptor, pinAll }: Pick<LeaderWorld, 'store' | 'acceptor' | 'pinAll'>,
  proposal: Proposal,
  spread: (entry: RecordEntry) => void,
): void {
  // What this node's disk has yet to take of it follows when it does.
  acceptor.held.chosen(proposal, true);
  const entries = pinAll([proposal]);
  loadAll(store, entries, () => {
    for (const entry of entries) {
      // It is long on the disk, perhaps, and travels with what is put.
      if (entry.record != null) {
        store.put(entry, entry.record);
        spread(entry);
      }
      store.unpin(entry);
    }
  });
}
