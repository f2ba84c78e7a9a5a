// Progress is reported once per this many keys or elements. The reports tell a long task from a hung one.

const REPORT_EVERY = 1024;
let unreported = 0;
let report: () => void = () => {};

/** Counts one processed key, element or row as progress. */
export function countWork(): void {
  if (++unreported < REPORT_EVERY) return;
  unreported = 0;
  report();
}

/**
 * Sets the listener for progress reports. It runs in the middle of a task, so it must change nothing that the
 * task can see.
 */
export function onWork(listener: () => void): void {
  report = listener;
}
