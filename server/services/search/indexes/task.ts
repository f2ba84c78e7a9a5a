/**
 * Work that waits for the disk or for its turn. It yields functions that start a wait. Unlike a promise, it
 * goes on inside the callback that ends the wait, so the simulator decides the order of everything.
 */
export type Task<Result> = Generator<(resume: (value: unknown) => void) => void, Result, unknown>;

/** Waits until `start` calls back, which it may do at once. */
export function* wait<Value = void>(start: (resume: (value: Value) => void) => void): Task<Value> {
  return (yield start) as Value;
}

export function runTask(task: Task<void>): void {
  const results: unknown[] = [];
  let isRunning = false;
  const resume = (value: unknown): void => {
    results.push(value);
    if (isRunning) return;
    isRunning = true;
    while (results.length > 0) {
      const step = task.next(results.pop());
      if (!step.done) step.value(resume);
    }
    isRunning = false;
  };
  resume(undefined);
}

/** Work in memory, which yields wherever it can pause. */
export type Steps<Result> = Generator<void, Result, void>;

/** One step handles so many items of the least `cost`. */
const STEP_ITEMS = 4096;

/** Runs `work` on consecutive stretches of `count` items. */
export function* inSteps(count: number, work: (from: number, to: number) => void, cost = 1): Steps<void> {
  const stretch = Math.ceil(STEP_ITEMS / cost);
  for (let from = 0; from < count; from += stretch) yield work(from, Math.min(count, from + stretch));
}
