/**
 * What one request, one key and one node cost: everything the planner knows of the program. The processor's
 * part is that of the rows `GET` and `SET, forwarded` with three sharded nodes in `bench/RESULTS.md`, where
 * it counts on all nodes together; a test holds them within a quarter of each other.
 */
export const MEASURED = {
  /** µs of one core for a read and a write of 100 bytes, */
  readUs: 35,
  writeUs: 174,
  /** and for each KB more (`redis-benchmark -d 4000` beside `-d 100`). */
  readUsPerKb: 3,
  writeUsPerKb: 50,
  /**
   * So many times as much it is where the node that was asked has no copy of the key: what a request cost
   * when three nodes became six.
   */
  awayTimes: 3,
  /** What a record takes on the disk beside its key and value, bytes. */
  recordBytes: 60,
  /** And a message on the wire. */
  messageBytes: 60,
  /** A node's own memory, its cache of records included, */
  nodeBytes: 450 * 1024 ** 2,
  /** and that of RocksDB's index for each key. */
  indexBytes: 1.5,
  /** `stream-throttle`: so fast a node takes in its share. */
  fillBytesPerSecond: 24 * 1024 ** 2,
  /** So many nodes the ring was tried with. */
  nodes: 1000,
} as const;
