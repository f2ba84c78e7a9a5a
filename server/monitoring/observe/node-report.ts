import { z } from 'zod';
import type { Peers } from '../../../cluster/rpc/index.js';
import { type LatencyHistogram, latencyHistogram } from '../../execution/table/index.js';

/** A node that takes longer than that is left out, ms: whoever looks wants to see the others. */
const PATIENCE_MS = 1500;

/** The question for it between nodes: frozen. */
export const REPORT = 66;

type Reachable = Pick<Peers, 'topology' | 'isUp' | 'query'>;

const count = z.number().nonnegative();
/** Buckets with calls in them, and how many: one after the other. */
const work = z.object({ perSecond: count, histogram: z.array(count) });

/** What a node tells others of itself. Newer nodes may tell more; what is here stays as it is. */
const nodeReport = z.object({
  read: work,
  write: work,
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
  /** Missing up to 0.10. */
  quorums: z.object({ read: z.number(), write: z.number(), minReplicas: count.optional() }).optional(),
  /** Since the start of the run with this id. Missing up to 0.11. */
  evictions: z.object({ runId: z.string(), keys: count, isUnderWay: z.boolean() }).optional(),
  /** `maxmemory`, and the bytes that count against it. Missing up to 0.14. */
  room: z.object({ bound: count, used: count }).optional(),
});
export type NodeReport = z.infer<typeof nodeReport>;

/** undefined: the node does not tell, or nothing that is understood here. */
export function parseReport(answer: string | null): NodeReport | undefined {
  if (answer === null || answer === '') return undefined;
  try {
    return nodeReport.parse(JSON.parse(answer));
  } catch {
    return undefined;
  }
}

/**
 * Asks the members of the ring for theirs; `done` gets them by the members' numbers, undefined where nobody
 * answered in time.
 */
export function askReports(
  node: Reachable,
  own: NodeReport,
  done: (reports: readonly (NodeReport | undefined)[]) => void,
): void {
  const { topology } = node;
  const reports: (NodeReport | undefined)[] = topology.members.map(() => undefined);
  reports[topology.self] = own;
  const peers = topology.peers.filter((peer) => node.isUp(peer));
  let left = peers.length;
  let isOver = false;
  const finish = (): void => {
    clearTimeout(timer);
    if (!isOver) done(reports);
    isOver = true;
  };
  const timer = setTimeout(finish, PATIENCE_MS);
  if (left === 0) return finish();
  for (const peer of peers)
    node.query(peer, REPORT, '', (answer) => {
      reports[peer] = parseReport(answer);
      if (--left === 0) finish();
    });
}

/** All together. */
export function summed(histograms: readonly (readonly number[])[]): LatencyHistogram {
  const sum = latencyHistogram();
  for (const pairs of histograms) for (let i = 0; i < pairs.length; i += 2) sum[pairs[i]] += pairs[i + 1];
  return sum;
}
