// Structures that are kept beside the records to avoid reading them all: hints, key counts, Merkle trees and
// copies of damaged records. Also the scans over data rows.

export { DerivedUpkeep } from './derived-upkeep.js';
export { type Dropped, dropRows } from './drop-rows.js';
export { ForkRows } from './fork-rows.js';
export { type Hint, type HintFigures, HintStore } from './hint-store.js';
export { KEY_OVERHEAD, liveBytes } from './live-bytes.js';
export { type KeyWatcher, LiveCounts } from './live-counts.js';
export { neighbours } from './nearby-slots.js';
export { Quarantine } from './quarantine.js';
export { type HashRange, listRange, type RangeList, rowsOf } from './range-list.js';
export { type Cleared, Recounter } from './recount.js';
export { PREFIXES_ROW, Rehash, readPrefixes } from './rehash.js';
export { walkRows } from './row-walk.js';
export { SCRUB_ROW, Scrub } from './scrub.js';
export { LEAVES, leafOf, leafRange, SlotTrees } from './slot-trees.js';
export { addSlots, allSlots, type SlotSet, walkSlots } from './slot-walk.js';
export { type SavedSummaries, Summaries } from './summaries.js';
export { SummaryLog } from './summary-log.js';
export { COUNTS_ROW, readSummaryLog } from './summary-rows.js';
