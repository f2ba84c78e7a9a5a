import type { RecordEntry, RecordStore } from '../../../storage/records/index.js';
import { hasOneWriter } from '../../../storage/values/index.js';
import { isChainKey } from '../leader/internal-keys.js';
import type { ProposalKey } from '../proposal.js';
import { knowsMoreSerial } from '../serial-names.js';

/**
 * Whether the records, which hold no dot of the proposal, show that it can never be chosen. Acceptors and
 * leaders must agree on this, or a leader would inherit its own acceptor's proposal again and again.
 *
 * In a slot's register, true is only a guess if a key of the proposal was flushed and then written again.
 * A wrong guess drops a chosen proposal, and with it this node's copy of the keys that were not flushed.
 */
export function isOrphan(
  keys: readonly ProposalKey[],
  entries: readonly RecordEntry[],
  store: RecordStore,
): boolean {
  let isFlushedKeyRewritten = false;
  for (let i = 0; i < entries.length; i++) {
    const { writer, hlc, record, db } = keys[i];
    const own = entries[i].record;
    // The proposal has seen all earlier versions of its own writer.
    if (own == null || (hasOneWriter(own) && own.writer === writer)) continue;
    // Serial versions in records are chosen. Had this proposal been chosen first, that version's leader would
    // have built on it; to be chosen later, it would have to have seen that version. Versions that most
    // replicas have forgotten prove nothing: flushed ones are ignored, and a client's old context cannot
    // bring back a collected one (`admit-context.ts`).
    if (!knowsMoreSerial(own.context, record.context, store.writers, store.flushedUpTo(db))) continue;
    if (hlc > store.flushedUpTo(db)) return true;
    isFlushedKeyRewritten = true;
  }
  // A flushed version is missing from its successors even if it was chosen, so a shard's chain key decides.
  if (!isFlushedKeyRewritten || entries.some(isChainKey)) return false;
  // A slot has none. There the unflushed rest of a true orphan, such as its reply log, must not be chosen.
  // This is a guess, and a known fault (README, "Flushes"): a chosen proposal whose outcome this node has
  // missed looks the same, and is dropped too.
  return keys.some(({ db, record }) => store.admit(db, record) !== null);
}
