import type { ServerCommandSpec } from '../../execution/call/index.js';
import { NO_KEYS } from '../../execution/table/index.js';

/** ROLE reports this node as a master, unless `Roles` presents it to this client as a replica. */
export const roleCommand: ServerCommandSpec = {
  name: 'role',
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'fast'],
  keys: NO_KEYS,
  since: '2.8.12',
  group: 'server',
  summary: 'Tells clients that this node is a primary',
  note: 'A node that cannot serve [reports a replica](failover.md#health-checks)',
  complexity: 'O(1)',
  syntax: 'ROLE',
  extraCategories: ['@admin', '@dangerous'],
  run({ reply, server, client }) {
    const link = server.roles.linkFor(client);
    if (link !== undefined) {
      reply.array(5);
      reply.bulk('slave');
      reply.bulk(link.host);
      reply.integer(link.port);
      reply.bulk(link.isUp ? 'connected' : 'connect');
      return reply.integer(link.isUp ? 0 : -1);
    }
    reply.array(3);
    reply.bulk('master');
    reply.integer(0);
    reply.array(0);
  },
};

/**
 * REPLICAOF and SLAVEOF always fail. Redis users migrate data with them, so the error names the RingKV
 * command for that.
 */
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
      'ERR a RingKV node cannot be a replica of another server. To copy and follow a Redis, run `ringkv import redis://host:port --follow`; to end that, `ringkv switch redis://host:port`',
    );
  },
}));
