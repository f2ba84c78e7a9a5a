import { z } from 'zod';
import type { PeerQueryService } from '../../../cluster/rpc/index.js';
import { type LatencyHistogram, newLatencyHistogram } from '../../command-table/index.js';
import type { NodeLatencySources } from './slowness.js';

/**
 * How long to wait for members' reports, in ms. Slower members are left out, so that they do not delay the
 * others' reports.
 */
const PEER_REPORTS_WAIT_MS = 1500;

/**
 * The number of the query that asks a member for its report. It is part of the wire format, and must not
 * change.
 */
export const NODE_REPORT_QUERY = 66;

/**
 * Asks for a report that includes the shortest ping time to each peer. Releases before 0.40 ignore this
 * option.
 */
export const NODE_REPORT_PINGS_OPTION = 'pings';

/**
 * Asks for a report that includes the settings that should be equal on all nodes. Releases before 0.41 ignore
 * this option.
 */
export const NODE_REPORT_SETTINGS_OPTION = 'settings';

type Reachable = Pick<PeerQueryService, 'topology' | 'isUp' | 'query'>;

const count = z.number().nonnegative();
/**
 * The rate and latencies of a node's reads or writes. `histogram` is a flat list of pairs: the index of a
 * non-empty bucket, and its number of calls.
 */
const work = z.object({ perSecond: count, histogram: z.array(count) });

/** See `NodeLatencySources`. */
const delays = z.object({
  address: z.string(),
  spanMs: count,
  syncs: z.object({ count, ms: count, leastMs: count }),
  busy: count,
  starved: count,
  commands: z
    .array(
      z.object({
        name: z.string(),
        count,
        among: count,
        ms: count,
        longestMs: count,
        isInBackground: z.boolean(),
      }),
    )
    .readonly(),
  links: z.array(z.object({ to: z.string(), ms: count, leastMs: count.optional() })).readonly(),
});

/**
 * The schema of a node's report about itself. Newer versions may add fields, but existing fields must not
 * change.
 */
const nodeReport = z.object({
  read: work,
  write: work,
  /** Releases before 0.38 do not report it. */
  transactions: z.object({ perSecond: count, wait: count, givenUp: count }).optional(),
  /** Releases before 0.40 do not report them. */
  delays: delays.optional(),
  /** The databases that may have keys on the node. Releases before 0.41 do not report them. */
  databases: z.array(count).optional(),
  clients: count,
  memoryBytes: count,
  diskSize: count,
  diskFree: count,
  writeError: z.string(),
  damagedRecords: count,
  certificateSeconds: z.number().nullable(),
  hints: z.array(
    z.object({ member: z.string(), count, bytes: count, oldest: count, delivering: z.boolean() }),
  ),
  repair: z.object({ running: z.boolean(), slotsLeft: count, slotsTotal: count, failing: z.boolean() }),
  quorums: z.object({ read: z.number(), write: z.number(), minReplicas: count.optional() }),
  /** The keys evicted since the start of the process with this `runId`. */
  evictions: z.object({ runId: z.string(), keys: count, isUnderWay: z.boolean() }),
  /** The node's `maxmemory` (`bound`), and the bytes that count against it (`used`). */
  room: z.object({ bound: count, used: count }),
  /**
   * The texts of settings by name, if the question was `NODE_REPORT_SETTINGS_OPTION`. A secret is given as a
   * digest.
   */
  settings: z.record(z.string(), z.string()).optional(),
});
export type NodeReport = z.infer<typeof nodeReport>;

/** Parses a member's report. Returns undefined if the answer is missing, empty or invalid. */
export function parseNodeReport(answer: string | null): NodeReport | undefined {
  if (answer === null || answer === '') return undefined;
  try {
    return nodeReport.parse(JSON.parse(answer));
  } catch {
    return undefined;
  }
}

/**
 * Asks the live members for their reports. `done` gets them by member number, with undefined for each member
 * that gave no valid report in time.
 */
export function askMembersForNodeReports(
  node: Reachable,
  tellOwn: (told: (own: NodeReport) => void) => void,
  done: (reports: readonly (NodeReport | undefined)[]) => void,
  question = '',
): void {
  const { topology } = node;
  const reports: (NodeReport | undefined)[] = topology.members.map(() => undefined);
  const peers = topology.peers.filter((peer) => node.isUp(peer));
  let left = peers.length + 1;
  let isOver = false;
  const finish = (): void => {
    clearTimeout(timer);
    if (!isOver) done(reports);
    isOver = true;
  };
  const timer = setTimeout(finish, PEER_REPORTS_WAIT_MS);
  const take = (member: number, report: NodeReport | undefined): void => {
    reports[member] = report;
    if (--left === 0) finish();
  };
  tellOwn((own) => take(topology.self, own));
  for (const peer of peers)
    node.query(peer, NODE_REPORT_QUERY, question, (answer) => take(peer, parseNodeReport(answer)));
}

export function latencySourcesOfReports(reports: readonly (NodeReport | undefined)[]): NodeLatencySources[] {
  return reports.flatMap((report) => report?.delays ?? []);
}

/** Adds up histograms that are given as flat lists of bucket index and count. */
export function mergeHistograms(histograms: readonly (readonly number[])[]): LatencyHistogram {
  const sum = newLatencyHistogram();
  for (const pairs of histograms) for (let i = 0; i < pairs.length; i += 2) sum[pairs[i]] += pairs[i + 1];
  return sum;
}
