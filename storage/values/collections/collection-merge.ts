import { type Context, joinContexts, newestFirst } from '../context.js';
import { hlcFromMs } from '../hlc-time.js';
import type { Version } from '../key-record.js';
import { typeBefore, withStamps, writtenAt } from '../stamps.js';
import { isCollection, liesByName, STREAM, TOMBSTONE } from '../version-type.js';
import type { WriterTable } from '../writers.js';
import { type Collection, type ElementMap, elementBytes } from './collection.js';
import { collectionOf, LARGE } from './collection-version.js';
import { withoutRuns } from './delivery-runs.js';
import { changed, ordered } from './element-draft.js';
import { lastMove } from './inherited.js';
import { LargeElements } from './large-elements.js';
import { Span } from './span.js';
import { behind, RUN } from './stream-layout.js';
import { uniteStreams } from './stream-merge.js';
import { differingNames, Survivors } from './survivors.js';

/** Makes one version of several that did not know of each other, newest first. */
export type Resolve = (versions: readonly Version[]) => Version;

/** Whether the version tells which elements a DEL had seen. */
function isRemoval(version: Version): boolean {
  // Other tombstones hold one character, or none.
  return version.type === TOMBSTONE && version.payload.length > 1;
}

/** Collections together. */
export interface United {
  /** The newest of them, but for what it holds and when it expires. */
  readonly newest: Version;
  /** The earliest: an EXPIRE must not be lost because of a change that did not know of it. 0 = never. */
  readonly expireAt: number;
  readonly collection: Collection;
  /** Elements made of several versions that did not know of each other. */
  readonly resolved: readonly string[];
}

/** The versions of a key that count for its collection at some moment. */
export interface Parties {
  /** Collections of the type of the newest one. */
  readonly alive: readonly Version[];
  /** Elements older than this reading have ended; 0: none has. */
  readonly cut: number;
}

/** What expired takes with it all that is older than the moment, whether its writer knew of the expiry or not; a string only if it was newer. */
export function partiesOf(siblings: readonly Version[], newest: Version, now: number): Parties {
  const endsIt = (version: Version): boolean =>
    writtenAt(version) > writtenAt(newest) || typeBefore(version) === newest.type;
  const expired = siblings.filter((version) => hasEnded(version, now) && endsIt(version));
  return {
    alive: siblings.filter((version) => version.type === newest.type && !hasEnded(version, now)),
    cut: hlcFromMs(Math.max(0, ...expired.map(({ expireAt }) => expireAt))),
  };
}

/**
 * All collections of the type of `newest` among a key's versions as one, without what was removed by who had seen it; undefined where nothing
 * is left. With large collections the cost grows with the result, or with its difference from one of them, whichever is less.
 */
export function unite(
  siblings: readonly Version[],
  newest: Version,
  now: number,
  writers: WriterTable,
  resolve: Resolve,
): United | undefined {
  const known = unitedLarge.get(siblings);
  if (known?.newest === newest && known.span.includes(now)) return known.united;
  const merge = new Merge(siblings, newest, now, writers, resolve);
  const united = merge.united();
  if (merge.isLarge) unitedLarge.set(siblings, { newest, span: merge.span, united });
  return united;
}

/** Whether `unite` would give anything. It stops at the first element, and keeps none. */
export function leavesAnything(
  siblings: readonly Version[],
  newest: Version,
  now: number,
  writers: WriterTable,
  resolve: Resolve,
): boolean {
  return new Merge(siblings, newest, now, writers, resolve).leavesAnything();
}

/** By the versions they were made of: each command asks again. */
const unitedLarge = new WeakMap<
  readonly Version[],
  { readonly newest: Version; readonly span: Span; readonly united: United | undefined }
>();

class Merge {
  readonly isLarge: boolean;
  readonly span: Span;
  private readonly alive: readonly Version[];
  private readonly survivors: Survivors;

  constructor(
    siblings: readonly Version[],
    private readonly newest: Version,
    private readonly now: number,
    private readonly writers: WriterTable,
    private readonly resolve: Resolve,
  ) {
    const { alive, cut } = partiesOf(siblings, newest, now);
    const stored = alive.concat(siblings.filter(isRemoval)).map((one) => collectionOf(one, writers));
    const large = stored.flatMap(({ elements }) => (elements instanceof LargeElements ? [elements] : []));
    this.alive = alive;
    this.isLarge = large.length > 0;
    this.span = new Span(large);
    for (const version of siblings) this.hasExpired(version);
    const collections = newest.type === STREAM ? this.withoutRuns(stored) : stored;
    const contexts = newest.type === STREAM ? [] : stored.map(({ context }) => context);
    const move = lastMove(contexts, writers);
    // An expiry before the move has ended nothing that the move has brought.
    const since = move !== undefined && cut <= move.hlc ? 0 : cut;
    this.survivors = new Survivors(collections, since, (one) => this.hasExpired(one), now, writers, move);
  }

  leavesAnything(): boolean {
    for (const name of this.survivors.beyond())
      if (name !== undefined && this.elementOf(name, []) !== undefined) return true;
    return false;
  }

  united(): United | undefined {
    const { newest, alive, survivors, writers } = this;
    const { collections, isLeft } = survivors;
    const { base, names } = survivors.start();
    const resolved: string[] = [];
    let elements = changed(base, (draft) => {
      for (const name of names) {
        const element = this.elementOf(name, resolved);
        if (element === undefined) draft.delete(name);
        else if (element !== draft.get(name)) draft.set(name, element);
      }
    });
    if (elements.size === 0) return undefined;
    elements = this.inForm(elements);
    if (elements instanceof LargeElements) this.hasExpired({ expireAt: elements.firstExpiry });
    const context = collections.reduce<Context>((all, one) => joinContexts(all, one.context, writers), []);
    if (newest.type === STREAM) {
      const isStamped = alive.some(({ stamps }) => stamps !== undefined);
      const streams = { collections, survivors: elements, context, isLeft, isStamped, writers };
      elements = ordered(uniteStreams(streams, resolved), STREAM);
    }
    return {
      newest,
      expireAt: earliestExpiry(alive),
      collection: { context, elements },
      // What is made of several may have turned out to be done with.
      resolved: resolved.filter((name) => elements.has(name)),
    };
  }

  /** The result holds only while the answer stays the same. */
  private hasExpired({ expireAt }: Pick<Version, 'expireAt'>): boolean {
    if (expireAt === 0) return false;
    if (expireAt <= this.now) this.span.beginsAt(expireAt);
    else this.span.endsAt(expireAt);
    return expireAt <= this.now;
  }

  /** Adds the name to `resolved` if the element is made of several. */
  private elementOf(name: string, resolved: string[]): Version | undefined {
    const left = this.survivors.of(name);
    for (const version of left) this.hasExpired(version);
    if (left.length > 1) resolved.push(name);
    const element = left.length > 1 ? this.resolve(newestFirst(left, this.writers)) : left.at(0);
    return element === undefined || this.hasExpired(element) ? undefined : element;
  }

  /** Much that is left of large collections goes into a tree here, or each command would build one. */
  private inForm(elements: ElementMap): ElementMap {
    const { type } = this.newest;
    if (!this.isLarge || elements instanceof LargeElements) return ordered(elements, type);
    let bytes = 0;
    for (const [name, element] of elements) bytes += elementBytes(name, element);
    return bytes > LARGE.aboveOfFew ? LargeElements.of(elements, liesByName(type)) : ordered(elements, type);
  }

  /** Of large streams, a run that all hold alike stays whole. Beside a DEL it may have to be brought back delivery by delivery. */
  private withoutRuns(stored: readonly Collection[]): readonly Collection[] {
    const { length } = this.alive;
    if (!this.isLarge || (length > 1 && stored.length > length)) return stored.map((one) => withoutRuns(one));
    const runs = [...new Set(differingNames(stored.slice(0, length), RUN, behind(RUN), this.writers))];
    return stored.map((one) =>
      withoutRuns(
        one,
        runs.filter((name) => one.elements.has(name)),
      ),
    );
  }
}

/** 0 = never. */
export function earliestExpiry(versions: readonly Version[]): number {
  const expiries = versions.flatMap(({ expireAt }) => (expireAt === 0 ? [] : [expireAt]));
  return expiries.length === 0 ? 0 : Math.min(...expiries);
}

/**
 * What the sweeper makes of a version that has expired, when it comes to it: that must make no difference. Of a collection its type stays, as
 * its time is that of others of the type, too, while a string's is its own.
 */
export function swept(version: Version): Version {
  const { writer, hlc, type, expireAt } = version;
  const payload = isCollection(type) ? String.fromCharCode(type) : '';
  return withStamps<Version>({ writer, hlc, type: TOMBSTONE, expireAt, payload }, version.stamps);
}

function hasEnded({ type, expireAt }: Version, now: number): boolean {
  return expireAt !== 0 && (expireAt <= now || type === TOMBSTONE);
}

/** Whether what a key holds depends on more than its newest version because there are collections among them. */
export function hasCollections(siblings: readonly Version[]): boolean {
  return siblings.some(({ type }) => isCollection(type));
}
