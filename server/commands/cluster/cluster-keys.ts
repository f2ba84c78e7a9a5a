import { SLOTS, slotOf } from '../../../cluster/ring/index.js';
import { parseInt64 } from '../../protocol/formats/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { type ServerCommandSpec, valueLater, walksOf } from '../../services/call/index.js';
import { clusterRow } from './cluster-row.js';

export const clusterKeySlot: ServerCommandSpec = clusterRow(
  {
    name: 'cluster|keyslot',
    arity: 3,
    since: '3.0.0',
    summary: 'Computes the slot of a key',
    complexity: 'O(N) for a key of N bytes',
    syntax: 'CLUSTER KEYSLOT key',
  },
  ({ argv, reply }) => reply.integer(slotOf(argv[2])),
);

/** Any node answers for any slot. */
export const clusterCountKeys: ServerCommandSpec = clusterRow(
  {
    name: 'cluster|countkeysinslot',
    arity: 3,
    since: '3.0.0',
    summary: 'Counts the keys of a slot',
    complexity: 'O(1)',
    syntax: 'CLUSTER COUNTKEYSINSLOT slot',
  },
  (call) => {
    const slot = parseInt64(call.argv[2]);
    if (slot === undefined) return call.reply.error(Errors.notInteger);
    if (!isSlot(slot)) return call.reply.error('ERR Invalid slot');
    walksOf(call).slotSize(call.db, Number(slot), valueLater(call));
  },
);

/** Any node answers for any slot. */
export const clusterGetKeys: ServerCommandSpec = clusterRow(
  {
    name: 'cluster|getkeysinslot',
    arity: 4,
    since: '3.0.0',
    summary: 'Lists keys of a slot',
    complexity: 'O(N) for N keys in the reply',
    syntax: 'CLUSTER GETKEYSINSLOT slot count',
  },
  (call) => {
    const [slot, count] = [parseInt64(call.argv[2]), parseInt64(call.argv[3])];
    if (slot === undefined || count === undefined) return call.reply.error(Errors.notInteger);
    if (!isSlot(slot) || count < 0) return call.reply.error('ERR Invalid slot or number of keys');
    walksOf(call).slotKeys(call.db, Number(slot), Number(count), valueLater(call));
  },
);

function isSlot(slot: number | bigint): boolean {
  return slot >= 0 && slot < SLOTS;
}
