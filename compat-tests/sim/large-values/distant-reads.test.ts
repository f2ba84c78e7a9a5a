// @module-tag long
import { expect, it } from 'vitest';
import {
  borrowingUnderFaults,
  longPartsOfOutsider,
  longReadsInPipeline,
  longRepliesOfLeader,
  longRepliesOfSlots,
  ownWriteWhileRefilling,
  partReadWhileRefilling,
  readBehindOldCopy,
  readBesideThrottledCopy,
  readsOfOutsider,
  readsWhileJoining,
  readsWhileRefilling,
  repliesWithoutRoom,
  replyTooLongToForward,
  wholeStringsInSteps,
} from './distant-reads.js';

it.each(['auto', 'dynamo'] as const)(
  'a node with a new disk answers reads of large values: sharding %s',
  (sharding) => {
    expect(readsWhileRefilling(1, sharding)).toEqual([]);
  },
);

it('a pipeline at level ONE reads its own write through a node with a new disk', () => {
  expect(ownWriteWhileRefilling(1)).toEqual([]);
});

it('a read does not wait for the throttle of a repair', () => {
  expect(readBesideThrottledCopy(1)).toEqual([]);
});

it('a read shares no copy that is older than an acknowledged write', () => {
  expect(readBehindOldCopy(1)).toEqual([]);
});

it('a node with a new disk leaves the read of a part to a replica that has the value', () => {
  expect(partReadWhileRefilling(1)).toEqual([]);
});

it.each(['auto', 'dynamo'] as const)(
  'a joining node answers reads of large values: sharding %s',
  (sharding) => {
    expect(readsWhileJoining(1, sharding)).toEqual([]);
  },
);

it('a node that is no replica answers reads of large values, and keeps nothing of them', () => {
  expect(readsOfOutsider(1)).toEqual([]);
});

it('a reply that is too long to be forwarded is sent in slices by the node of its client', () => {
  expect(replyTooLongToForward(1)).toEqual([]);
});

it('a borrowed value comes from another replica if one dies, and a full disk is named', () => {
  expect(borrowingUnderFaults(1)).toEqual([]);
});

it('a replica leaves a long part of a value to the node of the client', () => {
  expect(longPartsOfOutsider(1)).toEqual([]);
});

it('whole replies from large values wait for room without an error, and other commands pass', () => {
  expect(repliesWithoutRoom(1)).toEqual([]);
});

it('steps that reply with a long string run one at a time', () => {
  expect(wholeStringsInSteps(1)).toEqual([]);
});

it('the leader builds long replies one after the other, in the order of each connection', () => {
  expect(longRepliesOfLeader(1)).toEqual([]);
});

it('the leaders of different slots on one node build long replies in turn', () => {
  expect(longRepliesOfSlots(1)).toEqual([]);
});

it.each([undefined, 1, 3, 6, 10])(
  'a pipelined read that is too long for a step is served in its place (the leader dies after %s ms)',
  (killAfterMs) => expect(longReadsInPipeline(1, killAfterMs)).toEqual([]),
);
