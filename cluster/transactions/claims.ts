// A *claim* says which key a request uses, and how. Two requests must keep their order only if their claims
// conflict.

import murmurhash from 'murmurhash';
import { SLOTS } from '../ring/index.js';

/**
 * A slot or `WHOLE_SHARD`, a key's hash or `WHOLE_SLOT`, and a `KeyClaimMode`, in one number. Parts store it.
 */
export type KeyClaim = number;

/** A key is *guarded* if a transaction has checked a condition on it, which must hold until its part runs. */
export const KeyClaimMode = { Reads: 0, Writes: 1, Guards: 2 } as const;

const USES = 4;
const HASHES = 1 << 20;
const WHOLE_SLOT = 0;
const WHOLE_SHARD = SLOTS;
const NO_SLOT = SLOTS + 1;
/** More claims than this in one slot become one, so that comparing two requests takes bounded time. */
const SLOT_CLAIMS_MAX = 16;

/** Claims a key, or with null every key of the slot. Keys of one name share a claim in all databases. */
export function makeKeyClaim(slot: number, key: string | null, use: number): KeyClaim {
  const hash = key === null ? WHOLE_SLOT : 1 + (murmurhash.v3(Buffer.from(key, 'latin1')) % (HASHES - 1));
  return (slot * HASHES + hash) * USES + use;
}

/** Claims every key of the shard in whose queue the claim stands. */
export const makeWholeShardClaim = (use: number): KeyClaim => makeKeyClaim(WHOLE_SHARD, null, use);

/**
 * Marks a part of a batch with borrowed reads. Walks and searches pass other guards, but wait for this one.
 * It names no key and no real slot, so that the many parts which have it are not compared with each other.
 */
export const WALK_GUARD: KeyClaim = makeKeyClaim(NO_SLOT, null, KeyClaimMode.Guards);

const slotOfClaim = (claim: KeyClaim): number => Math.floor(claim / (USES * HASHES));
const hashOf = (claim: KeyClaim): number => Math.floor(claim / USES) % HASHES;
const useOf = (claim: KeyClaim): number => claim % USES;

export const isConditionKeyClaim = (claim: KeyClaim): boolean => (useOf(claim) & KeyClaimMode.Guards) !== 0;

/** Whether two claims that share a slot may name the same key, and one of them writes it. */
export function claimsConflict(one: KeyClaim, other: KeyClaim): boolean {
  if (((useOf(one) | useOf(other)) & KeyClaimMode.Writes) === 0) return false;
  const [a, b] = [hashOf(one), hashOf(other)];
  return a === b || a === WHOLE_SLOT || b === WHOLE_SLOT;
}

/** The claims of one request. */
export class KeyClaimSet {
  readonly bySlot = new Map<number, KeyClaim[]>();

  constructor(claims: Iterable<KeyClaim> = []) {
    for (const claim of claims) this.add(claim);
  }

  add(claim: KeyClaim): void {
    const slot = slotOfClaim(claim);
    const list = this.bySlot.get(slot);
    if (list === undefined) return void this.bySlot.set(slot, [claim]);
    if (list.includes(claim)) return;
    if (list.push(claim) <= SLOT_CLAIMS_MAX) return;
    const uses = list.reduce((all, one) => all | useOf(one), 0);
    this.bySlot.set(slot, [makeKeyClaim(slot, null, uses)]);
  }

  get all(): KeyClaim[] {
    return [...this.bySlot.values()].flat();
  }
}

/** A part or a waiting request. */
export interface KeyClaimHolder {
  readonly claims: KeyClaimSet;
}

/** Finds the holders whose claims concern a request. */
export class KeyClaimIndex<T extends KeyClaimHolder> {
  private readonly bySlot = new Map<number, Set<T>>();

  add(holder: T): void {
    for (const slot of holder.claims.bySlot.keys())
      this.bySlot.set(slot, (this.bySlot.get(slot) ?? new Set<T>()).add(holder));
  }

  remove(holder: T): void {
    for (const slot of holder.claims.bySlot.keys()) {
      const holders = this.bySlot.get(slot);
      if (holders?.delete(holder) && holders.size === 0) this.bySlot.delete(slot);
    }
  }

  clear(): void {
    this.bySlot.clear();
  }

  hasSlot(slot: number): boolean {
    return this.bySlot.has(slot) || this.bySlot.has(WHOLE_SHARD);
  }

  /** Returns the holders that have a claim which `clashes` with one of these. */
  find(claims: KeyClaimSet, clashes: (own: KeyClaim, held: KeyClaim) => boolean = claimsConflict): T[] {
    const found = new Set<T>();
    const search = (own: readonly KeyClaim[], slot: number): void => {
      for (const holder of this.bySlot.get(slot) ?? []) {
        const held = holder.claims.bySlot.get(slot)!;
        if (own.some((one) => held.some((other) => clashes(one, other)))) found.add(holder);
      }
    };
    for (const [slot, own] of claims.bySlot) {
      if (slot === WHOLE_SHARD) for (const any of this.bySlot.keys()) search(own, any);
      else {
        if (slot !== NO_SLOT) search(own, slot);
        search(own, WHOLE_SHARD);
      }
    }
    return [...found];
  }
}
