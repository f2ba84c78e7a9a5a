// Causality between writes: clocks, writer names, and the creation and merging of versions, counters and
// collections.

export { admitContext } from './admit-context.js';
export {
  begun,
  begunWith,
  type Edit,
  edited,
  inherited,
  type NewElement,
  neededEdits,
  removalOf,
  versionsOf,
} from './collection-edit.js';
export { keptUntil, outliving, renewed } from './expiry-edit.js';
export { FlushMarks, type MarkKeeper, marksOf, parseMarks } from './flush-marks.js';
export { HybridClock, hlcFromMs } from './hlc.js';
export { type Addition, type Content, incremented, rewritten } from './increment.js';
export { KEEP_EXPIRY, type NewDot } from './new-stamps.js';
export { OwnClock } from './own-clock.js';
export { OwnWriters } from './own-writers.js';
export { hasAllOf, NO_DOTS, type RecordDots, readDots, writeDots } from './record-dots.js';
export { ReplicaEntry, stateOf } from './replica-entry.js';
export { serialWriterId } from './serial-writers.js';
export { SiblingWatch } from './sibling-watch.js';
export { chunked } from './string-edit.js';
export {
  contextDominates,
  covers,
  digestA,
  digestB,
  highestHlc,
  highestOf,
  hlcIn,
  merge,
  sameRecord,
  succeeded,
  supersede,
  supersedeCovered,
  witnessed,
} from './version.js';
