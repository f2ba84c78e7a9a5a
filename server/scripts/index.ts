// Stores and runs Lua scripts and function libraries. The caller supplies the implementation of `redis.call`.

export { effectOf } from './effects.js';
export type { RestorePolicy } from './functions.js';
export { JoinedCommands } from './joined-commands.js';
export { dumpLibraries } from './library-dump.js';
export { isLibrary, LIBRARIES_ROW, LibraryStore, type StoredLibrary } from './library-store.js';
export { type LongScript, UNKILLABLE } from './long-scripts.js';
export { type ScriptInput, ScriptTimeout } from './lua/engine.js';
export { ALLOWED, type ScriptCalls } from './lua/redis-library.js';
export type { Asked, ScriptThread } from './lua-thread.js';
export { LOOKS_AT_ALL, type OwnWrite, withOwnWrites } from './own-writes.js';
export { ScriptNeeds } from './script-needs.js';
export { needsMemory } from './script-text.js';
export { LIBRARIES, type Program, Scripts, YES } from './scripts.js';
