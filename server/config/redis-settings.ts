import { createHash } from 'node:crypto';
import type { SettingName } from './table.js';
import { passwordRule } from './users.js';
import { wordsOf } from './words.js';

/** What a setting of Redis or Valkey means to RingKV. */
export interface RedisSetting {
  /** The setting that it is here; undefined: there is none. */
  readonly as?: SettingName;
  /** For the reference page. */
  readonly doc: string;
  /**
   * The text for that setting; undefined: nothing has to be done. Some mean something only together, so `given` tells the others of the file. Throws with
   * what to do instead when the data, or who may have it, would fare otherwise than with Redis.
   */
  read(value: string, given: (name: string) => string | undefined): string | undefined;
}

type Read = RedisSetting['read'];

function same(as: SettingName, doc = `\`${as}\``, read: Read = (value) => value): RedisSetting {
  return { as, doc, read };
}

/** `isHarmless`: the value asks for nothing that RingKV does not do. */
function refused(instead: string, isHarmless: (...line: Parameters<Read>) => boolean): RedisSetting {
  return {
    doc: `refused: ${instead}`,
    read(...line) {
      if (!isHarmless(...line)) throw new Error(instead);
      return undefined;
    },
  };
}

/** CONFIG REWRITE of Redis writes a line for the default user that only repeats `requirepass`. It must not undo one from the environment. */
const readUser: Read = (value, given) => {
  const [name, ...rules] = wordsOf(value) ?? [];
  const password = given('requirepass') ?? '';
  const digest = createHash('sha256').update(password).digest('hex');
  const same = password === '' ? ['nopass'] : [`>${password}`, `#${digest}`];
  const channels = rules.findLast((rule) => /^(&\*|(all|reset)channels)$/i.test(rule));
  const repeats = same.includes(passwordRule(rules) ?? '') && !/^reset/i.test(channels ?? '');
  return name === 'default' && repeats ? undefined : value;
};

const LOG_LEVELS: Readonly<Record<string, string>> = {
  verbose: 'debug',
  notice: 'info',
  warning: 'warn',
  nothing: 'silent',
};

const replicaOf = refused(
  'there is no primary here: take the line out, give all nodes the same seeds and cluster-secret, and bring the data over with ringkv export',
  (value) => /^(no one)?$/i.test(value),
);
const minReplicas = refused(
  'take the line out, and say with write-quorum how many nodes must have a write before it is acknowledged',
  (value) => value === '0',
);
const ciphers = refused(
  'take the line out, and give Node.js the ciphers: NODE_OPTIONS=--tls-cipher-list=...',
  (value) => value === '',
);

export const REDIS_SETTINGS: Readonly<Record<string, RedisSetting>> = {
  bind: same('host', '`host`', (value) => value.replaceAll('::*', '::').replaceAll('*', '0.0.0.0')),
  port: same('port', '`port`; 0 beside a `tls-port`: only TLS, on that port', (value, given) => {
    const tlsPort = given('tls-port') ?? '0';
    if (value !== '0' || (tlsPort === '0' && (given('unixsocket') ?? '') === '')) return value;
    if (tlsPort === '0') throw new Error('there are no Unix sockets here: give a port');
    return tlsPort;
  }),
  'tls-port': same('tls', '`tls yes`, if `port` is 0; there is one port for clients', (value, given) => {
    if (value === '0') return undefined;
    if (given('port') === '0') return 'yes';
    throw new Error(
      'there is one port for clients here: say port 0 to have TLS alone on the tls-port, or tls optional in place of this line to have both on port',
    );
  }),
  'tls-auth-clients': same('tls-auth-clients', 'the same; `optional` is `no`', (value) =>
    value.toLowerCase() === 'optional' ? 'no' : value,
  ),
  loglevel: same('log-level', '`log-level`', (value) => LOG_LEVELS[value.toLowerCase()] ?? value),
  'log-format': same('log-format', 'without effect, but for the values of RingKV', (value) =>
    /^(legacy|logfmt)$/i.test(value) ? undefined : value,
  ),
  user: same('user', 'the same', readUser),
  'lua-time-limit': same('busy-reply-threshold'),
  'commandlog-execution-slower-than': same('slowlog-log-slower-than'),
  'commandlog-slow-execution-max-len': same('slowlog-max-len'),
  replicaof: replicaOf,
  slaveof: replicaOf,
  'cluster-enabled': refused(
    'take the line out, and give all nodes the same seeds and cluster-secret',
    (value) => value.toLowerCase() === 'no',
  ),
  'min-replicas-to-write': minReplicas,
  'min-slaves-to-write': minReplicas,
  'maxmemory-policy': refused(
    'keys are on disk and never dropped to make room: say maxmemory-policy noeviction, and let your programs give keys an expiry',
    (value, given) => /^noeviction$/i.test(value) || /^0*\D*$/.test(given('maxmemory') ?? ''),
  ),
  'rename-command': refused(
    'commands keep their names here: take the line out, and keep others away with requirepass and bind',
    () => false,
  ),
  'tls-ca-cert-dir': refused(
    'put the certificates of that folder into one file, and name it with tls-ca-cert-file',
    (value) => value === '',
  ),
  'tls-key-file-pass': refused('take the passphrase off the key (openssl pkey)', (value) => value === ''),
  'tls-ciphers': ciphers,
  'tls-ciphersuites': ciphers,
  'tls-protocols': refused(
    'take the line out; for TLS 1.3 alone set NODE_OPTIONS=--tls-min-v1.3',
    (value) => value === '' || value.includes('1.2'),
  ),
};

/** Of Redis 7 and 8, Valkey 9, and older ones: how they keep values in memory, write their files and copy to replicas. */
export const WITHOUT_EFFECT = `
active-defrag-cycle-max active-defrag-cycle-min active-defrag-cycle-us
active-defrag-ignore-bytes active-defrag-max-scan-fields active-defrag-threshold-lower
active-defrag-threshold-upper active-expire-effort activedefrag activerehashing always-show-logo
aof-disable-auto-gc aof-load-corrupt-tail-max-size aof-load-truncated aof-rewrite-cpulist
aof-rewrite-incremental-fsync aof-timestamp-enabled aof-use-rdb-preamble aof_rewrite_cpulist appenddirname
appendfilename appendonly array-slice-size array-sparse-kmax array-sparse-kmin auto-aof-rewrite-min-size
auto-aof-rewrite-percentage availability-zone bgsave-cpulist bgsave_cpulist bind-source-addr bio-cpulist
bio_cpulist cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down
cluster-allow-replica-migration cluster-announce-bus-port cluster-announce-client-ipv4
cluster-announce-client-ipv6 cluster-announce-client-port cluster-announce-client-tls-port
cluster-announce-hostname cluster-announce-human-nodename cluster-announce-ip cluster-announce-port
cluster-announce-tls-port cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-config-file
cluster-config-save-behavior cluster-databases cluster-link-sendbuf-limit cluster-manual-failover-timeout
cluster-migration-barrier cluster-node-timeout cluster-port cluster-preferred-endpoint-type
cluster-replica-no-failover cluster-replica-validity-factor cluster-require-full-coverage
cluster-slave-no-failover cluster-slave-validity-factor cluster-slot-migration-handoff-max-lag-bytes
cluster-slot-migration-log-max-len cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled
commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than
commandlog-request-larger-than crash-log-enabled crash-memcheck-enabled daemonize dbfilename disable-thp
dual-channel-replication-enabled dynamic-hz enable-debug-command enable-module-command
enable-protected-configs extended-redis-compatibility gopher-enabled hash-max-listpack-entries
hash-max-listpack-value hash-max-ziplist-entries hash-max-ziplist-value hash-seed hide-user-data-from-log
hll-sparse-max-bytes hz ignore-warnings import-mode io-threads io-threads-do-reads jemalloc-bg-thread
key-memory-histograms latency-tracking latency-tracking-info-percentiles lazyfree-lazy-eviction
lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush lfu-decay-time
lfu-log-factor list-compress-depth list-max-listpack-size list-max-ziplist-entries list-max-ziplist-size
list-max-ziplist-value loadmodule locale-collate log-timestamp-format logfile lookahead
lua-replicate-commands masterauth masteruser max-new-connections-per-cycle
max-new-tls-connections-per-cycle maxmemory maxmemory-clients maxmemory-eviction-tenacity maxmemory-samples
min-replicas-max-lag min-slaves-max-lag mptcp no-appendfsync-on-rewrite oom-score-adj
oom-score-adj-values pidfile prefetch-batch-max-size primaryauth primaryuser proc-title-template
propagation-error-behavior rdb-del-sync-files rdb-save-incremental-fsync rdb-version-check rdbchecksum
rdbcompression rdma-bind rdma-completion-vector rdma-port rdma-rx-size repl-backlog-size repl-backlog-ttl
repl-disable-tcp-nodelay repl-diskless-load repl-diskless-sync repl-diskless-sync-delay
repl-diskless-sync-max-replicas repl-mptcp repl-ping-replica-period repl-ping-slave-period repl-timeout
replica-announce-ip replica-announce-port replica-announced replica-full-sync-buffer-limit
replica-ignore-disk-write-errors replica-ignore-maxmemory replica-lazy-flush replica-priority
replica-read-only replica-serve-stale-data sanitize-dump-payload save server-cpulist server_cpulist
set-max-intset-entries set-max-listpack-entries set-max-listpack-value set-proc-title shutdown-on-sigint
shutdown-on-sigterm slave-announce-ip slave-announce-port slave-ignore-maxmemory slave-lazy-flush
slave-priority slave-read-only slave-serve-stale-data slot-migration-max-failover-repl-bytes
slowlog-entry-max-argc slowlog-entry-max-string-len socket-mark-id stop-writes-on-bgsave-error
stream-idmp-duration stream-idmp-maxsize stream-node-max-bytes stream-node-max-entries supervised
syslog-enabled syslog-facility syslog-ident tcp-keepalive-probes tls-auth-clients-user
tls-auto-reload-interval tls-client-cert-file tls-client-key-file tls-client-key-file-pass
tls-dh-params-file tls-prefer-server-ciphers tls-replication tls-session-cache-size
tls-session-cache-timeout tls-session-caching unixsocket unixsocketgroup unixsocketperm
vset-force-single-threaded-execution zset-max-listpack-entries zset-max-listpack-value
zset-max-ziplist-entries zset-max-ziplist-value
`;
const IDLE_NAMES = new Set(WITHOUT_EFFECT.split(/\s+/));

/** Settings of the modules that come with Redis 8. */
const OF_MODULES = /^(search|ts|bf|cf)-/;

export function hasNoEffect(name: string): boolean {
  return IDLE_NAMES.has(name) || OF_MODULES.test(name);
}
