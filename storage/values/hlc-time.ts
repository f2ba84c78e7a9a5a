/**
 * A value of the hybrid logical clock (HLC, `cluster/versions/hlc.ts`) is the milliseconds since this epoch
 * times 4096, plus a counter.
 */
const EPOCH_MS = Date.UTC(2020, 0, 1);
const TICKS = 4096;

export function hlcFromMs(unixMs: number): number {
  return (unixMs - EPOCH_MS) * TICKS;
}

/** Converts an HLC to Unix ms, rounded down. */
export function hlcToMs(hlc: number): number {
  return Math.floor(hlc / TICKS) + EPOCH_MS;
}
