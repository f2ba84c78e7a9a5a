// Which mutants a run of CI hunts: a share of all, and those of the components that have changed.
import { createHash } from 'node:crypto';
import { MUTANTS } from '../sim/mutants/all.js';
import { patchedBy } from '../sim/mutants/mutant.js';
import { componentOf } from '../tidy/components.js';
import { isProgram, type SourceFile, sourceFiles } from '../tidy/sources.js';
import { changedFiles } from './history.js';
import { currentTurn, SHORT_CYCLE } from './turns.js';

/** If more mutants belong to changed components, those of changed files go first, and the rest wait. */
export const MOST_OUT_OF_TURN = 30;

const lotOf = (text: string): number => createHash('sha256').update(text).digest().readUInt32BE();

/** Outside CI, all are due. */
export function dueMutants(
  names: readonly string[],
  turn = currentTurn(),
  changed = changedFiles(),
): string[] {
  if (turn === undefined) return [...names];
  const share = names.filter((name) => lotOf(name) % SHORT_CYCLE === turn % SHORT_CYCLE);
  const others = names
    .filter((name) => !share.includes(name))
    .sort((a, b) => lotOf(`${turn} ${a}`) - lotOf(`${turn} ${b}`));
  const product = sourceFiles().filter((file) => isProgram(file) && componentOf(file.path) !== undefined);
  const files = product.filter(({ path }) => changed.includes(path));
  const components = new Set(files.map(({ path }) => componentOf(path)));
  const neighbours = product.filter(({ path }) => components.has(componentOf(path)));
  const affected = new Set([...thatPatch(files, others), ...thatPatch(neighbours, others)]);
  return [...share, ...[...affected].slice(0, MOST_OUT_OF_TURN)];
}

function thatPatch(files: readonly SourceFile[], names: readonly string[]): string[] {
  const declared = new Set(
    files.flatMap(({ text }) => text.match(/(?<=\bclass |^export const )\w+/gm) ?? []),
  );
  return names.filter((name) => patchedBy(MUTANTS.get(name)!).some((owner) => declared.has(owner)));
}
