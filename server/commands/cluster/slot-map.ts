import { mastersOf, NOBODY, SLOTS, type Topology } from '../../../cluster/ring/index.js';
import type { ReplyBytes } from '../../connections/resp/index.js';
import type { ClusterNode } from '../../execution/call/index.js';

/** Adjacent slots with the same master and the same replicas. */
export interface SlotRange {
  readonly start: number;
  /** Inclusive. */
  end: number;
  /**
   * Members' numbers: who coordinates the slots' writes plays the master, the other live replicas are its
   * replicas.
   */
  readonly nodes: readonly number[];
}

/**
 * Who serves which slots, as cluster clients are told it. On a ring of many tokens neighbours seldom share
 * their replicas: there are thousands of ranges, so all of it, replies included, is made once and kept until
 * somebody comes or goes.
 */
class SlotMap {
  readonly epoch: number;
  /** All slots in order. */
  readonly ranges: readonly SlotRange[];
  /** By member: the slots it is the master of, as `start`, `end`, `start`, `end`, ... */
  readonly spans: readonly (readonly number[])[];
  /** The same as CLUSTER NODES writes them: `0-5 7 9-10`. */
  readonly spanTexts: readonly string[];
  private readonly replies = new Map<string, { readonly endpoints: string; readonly bytes: ReplyBytes }>();

  constructor(topology: Topology) {
    this.epoch = topology.membershipVersion;
    this.ranges = rangesOf(topology);
    const spans: number[][] = topology.members.map(() => []);
    for (const { start, end, nodes } of this.ranges) {
      const own = spans[nodes[0]];
      if (own.at(-1) === start - 1) own[own.length - 1] = end;
      else own.push(start, end);
    }
    this.spans = spans;
    this.spanTexts = spans.map(spanText);
  }

  /** A reply made of this map and of the nodes' endpoints. `kind` is one of a few names. */
  reply(kind: string, nodes: readonly ClusterNode[], make: () => ReplyBytes): ReplyBytes {
    const endpoints = nodes.map(({ id, host, port }) => `${id} ${host} ${port}`).join();
    const kept = this.replies.get(kind);
    if (kept?.endpoints === endpoints) return kept.bytes;
    const bytes = make();
    this.replies.set(kind, { endpoints, bytes });
    return bytes;
  }
}

/** Weak, so that a topology which was replaced is let go. */
const maps = new WeakMap<Topology, SlotMap>();

export function slotMapOf(topology: Topology): SlotMap {
  const known = maps.get(topology);
  if (known?.epoch === topology.membershipVersion) return known;
  const map = new SlotMap(topology);
  maps.set(topology, map);
  return map;
}

function rangesOf(topology: Topology): SlotRange[] {
  const ranges: SlotRange[] = [];
  const masters = mastersOf(topology);
  let last: SlotRange | undefined;
  // Slots share few lists of replicas.
  const byReplicas = new Map<Uint16Array, (readonly number[])[]>();
  for (let slot = 0; slot < SLOTS; slot++) {
    const sources = topology.sources(slot);
    const first = masters[slot];
    const master = first === NOBODY ? topology.replicas(slot)[0] : first;
    const byMaster = byReplicas.get(sources) ?? [];
    if (byMaster.length === 0) byReplicas.set(sources, byMaster);
    byMaster[master] ??= nodesOf(topology, master, sources);
    const nodes = byMaster[master];
    if (last !== undefined && sameNodes(last.nodes, nodes)) {
      last.end = slot;
    } else {
      last = { start: slot, end: slot, nodes };
      ranges.push(last);
    }
  }
  return ranges;
}

/**
 * The master, then the replicas by their numbers: clients put slots with the same list in one group, and the
 * fewer groups the more of their keys can go in one pipeline. Replicas that are down are left out, as by
 * Redis. Where nobody lives the first replica is named all the same, so that every slot is told. While slots
 * move only who has everything is a replica to read from.
 */
function nodesOf(topology: Topology, master: number, sources: Uint16Array): number[] {
  const nodes: number[] = [];
  for (const replica of sources) if (replica !== master && topology.alive[replica] === 1) nodes.push(replica);
  nodes.sort((a, b) => a - b);
  nodes.unshift(master);
  return nodes;
}

function sameNodes(a: readonly number[], b: readonly number[]): boolean {
  return a === b || (a[0] === b[0] && a.length === b.length && a.every((node, i) => node === b[i]));
}

function spanText(span: readonly number[]): string {
  let text = '';
  for (let i = 0; i < span.length; i += 2)
    text += span[i] === span[i + 1] ? ` ${span[i]}` : ` ${span[i]}-${span[i + 1]}`;
  return text.slice(1);
}
