import { Acceptor } from '../../../cluster/consensus/acceptor/acceptor.js';
import { ReadsAwaitingProposals } from '../../../cluster/consensus/acceptor/waiting-readers.js';
import { KeysAwaitingVoterCatchUp } from '../../../cluster/consensus/leader/lagging-keys.js';
import { RoundVoteTracker } from '../../../cluster/consensus/leader/round-time.js';
import { FailingDisks } from '../../../cluster/membership/failing-disks.js';
import type { PendingProposalWaitLevel } from '../../../storage/records/index.js';
import {
  laggingReplica,
  readsOfLastWrites,
  readsOnFullDisks,
  stuckLeaderDisk,
} from '../scenarios/requests/lagging-scenes.js';
import { inScene, type Mutant, replace, replaceGetter } from './mutant.js';

/** Mistakes that let a replica which is behind, or has a full disk, hold up clients that could be served. */
export const laggingMutants: readonly Mutant[] = [
  inScene(
    'copy inside the round',
    'a step is proposed although a needed voter has yet to copy its key',
    (seed) => laggingReplica(seed, { dies: 'leader' }),
    () => replaceGetter(KeysAwaitingVoterCatchUp.prototype, 'arePossible', () => false),
  ),
  inScene(
    'vote of the leader ignored',
    'a new leader needs the vote of a lagging replica for a proposal that was chosen already',
    (seed) => laggingReplica(seed, { dies: 'leader', isHot: true }),
    () => replace(Acceptor.prototype, 'whenVoted', () => () => {}),
  ),
  inScene(
    'reads need votes',
    'reads go through the register although the disks have no room for votes',
    readsOnFullDisks,
    () => replace(FailingDisks.prototype, 'membersWith', () => () => []),
  ),
  inScene(
    'reads wait for room',
    'a read waits until the disk has taken the last writes',
    readsOfLastWrites,
    () => readersNeed('stored'),
  ),
  inScene(
    'outcome not final',
    'a read at SERIAL passes a write that may still be applied',
    readsOfLastWrites,
    () => readersNeed('acknowledged'),
  ),
  inScene('stuck disk leads', 'a leader whose disk hangs keeps the lead', stuckLeaderDisk, () =>
    replace(RoundVoteTracker.prototype, 'isOwnDiskLate', () => () => false),
  ),
];

function readersNeed(certainty: PendingProposalWaitLevel): () => void {
  return replace(
    ReadsAwaitingProposals.prototype,
    'add',
    (add) =>
      function (entry, run, needed = 'stored') {
        add.call(this, entry, run, needed === 'stored' ? needed : certainty);
      },
  );
}
