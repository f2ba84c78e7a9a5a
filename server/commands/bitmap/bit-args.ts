import type { Call } from '../../execution/table/index.js';
import { parseInt64 } from '../../formats/index.js';
import { maxBulkBytes } from '../strings/limits.js';

export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';

/**
 * A bit's place in a value that may be as long as a value can get; undefined when there can be no such bit.
 */
export function parseBitOffset(call: Call, text: string): number | undefined {
  const offset = parseInt64(text);
  return typeof offset === 'number' && isBitOffset(call, offset) ? offset : undefined;
}

/** Whether a value may have this bit. */
export function isBitOffset(call: Call, offset: number): boolean {
  return offset >= 0 && Math.floor(offset / 8) < maxBulkBytes(call);
}
