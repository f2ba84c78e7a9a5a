// Joins the parts that deal with a wrong wall clock.
import { INTERNAL_DB, type RecordEntry } from '../../storage/records/index.js';
import { type Registers, replyLogLifeMs, type SerialNames } from '../consensus/index.js';
import type { ClockGuard, GossipPart } from '../membership/index.js';
import type { NodeContext } from '../node-part.js';
import type { ClusterSettings } from '../settings.js';
import { OwnClock } from '../versions/index.js';
import { ClockSlews } from './clock-slews.js';
import type { LocalStore } from './local-store.js';
import type { Node } from './node.js';

interface OtherParts {
  readonly node: Node;
  readonly records: LocalStore;
  readonly gossip: GossipPart;
  readonly names: SerialNames;
  /** Is built later, so only the callbacks may use it. */
  readonly registers: Registers;
}

export function addClockParts(
  context: NodeContext,
  others: OtherParts,
  guard: ClockGuard,
  maxDriftMs: () => number,
): OwnClock {
  const { node, records, gossip, names } = others;
  const { hlc } = records;
  const slews = new ClockSlews(context, hlc, maxDriftMs, () => node.ready);
  const ownClock = new OwnClock({
    ...{ clock: context.clock, hlc, guard, maxDriftMs },
    topology: () => (node.ready ? node.topology : undefined),
    latestFlush: () => Math.max(...records.marks.all),
    highestStored: () => Math.max(records.highestOnDisk, others.registers.held.highestHlc),
    slew: (nowMs) => slews.begin(nowMs),
    compare: () => gossip.spread(),
    rename: () => {
      records.lostSome();
      names.renew();
    },
  });
  node.addPart(slews);
  node.addPart(ownClock);
  return ownClock;
}

/**
 * Whether the entry is a reply log that may look expired only because the clocks jumped ahead. It has to stay
 * while its steps may be sent again, or they would run twice.
 */
export function isSparedReplyLog(
  { db }: RecordEntry,
  ownClock: OwnClock,
  { requestTimeout }: Pick<ClusterSettings, 'requestTimeout'>,
): boolean {
  return db === INTERNAL_DB && ownClock.wasSetAheadWithin(replyLogLifeMs(requestTimeout()));
}
