import { FlushWatch } from './flush-watch.js';
import { compareWriters, dotOf, goesWithItsBase, isSerialName, join, raise, type Sight } from './sight.js';

/** A version that a coordinator created, and what happened to it afterwards. */
interface Issued {
  readonly dot: string;
  readonly key: string;
  readonly value: string | null;
  readonly hlc: number;
  /**
   * For a counter or collection, the oldest hybrid clock reading among the versions that this one builds on.
   * A flush of that version may remove this one too. For other keys it equals `hlc`.
   */
  readonly baseHlc: number;
  /** Expiry time in Unix ms, or 0 for no expiry. */
  readonly expireAt: number;
  /** Simulated time at which the version was created, in ms. */
  readonly madeAt: number;
  /** The versions that this one knowingly superseded. `replacedBy` is the reverse relation. */
  readonly replaced: Issued[];
  readonly replacedBy: Issued[];
  /**
   * True for a delete that left other siblings in place and stored no tombstone. Its dot appears only in the
   * record's causal context.
   */
  readonly bare: boolean;
  acknowledged: boolean;
  /** Simulated time of the acknowledgement in ms, or Infinity. */
  acknowledgedAt: number;
}

/** A broken invariant. `key` is undefined if the violation concerns no single key. */
export interface Violation {
  readonly text: string;
  readonly key: string | undefined;
}

/** Information that the checker needs from the simulated world. */
export interface CheckerFacts {
  /** Returns the simulated time, in ms. */
  now(): number;
  /** Returns true if any node knows of a flush that removes versions with this hybrid clock reading. */
  flushed(hlc: number): boolean;
  /** Returns true if a version with this expiry time may have been removed as expired. */
  hasExpired(expireAt: number): boolean;
  /** Converts a hybrid clock reading to simulated time, in ms. */
  timeOf(hlc: number): number;
  /** Minimum age at which a tombstone may be purged, in ms, measured from its hybrid clock reading. */
  readonly graceMs: number;
  /**
   * Largest possible difference between the nodes' clocks, in ms. It matters because a flush removes versions
   * by their timestamps.
   */
  readonly clocksOffMs: number;
}

/**
 * Records every version created and every reply to clients, and reports violated invariants.
 *
 * An acknowledged version may be missing only if a chain of versions that knowingly superseded it ends in one
 * that is still stored. It may also be missing if it, or one of that chain, was flushed, or was deleted or
 * expired so long ago that the tombstone may be purged.
 */
export class Checker {
  readonly found: Violation[] = [];
  acknowledged = 0;
  reads = 0;
  /** Number of reads that were also checked for staleness. */
  freshReads = 0;
  /** When the hybrid clock readings of slews were issued, in Unix ms. */
  readonly slewedTimes = new Map<number, number>();
  readonly flushes: FlushWatch;
  private readonly issued = new Map<string, Issued>();
  private readonly versionsOf = new Map<string, Issued[]>();
  /** For each key and writer, the hybrid clock reading of the newest acknowledged write. */
  private readonly floors = new Map<string, Map<string, number>>();
  /** Writes that were reported as not applied, each as "key value". */
  private readonly denied = new Set<string>();

  constructor(private readonly facts: CheckerFacts) {
    this.flushes = new FlushWatch(facts.now, facts.clocksOffMs);
  }

  get violations(): readonly string[] {
    return this.found.map(({ text }) => text);
  }

  get keys(): readonly string[] {
    return [...this.versionsOf.keys()].sort();
  }

  get versions(): number {
    return this.issued.size;
  }

  violation(text: string, key?: string): void {
    this.found.push({ text, key });
  }

  /** Records that a coordinator has created a new version of a key, superseding all siblings in `before`. */
  made(key: string, before: Sight, after: Sight, expireAt: number): void {
    this.issue(key, after.siblings[0], expireAt, before.siblings, before.context, false);
  }

  /** Records that a node has deleted a key that it had swept. Only expired versions may end that way. */
  deletedAsSwept(key: string, before: Sight, after: Sight): void {
    if (!this.versionsOf.has(key)) return;
    if (before.siblings.some(({ value }) => value !== null))
      this.violation(`${key} was deleted as swept, although it had a value`, key);
    this.saw(key, before);
    this.made(key, before, after, 0);
  }

  /**
   * Records a write for which the client passed the causal context `seen`. The write supersedes only versions
   * that this context covers. Returns the write's dot.
   */
  madeOf(seen: Sight, key: string, before: Sight, after: Sight): string {
    const isSeen = ({ writer, hlc }: { writer: string; hlc: number }): boolean =>
      covers(seen.context, writer, hlc);
    const replaced = [...before.siblings.filter(isSeen), ...seen.siblings];
    const context = join(before, seen).context;
    const [writer, hlc] = Object.entries(after.context).reduce((a, b) => (a[1] > b[1] ? a : b));
    const made = after.siblings.find((version) => version.writer === writer && version.hlc === hlc);
    this.issue(key, made ?? { writer, hlc, value: null }, 0, replaced, context, made === undefined);
    return dotOf({ writer, hlc });
  }

  private issue(
    key: string,
    { value, hlc, writer }: Sight['siblings'][number],
    expireAt: number,
    replacedVersions: Sight['siblings'],
    context: Sight['context'],
    bare: boolean,
  ): void {
    const dot = dotOf({ writer, hlc });
    if (this.issued.has(dot)) this.violation(`${key}: the dot ${dot} was issued twice`, key);
    if (this.denied.has(`${key} ${value}`)) this.violation(`${key}: ${value} was denied, then made`, key);
    const versions = this.versionsOf.get(key) ?? [];
    const replaced = replacedVersions
      .map((old) => this.issued.get(dotOf(old)))
      .filter((one) => one !== undefined)
      .concat(versions.filter((one) => one.bare && covers(context, writerOf(one), one.hlc)));
    const issued: Issued = {
      dot,
      key,
      value,
      hlc,
      baseHlc: goesWithItsBase(key) ? Math.min(hlc, ...replaced.map((old) => old.baseHlc)) : hlc,
      expireAt,
      madeAt: this.facts.now(),
      replaced,
      replacedBy: [],
      bare,
      acknowledged: false,
      acknowledgedAt: Number.POSITIVE_INFINITY,
    };
    this.issued.set(dot, issued);
    versions.push(issued);
    this.versionsOf.set(key, versions);
    for (const old of replaced) old.replacedBy.push(issued);
  }

  /** Records that the write with this dot was acknowledged to a client. */
  told(key: string, dot: string): void {
    this.acknowledged++;
    const issued = this.issued.get(dot);
    if (issued === undefined) return this.violation(`${key}: ${dot} was acknowledged and never made`, key);
    issued.acknowledged = true;
    issued.acknowledgedAt = this.facts.now();
    raise(this.floorOf(key), writerOf(issued), issued.hlc);
  }

  /** Records that a client was told that its write was not applied. No other write may use `value`. */
  deny(key: string, value: string): void {
    this.denied.add(`${key} ${value}`);
    for (const issued of this.versionsOf.get(key) ?? [])
      if (issued.value === value) this.violation(`${key}: ${value} was made, then denied`, key);
  }

  /**
   * Returns, for each writer, the clock reading of the newest acknowledged write of the key. A read that
   * starts later must cover them if R + W > N and no replica loses data.
   */
  floor(key: string): ReadonlyMap<string, number> {
    return new Map(this.floorOf(key));
  }

  /**
   * Checks the result of a read: every version must have been written. If `floor` (a minimum clock reading
   * for each writer) is given, the read must not be older than that.
   */
  saw(key: string, sight: Sight, floor?: ReadonlyMap<string, number>): void {
    this.reads++;
    if (!inOrder(sight)) this.violation(`${key}: its versions are not newest first`, key);
    for (const version of sight.siblings) {
      const issued = this.issued.get(dotOf(version));
      if (issued === undefined && isTouch(version)) continue;
      if (issued === undefined || issued.key !== key || !this.couldBe(issued, version.value))
        this.violation(`${key}: read ${dotOf(version)} = ${version.value}, which nobody wrote`, key);
    }
    if (floor === undefined) return;
    this.freshReads++;
    const left = new Set(sight.siblings.map(dotOf));
    for (const [writer, hlc] of floor) {
      if ((sight.context[writer] ?? 0) >= hlc) continue;
      const issued = this.issued.get(`${writer}@${hlc}`);
      // A read need not show the empty version that a register's round leaves when it finds no value.
      if (issued === undefined && isSerialName(writer)) continue;
      if (issued !== undefined && this.survives(issued, sight, left)) continue;
      this.violation(`${key}: read older than ${writer}@${hlc}`, key);
    }
  }

  /** Checks that a read shows no value that was acknowledged before `goneBefore`, in simulated ms. */
  sawNoneOlder(key: string, sight: Sight, goneBefore: number): void {
    for (const version of sight.siblings) {
      const issued = this.issued.get(dotOf(version));
      if (issued !== undefined && version.value !== null && issued.acknowledgedAt < goneBefore)
        this.violation(`${key}: ${issued.dot} was read, although it was flushed`, key);
    }
  }

  /** Checks that every key found by a scan was written at some time. */
  scanned(keys: readonly string[]): void {
    for (const key of keys)
      if (!this.versionsOf.has(key)) this.violation(`a scan found ${key}, which nobody wrote`);
  }

  /**
   * Checks the merged state of a key's replicas after all faults are healed: no acknowledged write is lost,
   * and no superseded or flushed version has reappeared.
   */
  final(key: string, sight: Sight): void {
    this.saw(key, sight);
    const left = new Set(sight.siblings.map(dotOf));
    const versions = this.versionsOf.get(key) ?? [];
    const kept = closure(
      versions.filter((one) => isHeld(one, sight, left) || this.mayBeForgotten(one)),
      ({ replaced }) => replaced,
    );
    for (const issued of versions) {
      if (!issued.acknowledged || kept.has(issued)) continue;
      const rest = left.size === 0 ? 'nothing is left' : `left are ${[...left].join(' ')}`;
      this.violation(`${key}: the acknowledged write ${issued.dot} is lost; ${rest}`, key);
    }
    for (const dot of left) {
      const version = this.issued.get(dot);
      if (
        version?.acknowledged &&
        (this.flushes.mustErase(version.acknowledgedAt) || this.flushes.mustEraseMade(version.madeAt))
      )
        this.violation(`${key}: ${dot} has come back, although it was flushed`, key);
      const successor = this.acknowledgedAfter(dot);
      if (successor === undefined) continue;
      const what = successor.value === null ? 'deleted' : 'replaced';
      this.violation(`${key}: ${dot} has come back, although it was ${what} by ${successor.dot}`, key);
    }
  }

  private couldBe(issued: Issued, value: string | null): boolean {
    if (issued.value === value) return true;
    if (value !== null) return false;
    const { expireAt, key, baseHlc } = issued;
    // A flush may have removed all elements of a collection version that was written concurrently with it.
    const isEmptied = goesWithItsBase(key) && this.facts.flushed(baseHlc);
    return isEmptied || (expireAt !== 0 && this.facts.hasExpired(expireAt));
  }

  private survives(version: Issued, sight: Sight, left: ReadonlySet<string>): boolean {
    for (const one of closure([version], ({ replacedBy }) => replacedBy))
      if (isHeld(one, sight, left) || this.mayBeForgotten(one)) return true;
    return false;
  }

  private mayBeForgotten({ value, hlc, baseHlc, madeAt, expireAt }: Issued): boolean {
    const { facts } = this;
    if (this.flushes.mayErase(madeAt) && facts.flushed(baseHlc)) return true;
    if (value !== null && !(expireAt !== 0 && facts.hasExpired(expireAt))) return false;
    // The node that starts a purge uses its own clock, which may be ahead. That is safe, because all replicas
    // must agree to the purge.
    return facts.now() + facts.clocksOffMs - Math.min(madeAt, facts.timeOf(hlc)) >= facts.graceMs;
  }

  /**
   * Returns an acknowledged write that superseded this dot, directly or indirectly, or undefined if there is
   * none.
   */
  private acknowledgedAfter(dot: string): Issued | undefined {
    const version = this.issued.get(dot);
    if (version === undefined) return undefined;
    for (const one of closure([version], ({ replacedBy }) => replacedBy))
      if (one !== version && one.acknowledged) return one;
    return undefined;
  }

  private floorOf(key: string): Map<string, number> {
    let floor = this.floors.get(key);
    if (floor === undefined) {
      floor = new Map();
      this.floors.set(key, floor);
    }
    return floor;
  }
}

function writerOf({ dot }: Issued): string {
  return dot.slice(0, dot.lastIndexOf('@'));
}

function covers(context: Sight['context'], writer: string, hlc: number): boolean {
  return (context[writer] ?? 0) >= hlc;
}

function isHeld(one: Issued, { context }: Sight, left: ReadonlySet<string>): boolean {
  return left.has(one.dot) || (one.bare && covers(context, writerOf(one), one.hlc));
}

/**
 * Returns true for a version without a value that a register's round created. A round that finds no value
 * leaves such a version, although no client wrote it.
 */
function isTouch({ writer, value }: Sight['siblings'][number]): boolean {
  return value === null && isSerialName(writer);
}

/** Returns true if the siblings are sorted newest first, with ties in ascending order of writer name. */
function inOrder({ siblings }: Sight): boolean {
  for (let i = 1; i < siblings.length; i++) {
    const [a, b] = [siblings[i - 1], siblings[i]];
    if (a.hlc < b.hlc || (a.hlc === b.hlc && compareWriters(a.writer, b.writer) > 0)) return false;
  }
  return true;
}

/** Returns the given versions and all versions reachable from them by applying `step` repeatedly. */
function closure(from: readonly Issued[], step: (one: Issued) => readonly Issued[]): Set<Issued> {
  const all = new Set(from);
  for (const one of all) for (const next of step(one)) all.add(next);
  return all;
}
