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
