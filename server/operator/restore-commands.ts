import { constants } from 'node:buffer';
import { HASH, LIST, SET, SORTED_SET } from '../../storage/records/index.js';
import { collectionOf, hasFieldExpiry } from '../commands/generic/rdb-collections.js';
import { FOOTER_BYTES, framed } from '../commands/generic/rdb-frame.js';
import { Reader } from '../commands/generic/rdb-reader.js';
import { STREAM_TYPES, splitStream } from '../commands/generic/rdb-stream.js';
import { commandBytes } from './command-bytes.js';

/** However well it is packed, a shorter dump holds no more than one RESTORE takes. */
const SHORT_DUMP_BYTES = 32 * 1024;
/** Few, since `redis-cli --pipe` has a thousand commands under way, and all have to be done within `request-timeout`. */
const ELEMENTS_AT_ONCE = 8;

/** By type: the command that adds elements, and the arguments for one. */
const ADDING: Readonly<
  Record<number, readonly [command: string, (name: string, value: string) => string[]]>
> = {
  [HASH]: ['HSET', (field, value) => [field, value]],
  [LIST]: ['RPUSH', (_, value) => [value]],
  [SET]: ['SADD', (member) => [member]],
  [SORTED_SET]: ['ZADD', (member, score) => [score, member]],
};

/** The commands that bring a dumped key back. A large collection takes many: one RESTORE would hold a node up for seconds, or be refused. */
export function restoreCommands(key: Buffer, dump: Buffer, expireAt: number): Buffer {
  const command = (name: string, ...args: readonly string[]): Buffer => commandOn(key, name, args);
  const isWhole = dump.length <= SHORT_DUMP_BYTES;
  if (!isWhole && STREAM_TYPES.has(dump[0])) return streamCommands(key, dump, expireAt);
  // Redis and Valkey refuse each other's dumps of fields that expire, and have the same commands for them.
  const collection = isWhole && !hasFieldExpiry(dump[0]) ? 'other' : collectionOf(dump, constants.MAX_LENGTH);
  if (collection === 'other')
    return commandBytes(['RESTORE', key, String(expireAt), dump, 'REPLACE', 'ABSTTL']);
  const [adding, argumentsOf] = ADDING[collection.type];
  const commands = [command('DEL')];
  for (let at = 0; at < collection.elements.length; at += ELEMENTS_AT_ONCE) {
    const some = collection.elements.slice(at, at + ELEMENTS_AT_ONCE);
    commands.push(command(adding, ...some.flatMap(([name, value]) => argumentsOf(name, value))));
    for (const [field, , endsAt = 0] of some)
      if (endsAt !== 0) commands.push(command('HPEXPIREAT', String(endsAt), 'FIELDS', '1', field));
  }
  if (expireAt !== 0) commands.push(command('PEXPIREAT', String(expireAt)));
  return Buffer.concat(commands);
}

/** Only RESTORE brings back all that a stream knows of its groups; the entries follow one by one. */
function streamCommands(key: Buffer, dump: Buffer, expireAt: number): Buffer {
  const end = dump.length - FOOTER_BYTES;
  const reader = new Reader(dump.subarray(0, end), constants.MAX_LENGTH);
  const { groups, entries, facts } = splitStream(reader);
  return Buffer.concat([
    commandOn(key, 'RESTORE', ['0', framed(groups, dump.readUInt16LE(end)), 'REPLACE']),
    ...entries.map((entry) => commandOn(key, 'XADD', entry)),
    commandOn(key, 'XSETID', facts),
    ...(expireAt === 0 ? [] : [commandOn(key, 'PEXPIREAT', [String(expireAt)])]),
  ]);
}

function commandOn(key: Buffer, name: string, args: readonly string[]): Buffer {
  return commandBytes([name, key, ...args.map((one) => Buffer.from(one, 'latin1'))]);
}
