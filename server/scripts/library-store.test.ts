import { describe, expect, it } from 'vitest';
import type { Topology } from '../../cluster/ring/index.js';
import { parseJsonRow } from '../../storage/records/index.js';
import { FunctionLibraryStore, type StoredLibrary } from './library-store.js';

/** Nodes that keep libraries, and reach each other unless they are cut off. */
class Nodes {
  readonly cutOff = new Set<number>();
  readonly disks: (readonly StoredLibrary[])[] = [];
  readonly stores: FunctionLibraryStore[];
  now = 1000;

  constructor(count: number) {
    this.stores = Array.from({ length: count }, (_, self) => this.store(self, count));
  }

  /** As a node finds them when it starts. */
  store(self: number, count: number): FunctionLibraryStore {
    const others = Array.from({ length: count }, (_, peer) => peer).filter((peer) => peer !== self);
    const reaches = (peer: number): boolean => !this.cutOff.has(peer) && !this.cutOff.has(self);
    return new FunctionLibraryStore(this.disks[self] ?? [], {
      nowMs: () => this.now,
      node: {
        ready: true,
        topology: { peers: others } as unknown as Topology,
        isUp: reaches,
        query: () => {},
      },
      tell: (peer, libraries, done) =>
        reaches(peer) ? this.stores[peer].take(libraries, done) : done(false),
      store: {
        tap: null,
        putSynced: (_, row) => {
          this.disks[self] = parseJsonRow(row) as StoredLibrary[];
          return 0;
        },
        whenOver: (_, done) => done(null),
      },
    });
  }

  change(node: number, name: string, code: string | null): string | null | undefined {
    let outcome: string | null | undefined;
    this.stores[node].change(new Map([[name, code]]), (failure) => {
      outcome = failure;
    });
    return outcome;
  }

  codes(): (string | undefined)[] {
    return this.stores.map((store) => store.codes.get('lib'));
  }
}

describe('libraries of functions', () => {
  it('are on every node after a change, and after a restart', () => {
    const nodes = new Nodes(3);
    expect(nodes.change(0, 'lib', 'a\xff')).toBeNull();
    expect(nodes.codes()).toEqual(['a\xff', 'a\xff', 'a\xff']);
    nodes.stores[2] = nodes.store(2, 3);
    expect(nodes.codes()[2]).toBe('a\xff');
    expect(nodes.change(1, 'lib', null)).toBeNull();
    expect(nodes.codes()).toEqual([undefined, undefined, undefined]);
  });

  it('come to a node that was away, and the later change counts there too', () => {
    const nodes = new Nodes(3);
    nodes.change(0, 'lib', 'first');
    nodes.cutOff.add(2);
    // Its clock is behind.
    nodes.now = 10;
    expect(nodes.change(0, 'lib', 'second')).toBeNull();
    expect(nodes.change(2, 'lib', 'lost')).toMatch(/^NOQUORUM 1 of 3 .* nothing was changed/);
    nodes.cutOff.clear();
    nodes.stores[2].fact.peerUp(0);
    expect(nodes.codes()).toEqual(['second', 'second', 'first']);
    nodes.stores[0].fact.tick(0, 5000);
    expect(nodes.codes()).toEqual(['second', 'second', 'second']);
  });

  it('are rejected if they are garbled', () => {
    const { stores } = new Nodes(1);
    for (const text of ['', '{}', '[1]', '[{"name":1}]'])
      stores[0].take(text, (isKept) => expect(isKept).toBe(false));
    expect(stores[0].codes.size).toBe(0);
  });
});
