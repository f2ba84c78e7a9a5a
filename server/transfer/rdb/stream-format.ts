import type { Pending } from '../../streams/index.js';

/** Of Redis 5, 7.0, 7.2, 8.6 and 8.8. Each reads the earlier ones. */
export const SINCE_5 = 15;
export const SINCE_7_0 = 19;
export const SINCE_7_2 = 21;
export const SINCE_8_6 = 26;
export const SINCE_8_8 = 27;

/** Flags of an entry. */
export const DELETED = 1;
export const SAME_FIELDS = 2;
/** How many entries a group has read. */
export const UNKNOWN = 2n ** 64n - 1n;

/** A consumer group as a dump has it. */
export interface DumpedGroup {
  readonly name: string;
  readonly lastId: string;
  /** -1: unknown. */
  readonly read: number;
  readonly consumers: readonly { readonly name: string; readonly seen: number; readonly active: number }[];
  /** In the order of their ids. */
  readonly pending: readonly Pending[];
}

/** Before 8.8 Redis knows no entries without a consumer: there they belong to this one. */
export const NOBODY = { name: '', seen: 0, active: -1 };
