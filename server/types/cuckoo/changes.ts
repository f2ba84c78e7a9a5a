// CF.LOADCHUNK changes slots, but not the counts of items and deletes. A filter does not keep its items
// either. So the replica removes and adds made-up items with the fingerprints and buckets of the changed
// slots. A model of the replica shows where they land, and CF.LOADCHUNK corrects the rest.

import {
  chunkLoader,
  type KeyCommands,
  rangesToCompare,
  type Steps,
  sendWrites,
  writesBetween,
} from '../../services/data-types/index.js';
import { type Text, UNMETERED } from '../../services/table/index.js';
import { CuckooFilter } from './filter.js';
import { itemWith, type Trace } from './hashes.js';
import { encodeHeader, HEADER_BYTES, type Header, headerIn, subFiltersOf } from './layout.js';
import { USUAL_MAX_EXPANSIONS } from './ranges.js';

/** The bytes of the command for one item. A filter is written anew if that is shorter. */
const BYTES_PER_ITEM = 40;
/** It is also written anew after more adds and deletes, which bounds the memory of the model. */
const MOST_ITEMS = 50_000;
/** The work for one item in the model, in bytes copied. */
const ITEM_WORK = 4096;
/** The replica adds and removes this item for each one that came and went without a trace. */
const PASSING: Trace = { fingerprint: 1, bucket: 0 };

type Move = readonly [name: 'CF.ADD' | 'CF.DEL', Trace];

export function* createFilter(out: KeyCommands, payload: Text): Steps {
  const header = headerIn(payload);
  out.send('CF.LOADCHUNK', '1', encodeHeader(header));
  yield* sendWrites(out, '', payload, chunkLoader(out, 'CF.LOADCHUNK', subFiltersOf(header)));
}

/** Returns false if the filter should be written anew, as after a growth or a compaction. */
export function* editFilter(out: KeyCommands, before: Text, after: Text): Steps<boolean> {
  const replica = new CuckooFilter(before, UNMETERED);
  const [old, young] = [replica.header, headerIn(after)];
  const deletes = young.deletes - old.deletes;
  const adds = young.items - old.items + deletes;
  const isLike = (header: Header): boolean => encodeHeader(header) === encodeHeader(young);
  if (!isLike({ ...old, items: young.items, deletes: young.deletes }) || adds < 0 || deletes < 0)
    return false;
  if (adds + deletes > Math.min(MOST_ITEMS, 1 + after.length / BYTES_PER_ITEM)) return false;
  // The replica may not have our `cf-max-expansions`.
  if (adds > 0 && old.filters >= USUAL_MAX_EXPANSIONS) return false;
  const moves = yield* movesFor(out, replica, after, adds, deletes);
  if (!(yield* rehearse(out, replica, moves)) || !isLike(replica.header)) return false;
  for (const [name, trace] of moves) {
    out.send(name, itemWith(trace));
    if (out.shouldPause(ITEM_WORK)) yield;
  }
  const { bytes, filters, length } = replica;
  const load = chunkLoader(out, 'CF.LOADCHUNK', filters);
  for (const [start, chunk] of replica.patches()) {
    const wanted = after.slice(start, start + chunk.length);
    for (const write of writesBetween(chunk, wanted, start)) load(write);
    bytes.write(start, wanted);
    if (out.shouldPause(chunk.length)) yield;
  }
  yield* sendWrites(out, before, after, load, { length, slice: (from, to) => bytes.slice(from, to) });
  return true;
}

/** Returns up to so many adds and deletes that best explain the changed slots. */
function* movesFor(
  out: KeyCommands,
  { payload: before, filters, shape }: CuckooFilter,
  after: Text,
  adds: number,
  deletes: number,
): Steps<Move[]> {
  const [emptied, filled, replaced, replacing]: Trace[][] = [[], [], [], []];
  let index = 0;
  for (const [start, end] of adds + deletes === 0 ? [] : rangesToCompare(before, after)) {
    const [old, young] = [before.slice(start, end), after.slice(start, end)];
    for (let at = Math.max(start, HEADER_BYTES); at < Math.min(end, filters.at(-1)!.end); at++) {
      const [was, is] = [old.charCodeAt(at - start), young.charCodeAt(at - start)];
      if (was === is) continue;
      while (filters[index].end <= at) index++;
      const bucket = Math.floor((at - filters[index].start) / shape.bucketSize);
      const [gone, come] = was === 0 || is === 0 ? [emptied, filled] : [replaced, replacing];
      if (was !== 0 && gone.length < deletes) gone.push({ fingerprint: was, bucket });
      if (is !== 0 && come.length < adds) come.push({ fingerprint: is, bucket });
    }
    if (out.shouldPause(end - start)) yield;
  }
  const gone = emptied.concat(replaced).slice(0, deletes);
  const come = filled.concat(replacing).slice(0, adds);
  const moves = [...gone.map((one): Move => ['CF.DEL', one]), ...come.map((one): Move => ['CF.ADD', one])];
  for (let i = gone.length; i < deletes; i++) moves.push(['CF.ADD', PASSING], ['CF.DEL', PASSING]);
  return moves;
}

/** Applies the moves to the model. Returns false if one fails, or makes the filter grow or compact. */
function* rehearse(out: KeyCommands, replica: CuckooFilter, moves: readonly Move[]): Steps<boolean> {
  const count = replica.filters.length;
  for (const [name, trace] of moves) {
    const isDone = name === 'CF.ADD' ? replica.add(trace) : !replica.compactsNext && replica.remove(trace);
    if (!isDone || replica.filters.length !== count) return false;
    if (out.shouldPause(ITEM_WORK)) yield;
  }
  return true;
}
