import { Collector } from '../../../cluster/healing/collector.js';
import { Grace } from '../../../cluster/healing/grace.js';
import { OtherSlots } from '../../../cluster/healing/ranges/other-slots.js';
import { PARTS, PartSums } from '../../../cluster/healing/ranges/range-claim.js';
import { TombstoneCollector } from '../../../cluster/healing/tombstone-collector.js';
import { TombstoneVote } from '../../../cluster/healing/tombstone-vote.js';
import { WatchedKeys } from '../../../cluster/healing/watched-keys.js';
import { ForgottenDots } from '../../../storage/records/forgotten-dots.js';
import type { RecordEntry } from '../../../storage/records/index.js';
import { around, inScene, type Mutant, replaceGetter, type Undo } from '../mutants/mutant.js';
import { askingOnly, type Part, returning } from './mutants.js';
import * as scenes from './range-scenes.js';

const together =
  (...undos: Undo[]): Undo =>
  () => {
    for (const undo of undos) undo();
  };

/** Mistakes in collecting tombstones by range. */
export const rangeMutants: readonly Mutant[] = [
  inScene(
    'range: filed on arrival',
    'replicas index a tombstone under different times',
    scenes.manyDeleted,
    returning(Grace.prototype, 'commonTime', 0),
  ),
  inScene(
    'range: sums not compared',
    'a replica that has missed a delete agrees',
    scenes.deleteMissed,
    returning(PartSums.prototype, 'equalParts', Array(PARTS).fill(true)),
  ),
  inScene(
    'range: absent replica ignored',
    'only the members that are up are asked',
    (seed) => scenes.deleteMissed(seed, false),
    () => askingOnly(({ alive }, peer) => alive[peer] === 1, TombstoneCollector),
  ),
  inScene(
    'range: fallback agrees',
    'a member overlooks the copies behind its hints',
    scenes.doomstone,
    returning(OtherSlots.prototype, 'areEmpty', true),
  ),
  inScene(
    'range: dots not taken',
    'a replica forgets what a dropped range had deleted',
    scenes.valueFollowsRange,
    () =>
      around<object, unknown[]>(TombstoneVote.prototype, 'dropParts', (_, drop, ...order) => {
        const undo = returning(ForgottenDots.prototype, 'add')();
        drop(...order);
        undo();
      }),
  ),
  inScene(
    'range: vote stands',
    'a part is dropped with a key that was written since',
    scenes.proposedMeanwhile,
    () =>
      together(
        around<Part, [RecordEntry]>(TombstoneVote.prototype, 'collect', ({ context }, _, entry) =>
          context.store.put(entry, null),
        ),
        around<object, [number, boolean[], unknown]>(
          TombstoneVote.prototype,
          'dropParts',
          (_, drop, peer, parts, reply) => drop(peer, parts.fill(true), reply),
        ),
        returning(TombstoneVote.prototype, 'agrees', true)(),
      ),
  ),
  inScene(
    'range: proposal ignored',
    'a key with a pending proposal counts in the sums',
    scenes.proposalPending,
    returning(TombstoneVote.prototype, 'mayForget', true),
  ),
  inScene(
    'range: watcher ignored',
    'a member without the keys overlooks its clients',
    scenes.watchedElsewhere,
    () => replaceGetter(WatchedKeys.prototype, 'all', () => []),
  ),
  inScene('range: ring ignored', 'ranges are collected while slots move', scenes.nodeJoins, () =>
    together(
      replaceGetter(Collector.prototype, 'mayCollect', () => true),
      replaceGetter(TombstoneVote.prototype, 'isStable', () => true),
    ),
  ),
];
