import { ForkRows } from '../../../storage/records/fork-rows.js';
import type { RecordStore } from '../../../storage/records/record-store.js';
import { UnreadableProposals } from '../../consensus/recovery/unreadable-proposals.js';
import { MissingBases } from '../../replication/large/missing-bases.js';
import { SweepWaits } from '../../replication/large/sweep-waits.js';
import {
  crashedFork,
  damagedProposal,
  disturbedCopy,
  massExpiry,
} from '../scenarios/healing/page-trouble-scenes.js';
import { inScene, type Mutant, replace } from './mutant.js';

/** Mistakes by which damage, a crash or an expiry blocks a large collection, or leaves rows of it behind. */
export const pageTroubleMutants: readonly Mutant[] = [
  inScene(
    'damaged proposal kept',
    'a pending proposal keeps its damaged pages after its key is repaired',
    (seed) => damagedProposal(seed, false),
    () => replace(UnreadableProposals.prototype, 'tick', () => () => {}),
  ),
  inScene(
    'proposal given up silently',
    'a node gives up a proposal, and goes on voting',
    (seed) => damagedProposal(seed, true),
    () =>
      replace<{ drop(slot: number): void }, [number], void>(
        UnreadableProposals.prototype,
        'giveUp',
        () =>
          function (slot) {
            this.drop(slot);
          },
      ),
  ),
  inScene('copy restarts for ever', 'every change of the record makes a copy begin anew', disturbedCopy, () =>
    replace(MissingBases.prototype, 'mayRestart', () => () => true),
  ),
  inScene('fork mark deleted early', 'the mark of a fork goes, and its rows stay', crashedFork, () =>
    replace<{ store: RecordStore }, [unknown, Buffer], void>(
      ForkRows.prototype,
      'free',
      () =>
        function (_, mark) {
          this.store.putFirst(mark, null);
        },
    ),
  ),
  inScene(
    'no wait for the sweeper',
    'a command runs on a hash with too many expired fields',
    massExpiry,
    () => replace(SweepWaits.prototype, 'mustWait', () => () => false),
  ),
];
