import { beforeEach, expect, it } from 'vitest';
import { DialList } from './dial-list.js';
import type { Membership } from './membership.js';

/** In the ring are a, which is this node, and b; c is only among the seeds. */
let membership: { ring: object | undefined; missing: string[] };
let dialled: Set<string>;
let whereabouts: DialList;
const FAILED = { kind: 'failed', reason: 'nobody there' } as const;

beforeEach(() => {
  membership = { ring: {}, missing: ['b'] };
  dialled = new Set();
  const fixed = {
    ownName: 'a',
    known: ['a', 'b'],
    strays: ['c'],
    members: [{ nodeId: 'A' }, { nodeId: 'B' }],
    has: (name: string) => name !== 'c',
  };
  whereabouts = new DialList(Object.assign(membership, fixed) as unknown as Membership, {
    connect: (address) => void dialled.add(address),
    forget: (address) => void dialled.delete(address),
  });
});

it("a missing member is dialled at all addresses, including this node's own", () => {
  whereabouts.dial();
  expect([...dialled].sort()).toEqual(['a', 'b', 'c']);
  whereabouts.ended('c', FAILED);
  expect(dialled).toContain('c');
});

it('no further address is dialled once all members are found', () => {
  whereabouts.dial();
  membership.missing = [];
  for (const address of dialled) whereabouts.ended(address, FAILED);
  expect([...dialled]).toEqual(['b']);
  whereabouts.dial();
  expect([...dialled]).toEqual(['b']);
});

it('the address to which a member has moved is kept', () => {
  whereabouts.dial();
  whereabouts.ended('c', { kind: 'up', nodeId: 'B' });
  membership.missing = [];
  whereabouts.ended('c', FAILED);
  expect(dialled).toContain('c');
});
