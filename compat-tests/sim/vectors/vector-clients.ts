// Clients that change vectors and search them, and the judge of each search. The simulator and real processes
// share them.
import type { Command, Reply } from '../commands/client-link.js';

const HITS = 10;
const GROUPS = 4;
/** Each vector has this as its largest number, and only whole ones. So eight bits hold it without loss. */
const LARGEST = 127;
/** Servers calculate with floats of 32 bits. */
const TOLERANCE = 1e-5;
/** Writes go to so many names, so that they often replace or delete what a search has just seen. */
const WRITTEN_NAMES = 60;

type Vector = readonly number[];
type Hit = readonly [name: string, distance: number];

/** A way to find the nearest vectors by cosine, among all or within one group. */
export interface Searcher {
  readonly title: string;
  readonly isExact: boolean;
  command(vector: Vector, count: number, group: number | undefined): Command;
  hitsIn(reply: readonly Reply[]): Hit[];
}

/** A place where named vectors are kept. */
export interface Store {
  put(name: string, vector: Vector, group: number): Command;
  remove(name: string): Command;
}

/** A command, and the function that takes its reply. */
export interface Request {
  readonly command: Command;
  answered(reply: Reply): void;
}

/** What one write made of a name. A search may see it if it overlaps the moments `from` to `until`. */
interface Version {
  /** Undefined for a deletion. */
  readonly vector: Vector | undefined;
  readonly group: number;
  readonly from: number;
  acknowledgedAt: number;
  until: number;
}

interface Tally {
  answered: number;
  /** The hits that should have been in an answer, and were not. */
  missed: number;
}

export class VectorClients {
  readonly faults: string[] = [];
  /** The errors that writes and searches got. Whether a fault excuses them is for the caller to say. */
  readonly errors: string[] = [];
  acknowledged = 0;
  private readonly tallies = new Map<Searcher, Tally>();
  private readonly versions = new Map<string, Version[]>();
  /** The vectors before and after the latest acknowledged write. */
  private touched: Vector[] = [];
  private now = 0;

  /** `below` draws a whole number below its argument. */
  constructor(
    private readonly store: Store,
    private readonly dimensions: number,
    private readonly below: (end: number) => number,
  ) {}

  /** Returns the commands that store the first vectors. All must succeed before any other is sent. */
  fill(count: number): Command[] {
    return Array.from({ length: count }, (_, i) => {
      const [vector, group] = [this.newVector(), this.below(GROUPS)];
      this.versions.set(`v:${i}`, [{ vector, group, from: 0, acknowledgedAt: 0, until: Infinity }]);
      return this.store.put(`v:${i}`, vector, group);
    });
  }

  answeredBy(searcher: Searcher): number {
    return this.tallies.get(searcher)?.answered ?? 0;
  }

  recallOf(searcher: Searcher): number {
    const { missed, answered } = this.tallies.get(searcher)!;
    return 1 - missed / (HITS * answered);
  }

  /** Adds, replaces or deletes a vector. An unanswered write may take effect at any later time. */
  write(): Request {
    const name = this.below(5) === 0 ? `v:${this.versions.size}` : `v:${this.below(WRITTEN_NAMES)}`;
    const [vector, group] = [this.below(4) === 0 ? undefined : this.newVector(), this.below(GROUPS)];
    const version: Version = { vector, group, from: ++this.now, acknowledgedAt: Infinity, until: Infinity };
    const all = this.versions.get(name) ?? [{ ...version, vector: undefined, from: 0, acknowledgedAt: 0 }];
    this.versions.set(name, all);
    all.push(version);
    const answered = (reply: Reply): void => {
      if (reply instanceof Error) {
        this.errors.push(reply.message);
        if (/not applied|connection refused|ECONNREFUSED/.test(reply.message)) version.until = -1;
        return;
      }
      this.acknowledged++;
      version.acknowledgedAt = ++this.now;
      const replaced = all.filter((one) => one.until === Infinity && one.acknowledgedAt < version.from);
      for (const one of replaced) one.until = this.now;
      this.touched = [...replaced, version].map((one) => one.vector).filter((one) => one !== undefined);
    };
    return { command: vector ? this.store.put(name, vector, group) : this.store.remove(name), answered };
  }

  /** Mostly asks for a vector that has just come or gone, since a stale answer shows there first. */
  search(searcher: Searcher): Request {
    const query = this.touched[this.below(this.touched.length + 1)] ?? this.newVector();
    const group = this.below(3) === 0 ? this.below(GROUPS) : undefined;
    const begunAt = ++this.now;
    const answered = (reply: Reply): void => {
      if (reply instanceof Error) return void this.errors.push(reply.message);
      const hits = searcher.hitsIn(reply as Reply[]);
      const distancesOf = (name: string): number[] =>
        (this.versions.get(name) ?? [])
          .filter(({ until }) => until > begunAt)
          .map((one) =>
            one.vector && (group ?? one.group) === one.group ? between(query, one.vector) : Infinity,
          );
      for (const fault of this.faultsIn(searcher, hits, distancesOf))
        this.faults.push(`${searcher.title}, group ${group}, at ${begunAt}: ${fault}`);
    };
    return { command: searcher.command(query, HITS, group), answered };
  }

  /** `distancesOf` gives the distances that a name may have had during the search. Infinity is no match. */
  private *faultsIn(
    searcher: Searcher,
    hits: readonly Hit[],
    distancesOf: (name: string) => number[],
  ): Iterable<string> {
    const tally = this.tallies.get(searcher) ?? { answered: 0, missed: 0 };
    this.tallies.set(searcher, tally);
    tally.answered++;
    const found = new Set(hits.map(([name]) => name));
    if (found.size !== HITS || hits.length !== HITS) return yield `the hits are ${hits.join(' ')}`;
    for (const [i, [name, distance]] of hits.entries()) {
      if (!distancesOf(name).some((one) => Math.abs(one - distance) < TOLERANCE))
        yield `${name} has the distance ${distance} instead of ${distancesOf(name).join(' or ')}`;
      if (i > 0 && distance < hits[i - 1][1]) yield `${name} is out of order`;
    }
    const reach = hits.at(-1)![1] - TOLERANCE;
    for (const name of this.versions.keys()) {
      const farthest = Math.max(...distancesOf(name));
      if (farthest >= reach || found.has(name)) continue;
      tally.missed++;
      if (searcher.isExact || farthest < TOLERANCE) yield `${name} is missing, at the distance ${farthest}`;
    }
  }

  private newVector(): Vector {
    const vector = Array.from({ length: this.dimensions }, () => this.below(1.5 * (LARGEST + 1)) - 64);
    vector[this.below(vector.length)] = LARGEST;
    return vector;
  }
}

/** The cosine distance. */
function between(a: Vector, b: Vector): number {
  let [product, ofA, ofB] = [0, 0, 0];
  for (let i = 0; i < a.length; i++) {
    product += a[i] * b[i];
    ofA += a[i] * a[i];
    ofB += b[i] * b[i];
  }
  return 1 - product / Math.sqrt(ofA * ofB);
}
