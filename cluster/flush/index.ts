// FLUSHALL and FLUSHDB: a node's flush marks, and the flush of a cluster that no single register orders.

export { Flushing } from './flushing.js';
export { FLUSH_ROW, KeptMarks } from './kept-marks.js';
export { isFlushQuery } from './wire.js';
