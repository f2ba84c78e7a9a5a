import { type FactWorld, SharedFact } from '../../cluster/facts/index.js';
import { metaKey } from '../../storage/records/index.js';

export const LIBRARIES_ROW = metaKey('libraries');

/** A library as every node keeps it; without code it was deleted. */
export interface StoredLibrary {
  readonly name: string;
  readonly code: string | null;
  /** Unix ms, above all stamps that the node knew: of two states the later one counts. */
  readonly stamp: number;
}

type Libraries = readonly StoredLibrary[];

export interface LibraryWorld extends FactWorld {
  /** Unix ms */
  readonly nowMs: () => number;
  /** Gives a peer what this node knows. `isKept`: it is on that peer's disk. */
  readonly tell: (peer: number, libraries: string, done: (isKept: boolean) => void) => void;
}

/**
 * The libraries of functions, as a shared fact. A change replaces whole libraries, so it need not read from
 * others first.
 */
export class LibraryStore {
  readonly fact: SharedFact<Libraries>;

  constructor(
    saved: Libraries,
    private readonly world: LibraryWorld,
  ) {
    this.fact = new SharedFact(
      world,
      {
        row: LIBRARIES_ROW,
        merge,
        isWorthTelling: (all) => all.length > 0,
        tell: (peer, all, done) =>
          world.tell(peer, Buffer.from(JSON.stringify(all)).toString('latin1'), done),
      },
      saved,
    );
  }

  /** By name. */
  get codes(): ReadonlyMap<string, string> {
    const codes = new Map<string, string>();
    for (const { name, code } of this.fact.value) if (code !== null) codes.set(name, code);
    return codes;
  }

  /**
   * Sets or deletes (null) libraries; `done` gets an error line, or null when a majority has them on disk.
   */
  change(codes: ReadonlyMap<string, string | null>, done: (failure: string | null) => void): void {
    const stamp = Math.max(this.world.nowMs(), ...this.fact.value.map((library) => library.stamp + 1));
    const changed = [...codes].map(([name, code]) => ({ name, code, stamp }));
    this.fact.change(changed, done);
  }

  /** Another node's libraries; `done` when they are on the disk here. */
  take(libraries: string, done: (isKept: boolean) => void): void {
    const told = parse(libraries);
    if (told === undefined) done(false);
    else this.fact.take(told, (failure) => done(failure === null));
  }
}

function merge(own: Libraries, told: Libraries): Libraries {
  const byName = new Map(own.map((library) => [library.name, library]));
  const news = told.filter((one) => !byName.has(one.name) || isLater(one, byName.get(one.name)!));
  for (const library of news) byName.set(library.name, library);
  return news.length === 0 ? own : [...byName.values()];
}

/** Every node decides alike, also about two of one moment. */
function isLater(one: StoredLibrary, other: StoredLibrary): boolean {
  if (one.stamp !== other.stamp) return one.stamp > other.stamp;
  return (one.code ?? '') > (other.code ?? '');
}

function parse(text: string): readonly StoredLibrary[] | undefined {
  try {
    const value = JSON.parse(Buffer.from(text, 'latin1').toString()) as unknown;
    return Array.isArray(value) && value.every(isLibrary) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function isLibrary(value: unknown): value is StoredLibrary {
  const { name, code, stamp } = (value ?? {}) as Partial<StoredLibrary>;
  return typeof name === 'string' && (code === null || typeof code === 'string') && Number.isFinite(stamp);
}
