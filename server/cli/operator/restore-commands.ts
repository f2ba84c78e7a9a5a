import { constants } from 'node:buffer';
import { shownKey } from '../../formats/index.js';
import {
  collectionOf,
  type DumpedCollection,
  FOOTER_BYTES,
  fieldExpiryCommands,
  framed,
  hasFieldExpiry,
  Reader,
  readValue,
  STREAM_TYPES,
  splitStream,
  TYPE_COMMANDS,
  withoutProducers,
} from '../../transfer/rdb/index.js';
import { commandBytes, pipelineBytes } from './command-bytes.js';

/** What the dump of a string begins with. */
const STRING = 0;
/** However well it is packed, a shorter dump holds no more than one RESTORE takes. */
const SHORT_DUMP_BYTES = 32 * 1024;
/** Few, since `redis-cli --pipe` has a thousand commands under way, and other clients wait behind them. */
const ELEMENTS_AT_ONCE = 8;

/**
 * Follows the commands that bring a key back piece by piece, since a pipe goes on after an error: a part must
 * not pass for the whole. Its arguments: the command that counts elements, how many there must be, and the
 * key as an error shows it.
 */
const WHOLE_OR_NOTHING = `local count = redis.call(ARGV[1], KEYS[1])
if count >= tonumber(ARGV[2]) then return count end
redis.call('DEL', KEYS[1])
return redis.error_reply('ERR ' .. ARGV[3] .. ' is not imported: only ' .. count .. ' of its ' .. ARGV[2] .. ' elements arrived, and these are deleted')`;

/** A value that was read without DUMP. */
export type PlainValue = { readonly text: Buffer } | DumpedCollection;

/**
 * The commands that bring a dumped key back; undefined: RingKV cannot read this dump. A large collection
 * takes many: one RESTORE would hold a node up for seconds, or be refused.
 */
export function restoreCommands(key: Buffer, dump: Buffer, expireAt: number): Buffer | undefined {
  if (dump[0] === STRING) return restoreCommand(key, dump, expireAt);
  if (STREAM_TYPES.has(dump[0])) return streamCommands(key, dump, expireAt);
  const collection = collectionOf(dump.subarray(0, -FOOTER_BYTES), constants.MAX_LENGTH);
  if (collection === 'other') return undefined;
  // Redis and Valkey refuse each other's dumps of fields that expire, and have the same commands for them.
  const isWhole = dump.length <= SHORT_DUMP_BYTES && !hasFieldExpiry(dump[0]);
  return isWhole ? restoreCommand(key, dump, expireAt) : plainCommands(key, collection, expireAt);
}

export function restoreCommand(key: Buffer, dump: Buffer, expireAt: number): Buffer {
  return commandBytes(['RESTORE', key, String(expireAt), dump, 'REPLACE', 'ABSTTL']);
}

/** The commands that write a value without RESTORE. */
export function plainCommands(key: Buffer, value: PlainValue, expireAt: number): Buffer {
  if ('text' in value)
    return commandBytes(['SET', key, value.text, ...(expireAt === 0 ? [] : ['PXAT', String(expireAt)])]);
  const { add, argumentsOf, count } = TYPE_COMMANDS[value.type];
  const { elements } = value;
  const commands = [commandOn(key, 'DEL', [])];
  for (let at = 0; at < elements.length; at += ELEMENTS_AT_ONCE)
    commands.push(commandOn(key, add, elements.slice(at, at + ELEMENTS_AT_ONCE).flatMap(argumentsOf)));
  // Before any field can expire.
  if (elements.length > ELEMENTS_AT_ONCE) commands.push(wholeOrNothing(key, count, elements.length));
  const expiries = pipelineBytes(fieldExpiryCommands(key.latin1Slice(), elements));
  return Buffer.concat([...commands, ...expiries, ...expiring(key, expireAt)]);
}

/**
 * Only RESTORE brings back all that a stream knows of its groups and producers; the entries of a long one
 * follow one by one.
 */
function streamCommands(key: Buffer, dump: Buffer, expireAt: number): Buffer | undefined {
  const end = dump.length - FOOTER_BYTES;
  const stream = readValue(dump.subarray(0, end), splitStream, constants.MAX_LENGTH);
  if (stream === 'other') return undefined;
  const { groups, entries, facts, memory } = stream;
  const isWhole = dump.length <= SHORT_DUMP_BYTES;
  const first = isWhole ? dump : Buffer.from(framed(groups, dump.readUInt16LE(end)), 'latin1');
  const commands = [restoreCommand(key, first, 0)];
  if (memory !== undefined) {
    // A server that knows no producers refuses that dump. It keeps the stream of this one, and its error for
    // XCFGSET names the key.
    const older = withoutProducers(new Reader(first.subarray(0, -FOOTER_BYTES), constants.MAX_LENGTH));
    commands.unshift(restoreCommand(key, Buffer.from(framed(...older), 'latin1'), 0));
    commands.push(commandOn(key, 'XCFGSET', ['IDMP-DURATION', String(memory.seconds)]));
  }
  if (!isWhole) {
    for (const entry of entries) commands.push(commandOn(key, 'XADD', entry));
    commands.push(commandOn(key, 'XSETID', facts), wholeOrNothing(key, 'XLEN', entries.length));
  }
  return Buffer.concat([...commands, ...expiring(key, expireAt)]);
}

function wholeOrNothing(key: Buffer, count: string, elements: number): Buffer {
  return commandBytes(['EVAL', WHOLE_OR_NOTHING, '1', key, count, String(elements), shownKey(key)]);
}

function expiring(key: Buffer, expireAt: number): readonly Buffer[] {
  return expireAt === 0 ? [] : [commandOn(key, 'PEXPIREAT', [String(expireAt)])];
}

function commandOn(key: Buffer, name: string, args: readonly string[]): Buffer {
  return commandBytes([name, key, ...args.map((one) => Buffer.from(one, 'latin1'))]);
}
