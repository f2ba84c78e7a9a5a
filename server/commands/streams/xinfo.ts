import { FIRST_ID } from '../../../storage/values/index.js';
import { parseInt64 } from '../../protocol/formats/index.js';
import { Errors, type ReplyWriter } from '../../protocol/resp/index.js';
import type { ServerCommandSpec } from '../../services/call/index.js';
import { container, helpRow, otherArguments } from '../../services/call/index.js';
import {
  type ConsumerGroup,
  type Entry,
  groupIn,
  groupsOf,
  idText,
  noGroupOf,
  type Pending,
  Producers,
  type Stream,
  streamOf,
  writeEntries,
  writeEntry,
} from '../../services/streams/index.js';
import type { CommandSpec, KeyPositions } from '../../services/table/index.js';
import { FEW_PENDING, firstOf, replyTallied } from './tallied.js';

const SECOND: KeyPositions = { first: 2, last: 2, step: 1 };
/**
 * The default number of entries in a node of Redis's radix tree. XINFO derives its `radix-tree-*` figures
 * from it.
 */
const NODE_ENTRIES = 100;

/**
 * Begins the map of XINFO STREAM with the fields that both its forms share. The caller must write `others`
 * further pairs.
 */
function writeStreamFacts(reply: ReplyWriter, stream: Stream, others: number): void {
  const { length, lastId, facts, added } = stream;
  const nodes = Math.ceil(length / NODE_ENTRIES);
  const [first] = stream.slice(0, 1);
  const all: Record<string, number | string> = {
    length,
    'radix-tree-keys': nodes,
    'radix-tree-nodes': nodes + 1,
    'last-generated-id': idText(lastId),
    'max-deleted-entry-id': idText(facts.maxDeleted),
    'entries-added': added,
    'recorded-first-entry-id': idText(first?.[0] ?? FIRST_ID),
    ...new Producers(stream).figures,
  };
  const pairs = Object.entries(all);
  reply.map(pairs.length + others);
  for (const [name, value] of pairs) {
    reply.bulk(name);
    if (typeof value === 'number') reply.integer(value);
    else reply.bulk(value);
  }
}

function writeOrNull(reply: ReplyWriter, entry: Entry | undefined): void {
  if (entry === undefined) reply.null();
  else writeEntry(reply, entry);
}

/**
 * Writes a consumer group's `entries-read` and `lag`, for XINFO GROUPS and XINFO STREAM FULL. Unknown values
 * are null.
 */
function writeLag(reply: ReplyWriter, group: ConsumerGroup): void {
  const { read } = group.state;
  reply.bulk('entries-read');
  if (read < 0) reply.null();
  else reply.integer(read);
  const { lag } = group;
  reply.bulk('lag');
  if (lag === undefined) reply.null();
  else reply.integer(lag);
}

function writeDeliveries(reply: ReplyWriter, deliveries: readonly Pending[], withConsumer: boolean): void {
  reply.array(deliveries.length);
  for (const { id, consumer, time, count } of deliveries) {
    reply.array(withConsumer ? 4 : 3);
    reply.bulk(idText(id));
    if (withConsumer) reply.bulk(consumer ?? '');
    reply.integer(time);
    reply.integer(count);
  }
}

function writeFullGroup(reply: ReplyWriter, group: ConsumerGroup, most: number): void {
  const { count, byConsumer } = group.tally;
  reply.map(8);
  reply.bulk('name');
  reply.bulk(group.name);
  reply.bulk('last-delivered-id');
  reply.bulk(idText(group.state.lastId));
  writeLag(reply, group);
  reply.bulk('pel-count');
  reply.integer(count);
  reply.bulk('nacked-count');
  reply.integer(byConsumer.get(undefined) ?? 0);
  reply.bulk('pending');
  writeDeliveries(reply, firstOf(group, group.pendingFrom(FIRST_ID), most), true);
  const { consumers } = group;
  reply.bulk('consumers');
  reply.array(consumers.length);
  for (const { name, seen, active } of consumers) {
    const own = byConsumer.get(name) ?? 0;
    reply.map(5);
    reply.bulk('name');
    reply.bulk(name);
    reply.bulk('seen-time');
    reply.integer(seen);
    reply.bulk('active-time');
    reply.integer(active);
    reply.bulk('pel-count');
    reply.integer(own);
    reply.bulk('pending');
    writeDeliveries(
      reply,
      firstOf(group, group.pendingWhere({ consumer: name }), Math.min(own, most)),
      false,
    );
  }
}

const OF_FULL = 10;

/**
 * Parses `FULL [COUNT count]`. Returns the most entries to show in each list of entries or pending entries,
 * or an error line.
 */
function parseFull(argv: readonly string[]): number | string {
  const isRight = argv[3].toLowerCase() === 'full' && (argv.length === 4 || argv.length === 6);
  if (!isRight || (argv[4] ?? 'count').toLowerCase() !== 'count') return otherArguments('XINFO', argv[1]);
  if (argv.length === 4) return OF_FULL;
  const count = parseInt64(argv[5]);
  if (count === undefined) return Errors.notInteger;
  return count === 0 ? Number.POSITIVE_INFINITY : count < 0 ? OF_FULL : Number(count);
}

function writeFull(reply: ReplyWriter, stream: Stream, most: number): void {
  writeStreamFacts(reply, stream, 2);
  reply.bulk('entries');
  writeEntries(reply, stream.slice(0, Math.min(most, stream.length)));
  const groups = groupsOf(stream);
  reply.bulk('groups');
  reply.array(groups.length);
  for (const group of groups) writeFullGroup(reply, group, most);
}

const COMMON = {
  flags: ['readonly'],
  keys: SECOND,
  since: '5.0.0',
  group: 'stream',
  complexity: 'O(1)',
} as const;

const streamRow: CommandSpec = {
  ...COMMON,
  name: 'xinfo|stream',
  arity: -3,
  summary: 'Describes a stream, briefly or in full',
  syntax: 'XINFO STREAM key [FULL [COUNT count]]',
  run(call) {
    const { argv, reply } = call;
    const stream = streamOf(call, argv[2]);
    if (!stream.exists) return reply.error(Errors.noKey);
    if (argv.length > 3) {
      const most = parseFull(argv);
      if (typeof most === 'string') return reply.error(most);
      if (most > FEW_PENDING) return writeFull(reply, stream, most);
      return replyTallied(call, groupsOf(stream), (groups) =>
        writeFull(reply, groups.at(0)?.stream ?? stream, most),
      );
    }
    writeStreamFacts(reply, stream, 3);
    reply.bulk('groups');
    reply.integer(stream.groupCount);
    reply.bulk('first-entry');
    writeOrNull(reply, stream.slice(0, 1)[0]);
    reply.bulk('last-entry');
    writeOrNull(reply, stream.slice(Math.max(0, stream.length - 1), stream.length)[0]);
  },
};

function writeGroups(reply: ReplyWriter, groups: readonly ConsumerGroup[]): void {
  reply.array(groups.length);
  for (const group of groups) {
    reply.map(6);
    reply.bulk('name');
    reply.bulk(group.name);
    reply.bulk('consumers');
    reply.integer(group.consumerCount);
    reply.bulk('pending');
    reply.integer(group.pendingCount);
    reply.bulk('last-delivered-id');
    reply.bulk(idText(group.state.lastId));
    writeLag(reply, group);
  }
}

const groupsRow: CommandSpec = {
  ...COMMON,
  name: 'xinfo|groups',
  arity: 3,
  summary: 'Describes each group of a stream',
  syntax: 'XINFO GROUPS key',
  run(call) {
    const { argv, reply } = call;
    const stream = streamOf(call, argv[2]);
    if (!stream.exists) return reply.error(Errors.noKey);
    replyTallied(call, groupsOf(stream), (groups) => writeGroups(reply, groups));
  },
};

function writeConsumers(reply: ReplyWriter, { consumers, tally }: ConsumerGroup, now: number): void {
  reply.array(consumers.length);
  for (const consumer of consumers) {
    reply.map(4);
    reply.bulk('name');
    reply.bulk(consumer.name);
    reply.bulk('pending');
    reply.integer(tally.byConsumer.get(consumer.name) ?? 0);
    reply.bulk('idle');
    reply.integer(Math.max(0, now - consumer.seen));
    reply.bulk('inactive');
    reply.integer(consumer.active < 0 ? -1 : Math.max(0, now - consumer.active));
  }
}

const consumersRow: CommandSpec = {
  ...COMMON,
  name: 'xinfo|consumers',
  arity: 4,
  summary: 'Describes each consumer of a group',
  syntax: 'XINFO CONSUMERS key group',
  run(call) {
    const { argv, reply, now } = call;
    const [, , key, name] = argv;
    const stream = streamOf(call, key);
    if (!stream.exists) return reply.error(Errors.noKey);
    const group = groupIn(stream, name);
    if (group === undefined) return reply.error(noGroupOf(key, name));
    replyTallied(call, [group], ([own]) => writeConsumers(reply, own, now));
  },
};

const HELP = [
  'CONSUMERS <key> <groupname>',
  '    Show consumers of <groupname>.',
  'GROUPS <key>',
  '    Show the stream consumer groups.',
  'STREAM <key> [FULL [COUNT <count>]',
  '    Show information about the stream.',
];

export const xinfoCommand: ServerCommandSpec = {
  ...container('xinfo', 'Describes streams, groups and consumers', '5.0.0', [
    consumersRow,
    groupsRow,
    streamRow,
    { ...helpRow('xinfo', '5.0.0', HELP), group: 'stream' },
  ]),
  group: 'stream',
  notInGroup: true,
};
