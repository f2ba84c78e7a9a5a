// The search commands that a transaction or a script cannot have. Each refusal comes before any effect.

import { Refusal } from '../../protocol/resp/index.js';
import type { ServerContext } from '../../services/call/index.js';
import { coversKey } from '../../services/search/index.js';
import type { CommandRow } from '../../services/table/index.js';
import { creatingCommands, creationObjection } from './definitions.js';
import { deletesDocuments } from './drop.js';
import type { ReadingSpec } from './index-read.js';

export function searchRefusalInMulti(
  server: ServerContext,
  { spec: { name, group } }: CommandRow,
  argv: readonly string[],
): string | null {
  if (group !== 'search') return null;
  if (creatingCommands.some((spec) => spec.name === name)) return creationObjection(server);
  return deletesDocuments(name, argv)
    ? 'ERR a transaction cannot drop an index with its documents: send that command separately'
    : null;
}

/** `hasWritten` tells whether the script or its transaction has written a key of database 0 that fits. */
export function checkSearchInScript(
  { search }: ServerContext,
  row: CommandRow,
  argv: readonly string[],
  hasWritten: (fits: (key: string) => boolean) => boolean,
): void {
  const { name, indexAt = 1, isRepeatable } = row.spec as ReadingSpec;
  // A script may be dropped and run anew.
  if (row.isWrite || isRepeatable === false)
    throw new Refusal(`ERR ${name.toUpperCase().replace('|', ' ')} is not allowed from script`);
  const index = search.catalog.find(argv[indexAt]);
  if (index !== undefined && hasWritten((key) => coversKey(index.definition, key)))
    throw new Refusal('ERR a script cannot read an index after writing one of its keys: search first');
}
