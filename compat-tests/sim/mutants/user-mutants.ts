import { FactChange } from '../../../cluster/facts/fact-change.js';
import { FactVoter } from '../../../cluster/facts/fact-voter.js';
import { Spreader } from '../../../cluster/facts/spreader.js';
import { VotedFact } from '../../../cluster/facts/voted-fact.js';
import type { Phase } from '../../../cluster/paxos/round.js';
import { forgottenRevocation, holdersLeave, playUsers, returningNode } from '../commands/user-scenes.js';
import { inScene, type Mutant, replace } from './mutant.js';

const played =
  (...faults: string[]) =>
  (seed: number): readonly string[] =>
    playUsers(seed, faults).violations;

/** Deliberate bugs in the replication of the cluster's ACL users. */
export const userMutants: readonly Mutant[] = [
  inScene('users changed without reading', "a change of users builds on its node's own copy", played(), () =>
    replace<FactChange<unknown>, [unknown, Phase, unknown, () => void], void>(
      FactChange.prototype,
      'poll',
      (poll) =>
        function (round, phase, proposal, won) {
          if (phase === 'accept') poll.call(this, round, phase, proposal, won);
          else won();
        },
    ),
  ),
  inScene(
    'users changed twice',
    'a retry repeats a change of users that another node has built on',
    played(),
    () => replace(FactChange.prototype, 'earlierTry', () => () => undefined),
  ),
  inScene('users never passed on', 'a node that has missed a change is not told', returningNode, () =>
    replace(Spreader.prototype, 'tellIfBehind', () => () => {}),
  ),
  inScene(
    'users of before served',
    'a starting node serves before it has asked for the users',
    returningNode,
    () => replace(VotedFact.prototype, 'mayHearSoon', () => () => false),
  ),
  inScene(
    'users voted on by an empty disk',
    'a node that has forgotten its votes counts',
    forgottenRevocation,
    () =>
      replace<FactVoter, [], void>(
        FactVoter.prototype,
        'catchUp',
        () =>
          function () {
            this.isCaughtUp = true;
          },
      ),
  ),
  inScene(
    'users left behind',
    'members leave before a majority of the others has the users',
    holdersLeave,
    () => replace(VotedFact.prototype, 'isCarriedOver', () => () => true),
  ),
];
