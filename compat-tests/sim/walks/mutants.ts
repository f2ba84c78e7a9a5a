import { CatchUp } from '../../../cluster/consensus/leader/catch-up.js';
import { KeysOfMoment } from '../../../cluster/keyspace/keys-of-moment.js';
import { ClusterKeyspace } from '../../../cluster/keyspace/keyspace.js';
import { around, inScene, type Mutant, replace } from '../mutants/mutant.js';
import { judgedListings, keysBesideRenames, leaderBehind } from './scenes.js';

/** Deliberate bugs in the walks of the keyspace. */
export const walkMutants: readonly Mutant[] = [
  inScene('walks: any replica', 'a walk at the default level asks one replica', judgedListings, () =>
    around(ClusterKeyspace.prototype, 'ofLeaders', (self: ClusterKeyspace) => self.ofReplicas),
  ),
  inScene('walks: no catch-up', 'a new leader walks before it has every write', leaderBehind('auto'), () =>
    replace(CatchUp.prototype, 'isDone', () => () => true),
  ),
  inScene('walks: no moment', 'KEYS takes each page as it finds it', keysBesideRenames, () =>
    replace(KeysOfMoment.prototype, 'pass', () => (_: number, keys: readonly string[]) => keys),
  ),
];
