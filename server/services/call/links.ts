// What general commands do for values that name other keys (`DataType.links`).

import { slotOf } from '../../../cluster/ring/index.js';
import { isKind, NamedElements, type VersionType } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { type DataType, typeOfKind } from '../data-types/index.js';
import type { CommandRow, Value } from '../table/index.js';
import { quoted } from './collection-bounds.js';
import type { ServerContext } from './server-call.js';

export function linksOf(type: VersionType): DataType['links'] {
  return isKind(type) ? typeOfKind(type).links : undefined;
}

/** Returns the test for the keys that a link from `key` can reach in a sharded cluster. */
export function inSlotOf(key: string): (other: string) => boolean {
  return (other) => slotOf(other) === slotOf(key);
}

/** Returns the value for a copy under another name, to which no other key links back. */
export function withoutLinks(value: Value): Value {
  const { type, expireAt } = value;
  const links = linksOf(type);
  if (links === undefined) return value;
  const elements = NamedElements.in(value.payload);
  links.clear(elements);
  return { type, expireAt, payload: elements.toPayload() };
}

/**
 * Checks a value that arrives with its links, as by RESTORE or an import. A link to another slot keeps the
 * cluster from sharding itself. A sharded cluster could not follow it, so it throws a `Refusal`.
 */
export function admitLinks(
  { server, row }: { readonly server: ServerContext; readonly row: CommandRow },
  key: string,
  type: VersionType,
  open: () => NamedElements,
): void {
  // A type's own commands and RENAME reach the keys that they link, which checks them.
  if (row.spec.isOfDataType || row.spec.followsLinks) return;
  const far = linksOf(type)
    ?.of(open())
    .find((other) => slotOf(other) !== slotOf(key));
  if (far === undefined) return;
  if (server.topology()!.allowsCrossSlot) return server.crossSlot.links(row.name, key, [far]);
  throw new Refusal(
    `CROSSSLOT the value of ${quoted(key)} is linked to ${quoted(far)}, which is in another slot: give both keys the same {hash tag}, or use an unsharded cluster`,
  );
}
