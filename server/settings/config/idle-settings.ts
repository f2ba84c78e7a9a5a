import {
  anyText,
  type Check,
  choices,
  count,
  hostName,
  hostOrAddress,
  INT,
  LONG,
  nodeName,
  oomScores,
  savePoints,
  shutdownFlags,
  size,
  sizeOrPercent,
  UNSIGNED_LONG,
} from './idle-checks.js';
import { oneOf, yesOrNo } from './kinds.js';

/** A setting of Redis 7.0 or 8.8 that has no effect here. Its value is checked, shown and saved. */
export interface IdleSetting {
  /** The setting's current name, if it also has an older alias. */
  readonly name: string;
  readonly byDefault: string;
  readonly check: Check;
  readonly mutable: boolean;
  /** True if CONFIG GET finds the setting only by its exact name, and not by a pattern. */
  readonly hidden: boolean;
}

/**
 * Settings that share a check. Each is written as `name=default` or `name|oldname=default`. Commas in a
 * default stand for spaces.
 */
type Family = readonly [check: Check, settings: string];

const MUTABLE: readonly Family[] = [
  [
    yesOrNo,
    `activedefrag=no activerehashing=yes aof-rewrite-incremental-fsync=yes
     aof-timestamp-enabled=no aof-use-rdb-preamble=yes appendonly=yes aof-disable-auto-gc=no
     cluster-allow-pubsubshard-when-down=yes cluster-allow-reads-when-down=no cluster-allow-replica-migration=yes
     cluster-replica-no-failover|cluster-slave-no-failover=no cluster-require-full-coverage=yes
     crash-log-enabled=yes crash-memcheck-enabled=yes dynamic-hz=yes hide-user-data-from-log=no
     jemalloc-bg-thread=yes key-memory-histograms=no lazyfree-lazy-eviction=no lazyfree-lazy-expire=no
     lazyfree-lazy-server-del=no lazyfree-lazy-user-del=no lazyfree-lazy-user-flush=no no-appendfsync-on-rewrite=no
     rdb-del-sync-files=no rdb-save-incremental-fsync=yes rdbcompression=yes repl-disable-tcp-nodelay=no
     repl-diskless-sync=yes replica-announced=yes replica-ignore-disk-write-errors=no
     replica-ignore-maxmemory|slave-ignore-maxmemory=yes replica-lazy-flush|slave-lazy-flush=no
     replica-read-only|slave-read-only=yes replica-serve-stale-data|slave-serve-stale-data=yes
     stop-writes-on-bgsave-error=yes tls-prefer-server-ciphers=no tls-replication=no tls-session-caching=yes
     vset-force-single-threaded-execution=no`,
  ],
  [
    count(0, INT),
    `auto-aof-rewrite-percentage=100 cluster-migration-barrier=1
     cluster-replica-validity-factor|cluster-slave-validity-factor=10 hz=10
     list-compress-depth=0 repl-diskless-sync-delay=5 repl-diskless-sync-max-replicas=0
     tls-session-cache-size=20480 tls-session-cache-timeout=300`,
  ],
  [count(1, INT), 'lookahead=16 repl-ping-replica-period|repl-ping-slave-period=10 repl-timeout=60'],
  [count(-INT - 1n, INT), 'list-max-listpack-size|list-max-ziplist-size=-2'],
  [
    count(0, LONG),
    `aof-load-corrupt-tail-max-size=0 cluster-node-timeout=15000
     cluster-slot-migration-write-pause-timeout=10000 hash-max-listpack-entries|hash-max-ziplist-entries=512
     repl-backlog-ttl=3600 set-max-intset-entries=512 set-max-listpack-entries=128 set-max-listpack-value=64
     zset-max-listpack-entries|zset-max-ziplist-entries=128`,
  ],
  [count(1, LONG), 'active-defrag-max-scan-fields=1000'],
  [
    count(0, 65535),
    `cluster-announce-bus-port=0 cluster-announce-port=0 cluster-announce-tls-port=0
     replica-announce-port|slave-announce-port=0`,
  ],
  [count(1, 99), 'active-defrag-cycle-max=25 active-defrag-cycle-min=1'],
  [count(0, 1000), 'active-defrag-threshold-lower=10 active-defrag-threshold-upper=100'],
  [count(1, 10), 'active-expire-effort=1'],
  [count(256, 65536), 'array-slice-size=4096'],
  [count(0, 256), 'array-sparse-kmax=10 array-sparse-kmin=5'],
  [count(0, 100), 'cluster-compatibility-sample-ratio=0 maxmemory-eviction-tenacity=10'],
  [count(1, 1000), 'max-new-connections-per-cycle=10 max-new-tls-connections-per-cycle=1'],
  [count(1, 86400), 'stream-idmp-duration=100'],
  [count(1, 10000), 'stream-idmp-maxsize=100'],
  [
    size(0, LONG),
    `auto-aof-rewrite-min-size=67108864 cluster-slot-migration-handoff-max-lag-bytes=1048576
     hash-max-listpack-value|hash-max-ziplist-value=64 hll-sparse-max-bytes=3000 replica-full-sync-buffer-limit=0
     zset-max-listpack-value|zset-max-ziplist-value=64`,
  ],
  [size(1, LONG), 'active-defrag-ignore-bytes=104857600 repl-backlog-size=1048576'],
  [size(0, UNSIGNED_LONG), 'cluster-link-sendbuf-limit=0'],
  [sizeOrPercent, 'maxmemory-clients=0'],
  [
    anyText,
    `bind-source-addr= ignore-warnings= locale-collate=
     masterauth= masteruser= proc-title-template={title},{listen-addr},{server-mode}
     replica-announce-ip|slave-announce-ip= tls-ciphers= tls-ciphersuites=
     tls-client-key-file-pass= tls-dh-params-file= tls-key-file-pass= tls-protocols=`,
  ],
  [hostName, 'cluster-announce-hostname='],
  [hostOrAddress, 'cluster-announce-ip='],
  [nodeName, 'cluster-announce-human-nodename='],
  [oneOf('ip', 'hostname', 'unknown-endpoint').parse, 'cluster-preferred-endpoint-type=ip'],
  [choices('no', 'yes', 'cpu', 'net', 'mem'), 'cluster-slot-stats-enabled=no'],
  [oneOf('no', 'yes', 'relative', 'absolute').parse, 'oom-score-adj=no'],
  [oomScores, 'oom-score-adj-values=0,200,800'],
  [oneOf('ignore', 'panic', 'panic-on-replicas').parse, 'propagation-error-behavior=ignore'],
  [oneOf('disabled', 'on-empty-db', 'swapdb', 'flushdb').parse, 'repl-diskless-load=disabled'],
  [oneOf('no', 'yes', 'clients').parse, 'sanitize-dump-payload=no'],
  [savePoints, 'save='],
  [shutdownFlags, 'shutdown-on-sigint=default shutdown-on-sigterm=default'],
  [oneOf('CN', 'off').parse, 'tls-auth-clients-user=off'],
];

const IMMUTABLE: readonly Family[] = [
  [
    yesOrNo,
    `always-show-logo=no cluster-enabled=no daemonize=no disable-thp=yes io-threads-do-reads=no rdbchecksum=yes
     set-proc-title=yes syslog-enabled=no`,
  ],
  [
    anyText,
    `aof-rewrite-cpulist|aof_rewrite_cpulist=
     bgsave-cpulist|bgsave_cpulist= bio-cpulist|bio_cpulist= cluster-config-file=nodes.conf cluster-port=0
     enable-module-command=no enable-protected-configs=no io-threads=1 logfile= pidfile=
     replicaof|slaveof= server-cpulist|server_cpulist= socket-mark-id=0 supervised=no syslog-facility=local0
     syslog-ident=redis`,
  ],
];

const HIDDEN: readonly Family[] = [
  [yesOrNo, 'lazyexpire-nested-arbitrary-keys=yes repl-rdb-channel=yes use-exit-on-panic=no'],
  [count(0, LONG), 'cluster-ping-interval=0 cluster-slot-migration-sync-buffer-drain-timeout=60000'],
  [count(1, INT), 'cluster-slot-migration-max-archived-tasks=32'],
  [count(-INT - 1n, INT), 'key-load-delay=0 rdb-key-save-delay=0'],
  [count(1024, INT), 'loading-process-events-interval-bytes=524288'],
  [count(0, 128), 'prefetch-batch-max-size=16'],
  [count(0, INT), 'watchdog-period=0'],
];

function named(families: readonly Family[], mutable: boolean, hidden: boolean): [string, IdleSetting][] {
  return families.flatMap(([check, settings]) =>
    settings.split(/\s+/).flatMap((one) => {
      const [spellings, value] = one.split('=');
      const names = spellings.split('|');
      const setting = { name: names[0], byDefault: value.replaceAll(',', ' '), check, mutable, hidden };
      return names.map((name): [string, IdleSetting] => [name, setting]);
    }),
  );
}

/** The Redis settings that have no effect in RingKV, by name and by old alias. */
export const IDLE_SETTINGS: ReadonlyMap<string, IdleSetting> = new Map([
  ...named(MUTABLE, true, false),
  ...named(IMMUTABLE, false, false),
  ...named(HIDDEN, true, true),
  ...named([[yesOrNo, 'lua-enable-deprecated-api=no']], false, true),
]);

/** Settings of Valkey 9 or older Redis versions that are ignored in a config file, and unknown to CONFIG. */
export const ONLY_IN_FILES: ReadonlySet<string> = new Set(
  `active-defrag-cycle-us availability-zone cluster-announce-client-ipv4 cluster-announce-client-ipv6
   cluster-announce-client-port cluster-announce-client-tls-port cluster-blacklist-ttl
   cluster-config-save-behavior cluster-databases cluster-manual-failover-timeout
   cluster-slot-migration-log-max-len commandlog-large-reply-max-len commandlog-large-request-max-len
   commandlog-reply-larger-than commandlog-request-larger-than dual-channel-replication-enabled
   extended-redis-compatibility gopher-enabled hash-seed import-mode list-max-ziplist-entries
   list-max-ziplist-value log-timestamp-format lua-replicate-commands mptcp primaryauth
   primaryuser rdb-version-check rdma-bind rdma-completion-vector rdma-port rdma-rx-size repl-mptcp
   slot-migration-max-failover-repl-bytes tcp-keepalive-probes tls-auto-reload-interval unixsocketgroup`.split(
    /\s+/,
  ),
);

/** Matches the settings of the modules bundled with Redis 8. */
const OF_MODULES = /^(search|ts|bf|cf)-/;

export function hasNoEffect(name: string): boolean {
  return IDLE_SETTINGS.has(name) || ONLY_IN_FILES.has(name) || OF_MODULES.test(name);
}
