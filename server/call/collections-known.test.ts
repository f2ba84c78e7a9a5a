import { expect, it } from 'vitest';
import type { MemberFacts, State } from '../../cluster/membership/member-view.js';
import { encodeCollection } from '../../storage/records/collection.js';
import { HASH, STRING, type VersionType } from '../../storage/records/version-type.js';
import { WriterTable, writerId } from '../../storage/records/writers.js';
import { unknownToSome } from './collections-known.js';
import type { ServerContext } from './server-call.js';

const OLD: MemberFacts = { id: 'old', address: '', release: '0.2.0' };
const WITH_COLLECTIONS: MemberFacts = { ...OLD, records: 2 };
const NEW: MemberFacts = { ...OLD, records: 3 };

/** A hash with one field. */
function hash(expireAt: number) {
  const writers = new WriterTable();
  const writer = writers.index(writerId('0'.repeat(32), 0));
  const elements = new Map([['f', { writer, hlc: 1, type: STRING, expireAt, payload: 'v' } as const]]);
  return {
    type: HASH as VersionType,
    payload: encodeCollection({ context: [writer, 1], elements }, writers),
  };
}

it.each<[string, State, MemberFacts | undefined, collections: boolean, expiring: boolean, protocol?: number]>(
  [
    ['all know them', 'up', NEW, true, true],
    ['one knows no fields that expire', 'up', WITH_COLLECTIONS, true, false],
    ['one knows none, though it tells its version', 'up', OLD, false, false],
    ['one that is down knows none', 'down', OLD, false, false],
    ['one was not heard of yet', 'up', undefined, false, false],
    ['one has only just shaken hands', 'up', undefined, true, true, 11],
    ['nobody hears one', 'down', undefined, true, true],
  ],
)('collections are written or not: %s', (_, state, facts, collections, expiring, protocol) => {
  const server = {
    topology: () => ({ alone: false }),
    nowMs: () => 5000,
    memberViews: () => [
      { state: 'up', facts: NEW },
      { state, facts, protocol },
    ],
  } as unknown as ServerContext;
  const isWritten = [null, hash(0), hash(9000)].map((content) => unknownToSome(server, content) === null);
  expect(isWritten).toEqual([collections, collections, expiring]);
});
