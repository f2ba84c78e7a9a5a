import { FIRST_ID } from '../../../storage/values/index.js';
import { parseInt64 } from '../../protocol/formats/index.js';
import { Errors } from '../../protocol/resp/index.js';
import {
  type ConsumerGroup,
  editStream,
  groupOf,
  INVALID_ID,
  idText,
  noGroup,
  type Pending,
  parseId,
  parseInterval,
} from '../../services/streams/index.js';
import { type Call, type CommandSpec, countCopy, ONE_KEY } from '../../services/table/index.js';

function summary({ reply }: Call, group: ConsumerGroup): void {
  let count = 0;
  let [first, last] = ['', ''];
  const byConsumer = new Map<string, number>();
  for (const { id, consumer } of group.pendingFrom(FIRST_ID)) {
    if (count++ === 0) first = id;
    last = id;
    if (consumer !== undefined) byConsumer.set(consumer, (byConsumer.get(consumer) ?? 0) + 1);
  }
  reply.array(4);
  reply.integer(count);
  if (count === 0) {
    reply.null();
    reply.null();
    return reply.nullArray();
  }
  reply.bulk(idText(first));
  reply.bulk(idText(last));
  reply.array(byConsumer.size);
  for (const [name, own] of [...byConsumer].sort(([a], [b]) => (a < b ? -1 : 1))) {
    reply.array(2);
    reply.bulk(name);
    reply.bulk(String(own));
  }
}

function xpending(call: Call): void {
  const { argv, reply, now } = call;
  const [, key, name] = argv;
  if (argv.length === 3) {
    const group = groupOf(call, key, name);
    return group === undefined ? reply.error(noGroup(key, name)) : summary(call, group);
  }
  if (argv.length < 6 || argv.length > 9) return reply.error(Errors.syntax);
  const hasIdle = argv[3].toLowerCase() === 'idle';
  const least = hasIdle ? parseInt64(argv[4]) : 0;
  if (least === undefined) return reply.error(Errors.notInteger);
  if (hasIdle && argv.length < 8) return reply.error(Errors.syntax);
  // Like Redis, ignore any arguments after the consumer.
  const [start, end, most, consumer] = argv.slice(hasIdle ? 5 : 3);
  const count = parseInt64(most);
  if (count === undefined) return reply.error(Errors.notInteger);
  const interval = parseInterval(start, end);
  if (typeof interval === 'string') return reply.error(interval);
  const group = groupOf(call, key, name);
  if (group === undefined) return reply.error(noGroup(key, name));
  const found: Pending[] = [];
  if (count > 0)
    for (const one of group.pendingFrom(interval.from)) {
      if (one.id > interval.to || found.length >= count) break;
      const isOther = consumer !== undefined && one.consumer !== consumer;
      if (isOther || (least !== 0 && now - one.time < least)) continue;
      countCopy(group.stream.elements, one.id.length);
      found.push(one);
    }
  reply.array(found.length);
  for (const one of found) {
    reply.array(4);
    reply.bulk(idText(one.id));
    reply.bulk(one.consumer ?? '');
    reply.integer(one.consumer === undefined ? -1 : Math.max(0, now - one.time));
    reply.integer(one.count);
  }
}

function xack(call: Call): void {
  const [, key, name, ...texts] = call.argv;
  const group = groupOf(call, key, name);
  if (group === undefined) return call.reply.integer(0);
  const ids = texts.map((text) => parseId(text));
  if (ids.includes(undefined)) return call.reply.error(INVALID_ID);
  const done = group.pendingAmong(ids as string[]);
  editStream(
    call,
    key,
    group.stream,
    done.map((id) => group.done(id)),
  );
  call.reply.integer(done.length);
}

/** XACK, XPENDING. */
export const pendingCommands: readonly CommandSpec[] = [
  {
    name: 'xack',
    arity: -4,
    flags: ['write', 'fast'],
    keys: ONE_KEY,
    since: '5.0.0',
    group: 'stream',
    summary: 'Acknowledges entries, so that they are not pending in their group any more',
    complexity: 'O(N) for N IDs',
    syntax: 'XACK key group id [id ...]',
    run: xack,
  },
  {
    name: 'xpending',
    arity: -3,
    flags: ['readonly'],
    keys: ONE_KEY,
    since: '5.0.0',
    group: 'stream',
    summary: 'Shows the entries that a group has delivered and nobody has acknowledged',
    complexity: 'O(N) for N pending entries that it looks at',
    syntax: 'XPENDING key group [[IDLE min-idle-time] start end count [consumer]]',
    run: xpending,
  },
];
