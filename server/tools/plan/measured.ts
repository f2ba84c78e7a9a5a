/**
 * The measured costs of a request, a key and a node, on which the capacity planner is based. The CPU times
 * are totals over all nodes, from the rows `GET` and `SET on all nodes` of
 * `npm run bench -- work --sharding yes`. A test keeps those of an unsharded cluster, and the rate of a join,
 * within 25 % of `bench/RESULTS.md`.
 */
export const MEASURED = {
  /** The CPU time for reading a 100-byte value, in µs. `writeUs` is the time for writing one. */
  readUs: 64,
  writeUs: 190,
  /** The extra CPU time of a read per further KB of value, in µs, from the rows for 100 KB. */
  readUsPerKb: 1,
  writeUsPerKb: 64,
  /**
   * The factor by which a request's CPU time grows if the contacted node has no copy of the key. It was
   * measured by going from three nodes to six.
   */
  awayTimes: 3,
  /** The disk overhead of a record, in addition to its key and value. */
  recordBytes: 60,
  /** The network overhead of a message, in addition to its key and value. */
  messageBytes: 60,
  /** The base memory of one node, including its record cache. */
  nodeBytes: 450 * 1024 ** 2,
  /** The memory that RocksDB's index needs per key. */
  indexBytes: 1.5,
  /** The CPU times of a read and a write on three unsharded nodes, whose leader bears most of them. */
  unsharded: { readUs: 57, writeUs: 244, readUsPerKb: 2, writeUsPerKb: 175 },
  /** The keys a second that a new node receives, from `npm run bench -- scale`. */
  fillKeysPerSecond: 20_000,
  /** The default of `stream-throttle`, which bounds that rate for long values. */
  fillBytesPerSecond: 24 * 1024 ** 2,
  /** The largest number of nodes for which a placement has been computed. No such cluster has run. */
  nodes: 1000,
} as const;
