import { busyFaults } from './busy-faults.js';
import { clockFaults } from './clock-faults.js';
import { coordinatorFaults } from './coordinator-faults.js';
import { diskFaults, logFaults } from './disk-faults.js';
import type { Fault } from './fault.js';
import { forwardFaults } from './forward-faults.js';
import { handoverFaults } from './handover-faults.js';
import { networkFaults } from './network-faults.js';
import { outageFaults } from './outage-faults.js';
import { processFaults } from './process-faults.js';
import { rackFaults } from './rack-faults.js';
import { modeChange, replicasChange, ringChanges } from './ring-changes.js';
import { ringStepFaults } from './ring-step-faults.js';
import { roundFaults } from './round-faults.js';
import { sicknessFaults } from './sickness-faults.js';

/** The faults that strike at any time, by their names. */
export const FAULTS: ReadonlyMap<string, Fault> = byName([
  ...networkFaults,
  ...processFaults,
  ...diskFaults,
  ...clockFaults,
]);

/** What is done to the ring. */
export const RING_CHANGES: ReadonlyMap<string, Fault> = byName(ringChanges);

/** The other changes of the ring: its members stay. */
export const MODE_CHANGES: ReadonlyMap<string, Fault> = byName([modeChange, replicasChange]);

/** What strikes in the middle of that: while the ring does not change it never comes. */
export const RING_STEP_FAULTS: ReadonlyMap<string, Fault> = byName(ringStepFaults);

/** What strikes a rack: where machines stand in none they never come. */
export const RACK_FAULTS: ReadonlyMap<string, Fault> = byName(rackFaults);

/** Those that strike the commit log. */
export const LOG_FAULTS: ReadonlyMap<string, Fault> = byName(logFaults);

/** Those that make a node slow for everybody. */
export const SICKNESS_FAULTS: ReadonlyMap<string, Fault> = byName(sicknessFaults);

/** Those that strike in the middle of a register's round: without registers they never come. */
export const ROUND_FAULTS: ReadonlyMap<string, Fault> = byName(roundFaults);

/** Those in which a node takes slots over from their coordinators, or gives them back. */
export const HANDOVER_FAULTS: ReadonlyMap<string, Fault> = byName(handoverFaults);

/** Those that strike right after a command was forwarded. */
export const FORWARD_FAULTS: ReadonlyMap<string, Fault> = byName(forwardFaults);

/** Those that strike the coordinator of an unsharded cluster while all other nodes are healthy. */
export const COORDINATOR_FAULTS: ReadonlyMap<string, Fault> = byName(coordinatorFaults);

/** Those that keep main threads busy. */
export const BUSY_FAULTS: ReadonlyMap<string, Fault> = byName(busyFaults);

/** Those that a run may have in which service is judged. */
export const OUTAGE_FAULTS: ReadonlyMap<string, Fault> = byName(outageFaults);

function byName(faults: readonly Fault[]): ReadonlyMap<string, Fault> {
  return new Map(faults.map((fault) => [fault.name, fault]));
}
