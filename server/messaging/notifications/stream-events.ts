import { CONSUMER, ENTRY, IDEMPOTENCE } from '../../../storage/values/index.js';
import type { Edit, Elements } from '../../execution/table/index.js';

/** Their own effect Redis does not tell. */
const SILENT: ReadonlySet<string> = new Set([
  'xreadgroup',
  'xclaim',
  'xautoclaim',
  'xack',
  'xnack',
  'xcfgset',
  'xidmprecord',
]);

/**
 * The events of a command that changes the stream so, which cannot be told by the command's name. `isCut`:
 * entries go that the edits do not name.
 */
export function streamEvents(
  command: string,
  before: Elements,
  edits: readonly Edit[],
  isCut: boolean,
): readonly string[] {
  const names = edits.map((edit) => ({ name: 'name' in edit ? edit.name : '', isGone: edit.to === null }));
  const isDeleted = isCut || names.some(({ name, isGone }) => isGone && name.startsWith(ENTRY));
  if (command === 'xdelex' || command === 'xackdel') return isDeleted ? ['xdel'] : [];
  const own = SILENT.has(command) ? [] : [command.replace('|', '-')];
  // An entry that was sent again is not added, only counted.
  if (command === 'xadd' && names.every(({ name }) => name.startsWith(IDEMPOTENCE))) return [];
  if (command === 'xadd') return isDeleted ? [...own, 'xtrim'] : own;
  const isJoined = names.some(
    ({ name, isGone }) => !isGone && name.startsWith(CONSUMER) && !before.has(name),
  );
  return isJoined && own.length === 0 ? ['xgroup-createconsumer'] : own;
}
