// A node outside a cut can propose a write that builds on flushed records, and a later leader would adopt
// that proposal. A *fence* is a round behind the flush. Its chain key makes an orphan of every proposal that
// has not seen it, and gives the marks to every proposer that has.

import { INTERNAL_DB } from '../../storage/records/index.js';
import { TOMBSTONE } from '../../storage/values/index.js';
import { type Coordinator, type Operation, ownRequest } from '../replication/index.js';
import { QUORUM, type Topology, tagOf } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';

/** Returns the member that leads a register's fence, or undefined if it needs none or can have none. */
export function fencerOf(
  register: number,
  topology: Topology,
  members: readonly PeerId[],
): PeerId | undefined {
  const replicas = topology.replicas(register);
  if (replicas.every((replica) => members.includes(replica))) return undefined;
  const voters = replicas.filter((replica) => members.includes(replica) && !topology.voteless.has(replica));
  // In Dynamo mode a flush does without a majority of voters, if the missing replicas are none either.
  if (voters.length < topology.majorityOf(register)) return undefined;
  return voters.includes(topology.firstLive[register]) ? topology.firstLive[register] : voters[0];
}

/** Has a round chosen in each of these registers. `done` gets false if one has failed. */
export function fence(
  coordinator: Coordinator,
  now: number,
  registers: readonly number[],
  done: (areChosen: boolean) => void,
): void {
  let [left, areChosen] = [registers.length + 1, true];
  const finish = (failure: unknown): void => {
    areChosen &&= failure === null;
    if (--left === 0) done(areChosen);
  };
  const run = (operation: Operation): void => coordinator.write(operation, 0, TOMBSTONE, '', 0);
  for (const register of registers) {
    const key = { db: INTERNAL_DB, slot: register, key: `${tagOf(register)}fence` };
    coordinator.begin(
      ownRequest([key], { now, serial: true, readLevel: QUORUM, writeLevel: QUORUM, run, finish }),
    );
  }
  finish(null);
}
