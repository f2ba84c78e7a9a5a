// Writes RDB files, AOFs and replication streams to a node, as a client of it: `ringkv import` and
// `ringkv restore`.

export { empty } from './emptying.js';
export { Evictions } from './evictions.js';
export { withMappedExpiry } from './expiries.js';
export type { ImportOptions, SourceData } from './import-saved.js';
export type { WholeKey } from './key-commands.js';
export { type Checked, checkSaved, loadSaved, type SavedOptions } from './load-saved.js';
export { type Loaded, Loader } from './loader.js';
export { LogWrites } from './log-writes.js';
export { Rehearsal } from './rehearsal.js';
export { RenamedCommands } from './renamed-commands.js';
export { roomsOf, shortageOf } from './room.js';
export { indexNamesIn } from './search-commands.js';
export { takePrefixes } from './slot-prefixes.js';
export { Spool } from './spool.js';
export { answerAsStandalone, isEmpty, librariesIn } from './standalone.js';
export { type Argv, explained, type Limits, memoryShortage, passes, Target } from './target.js';
export { completed } from './type-defaults.js';
export { PART_WEIGHT, partsOf, type Write, weightOf } from './write-parts.js';
export { TargetWriter, type Writer } from './writer.js';
