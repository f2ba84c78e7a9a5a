// A cluster may be lost, and a new one may start at its address. The recorder goes on, so one folder may hold
// several data sets. A lost one stays until it is restored into a cluster that is recorded in turn.

import { createReadStream } from 'node:fs';
import { chmod, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { WholeFile } from '../../../storage/folder/index.js';
import { type AofItem, readAof } from '../../services/rdb/index.js';
import type { Target } from '../import/index.js';
import { foldersIn, shareFolder } from './data-folders.js';
import { type Checkpoint, clockSecondOf, type Generation, LOG_FILE, SNAPSHOT_FILE } from './generation.js';

const RESTORES_FILE = 'restores.json';

/** The generations of one cluster, oldest first. */
export interface DataSet {
  readonly generations: readonly Generation[];
  /** The generation with the newest data. */
  readonly last: Generation;
}

/** A finished restore of a data set into another cluster. */
interface Restore {
  /** The target's data folders, and the second of its clock at which all data had arrived. */
  readonly folders: readonly string[];
  readonly second: number;
  /** The length of the data set's last log at that time. If the log has grown since, the copy is stale. */
  readonly logBytes: number;
}

/** Returns the data sets of the generations that have a timestamp. The one that was recorded last is last. */
export async function dataSetsOf(generations: readonly Generation[]): Promise<DataSet[]> {
  const sets: Generation[][] = [];
  for (const generation of generations.filter(({ checkpoint }) => checkpoint.lastStamp > 0)) {
    let at = sets.findLastIndex((set) => sameCluster(set.at(-1)!, generation) === 'yes');
    if (at === -1 && sets.length > 0 && (await seemsToContinue(sets.at(-1)!.at(-1)!, generation)))
      at = sets.length - 1;
    sets.push([...(at === -1 ? [] : sets.splice(at, 1)[0]), generation]);
  }
  return sets.map((set) => {
    // A new generation lags behind the one before it until it has caught up with their stream.
    const ofStream = set.filter(({ checkpoint }) => checkpoint.id === set.at(-1)!.checkpoint.id);
    const last = ofStream.reduce((a, b) => (b.checkpoint.offset > a.checkpoint.offset ? b : a));
    return { generations: set, last };
  });
}

/**
 * Returns the data sets whose source has lost them, and of which this folder has no later copy. A copy counts
 * once it has been recorded for `provenSeconds`.
 */
export async function lostOf(sets: readonly DataSet[], provenSeconds = 0): Promise<DataSet[]> {
  const lost: DataSet[] = [];
  for (const [i, set] of sets.slice(0, -1).entries()) {
    const isRecorded = ({ folders, second }: Restore): boolean =>
      sets
        .slice(i + 1)
        .some(
          ({ last }) =>
            shareFolder(folders, last.checkpoint.folders ?? []) !== 'no' &&
            clockSecondOf(last) > second + provenSeconds,
        );
    if (!(await restoresOf(set.last)).some(isRecorded) && !(await endsEmpty(set.last))) lost.push(set);
  }
  return lost;
}

/** Notes in the folder that the target holds this data set. */
export async function noteRestore({ last }: DataSet, target: Pick<Target, 'repeat'>): Promise<void> {
  const [ring, time] = await target.repeat(0, [['KV.RING', 'VOTES'], ['TIME']]);
  const { logBytes, folders: own = [] } = last.checkpoint;
  const restore = { folders: foldersIn(ring), second: Number((time as readonly string[])[0]), logBytes };
  if (shareFolder(own, restore.folders) === 'yes') return;
  const path = join(last.path, RESTORES_FILE);
  await WholeFile.put(path, `${JSON.stringify([...(await restoresOf(last)), restore])}\n`);
  // The recorder may run as another user. The subfolder keeps everybody else out.
  await chmod(path, 0o644);
}

async function restoresOf({ path, checkpoint }: Generation): Promise<Restore[]> {
  try {
    const restores: Restore[] = JSON.parse(await readFile(join(path, RESTORES_FILE), 'utf8'));
    return restores.filter(({ logBytes, folders }) => logBytes === checkpoint.logBytes && folders.length > 0);
  } catch {
    return [];
  }
}

function sameCluster(
  { checkpoint: earlier }: Generation,
  { checkpoint: later }: Generation,
): ReturnType<typeof shareFolder> {
  return earlier.id === later.id ? 'yes' : shareFolder(earlier.folders ?? [], later.folders ?? []);
}

/** Where the folders leave a doubt, a snapshot without data is the only sign of a new cluster. */
async function seemsToContinue(earlier: Generation, later: Generation): Promise<boolean> {
  if (earlier.checkpoint.isLost || sameCluster(earlier, later) === 'no') return false;
  return !(await beginsEmpty(later));
}

const beginsEmpty = remembered(async ({ path, checkpoint }) => {
  for await (const items of itemsIn(join(path, SNAPSHOT_FILE), checkpoint.snapshotBytes))
    if (items.some(({ kind }) => kind !== 'header' && kind !== 'aux')) return false;
  return true;
});

/** Whether nothing was written since an empty snapshot or a FLUSHALL. */
export const endsEmpty = remembered(async (generation) => {
  const { path, checkpoint } = generation;
  let isEmpty = await beginsEmpty(generation);
  if (checkpoint.logBytes === 0) return isEmpty;
  for await (const items of itemsIn(join(path, LOG_FILE), checkpoint.logBytes))
    for (const item of items)
      if (item.kind === 'command' && !/^(SELECT|MULTI|EXEC)$/i.test(item.argv[0]))
        isEmpty = /^FLUSHALL$/i.test(item.argv[0]);
  return isEmpty;
});

async function* itemsIn(path: string, bytes: number): AsyncGenerator<AofItem[], void> {
  const file = createReadStream(path, { end: bytes - 1 });
  try {
    yield* readAof(file);
  } finally {
    file.destroy();
  }
}

/** Reads the files once for each checkpoint. Files that cannot be read do not count as empty. */
function remembered(isEmpty: (generation: Generation) => Promise<boolean>): typeof isEmpty {
  const answers = new WeakMap<Checkpoint, Promise<boolean>>();
  return (generation) => {
    const answer = answers.get(generation.checkpoint) ?? isEmpty(generation).catch(() => false);
    answers.set(generation.checkpoint, answer);
    return answer;
  };
}
