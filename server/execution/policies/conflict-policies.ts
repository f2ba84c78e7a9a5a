import {
  isCollection,
  isCounted,
  isSketch,
  type KeyRecord,
  SingleRecord,
  STRING,
  textOf,
  type Version,
  written,
} from '../../../storage/values/index.js';
import { CommandError } from '../../connections/resp/index.js';
import { isFor, type PolicyRule } from '../../settings/config/index.js';
import type { Value } from '../table/index.js';
import { largest, smallest } from './extremes.js';
import { isLive } from './is-live.js';
import { unionOfArrays } from './json-union.js';

/**
 * Makes one value of several, newest first, the same in whatever order they came about; null when it cannot.
 */
export type MergeFunction = (values: readonly string[]) => string | null;

/** A rule of the table, ready to be used. */
export interface ConflictPolicy {
  readonly rule: PolicyRule;
  /** null: nothing makes one value of several. */
  readonly merge: MergeFunction | null;
}

/** Several versions, and the key's policy makes no one value of them. The client has to look at them. */
class ConflictError extends CommandError {
  constructor(versions: number) {
    super(`SIBLINGS ${versions} concurrent versions, use KV.SIBLINGS`);
  }
}

/** Clients of a node notice; after a second of it the other nodes take it for dead. */
const SLOW_MERGE_MS = 100;

/** In the table for keys that a later rule would take in: the newest version is what a client sees. */
const NEWEST = 'lww';

const OWN_MERGES: Readonly<Record<string, MergeFunction | null>> = {
  siblings: null,
  max: largest,
  min: smallest,
  union: unionOfArrays,
};

/** The policy of a rule that needs no module. */
export function ownPolicy(rule: PolicyRule): ConflictPolicy {
  return { rule, merge: OWN_MERGES[rule.policy] ?? null };
}

/**
 * What a plain client sees of a key with concurrent versions: decided on every read by the key's policy, the
 * first in the table whose pattern fits. Nothing is written by it; the next write of the key takes the place
 * of all that was read.
 *
 * A version that was deleted, or has expired, takes no part in a merge, so what was written meanwhile on the
 * other side of a partition is there again after it (as in the Dynamo paper). Under `siblings` it counts:
 * written and deleted at once is a conflict as well.
 *
 * A key that was counted on any side is merged as a counter, collections element by element and HyperLogLogs
 * register by register, whatever the policy (`storage/values/visible.ts`).
 *
 * DBSIZE counts keys without reading them: it goes by the newest version, whatever the policy. SCAN and KEYS
 * list what GET shows.
 */
export class ConflictPolicies {
  readonly counters = { merged: 0, conflicts: 0, failedMerges: 0, refusedPuts: 0 };

  constructor(
    private readonly policies: readonly ConflictPolicy[],
    /**
     * An operator's merge function has thrown, has answered what is no string of bytes, or has taken long.
     */
    private readonly onTrouble: (rule: PolicyRule, text: string, facts: object) => void,
    private readonly preciseNow: () => number,
  ) {}

  /** The policy of a key; null where the newest version is what clients see. */
  of(db: number, key: string): ConflictPolicy | null {
    for (const policy of this.policies)
      if (isFor(policy.rule, db, key)) return policy.rule.policy === NEWEST ? null : policy;
    return null;
  }

  /**
   * What is done about the concurrent versions of a record; null when there are none, the newest counts, or
   * somebody has counted.
   */
  ofRecord(db: number, key: string, record: KeyRecord | null): ConflictPolicy | null {
    return record !== null && hasRivals(record) ? this.of(db, key) : null;
  }

  /** Whether a key of that database may be there although its newest version is gone. */
  concerns(db: number): boolean {
    return this.policies.some(({ rule }) => rule.policy !== NEWEST && (rule.db === null || rule.db === db));
  }

  /** Whether it is there because of a policy: any version that is alive will do. */
  isShown(db: number, key: string, record: KeyRecord, now: number): boolean {
    return this.ofRecord(db, key, record) !== null && record.siblings.some((version) => isLive(version, now));
  }

  /** The value of a key with several versions; undefined when there is none. Throws ConflictError. */
  resolve(
    policy: ConflictPolicy,
    versions: readonly Version[],
    key: string,
    now: number,
    read = textOf,
  ): Value | undefined {
    const live = versions.filter((version) => isLive(version, now));
    if (live.length === 0) return undefined;
    if (policy.merge === null) this.refuse(versions.length);
    const values = live.map((version) => read(version)!);
    if (live.length === 1) return { type: STRING, payload: values[0], expireAt: live[0].expireAt };
    const payload = this.call(policy.rule, policy.merge, values, key);
    if (payload === null) this.refuse(live.length);
    this.counters.merged++;
    return { type: STRING, payload, expireAt: longestLife(live) };
  }

  /**
   * For a backup, which has no client to refuse and counts no reads: where no value can be made, the newest
   * that is alive.
   */
  resolveOrNewest(
    policy: ConflictPolicy,
    versions: readonly Version[],
    key: string,
    now: number,
  ): Value | undefined {
    const { merged, conflicts } = this.counters;
    try {
      return this.resolve(policy, versions, key, now);
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      const newest = versions.find((version) => isLive(version, now))!;
      return { type: STRING, payload: textOf(newest)!, expireAt: newest.expireAt };
    } finally {
      Object.assign(this.counters, { merged, conflicts });
    }
  }

  private call(
    rule: PolicyRule,
    merge: MergeFunction,
    values: readonly string[],
    key: string,
  ): string | null {
    const began = this.preciseNow();
    try {
      return merge(values);
    } catch (error) {
      this.counters.failedMerges++;
      this.onTrouble(
        rule,
        'concurrent versions could not be merged, so clients get a SIBLINGS error for the key: fix the merge function of conflict-policy, or read the versions with KV.SIBLINGS and write one value with KV.PUT',
        { one: { key }, err: error },
      );
      return null;
    } finally {
      const ms = Math.round(this.preciseNow() - began);
      if (ms >= SLOW_MERGE_MS)
        this.onTrouble(
          rule,
          'a conflict policy was slow to merge the versions of a key, and blocked this node meanwhile: if this repeats, make the merge function faster or the values smaller',
          {
            one: { key },
            ms,
          },
        );
    }
  }

  private refuse(versions: number): never {
    this.counters.conflicts++;
    throw new ConflictError(versions);
  }
}

/** Whether it has concurrent versions that their type does not merge. */
export function hasRivals(record: KeyRecord): boolean {
  return (
    !(record instanceof SingleRecord) &&
    written(record.siblings).length >= 2 &&
    !record.siblings.some((version) => isCounted(version) || isCollection(version.type) || isSketch(version))
  );
}

/** When the last of them expires; 0: never. */
export function longestLife(versions: readonly Version[]): number {
  return versions.reduce(
    (longest, { expireAt }) => (longest === 0 || expireAt === 0 ? 0 : Math.max(longest, expireAt)),
    versions[0].expireAt,
  );
}
