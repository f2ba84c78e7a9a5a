// Which write knows of which: clocks, the names of writers, and how versions, counters and collections are
// made and merged.

export { admitContext } from './admit-context.js';
export { begun, type Edit, edited, neededEdits, removed } from './collection-edit.js';
export { FlushMarks } from './flush-marks.js';
export { HybridClock, hlcFromMs, hlcToMs } from './hlc.js';
export { type Content, incremented, unchanged } from './increment.js';
export { OwnClock } from './own-clock.js';
export { OwnWriters } from './own-writers.js';
export { hasAllOf, NO_DOTS, type RecordDots, readDots, writeDots } from './record-dots.js';
export { isSerial, serialWriterId } from './serial-writers.js';
export { SiblingWatch } from './sibling-watch.js';
export {
  contextDominates,
  covers,
  digestA,
  digestB,
  highestHlc,
  highestOf,
  hlcIn,
  merge,
  mix,
  sameRecord,
  supersede,
  supersedeCovered,
  supersedeWith,
  witnessed,
} from './version.js';
