// Judges a history of counters that only grow by one. Each reply names a version of its key, so no search is
// needed, however many keys there are. The history is strictly serializable unless its order has a cycle.

export interface CounterOperation {
  readonly text: string;
  readonly beganMs: number;
  readonly endedMs: number;
  /** The last answered operation that was sent before it on its connection. */
  readonly follows: CounterOperation | undefined;
  /** The values that its increments have returned. */
  readonly wrote: readonly (readonly [key: string, value: number])[];
  /** The values that it has read. A walk shows only that a key has at least 1. */
  readonly read: readonly (readonly [key: string, value: number, isAtLeast?: boolean])[];
}

/** An operation, an increment whose reply was lost, or a moment. */
type Vertex = CounterOperation | string | number;

/** Returns what is wrong with the history, if anything is. */
export function faultsOfCounterHistory(operations: readonly CounterOperation[]): string[] {
  const writers = new Map<string, CounterOperation>();
  const highest = new Map<string, number>();
  for (const operation of operations) {
    for (const [key, value] of [...operation.wrote, ...operation.read])
      highest.set(key, Math.max(value, highest.get(key) ?? 0));
    for (const [key, value] of operation.wrote) {
      if (writers.has(`${key}=${value}`)) return [`two increments of ${key} got the reply ${value}`];
      writers.set(`${key}=${value}`, operation);
    }
  }
  const writerOf = (key: string, value: number): Vertex =>
    writers.get(`${key}=${value}`) ?? `${key}=${value}`;
  const next = new Map<Vertex, Vertex[]>();
  const precedes = (one: Vertex, other: Vertex): void => {
    if (!next.has(one)) next.set(one, []);
    if (one !== other) next.get(one)!.push(other);
  };
  for (const [key, last] of highest)
    for (let value = 0; value < last; value++) precedes(writerOf(key, value), writerOf(key, value + 1));
  const ends = [...new Set(operations.map(({ endedMs }) => endedMs))].sort((a, b) => a - b);
  for (let i = 1; i < ends.length; i++) precedes(ends[i - 1], ends[i]);
  for (const operation of operations) {
    const endedBefore = ends.findLast((ms) => ms < operation.beganMs);
    if (endedBefore !== undefined) precedes(endedBefore, operation);
    precedes(operation, operation.endedMs);
    if (operation.follows !== undefined) precedes(operation.follows, operation);
    for (const [key, value, isAtLeast] of operation.read) {
      precedes(writerOf(key, value), operation);
      if (!isAtLeast) precedes(operation, writerOf(key, value + 1));
    }
  }
  const cycle = cycleIn(next)?.filter((vertex) => typeof vertex !== 'number');
  return cycle
    ? [`no order fits: ${cycle.map((one) => (typeof one === 'string' ? one : one.text)).join(' < ')}`]
    : [];
}

/** The search keeps its own stack, because a path may be as long as the history. */
function cycleIn(next: ReadonlyMap<Vertex, readonly Vertex[]>): Vertex[] | undefined {
  const done = new Set<Vertex>();
  const tried = new Map<Vertex, number>();
  for (const start of next.keys()) {
    const path = done.has(start) ? [] : [start];
    while (path.length > 0) {
      const vertex = path.at(-1)!;
      const index = tried.get(vertex) ?? 0;
      const following = next.get(vertex)?.[index];
      tried.set(vertex, index + 1);
      if (following === undefined) done.add(path.pop()!);
      else if (!tried.has(following)) path.push(following);
      else if (!done.has(following)) return path.slice(path.indexOf(following));
    }
  }
  return undefined;
}
