import {
  IN_DOUBT,
  NOT_DECIDED,
  NOT_KNOWN,
  RING_BUSY,
  type RingControl,
  type RingControlDone,
  WAIT,
} from '../../../cluster/ring/changes/index.js';
import type { ServerCall, ServerCommandSpec } from '../../call/index.js';
import { toWire } from '../../resp/index.js';
import { NO_KEYS } from '../../table/index.js';

const DECIMAL = /^\d{1,3}(\.\d{1,6})?$/;

/** What all of them have in common: they are decided by a vote, and answered with OK when it is won. Then the slots begin to move. */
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
    'Put a node that waits to join in the place of a dead one: it gets its slots, and no others move. A node that is started with the setting replace asks for it by itself',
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

/** The name under which Dynamo's and Riak's operators look for it. */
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

/** `own`: the name of the node that is asked. */
function change(
  call: ServerCall,
  begin: (control: RingControl, own: string, done: RingControlDone) => void,
): void {
  const { reply, server } = call;
  const topology = server.topology();
  const control = server.ring();
  if (topology === null || control === null) return reply.error(server.formingText());
  const late = call.later();
  begin(control, topology.members[topology.self].name, (failure, note) => {
    if (failure !== null) late.reply.error(`${codeOf(failure)} ${failure}`);
    else if (note === null) late.reply.ok();
    else late.reply.simple(toWire(`OK, but ${note}`));
    late.done();
  });
}

function codeOf(failure: string): string {
  if (failure.startsWith(NOT_DECIDED) || failure.startsWith(IN_DOUBT)) return 'NOQUORUM';
  return [RING_BUSY, NOT_KNOWN, WAIT].includes(failure) ? 'TRYAGAIN' : 'ERR';
}

export const ringChangeCommands: readonly ServerCommandSpec[] = [
  leave,
  remove,
  replace,
  weight,
  move,
  rollback,
];
