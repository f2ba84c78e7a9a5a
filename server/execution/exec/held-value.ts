// Keeps the value of `GETEX` off the bus and out of the reply log. The node that sends a step holds its own
// copy of the value and names it. If the step finds that value, its reply is only `HELD`.

import { ifReadable } from '../../../cluster/replication/index.js';
import {
  checksumOfText,
  chunksOf,
  firstVersion,
  type KeyRecord,
  STRING,
  stampsOf,
} from '../../../storage/values/index.js';
import { LONG_REPLY } from './long-reply.js';

/** The reply of a step that has found the held value. It is stored in reply logs: frozen. */
export const HELD = '+HELD\r\n';
/** A shorter value costs less to send than to name. */
const LEAST_BYTES = 512;

export interface HeldValue {
  readonly text: string;
  /** When the value was written. A change of the expiry keeps that time. */
  readonly valueAt: number;
}

/** Returns the string of the record, unless it is not worth holding or cannot be read. */
export function valueToHold(record: KeyRecord | null | undefined): HeldValue | undefined {
  const version = firstVersion(record);
  if (version?.type !== STRING) return undefined;
  const stored = chunksOf(version) ?? version.payload;
  const text = isWorthHolding(stored) ? ifReadable(() => stored.slice(0, stored.length)) : undefined;
  return text === undefined ? undefined : heldValue(record!, text);
}

export function heldValue(record: KeyRecord, text: string): HeldValue {
  return { text, valueAt: stampsOf(firstVersion(record)!).valueAt };
}

export function isWorthHolding({ length }: { readonly length: number }): boolean {
  return length >= LEAST_BYTES && length <= LONG_REPLY.bytes;
}

/** The checksum tells apart values that were written at the same time, or merged from siblings. */
export function nameOf({ text, valueAt }: HeldValue): string {
  return `${valueAt} ${text.length} ${checksumOfText(text)}`;
}
