import type { HintStore } from '../../storage/indexes/index.js';
import type { PaxosRegisters, VoteRecovery } from '../consensus/index.js';
import type { NodeContext } from '../context/index.js';
import type { AntiEntropy, RebalanceThrottle } from '../healing/index.js';
import type { GossipNodeComponent } from '../membership/index.js';
import {
  type AutoSharding,
  MigrationTasks,
  type RingChangeDriver,
  type RingControl,
  ShardingChange,
} from '../rebalance/index.js';
import type { CrossShardTransactions } from '../transactions/index.js';
import type { LocalStore } from './local-store.js';
import type { Node } from './node.js';
import type { NodeDependencies } from './node-inputs.js';

/** The parts of the node on which its share of a ring change depends. */
interface Parts {
  readonly node: Node;
  readonly records: LocalStore;
  readonly gossip: GossipNodeComponent;
  readonly registers: PaxosRegisters;
  readonly voteRecovery: VoteRecovery;
  readonly hints: HintStore;
  readonly repair: AntiEntropy;
  readonly pace: RebalanceThrottle;
  readonly transactions: CrossShardTransactions;
  readonly driver: RingChangeDriver;
  readonly control: RingControl;
  readonly autoSharding: AutoSharding;
  readonly shardingChange: ShardingChange;
}

export function makeShardingChange(
  { settings }: NodeDependencies,
  context: NodeContext,
  parts: Parts,
): ShardingChange {
  const { node, gossip, registers, voteRecovery, driver, transactions } = parts;
  return new ShardingChange({
    ...context,
    requestTimeout: settings.requestTimeout,
    isBusy: () =>
      node.forwarder.underWay + node.coordinator.writing + transactions.sender.underWay > 0 ||
      node.forwarder.holdsAny,
    isSettled: () =>
      registers.held.size === 0 &&
      voteRecovery.complete &&
      !transactions.recovery.hasParts &&
      !parts.records.rehash.isRunning,
    epochOf: (peer) => gossip.factsOf(peer)?.ring?.epoch ?? 0,
    isVetoed: () => parts.autoSharding.vetoes,
    takeBack: () => parts.control.rollback(() => {}),
    tell: () => gossip.spread(),
    drive: () => driver.advanceIfReady(context.clock.elapsed()),
  });
}

export function makeMigrationTasks(
  { settings }: NodeDependencies,
  context: NodeContext,
  parts: Parts,
): MigrationTasks {
  const { own, lostSome, trees } = parts.records;
  const { writeQuorum, requestTimeout } = settings;
  return new MigrationTasks({
    ...context,
    shardingChange: parts.shardingChange,
    streams: parts.repair,
    voteRecovery: parts.voteRecovery,
    registers: parts.registers,
    trees,
    rowsIn: (slot) => parts.records.counts.inSlot(slot),
    known: () => parts.records.recounter.known,
    hints: parts.hints,
    epochOf: (peer) => parts.gossip.factsOf(peer)?.ring?.epoch ?? 0,
    isBusy: () => parts.node.forwarder.underWay + parts.node.coordinator.writing > 0,
    wasBusy: (member) => parts.gossip.factsOf(member)?.ring?.wasIdle !== true,
    identityOf: (peer) => parts.node.members.identityOf(peer),
    writeQuorum,
    requestTimeout,
    pace: parts.pace,
    tell: () => parts.gossip.spread(),
    forgot: (record) => {
      own.forgot(record);
      // If the slot comes back, this node's next versions must not claim to have seen the dropped record.
      if (record !== null && own.madeAnyOf(record)) lostSome();
    },
  });
}
