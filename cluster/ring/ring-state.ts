import type { Member } from './member.js';

/**
 * Where a change of the ring is. Between `stable` and the next `stable` slots move from the members A to the members B:
 *
 * - `copying`: replicas are A's; who gains slots copies them ahead;
 * - `joint`: replicas are A's and B's together, and every quorum holds one of A's and one of B's (Raft's joint consensus);
 * - `sealed`: the same; nothing is taken any more that was begun in `copying`, so who gains slots can make sure that it has everything;
 * - `clearing`: replicas are B's; who lost slots lets go of them, once B's replicas are seen to have all of it.
 *
 * Quorums of neighbouring phases always meet. What comes from two or more epochs ago is refused.
 */
export type Phase = 'stable' | 'copying' | 'joint' | 'sealed' | 'clearing';

/** Who is the cluster, and where the slots are: one value, changed only by a linearizable step to the next epoch. */
export interface RingState {
  /** Goes up by one with each step. */
  readonly epoch: number;
  readonly phase: Phase;
  /** Whose the slots are; they also vote on the next step. */
  readonly current: readonly Member[];
  /** `copying`, `joint`, `sealed`: whose they are to be. `clearing`: whose they were. `stable`: null. */
  readonly other: readonly Member[] | null;
  /** Names of `current` that are lost for good. While slots move nobody waits for them: the quorums of the old side are found without them. */
  readonly gone: readonly string[];
  /** All slots form one group (`groups.ts`). Missing: each slot is a group. */
  readonly unsharded?: true;
  /** `joint`, `sealed`: the members stay, and the cluster is to be sharded if it is not, or the other way round. */
  readonly regrouping?: true;
  /** N of `current` and of `other`; equal unless N is changing. Missing: N was never changed, and is the founders' setting, which all nodes share. */
  readonly replicas?: Sides;
}

type Sides = readonly [current: number, other: number];

/** N at most. */
export const MAX_REPLICAS = 15;

/** N of `current` and of `other`. `founded`: the setting. */
export function replicasOf(ring: RingState, founded: number): Sides {
  return ring.replicas ?? [founded, founded];
}

/** N when the change is over. */
export function replicasToBe(ring: RingState, founded: number): number {
  return replicasOf(ring, founded)[ring.phase === 'clearing' ? 0 : 1];
}

export function changesReplicas({ replicas }: RingState): boolean {
  return replicas !== undefined && replicas[0] !== replicas[1];
}

/** The first ring of a cluster. */
export function firstRing(members: readonly Member[], unsharded = false): RingState {
  return {
    epoch: 1,
    phase: 'stable',
    current: inOrder(members),
    other: null,
    gone: [],
    ...modeOf(unsharded),
  };
}

/** The field of a ring that tells its mode. A sharded ring has none, so older builds read it. */
export function modeOf(unsharded: boolean | undefined): Pick<RingState, 'unsharded'> {
  return unsharded ? { unsharded } : {};
}

/** Slots begin to move to other members; from `copying` on the way there may still be changed. null: it is too late for that. */
export function changed(
  ring: RingState,
  members: readonly Member[],
  gone: readonly string[] = ring.gone,
): RingState | null {
  if (ring.phase !== 'stable' && ring.phase !== 'copying') return null;
  return { ...ring, epoch: ring.epoch + 1, phase: 'copying', other: inOrder(members), gone };
}

/** The next phase of the change that is under way; null: there is none. */
export function advanced(ring: RingState): RingState | null {
  const { phase, current, other, replicas } = ring;
  const epoch = ring.epoch + 1;
  if (phase === 'copying') return { ...ring, epoch, phase: 'joint' };
  if (phase === 'joint') return { ...ring, epoch, phase: 'sealed' };
  const mode = modeOf(ring.regrouping ? !ring.unsharded : ring.unsharded);
  if (phase === 'sealed') {
    const swapped = replicas && { replicas: [replicas[1], replicas[0]] as const };
    return { epoch, phase: 'clearing', current: other!, other: current, gone: [], ...mode, ...swapped };
  }
  if (phase === 'stable') return null;
  const settled = replicas && { replicas: [replicas[0], replicas[0]] as const };
  return { epoch, phase: 'stable', current, other: null, gone: [], ...mode, ...settled };
}

/** Takes the change back; null: there is none, or it is done already. */
export function rolledBack(ring: RingState): RingState | null {
  if (ring.phase === 'stable' || ring.phase === 'clearing') return null;
  const { regrouping: _, ...kept } = ring;
  return { ...kept, epoch: ring.epoch + 1, phase: 'clearing', gone: [] };
}

/** Slots begin to get `to` replicas instead of `from`, on the same members. null: another change is under way. */
export function resized(ring: RingState, from: number, to: number): RingState | null {
  if (ring.phase !== 'stable') return null;
  return { ...ring, epoch: ring.epoch + 1, phase: 'copying', other: ring.current, replicas: [from, to] };
}

/** The cluster begins to change its mode. Nothing has to be copied. null: another change is under way. */
export function regrouped(ring: RingState): RingState | null {
  if (ring.phase !== 'stable') return null;
  return { ...ring, epoch: ring.epoch + 1, phase: 'joint', other: ring.current, regrouping: true };
}

/** Whether slots have replicas of both sides. */
export function isJoint({ phase }: RingState): boolean {
  return phase === 'joint' || phase === 'sealed';
}

/** The members when the change is over. */
export function membersToBe({ phase, current, other }: RingState): readonly Member[] {
  return phase === 'stable' || phase === 'clearing' ? current : other!;
}

/** All who are members on either side, each once. */
export function everybody({ current, other }: RingState): readonly Member[] {
  const names = new Set(current.map(({ name }) => name));
  return [...current, ...(other ?? []).filter(({ name }) => !names.has(name))];
}

function inOrder(members: readonly Member[]): readonly Member[] {
  return [...members].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * The members that may be fallbacks. A node that joins or leaves may not: it could be gone before it has delivered
 * its hints.
 */
export function staying(ring: RingState): readonly Member[] {
  const { current, other, phase } = ring;
  if (other === null || phase === 'clearing') return everybody(ring);
  const after = new Set(other.map(({ name }) => name));
  return current.filter(({ name }) => after.has(name));
}
