import { busyFaults } from './busy-faults.js';
import { clockFaults, clocksJumpTogether } from './clock-faults.js';
import { coordinatorFaults } from './coordinator-faults.js';
import { diskFaults, logFaults } from './disk-faults.js';
import type { Fault } from './fault.js';
import { flushFaults } from './flush-faults.js';
import { forwardFaults } from './forward-faults.js';
import { handoverFaults } from './handover-faults.js';
import { networkFaults, slotCuts } from './network-faults.js';
import { outageFaults } from './outage-faults.js';
import { prefixesChange } from './prefix-faults.js';
import { processFaults } from './process-faults.js';
import { rackFaults } from './rack-faults.js';
import { modeChange, replicasChange, ringChanges, shardsChange } from './ring-changes.js';
import { ringStepFaults } from './ring-step-faults.js';
import { roundFaults } from './round-faults.js';
import { sicknessFaults } from './sickness-faults.js';

/** Network, process, disk and clock faults, which can strike at any time, by name. */
export const FAULTS: ReadonlyMap<string, Fault> = byName([
  ...networkFaults,
  ...processFaults,
  ...diskFaults,
  ...clockFaults,
]);

/** Faults that strike the clocks of all nodes. */
export const TIME_SOURCE_FAULTS: ReadonlyMap<string, Fault> = byName([clocksJumpTogether]);

/** Cuts among the replicas of a busy slot. They strike only while all nodes are connected. */
export const SLOT_CUTS: ReadonlyMap<string, Fault> = byName(slotCuts);

/** Changes of the ring's membership, by name. They are injected like faults. */
export const RING_CHANGES: ReadonlyMap<string, Fault> = byName(ringChanges);

/** Ring changes that a plan must name: of the sharding, or the number of replicas. */
export const MODE_CHANGES: ReadonlyMap<string, Fault> = byName([modeChange, replicasChange, shardsChange]);

/** The change of the slot prefixes, which `withNewPrefixes` adds to a plan. */
export const PREFIX_CHANGES: ReadonlyMap<string, Fault> = byName([prefixesChange]);

/** Faults that strike during a ring change. They have no effect while the ring is stable. */
export const RING_STEP_FAULTS: ReadonlyMap<string, Fault> = byName(ringStepFaults);

/** Faults that strike a whole rack. They have no effect if the nodes have no racks. */
export const RACK_FAULTS: ReadonlyMap<string, Fault> = byName(rackFaults);

/** Faults that damage the commit log. */
export const LOG_FAULTS: ReadonlyMap<string, Fault> = byName(logFaults);

/** Faults that make one node slow for all its peers. */
export const SICKNESS_FAULTS: ReadonlyMap<string, Fault> = byName(sicknessFaults);

/** Faults that strike during a Paxos round of a register. They have no effect if no register is used. */
export const ROUND_FAULTS: ReadonlyMap<string, Fault> = byName(roundFaults);

/** Faults that make a node take slots over from their coordinators, or give them back. */
export const HANDOVER_FAULTS: ReadonlyMap<string, Fault> = byName(handoverFaults);

/** Faults that strike right after a command was forwarded. */
export const FORWARD_FAULTS: ReadonlyMap<string, Fault> = byName(forwardFaults);

/** Faults that strike the coordinator of an unsharded cluster while all other nodes are healthy. */
export const COORDINATOR_FAULTS: ReadonlyMap<string, Fault> = byName(coordinatorFaults);

/** Faults that make a leader miss a flush. They need clients that flush. */
export const FLUSH_FAULTS: ReadonlyMap<string, Fault> = byName(flushFaults);

/** Faults that keep the main threads of nodes busy. */
export const BUSY_FAULTS: ReadonlyMap<string, Fault> = byName(busyFaults);

/** Outages for runs that check availability. Each reports itself to the `ServiceWatch`. */
export const OUTAGE_FAULTS: ReadonlyMap<string, Fault> = byName(outageFaults);

function byName(faults: readonly Fault[]): ReadonlyMap<string, Fault> {
  return new Map(faults.map((fault) => [fault.name, fault]));
}
