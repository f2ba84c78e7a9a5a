/**
 * The measured costs of a request, a key and a node, on which the capacity planner is based. The CPU times
 * are totals over all nodes, from `npm run bench -- work` on three nodes and from `npm run bench -- growth`.
 * They hold for a fast processor. The README beside this file tells how far other cases differ.
 */
export const PLANNER_MEASURED_COSTS = {
  /** The CPU time for reading a 100-byte value, in µs. `writeUs` is the time for writing one. */
  readUs: 7,
  writeUs: 60,
  /**
   * The extra CPU time of a read per further KB of value, in µs. It is an estimate that leaves room for
   * forwarding; a read at the leader costs less.
   */
  readUsPerKb: 1,
  /** The same for a write, from the row for 100 KB. */
  writeUsPerKb: 37,
  /**
   * The factors by which `readUs` and `writeUs` grow as a node's share of the keys goes to zero: more
   * requests are forwarded, and fewer share a round. They fit plain clients on six and twelve nodes.
   */
  awayTimes: { read: 8, write: 4.5 },
  /** The disk overhead of a record, in addition to its key and value. */
  recordBytes: 60,
  /** The network overhead of a message, in addition to its key and value. */
  messageBytes: 60,
  /** The base memory of one node, including its record cache. */
  nodeBytes: 450 * 1024 ** 2,
  /** The memory that RocksDB's index needs per key. */
  indexBytes: 1.5,
  /** The keys a second that a node of a sharded cluster receives, from `npm run bench -- bulk`. */
  fillKeysPerSecond: 25_000,
  /** The bytes a second that bound this rate for long values. It is an estimate. */
  fillBytesPerSecond: 40 * 1024 ** 2,
  /** The bytes a second that a node of an unsharded cluster receives as table files. */
  tableBytesPerSecond: 125 * 1024 ** 2,
  /** The largest number of nodes for which a placement has been computed. No such cluster has run. */
  nodes: 1000,
} as const;
