import { fnv1a } from '../../storage/values/writers.js';
import { UNNAMED_CLUSTER_LEVEL } from './cluster-level.js';
import { ringOf } from './ring-json.js';
import type { RingShape } from './ring-replicas.js';
import { everybody, firstRing, modeOf, type RingState } from './ring-state.js';
import type { Member } from './topology.js';

/** Settings of all nodes by which data is found again. */
export interface LastingShape extends RingShape {
  readonly databases: number;
  /** undefined: none. */
  readonly slotPrefixes?: string;
}

/** What is kept on disk of the cluster: a restart needs nobody to know it. */
export interface SavedRing {
  readonly ring: RingState;
  /** See `Greeting`. */
  readonly cluster: string;
  /** Everybody in the ring as last met: a disk may have been lost since it was decided. */
  readonly members: readonly Member[];
  /** undefined on a disk from before it was kept. */
  readonly shape: LastingShape | undefined;
  readonly clusterLevel: number;
}

/** What was kept on the disk; a list of members from before there were rings is the first ring. undefined: it makes no sense. */
export function parseSavedRing(value: unknown): SavedRing | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const {
    members,
    ring: kept,
    cluster,
    shape,
    clusterLevel = UNNAMED_CLUSTER_LEVEL,
  } = value as Partial<SavedRing>;
  if (!Array.isArray(members)) return undefined;
  const named = members.map((member) => ({ ...member, tokens: member.tokens ?? member.name }));
  if (kept === undefined) {
    const ring = firstRing(named);
    return { ring, cluster: nameOfCluster(ring), members: named, shape, clusterLevel };
  }
  const ring = ringOf(kept);
  return ring && { ring, cluster: cluster!, members: named, shape, clusterLevel };
}

/**
 * Why a node must not go on with that shape; null: it may. With other `replicas` or `vnodes` the slots would be elsewhere than their data, and
 * nothing would move it there; a node alone has all of them under any, and a ring that names its N overrules the setting. What is in a database that there is no more would pass for flushed.
 */
export function shapeObjection({ ring, shape }: SavedRing, given: LastingShape): string | null {
  const [prefixes, kept] = [given.slotPrefixes ?? '', shape?.slotPrefixes ?? ''];
  // Records are found by their slot on a node alone, too.
  if (prefixes !== kept) return fixed('slot-prefixes', `'${prefixes}'`, `'${kept}'`);
  if (shape === undefined) return null;
  const { replicas, vnodes, databases } = shape;
  if (given.databases < databases)
    return `databases is ${given.databases}, but there are ${databases} on the disk: there may be more of them later, not fewer`;
  if (everybody(ring).length === 1) return null;
  if (ring.replicas === undefined && replicas !== given.replicas)
    return `replicas is ${given.replicas}, but the data was placed by replicas ${replicas}: start with ${replicas}; ringkv replicas changes the number while the cluster runs`;
  return vnodes === given.vnodes ? null : fixed('vnodes', given.vnodes, vnodes);
}

/**
 * A node alone is placed as it is set up by now: no slot moves by it, and whoever joins later is placed beside it. What is not said (see
 * `Membership.overruled`) stays.
 */
export function placedAlone(saved: SavedRing, { rack, weight }: Pick<Member, 'rack' | 'weight'>): SavedRing {
  const { ring, members } = saved;
  if (ring.phase !== 'stable' || ring.current.length > 1) return saved;
  const anew = (one: Member): Member => ({
    ...one,
    rack: rack === '' ? one.rack : rack,
    weight: weight === 1 ? one.weight : weight,
  });
  return { ...saved, ring: { ...ring, current: ring.current.map(anew) }, members: members.map(anew) };
}

/** A node alone has the mode that it is set up with by now, and a cluster that grows from it inherits that. */
export function inModeAlone(saved: SavedRing, unsharded: boolean): SavedRing {
  const { unsharded: _, ...ring } = saved.ring;
  if (ring.phase !== 'stable' || ring.current.length > 1) return saved;
  return { ...saved, ring: { ...ring, ...modeOf(unsharded) } };
}

function fixed(name: string, given: number | string, kept: number | string): string {
  return `${name} is ${given}, but the data was placed by ${name} ${kept}, which is fixed for the life of a cluster`;
}

/** The same on all who form it, other than that of any cluster of other nodes. */
export function nameOfCluster(first: RingState): string {
  const names = namesOf(first).join();
  return [fnv1a(names), fnv1a(`${names}#`)].map((half) => half.toString(16).padStart(8, '0')).join('');
}

export function namesOf(ring: RingState): string[] {
  return everybody(ring).map(({ name }) => name);
}
