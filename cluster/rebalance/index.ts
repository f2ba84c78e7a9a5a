// Moves slots between nodes while clients keep working. Nodes join, leave and are replaced by a vote on each
// new ring.

export { AutoSharding, saferReplicas } from './auto-sharding.js';
export { CROSS_SLOT_ROW, CrossSlotUses, namedUses, UNDER_DROPPED_PREFIX } from './cross-slot-uses.js';
export { forgetMemory } from './forget-votes.js';
export { forSiblings, keepsTogether } from './kept-together.js';
export { MigrationTasks } from './migration-tasks.js';
export { NO_VOTES_YET, RING_VOTES_ROW, readVotes, type Votes } from './ring-acceptor.js';
export { WAIT } from './ring-changes.js';
export { KEYS_MOVING, QUORUMS_UNTOLD, RingControl, type RingControlDone } from './ring-control.js';
export { RingDriver } from './ring-driver.js';
export { RingJoining } from './ring-joining.js';
export { type RingFigures, RingMeter } from './ring-meter.js';
export { type Role, rolesIn, sum } from './ring-progress.js';
export { IN_DOUBT, NOT_DECIDED, NOT_KNOWN, RING_BUSY } from './ring-proposals.js';
export { RingRegister } from './ring-register.js';
export { ShardingChange, shardingChangeMs } from './sharding-change.js';
export { voteCutoff } from './vote-cutoff.js';
