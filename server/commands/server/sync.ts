import { parseInt64 } from '../../protocol/formats/index.js';
import { beforeNul, Errors } from '../../protocol/resp/index.js';
import type { ServerCall, ServerCommandSpec } from '../../services/call/index.js';
import { NO_KEYS } from '../../services/table/index.js';
import { backupError } from './backup.js';

/**
 * The error for a replica's SYNC or PSYNC. A replica would expect a stream of writes after the file, and
 * would silently become stale.
 */
const NO_REPLICAS =
  'ERR RingKV sends no stream of writes, so no replica can follow it. For a copy of one moment, use ringkv backup, or redis-cli --rdb of Redis 6.2 or later';

const COMMON = {
  flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
  keys: NO_KEYS,
  group: 'server',
} as const;

const sync: ServerCommandSpec = {
  ...COMMON,
  name: 'sync',
  arity: 1,
  since: '1.0.0',
  summary: 'Sends a backup of the whole cluster',
  note: 'Only for `redis-cli --rdb`, which sends `REPLCONF capa eof rdb-only 1`. A replica gets an error',
  complexity: 'O(N) for N keys',
  syntax: 'SYNC',
  run(call) {
    const { client, server } = call;
    if (!client.syncOptions?.rdbOnly || !client.syncOptions.takesEndMark)
      return call.reply.error(NO_REPLICAS);
    server.stats.fullSyncs++;
    const { reply, done } = call.later();
    server.backups
      .send(client)
      .then(
        () => {
          client.closeAfterReply = true;
        },
        (error: Error) => reply.error(backupError(error)),
      )
      .finally(done);
  },
};

const psync: ServerCommandSpec = {
  ...COMMON,
  name: 'psync',
  arity: -3,
  since: '2.8.0',
  summary: 'Tells a replica that it cannot follow RingKV',
  complexity: 'O(1)',
  syntax: 'PSYNC replicationid offset',
  run: ({ reply }) => reply.error(NO_REPLICAS),
};

const replconf: ServerCommandSpec = {
  ...COMMON,
  name: 'replconf',
  arity: -1,
  flags: ['admin', 'noscript', 'loading', 'stale', 'allow_busy'],
  since: '3.0.0',
  summary: 'Says what SYNC is to send',
  complexity: 'O(1)',
  syntax: 'REPLCONF [option value ...]',
  run(call) {
    const { argv, reply } = call;
    if (argv.length % 2 === 0) return reply.error(Errors.syntax);
    for (let i = 1; i < argv.length; i += 2) {
      // Redis does not reply to ACK or GETACK. In a transaction, however, every command needs a reply.
      if (/^(get)?ack$/i.test(argv[i])) return call.isInner ? reply.ok() : undefined;
      const objection = take(call, argv[i], argv[i + 1]);
      if (objection !== undefined) return reply.error(objection);
    }
    reply.ok();
  },
};

/**
 * Applies one REPLCONF option to the connection. Returns an error line if it is invalid, and undefined
 * otherwise.
 */
function take({ client }: ServerCall, option: string, value: string): string | undefined {
  client.syncOptions ??= { rdbOnly: false, takesEndMark: false, only: null };
  const options = client.syncOptions;
  const name = option.toLowerCase();
  const number = parseInt64(value);
  switch (name) {
    case 'capa':
      options.takesEndMark ||= value.toLowerCase() === 'eof';
      return undefined;
    case 'rdb-only':
    case 'rdb-no-compress':
    case 'rdb-no-checksum':
      if (number === undefined) return Errors.notInteger;
      if (number !== 0 && number !== 1) return 'ERR value is out of range, value must between 0 and 1';
      if (name === 'rdb-only') options.rdbOnly = number === 1;
      return undefined;
    case 'rdb-filter-only': {
      const filters = value.split(' ').filter((one) => one !== '');
      const unknown = filters.find((one) => one.toLowerCase() !== 'functions');
      if (unknown !== undefined) return `ERR Unsupported rdb-filter-only option: ${beforeNul(unknown)}`;
      options.only = filters.map(() => 'functions');
      return undefined;
    }
    case 'listening-port':
      return number === undefined ? Errors.notInteger : undefined;
    case 'ip-address':
    // Only Valkey sends the `version` option.
    case 'version':
      return undefined;
    default:
      return `ERR Unrecognized REPLCONF option: ${beforeNul(option)}`;
  }
}

/** SYNC, PSYNC, REPLCONF. */
export const syncCommands: readonly ServerCommandSpec[] = [sync, psync, replconf];
