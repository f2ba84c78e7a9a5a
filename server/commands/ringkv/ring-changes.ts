import type { CrossSlotUse } from '../../../cluster/membership/index.js';
import {
  IN_DOUBT,
  KEYS_MOVING,
  NOT_DECIDED,
  NOT_KNOWN,
  QUORUMS_UNTOLD,
  RING_BUSY,
  type RingControl,
  type RingControlDone,
  saferReplicas,
  WAIT,
} from '../../../cluster/rebalance/index.js';
import { modeName, replicasToBe, shardsFor } from '../../../cluster/ring/index.js';
import { Errors, type ReplyWriter, toWire } from '../../protocol/resp/index.js';
import {
  findStoppedRules,
  type LateReply,
  type ServerCall,
  type ServerCommandSpec,
  type ServerContext,
  walksOf,
} from '../../services/call/index.js';
import { prefixesFor } from '../../services/sharding/index.js';
import { NO_KEYS } from '../../services/table/index.js';

const DECIMAL = /^\d{1,3}(\.\d{1,6})?$/;

/**
 * The fields shared by the commands that change the ring. The members vote on each change, and the command
 * replies OK once it is accepted. Slots move after that.
 */
const CHANGE = {
  flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi'],
  keys: NO_KEYS,
  since: '0.1.0',
  group: 'ringkv',
  complexity: 'O(1); the work, in the background, is proportional to what moves',
} as const satisfies Partial<ServerCommandSpec>;

const leave: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.leave',
  arity: -1,
  summary:
    'Let this node, or another one that is up, hand over what it has and leave the cluster; then it stops',
  syntax: 'KV.LEAVE [node]',
  run(call) {
    const { argv, reply } = call;
    if (argv.length > 2) return reply.error('ERR syntax error');
    change(call, (control, own, done) => control.leave(argv[1] ?? own, done));
  },
};

const remove: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.remove',
  arity: 2,
  summary: 'Take a dead node out of the cluster: the others make up for its replicas from their own',
  syntax: 'KV.REMOVE node',
  run: (call) => change(call, (control, _, done) => control.remove(call.argv[1], done)),
};

const replace: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.replace',
  arity: 3,
  summary:
    'Put a node that waits to join in the place of a dead one, or of any member of an unsharded cluster: it gets its slots, and no others move. A node that is started with the setting replace asks for it by itself',
  syntax: 'KV.REPLACE node newcomer',
  run: (call) => change(call, (control, _, done) => control.replace(call.argv[1], call.argv[2], done)),
};

const weight: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.weight',
  arity: 3,
  summary: 'Set how much of the ring a node gets: 1 = as much as the others, 2 = twice that',
  syntax: 'KV.WEIGHT node weight',
  run(call) {
    const [, node, text] = call.argv;
    if (!DECIMAL.test(text)) return call.reply.error('ERR value is not a valid float');
    change(call, (control, _, done) => control.weight(node, Number(text), done));
  },
};

/** An alias of KV.WEIGHT, under the name that operators of Dynamo and Riak expect. */
const move: ServerCommandSpec = {
  ...weight,
  name: 'kv.move',
  summary: 'The same as KV.WEIGHT: slots move to or from the node until it has its share',
  syntax: 'KV.MOVE node weight',
};

const rollback: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.rollback',
  arity: 1,
  summary: 'Take back the change of the ring that is under way',
  syntax: 'KV.ROLLBACK',
  run: (call) => change(call, (control, _, done) => control.rollback(done)),
};

export const MODE = {
  ...CHANGE,
  since: '0.9.0',
  complexity: 'O(1); commands with keys wait for a moment',
} as const;

const shard: ServerCommandSpec = {
  ...MODE,
  name: 'kv.shard',
  complexity:
    'O(N) for N keys, which are searched for compaction rules; commands with keys wait for a moment',
  arity: -1,
  summary:
    'Give an unsharded cluster shards, so that it can have more members than replicas. CONSENSUS also converts a cluster in Dynamo mode, and DYNAMO puts an unsharded one into that mode. CHECK only tells what clients have done that would be refused then, and with ALL the number of replicas that survives one more failure',
  syntax: 'KV.SHARD [CONSENSUS | DYNAMO | CHECK [ALL]]',
  run(call) {
    const { argv, reply, server } = call;
    const withAdvice = argv.length === 3 && argv[2].toUpperCase() === 'ALL';
    if ((argv.length === 2 || withAdvice) && argv[1].toUpperCase() === 'CHECK')
      return afterRuleSearch(call, (late, objection) => {
        check(server, late.reply, withAdvice, objection);
        late.done();
      });
    const kind = argv.length === 2 ? argv[1].toUpperCase() : undefined;
    if (argv.length > 1 && kind !== 'CONSENSUS' && kind !== 'DYNAMO') return reply.error('ERR syntax error');
    const warning = warningOf(server.crossSlot.uses.all);
    const begin: BeginChange = (control, _, done) => {
      const begun: typeof done = (failure, note) => done(failure, note ?? warning);
      const { current, table, unsharded, shardsToBe } = control.ring()!;
      if (kind === 'DYNAMO' && (table !== undefined || shardsToBe !== undefined))
        return done('only an unsharded cluster can enter Dynamo mode: run KV.UNSHARD first', null);
      // Converting a sharded cluster moves most of its data, so that needs to be asked for by name.
      if (kind === 'DYNAMO' || (kind === undefined && !unsharded)) return control.changeMode(false, begun);
      control.cutIntoShards(table?.length ?? shardsFor(current), begun);
    };
    afterRuleSearch(call, (late, objection) => {
      if (objection === null) return change(call, begin, late);
      late.reply.error(`ERR ${objection}`);
      late.done();
    });
  },
};

const unshard: ServerCommandSpec = {
  ...MODE,
  name: 'kv.unshard',
  arity: 1,
  summary:
    'Make a cluster with no more members than replicas unsharded, so that every command, script and transaction takes any keys',
  syntax: 'KV.UNSHARD',
  run: (call) => change(call, (control, _, done) => control.changeMode(true, done)),
};

const replicas: ServerCommandSpec = {
  ...CHANGE,
  name: 'kv.replicas',
  arity: 2,
  since: '0.11.0',
  summary: 'Change the number of replicas of each key. All members must be up',
  syntax: 'KV.REPLICAS count',
  run(call) {
    const { argv, reply, server } = call;
    if (!/^-?\d{1,9}$/.test(argv[1])) return reply.error(Errors.notInteger);
    const count = Number(argv[1]);
    change(call, (control, _, done) =>
      server.reports((reports) => control.setReplicas(count, (member) => reports[member]?.quorums, done)),
    );
  },
};

/** Says what sharding does to the recorded commands. Returns null if there are none. */
function warningOf(all: readonly CrossSlotUse[]): string | null {
  if (all.length === 0) return null;
  const commands = [...new Set(all.map(({ command }) => command))].join(', ');
  return `clients have sent ${commands} with keys of several slots, which the sharded cluster will refuse: give such keys a common {hash tag}`;
}

/** Defers the reply, and tells `then` whether the data has compaction rules that sharding would stop. */
function afterRuleSearch(call: ServerCall, then: (late: LateReply, objection: string | null) => void): void {
  const { server } = call;
  const late = call.later();
  if (server.topology()?.unsharded !== true) return then(late, null);
  findStoppedRules(server, walksOf(call), (error, objection) => {
    if (error === null) return then(late, objection);
    late.reply.error(error);
    late.done();
  });
}

/** Programs parse the plain reply, so only `withAdvice` adds fields to it. */
function check(server: ServerContext, reply: ReplyWriter, withAdvice: boolean, ofRules: string | null): void {
  const topology = server.topology();
  if (topology === null) return reply.error(server.formingText());
  const { all, hasRoom } = server.crossSlot.uses;
  const objection = server.ring()?.shardingObjection ?? ofRules;
  reply.value({
    mode: modeName(topology),
    'slot-prefixes': toWire(prefixesFor(all, server.settings.values.slotPrefixes)),
    complete: hasRoom ? 1 : 0,
    ...(withAdvice && { 'safer-replicas': saferReplicas(replicasToBe(topology.ring, topology.factors[0])) }),
    ...(objection && { objection }),
    refused: all.map(({ command, keys, prefix }) => ({ command, keys, prefix })),
  });
}

/** `own` is this node's name. */
type BeginChange = (control: RingControl, own: string, done: RingControlDone) => void;

/** Starts a ring change with `begin`, and replies with its outcome. */
export function change(call: ServerCall, begin: BeginChange, late = call.later()): void {
  const { server } = call;
  const topology = server.topology();
  const control = server.ring();
  if (topology === null || control === null) {
    late.reply.error(server.formingText());
    return late.done();
  }
  begin(control, topology.members[topology.self].name, (failure, note) => {
    if (failure !== null) late.reply.error(`${codeOf(failure)} ${failure}`);
    else if (note === null) late.reply.ok();
    else late.reply.simple(toWire(`OK, but ${note}`));
    late.done();
  });
}

function codeOf(failure: string): string {
  if (failure.startsWith(NOT_DECIDED) || failure.startsWith(IN_DOUBT)) return 'NOQUORUM';
  return [RING_BUSY, NOT_KNOWN, QUORUMS_UNTOLD, KEYS_MOVING, WAIT].includes(failure) ? 'TRYAGAIN' : 'ERR';
}

export const ringChangeCommands: readonly ServerCommandSpec[] = [
  leave,
  remove,
  replace,
  weight,
  move,
  rollback,
  shard,
  unshard,
  replicas,
];
