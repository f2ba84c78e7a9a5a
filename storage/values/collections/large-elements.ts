import type { Version } from '../key-record.js';
import type { WriterTable } from '../writers.js';
import type { ElementMap } from './collection.js';
import {
  BY_PLACE,
  byPlace,
  bytesIn,
  type Difference,
  ELEMENT_OVERHEAD,
  Element,
  hashOf,
  isSame,
  type Place,
} from './element.js';
import { type Signature, SUM, type Sum, signing } from './element-sum.js';
import { type Ranked, ranked, type ScoreTree, scoreTreeOf, withRanked } from './score-order.js';
import { SortedTree } from './sorted-tree.js';
import type { NodeVisitor } from './tree-diff.js';

export type ElementTree = SortedTree<Place, Element>;

/** The body in which a collection is stored, as its elements know it. */
export interface Home {
  /** The elements that its pages hold. */
  readonly saved: LargeElements | undefined;
  /** The memory of its nodes that have no page, bytes. */
  readonly unsavedBytes: number;
  /** Counts its writes. */
  readonly round: number;
  /** The elements that it has written last, with their ranking; undefined: it keeps none. */
  ranked(): LargeElements | undefined;
}

/** Shared by all versions that were made of each other: they share nodes, so they get a home together. */
interface Lineage {
  home: Home | undefined;
}

/** The members of a sorted set by score. */
interface Ranking {
  readonly tree: ScoreTree;
  /** `Home.saved` when it was made. After the next checkpoint it may name pages that are freed, and is of no use. */
  readonly base: LargeElements | undefined;
  /** `Home.round` when it was made. After the next write the home has a better one to go on from. */
  readonly round: number | undefined;
}

/** A ranking from before so many changes is not kept for the sake of a later one. */
const MOST_CHANGES = 100_000;

/** So many elements are put in one by one. */
const FEW = 4;
/** Elements whose pages are read together, and then changed before the cache lets go of them. */
const AT_ONCE = 512;

/**
 * The elements of a large collection: immutable, and in a tree, so that a change and its cost do not depend on how many there are. Once they have a
 * `home`, most of the tree may be on the disk alone. Whatever looks at elements may then throw `UnreadablePage`.
 */
export class LargeElements implements ElementMap {
  private ranking: Ranking | undefined = undefined;
  /** Since `origin`. */
  private changes = 0;
  /** `sum.bytes` while no element expires, which follows from each change at once; -1: it is not known, or one does. */
  private plainBytes = -1;

  constructor(
    public tree: ElementTree,
    readonly areByName: boolean,
    private lineage: Lineage = { home: undefined },
    /** The last ones before these that have a ranking. */
    private origin?: LargeElements,
  ) {}

  /** Of elements with the same name the last counts. */
  static of(elements: Iterable<readonly [string, Version]>, areByName: boolean): LargeElements {
    const all: Element[] = [];
    for (const one of elements) all.push(elementOf(one[0], areByName, one[1]));
    return LargeElements.sorting(all, areByName);
  }

  /** The same from a list, which it may change. That of another large collection is in order already. */
  static sorting(all: Element[], areByName: boolean): LargeElements {
    if (all.every((one, i) => i === 0 || byPlace(all[i - 1], one) < 0))
      return LargeElements.inOrder(all, areByName);
    const distinct = all.sort(byPlace).filter(({ name }, i) => name !== all[i + 1]?.name);
    return LargeElements.inOrder(distinct, areByName);
  }

  static inOrder(elements: readonly Element[], areByName: boolean): LargeElements {
    return new LargeElements(SortedTree.of(elements, BY_PLACE), areByName);
  }

  /** Set by the record store. */
  get home(): Home | undefined {
    return this.lineage.home;
  }

  set home(home: Home) {
    this.lineage.home = home;
  }

  /** Equal for all versions that were made of each other. */
  get family(): object {
    return this.lineage;
  }

  get size(): number {
    return this.tree.size;
  }

  get sum(): Sum {
    return this.tree.measure(SUM);
  }

  /** Those of `sum`, which takes longer to know: each command asks for these two, and only each commit for the rest. */
  get bytes(): number {
    return this.plainBytes < 0 ? this.sum.bytes : this.plainBytes;
  }

  get firstExpiry(): number {
    return this.plainBytes < 0 ? this.sum.firstExpiry : 0;
  }

  /** About the memory that the page cache cannot take back, bytes. */
  get unsavedBytes(): number {
    return this.home?.saved === undefined
      ? this.bytes + this.size * ELEMENT_OVERHEAD
      : this.home.unsavedBytes;
  }

  get(name: string): Element | undefined {
    return this.tree.get(this.placeOf(name));
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  *keys(): IterableIterator<string> {
    for (const { name } of this.tree) yield name;
  }

  *[Symbol.iterator](): IterableIterator<[string, Element]> {
    for (const element of this.tree) yield [element.name, element];
  }

  /** The elements, without reading the parts of the tree whose sums say that they hold nothing of interest. */
  where(mayHold: (sum: Sum) => boolean): Iterable<Element> {
    return this.tree.where(SUM, mayHold);
  }

  /** Of the elements from one index up to another. */
  signature(start: number, end: number, writers: WriterTable): Signature {
    return this.tree.sign(start, end, signing(writers));
  }

  /** Reads the pages of up to some thousand elements together, which takes a fraction of the time of one after the other. */
  fetch(names: Iterable<string>): void {
    if (this.home !== undefined)
      this.tree.fetch(Array.from(names, (name) => this.placeOf(name)).sort(byPlace));
  }

  with(name: string, version: Version): LargeElements {
    const element = elementOf(name, this.areByName, version);
    return this.exchange(element, element);
  }

  withAll(versions: ReadonlyMap<string, Version>): LargeElements {
    if (versions.size === 0) return this;
    const all: Element[] = [];
    for (const [name, version] of versions) all.push(elementOf(name, this.areByName, version));
    return this.withElements(all);
  }

  /** Many that lie close together take less time at once than one after the other. */
  private withElements(all: Element[]): LargeElements {
    const { length } = all;
    let next: LargeElements = this;
    if (length <= FEW) {
      for (const element of all) next = next.exchange(element, element);
      return next;
    }
    all.sort(byPlace);
    for (let at = 0; at < length; at += AT_ONCE) {
      const some = all.slice(at, at + AT_ONCE);
      if (this.home !== undefined && !this.areByName) next.tree.fetch(some);
      next = next.next(next.tree.withAll(some), some.length);
    }
    return next;
  }

  /** Where a name comes twice, a removal counts first and the last element stays. */
  withDifferences(differences: Iterable<Difference>): LargeElements {
    const gone: string[] = [];
    const written = new Map<string, Element>();
    for (const { name, element } of differences) {
      if (element === undefined) gone.push(name);
      else written.set(name, element);
    }
    return this.withoutAll(gone).withAll(written);
  }

  /** `replaced` gets, for each difference, the element that was there before. */
  differencesTo(
    later: LargeElements,
    visitNode?: NodeVisitor<Place, Element>,
    replaced?: (Element | undefined)[],
  ): Difference[] {
    const differences: Difference[] = [];
    const visit = (before: Element | undefined, element: Element | undefined): void => {
      differences.push({ name: (element ?? before!).name, element });
      replaced?.push(before);
    };
    this.tree.compareWith(later.tree, isSame, visit, visitNode);
    return differences;
  }

  /** These elements alone, which are there, with their dots. They get a new body. */
  only(names: readonly string[]): LargeElements {
    const places = names.map((name) => this.placeOf(name)).sort(byPlace);
    const kept = places.map((place, at) => {
      if (at % AT_ONCE === 0 && this.home !== undefined) this.tree.fetch(places.slice(at, at + AT_ONCE));
      return this.tree.get(place)!;
    });
    return LargeElements.inOrder(kept, this.areByName);
  }

  without(name: string): LargeElements {
    return this.exchange(this.placeOf(name), undefined);
  }

  withoutAll(names: readonly string[]): LargeElements {
    let kept: LargeElements = this;
    if (names.length <= FEW) return names.reduce((left, name) => left.without(name), kept);
    const places = names.map((name) => this.placeOf(name)).sort(byPlace);
    for (let at = 0; at < places.length; at += AT_ONCE) {
      const some = places.slice(at, at + AT_ONCE);
      if (this.home !== undefined) kept.tree.fetch(some);
      kept = kept.next(kept.tree.withoutAll(some), some.length);
    }
    return kept;
  }

  /** Tells which elements are others in `later`, with the new one; undefined: it is gone. */
  changesTo(later: LargeElements, visit: (place: Place, now: Element | undefined) => void): void {
    this.tree.compareWith(later.tree, isSame, (before, now) => visit(now ?? before!, now));
  }

  /** The members of a sorted set by score. The tree is brought up to date when it is asked for, from the changes since an earlier version. */
  get scores(): ScoreTree {
    const { home } = this;
    const base = home?.saved;
    if (this.ranking !== undefined && this.ranking.base === base) return this.ranking.tree;
    const from = this.origin?.isRankedNow ? this.origin : home?.ranked();
    const tree = from === undefined ? scoreTreeOf(this.tree) : from.scoresOf(this);
    this.rankBy(tree, base);
    return tree;
  }

  /** Whether commands have ranked these elements, or a recent version of them, since the home's last write. */
  get isBeingRanked(): boolean {
    return this.isRankedNow || this.origin?.isRankedNow === true;
  }

  private get isRankedNow(): boolean {
    const { ranking, home } = this;
    return ranking !== undefined && ranking.base === home?.saved && ranking.round === home?.round;
  }

  rankBy(tree: ScoreTree | undefined, base: LargeElements | undefined): void {
    this.ranking = tree && { tree, base, round: this.home?.round };
    this.origin = undefined;
  }

  /** The same elements, in an object that `shareWith` of this one leaves alone. */
  copy(): LargeElements {
    return new LargeElements(this.tree, this.areByName, this.lineage);
  }

  /** Takes over the tree and the home of the same elements, so that its own pages can go. */
  shareWith(same: LargeElements): void {
    this.tree = same.tree;
    this.lineage = same.lineage;
    this.rankBy(undefined, undefined);
  }

  private scoresOf(later: LargeElements): ScoreTree {
    const gone: Ranked[] = [];
    const come: Ranked[] = [];
    this.tree.compareWith(later.tree, isSame, (before, after) => {
      if (before !== undefined) gone.push(ranked(before));
      if (after !== undefined) come.push(ranked(after));
    });
    return withRanked(this.ranking!.tree, gone, come);
  }

  private exchange(place: Place, come: Element | undefined): LargeElements {
    const gone = this.tree.get(place);
    const next = this.next(come === undefined ? this.tree.without(place) : this.tree.with(come));
    if (this.firstExpiry === 0 && !come?.expireAt)
      next.plainBytes = this.bytes - bytesIn(gone) + bytesIn(come);
    return next;
  }

  private next(tree: ElementTree, changes = 1): LargeElements {
    const origin = this.ranking === undefined ? this.origin : this;
    // What is too old keeps too much in memory.
    const isOld = origin !== this && this.changes > MOST_CHANGES;
    const next = new LargeElements(tree, this.areByName, this.lineage, isOld ? undefined : origin);
    next.changes = origin === this ? 0 : this.changes + changes;
    return next;
  }

  placeOf(name: string): Place {
    return { name, hash: hashOf(name, this.areByName) };
  }
}

export function elementOf(name: string, areByName: boolean, version: Version): Element {
  const { writer, hlc, type, expireAt, payload, stamps } = version;
  return new Element(name, hashOf(name, areByName), writer, hlc, type, expireAt, payload, stamps);
}
