import { INTERNAL_DB } from '../../storage/records/index.js';
import {
  type KeyRecord,
  standing,
  TOMBSTONE,
  type Version,
  type WriterTable,
} from '../../storage/values/index.js';
import { EVICTION_POLICIES, type EvictionPolicy } from '../settings.js';

/** Which keys go first: least recently used, least frequently used, least recently modified, any, or those that expire next. */
type Order = 'lru' | 'lfu' | 'lrm' | 'random' | 'ttl';

export interface Policy {
  /** On the wire. */
  readonly number: number;
  /** Only keys with an expiry may go. */
  readonly isVolatile: boolean;
  /** undefined: no key may go. */
  readonly order: Order | undefined;
}

export const POLICIES: readonly Policy[] = EVICTION_POLICIES.map((name, number) => {
  const [keys, order] = name.split('-');
  return { number, isVolatile: keys === 'volatile', order: order as Order | undefined };
});

export function policyNamed(name: EvictionPolicy): Policy {
  return POLICIES[EVICTION_POLICIES.indexOf(name)];
}

/** The version by which a key counts as live; undefined: it does not. */
export function liveVersion(record: KeyRecord | null | undefined, writers: WriterTable): Version | undefined {
  const version = standing(record ?? null, writers);
  return version?.type === TOMBSTONE ? undefined : version;
}

export function mayEvict({ order, isVolatile }: Policy, db: number, { expireAt }: Version): boolean {
  return order !== undefined && db !== INTERNAL_DB && (expireAt !== 0 || !isVolatile);
}
