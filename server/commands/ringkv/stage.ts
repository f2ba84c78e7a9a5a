import { IMPORT_CHECKPOINT_DB, type ServerCommandSpec } from '../../call/index.js';
import { sliceableTextOfStringValue } from '../../command-table/index.js';

/**
 * A partly written long value expires if its next piece does not arrive within this time, in ms. No request
 * waits longer.
 */
const LIFE_MS = 10 * 60_000;

export const LARGE_SET_CHUNK_LOST_ERROR =
  'ERR a part of the large value was lost between nodes; the write was not applied';

/**
 * Writes one piece of a long `SET` to a key of the internal database: see `exec/pieces/long-set.ts`. An empty
 * piece deletes that key.
 */
export const kvStageCommand: ServerCommandSpec = {
  name: 'kv.stage',
  arity: 4,
  flags: ['write', 'admin', 'noscript', 'no_multi'],
  keys: { first: 1, last: 1, step: 1 },
  keysOf: (argv) => [{ db: IMPORT_CHECKPOINT_DB, key: argv[1] }],
  since: '0.17.0',
  group: 'ringkv',
  summary: 'Used between nodes to write a long value in pieces',
  syntax: 'KV.STAGE name offset bytes',
  run(call) {
    const { argv, reply } = call;
    if (call.physical[IMPORT_CHECKPOINT_DB] === undefined)
      return reply.error('ERR KV.STAGE is only for the nodes of a cluster');
    const [, name, offset, bytes] = argv;
    if (bytes === '') return reply.integer(Number(call.remove(name, IMPORT_CHECKPOINT_DB)));
    if (sliceableTextOfStringValue(call.read(name, IMPORT_CHECKPOINT_DB)).length < Number(offset))
      return reply.error(LARGE_SET_CHUNK_LOST_ERROR);
    call.stagePiece(name, [Number(offset), bytes], call.now + LIFE_MS);
    reply.ok();
  },
};
