import type { ServerCommandSpec } from '../../call/index.js';
import { NO_KEYS } from '../../table/index.js';

/** Every node takes writes, and none follows another: each is a master without replicas of its own, as INFO says. */
export const roleCommand: ServerCommandSpec = {
  name: 'role',
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast'],
  keys: NO_KEYS,
  since: '2.8.12',
  group: 'server',
  summary: 'Tells clients that this node is a primary',
  complexity: 'O(1)',
  syntax: 'ROLE',
  extraCategories: ['@admin', '@dangerous'],
  run({ reply }) {
    reply.array(3);
    reply.bulk('master');
    reply.integer(0);
    reply.array(0);
  },
};

/** Users of Redis move data with these commands, so the error names the way here. */
export const replicaOfCommands: readonly ServerCommandSpec[] = [
  ['replicaof', '5.0.0'],
  ['slaveof', '1.0.0'],
].map(([name, since]) => ({
  name,
  arity: 3,
  flags: ['admin', 'noscript', 'stale', 'no_async_loading'],
  keys: NO_KEYS,
  since,
  group: 'server',
  summary: 'Names the command that follows a Redis',
  note: 'It always fails: use [`ringkv import --follow`](from-redis.md)',
  complexity: 'O(1)',
  syntax: `${name.toUpperCase()} host port`,
  run({ reply }) {
    reply.error(
      "ERR a RingKV node is nobody's replica. To copy and follow a Redis, run `ringkv import redis://host:port --follow`; to end that, `ringkv switch redis://host:port`",
    );
  },
}));
