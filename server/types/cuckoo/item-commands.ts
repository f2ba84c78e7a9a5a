import type { ServerCommandContext, ServerCommandSpec } from '../../call/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import {
  hasEnoughArgsToTimeSliceWrite,
  hasEnoughItemsForReadToYield,
  mapSketchItemsPausably,
  type PausableSteps,
  runAndCollectSketchPatches,
} from '../../values/data-types/index.js';
import {
  CUCKOO_DELETE_SPEC,
  CUCKOO_EXISTS_ERROR,
  CUCKOO_READ_SPEC,
  CUCKOO_WRITE_SPEC,
  createCuckooFilter,
  failCuckooNotFound,
  openCuckooFilter,
  openCuckooIgnoringWrongType,
  storeCuckooFilterInKey,
} from './access.js';
import type { CuckooFilter } from './filter.js';
import { hashCuckooItem } from './hashes.js';
import {
  type CuckooInsertOptions,
  defaultCuckooParameters,
  parseCuckooInsert,
  parseCuckooReserve,
} from './options.js';

/** The answers for one item, with the numbers of CF.INSERTNX. */
const ADDED = 1;
const KNOWN = 0;
const FULL = -1;

const EMPTY = { items: 0, deletes: 0, filters: 1 };
const ONE_ITEM: CuckooInsertOptions = { first: 2, creates: true };

function reserve(call: ServerCommandContext): void {
  const shape = parseCuckooReserve(call);
  if (openCuckooFilter(call) !== undefined) return call.reply.error(CUCKOO_EXISTS_ERROR);
  storeCuckooFilterInKey(call, createCuckooFilter(call, { ...shape, ...EMPTY }));
  call.reply.ok();
}

function insert(
  call: ServerCommandContext,
  { first, creates, capacity }: CuckooInsertOptions,
  onlyNew: boolean,
  replyWith: (answers: readonly number[]) => void,
): void {
  const filter =
    openCuckooFilter(call) ??
    (creates
      ? createCuckooFilter(call, { ...defaultCuckooParameters(call, capacity), ...EMPTY })
      : failCuckooNotFound());
  // As in Redis, a command that begins below the limit may grow the filter beyond it.
  if (filter.filters.length >= call.server.settings.values.cfMaxExpansions)
    throw new CommandError('Maximum expansions reached');
  change(call, filter, adding(filter, call.argv.slice(first), onlyNew), replyWith);
}

/** Runs steps that change the filter, and stores it. */
function change<Result>(
  call: ServerCommandContext,
  filter: CuckooFilter,
  steps: PausableSteps<Result>,
  replyWith: (result: Result) => void,
): void {
  call.compute(runAndCollectSketchPatches(filter, steps), ([changed, result, patches]) => {
    storeCuckooFilterInKey(call, changed, patches);
    replyWith(result);
  });
}

function adding(filter: CuckooFilter, items: readonly string[], onlyNew: boolean): PausableSteps<number[]> {
  return mapSketchItemsPausably(filter, items, (item) => {
    const trace = hashCuckooItem(item);
    if (onlyNew && filter.has(trace)) return KNOWN;
    return filter.add(trace) ? ADDED : FULL;
  });
}

function addOne(call: ServerCommandContext, onlyNew: boolean): void {
  insert(call, ONE_ITEM, onlyNew, ([answer]) => {
    if (answer === FULL) call.reply.error('Filter is full');
    else call.reply.boolean(answer === ADDED);
  });
}

function addMany(call: ServerCommandContext, onlyNew: boolean): void {
  const { reply } = call;
  insert(call, parseCuckooInsert(call), onlyNew, (answers) => {
    reply.array(answers.length);
    for (const answer of answers)
      if (onlyNew || reply.resp === 2) reply.integer(answer);
      else reply.boolean(answer === ADDED);
  });
}

function findMany(call: ServerCommandContext): void {
  const { argv, reply } = call;
  const filter = openCuckooIgnoringWrongType(call);
  const items = argv.slice(2);
  const replyWith = (answers: readonly boolean[]): void => {
    reply.array(answers.length);
    for (const answer of answers) reply.boolean(answer);
  };
  if (filter === undefined) return replyWith(items.map(() => false));
  call.compute(
    mapSketchItemsPausably(filter, items, (item) => filter.has(hashCuckooItem(item))),
    replyWith,
  );
}

function remove(call: ServerCommandContext): void {
  const filter = openCuckooIgnoringWrongType(call);
  if (filter === undefined) return call.reply.error('Not found');
  change(call, filter, filter.removeAndCompact(hashCuckooItem(call.argv[2])), (wasThere) =>
    call.reply.boolean(wasThere),
  );
}

function compact(call: ServerCommandContext): void {
  const filter = openCuckooIgnoringWrongType(call);
  if (filter === undefined) return call.reply.error('Cuckoo filter was not found');
  change(call, filter, filter.compact(true), () => call.reply.ok());
}

const LOOKUP = 'O(F) for F sub-filters';
const ADD = 'O(F+I) for F sub-filters and I iterations';
const ADD_MANY = 'O(N*(F+I)) for N items, F sub-filters and I iterations';

export const cuckooItemCommands: readonly ServerCommandSpec[] = [
  {
    ...CUCKOO_WRITE_SPEC,
    name: 'cf.reserve',
    arity: -3,
    summary: 'Creates an empty cuckoo filter',
    complexity: 'O(1)',
    syntax:
      'CF.RESERVE key capacity [BUCKETSIZE bucketsize] [MAXITERATIONS maxiterations] [EXPANSION expansion]',
    run: reserve,
  },
  {
    ...CUCKOO_WRITE_SPEC,
    name: 'cf.add',
    arity: 3,
    summary: 'Adds an item to a cuckoo filter, also if it is there already',
    complexity: ADD,
    syntax: 'CF.ADD key item',
    run: (call) => addOne(call, false),
  },
  {
    ...CUCKOO_WRITE_SPEC,
    name: 'cf.addnx',
    arity: 3,
    summary: 'Adds an item to a cuckoo filter, unless it seems to be there',
    complexity: ADD,
    syntax: 'CF.ADDNX key item',
    run: (call) => addOne(call, true),
  },
  {
    ...CUCKOO_WRITE_SPEC,
    name: 'cf.insert',
    mayPause: hasEnoughArgsToTimeSliceWrite,
    arity: -4,
    summary: 'Adds items to a cuckoo filter, with options for creating it',
    complexity: ADD_MANY,
    syntax: 'CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]',
    run: (call) => addMany(call, false),
  },
  {
    ...CUCKOO_WRITE_SPEC,
    name: 'cf.insertnx',
    mayPause: hasEnoughArgsToTimeSliceWrite,
    arity: -4,
    summary: 'Adds those items to a cuckoo filter that do not seem to be there',
    complexity: ADD_MANY,
    syntax: 'CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]',
    run: (call) => addMany(call, true),
  },
  {
    ...CUCKOO_READ_SPEC,
    name: 'cf.exists',
    arity: 3,
    summary: 'Asks whether a cuckoo filter may have an item',
    complexity: LOOKUP,
    syntax: 'CF.EXISTS key item',
    run: (call) =>
      call.reply.boolean(openCuckooIgnoringWrongType(call)?.has(hashCuckooItem(call.argv[2])) ?? false),
  },
  {
    ...CUCKOO_READ_SPEC,
    name: 'cf.mexists',
    mayPause: hasEnoughItemsForReadToYield,
    arity: -3,
    summary: 'Asks which of several items a cuckoo filter may have',
    complexity: 'O(N*F) for N items and F sub-filters',
    syntax: 'CF.MEXISTS key item [item ...]',
    run: findMany,
  },
  {
    ...CUCKOO_READ_SPEC,
    name: 'cf.count',
    arity: 3,
    summary: 'Estimates how many copies of an item a cuckoo filter has',
    complexity: LOOKUP,
    syntax: 'CF.COUNT key item',
    run: (call) =>
      call.reply.integer(openCuckooIgnoringWrongType(call)?.count(hashCuckooItem(call.argv[2])) ?? 0),
  },
  {
    ...CUCKOO_DELETE_SPEC,
    name: 'cf.del',
    arity: 3,
    summary: 'Removes one copy of an item from a cuckoo filter',
    complexity: `${LOOKUP}, and now and then a compaction`,
    syntax: 'CF.DEL key item',
    run: remove,
  },
  {
    ...CUCKOO_DELETE_SPEC,
    name: 'cf.compact',
    arity: 2,
    note: 'It counts as a write, and as a read in Redis. One call changes at most 4 MB',
    summary: 'Moves the items of a cuckoo filter into its older sub-filters',
    complexity: 'O(N*F) for N slots and F sub-filters',
    syntax: 'CF.COMPACT key',
    run: compact,
  },
];
