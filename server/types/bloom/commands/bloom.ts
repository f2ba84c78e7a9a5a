import type { ServerCall, ServerCommandSpec } from '../../../services/call/index.js';
import { type Call, textIn } from '../../../services/table/index.js';
import { Filter } from '../filter.js';
import { BLOOM_FILTER } from '../layout.js';
import type { Reservation } from '../shape.js';
import { filterOf, newFilter, notFound, READING, save, WRITING } from './access.js';
import { dumpCommands } from './dumps.js';
import { infoCommands } from './info.js';
import { defaultsOf, parseInsert, parseReserve } from './options.js';

/** The answer for one item, or an error line. */
type Answer = boolean | string;

function reserve(call: ServerCall): void {
  const reservation = parseReserve(call);
  if (filterOf(call) !== undefined) return call.reply.error('ERR item exists');
  save(call, newFilter(call, reservation));
  call.reply.ok();
}

/**
 * Adds the items from `argv[first]` on. As in Redis, the answers end at the first item that finds no room.
 */
function add(call: Call, first: number, reservation: Reservation | undefined): Answer[] {
  const { argv } = call;
  const filter = filterOf(call) ?? newFilter(call, reservation ?? notFound());
  const answers: Answer[] = [];
  for (let i = first; i < argv.length && typeof answers.at(-1) !== 'string'; i++)
    answers.push(filter.add(argv[i]));
  save(call, filter);
  return answers;
}

/** As in Redis, a key of another type has no items. */
function find(call: Call): Answer[] {
  const [, key, ...items] = call.argv;
  const value = call.readAny(key);
  const filter = value?.type === BLOOM_FILTER ? new Filter(textIn(value), call.meterOf(key)) : undefined;
  return items.map((item) => filter?.has(item) ?? false);
}

function replyWith({ reply }: Call, answer: Answer): void {
  if (typeof answer === 'string') reply.error(answer);
  else reply.boolean(answer);
}

function replyWithAll(call: Call, answers: readonly Answer[]): void {
  call.reply.array(answers.length);
  for (const answer of answers) replyWith(call, answer);
}

export const bloomCommands: readonly ServerCommandSpec[] = [
  {
    ...WRITING,
    name: 'bf.reserve',
    arity: -4,
    summary: 'Creates an empty Bloom filter',
    complexity: 'O(1)',
    syntax: 'BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]',
    run: reserve,
  },
  {
    ...WRITING,
    name: 'bf.add',
    arity: 3,
    summary: 'Adds an item to a Bloom filter',
    complexity: 'O(K) for the K hashes of all layers',
    syntax: 'BF.ADD key item',
    run: (call) => replyWith(call, add(call, 2, defaultsOf(call))[0]),
  },
  {
    ...WRITING,
    name: 'bf.madd',
    arity: -3,
    summary: 'Adds several items to a Bloom filter',
    complexity: 'O(N*K) for N items and the K hashes of all layers',
    syntax: 'BF.MADD key item [item ...]',
    run: (call) => replyWithAll(call, add(call, 2, defaultsOf(call))),
  },
  {
    ...WRITING,
    name: 'bf.insert',
    arity: -4,
    summary: 'Adds items to a Bloom filter, with options for creating it',
    complexity: 'O(N*K) for N items and the K hashes of all layers',
    syntax:
      'BF.INSERT key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]',
    run: (call) => replyWithAll(call, add(call, ...parseInsert(call))),
  },
  {
    ...READING,
    name: 'bf.exists',
    arity: 3,
    summary: 'Asks whether a Bloom filter may have an item',
    complexity: 'O(K) for the K hashes of all layers',
    syntax: 'BF.EXISTS key item',
    run: (call) => replyWith(call, find(call)[0]),
  },
  {
    ...READING,
    name: 'bf.mexists',
    arity: -3,
    summary: 'Asks which of several items a Bloom filter may have',
    complexity: 'O(N*K) for N items and the K hashes of all layers',
    syntax: 'BF.MEXISTS key item [item ...]',
    run: (call) => replyWithAll(call, find(call)),
  },
  ...infoCommands,
  ...dumpCommands,
];
