// Tells a long task from a hung one: a task that goes on handling keys or elements is not hung.

const REPORT_EVERY = 1024;
let unreported = 0;
let report: () => void = () => {};

/** One more key, element or row was handled. */
export function countWork(): void {
  if (++unreported < REPORT_EVERY) return;
  unreported = 0;
  report();
}

/** The listener runs in the middle of a task, so it must change nothing that the task can see. */
export function onWork(listener: () => void): void {
  report = listener;
}
