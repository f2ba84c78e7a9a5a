// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseReply } from '../differential/reply-tree.js';
import type { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

type LeftOut = readonly (readonly [reason: string, fields: string])[];

/** A `*` stands for any text. */
const NOT_IN_INFO: LeftOut = [
  ['how Redis was built', 'redis_git_* redis_build_id monotonic_clock atomicvar_api gcc_version'],
  ['its timer, clocks and supervision', 'hz configured_hz lru_clock process_supervised'],
  ['CONFIG GET tells the addresses', 'listener0'],
  [
    'its event loop and threads',
    `*io_thread* *eventloop* active_clients total_client_processing_events avg_pipeline_length* reply_buffer_*
     clients_in_timeout_table used_cpu_*_main_thread`,
  ],
  [
    'its allocator',
    '*allocator* rss_overhead_* *active_defrag* mem_overhead_db_hashtable_rehashing mem_clients_normal_*',
  ],
  ['data is on disk, and no share of the memory', 'used_memory_dataset_perc mem_not_counted_for_evict'],
  ['scripts and functions share their Lua instances', 'used_memory_vm_eval used_memory_vm_functions'],
  ['there are no forks', 'current_cow_* current_save_keys_total'],
  ['the log is not a file of Redis', 'aof_base_size aof_pending_bio_fsync aof_delayed_fsync'],
  [
    'there is no stream from a primary, nor a migration of Redis Cluster',
    `mem_repl* mem_total_replication_buffers mem_clients_slaves mem_cluster_slot_migration_* instantaneous_*_repl_kbps
     unexpected_error_replies`,
  ],
  [
    'keys expire by an index, and fields without a sweep',
    'expired_subkeys* expired_keys_active expired_stale_perc expired_time_cap_reached_count expire_cycle_cpu_milliseconds',
  ],
  ['waiting clients stand at the coordinators of their keys', 'total_blocking_keys*'],
  ['the time above maxmemory is not measured', '*_eviction_exceeded_time'],
  ['not counted', 'dump_payload_sanitizations'],
  ['a certificate names no user', 'acl_access_denied_tls_cert'],
  ['sizes of keys are not counted', 'db0_distrib_*'],
];
const NOT_IN_CLIENT_LIST: LeftOut = [
  ['its shared reply buffers', 'omem-*'],
  ['its event loop and threads', 'io-thread read-events avg-pipeline-*'],
];
const NOT_IN_MEMORY_STATS: LeftOut = [
  ['its allocator and hash tables', 'allocator* rss-overhead.* overhead.* db.* clients.normal.*'],
  ['there is no stream from a primary', 'replica* clients.slaves'],
  ['Lua instances come and go, in several threads', 'functions.caches script.VMs'],
  ['data is on disk, and no share of the memory', 'dataset.percentage'],
];
const LIBRARY =
  "#!lua name=l\nredis.register_function('a', function() end)\nredis.register_function('b', function() end)";

describe.runIf(process.env['NEWEST_REDIS'])('what a node reports, beside the newest Redis', () => {
  let redis: RedisServer;
  let cluster: RingCluster;
  let theirs: RespConnection;
  let ours: RespConnection;

  beforeAll(async () => {
    const [bus] = await freePorts(1);
    const flags = ['--appendonly', 'yes', '--cluster-enabled', 'yes', '--cluster-port', String(bus)];
    [redis, cluster] = await Promise.all([RedisServer.startNewest(...flags), RingCluster.start(1)]);
    [theirs, ours] = await Promise.all([redis.connect(), cluster.nodes[0].connect()]);
    await theirs.command('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await becomes(theirs, ['SET', 'a', '1'], /OK/);
    await ours.command('SET', 'a', '1');
  });
  afterAll(async () => {
    for (const connection of [theirs, ours]) connection?.close();
    await Promise.all([redis?.stop(), cluster?.stop()]);
  });

  /** Each field of Redis is there or has a reason, and each reason has a field. */
  async function expectFields(
    argv: string[],
    fieldsOf: (reply: string) => string[],
    leftOut: LeftOut,
  ): Promise<void> {
    const own = new Set(fieldsOf(await ours.command(...argv)));
    const missing = fieldsOf(await theirs.command(...argv)).filter((field) => !own.has(field));
    const patterns = leftOut
      .flatMap(([, fields]) => fields.split(/\s+/))
      .map((field) => new RegExp(`^${field.replaceAll('*', '.*')}$`));
    expect(missing.filter((field) => !patterns.some((pattern) => pattern.test(field)))).toEqual([]);
    expect(patterns.filter((pattern) => !missing.some((field) => pattern.test(field)))).toEqual([]);
  }

  async function same(lines: string): Promise<void> {
    for (const line of lines.split(/\s*;\s*/))
      expect(await ours.command(...line.split(' ')), line).toBe(await theirs.command(...line.split(' ')));
  }

  it('INFO has the fields that have a meaning here', () =>
    expectFields(
      ['INFO', 'everything'],
      (text) => text.match(/^(?!cmdstat_|errorstat_|latency_perc)\w+(?=:)/gm)!,
      NOT_IN_INFO,
    ));

  it('CLIENT INFO has the fields that have a meaning here', () =>
    expectFields(['CLIENT', 'INFO'], (text) => text.match(/[\w-]+(?==)/g)!, NOT_IN_CLIENT_LIST));

  it('MEMORY STATS has the fields that have a meaning here', async () => {
    const names = (reply: string): string[] =>
      parseReply(reply).elements.flatMap(({ text }, i) => (i % 2 === 0 ? [text] : []));
    await expectFields(['MEMORY', 'STATS'], names, NOT_IN_MEMORY_STATS);
    const stats = await ours.command('MEMORY', 'STATS');
    expect(stats).toContain('keys.count\r\n:1\r\n');
    expect(stats).not.toContain('NaN');
  });

  it('counts scripts, functions, watches, subscribers, traffic and slow commands as Redis does', async () => {
    const fields =
      /^(number_of_\w+|evicted_scripts|pubsub_clients|watching_clients|total_watched_keys|slowlog_commands_count):.*/gm;
    const play = async (server: { connect(): Promise<RespConnection> }): Promise<unknown> => {
      const [one, other, reader] = await Promise.all([1, 2, 3].map(() => server.connect()));
      await one.command('CONFIG', 'SET', 'slowlog-log-slower-than', '-1');
      await one.command('CONFIG', 'RESETSTAT');
      await one.pipeline(Array.from({ length: 502 }, (_, i) => ['EVAL', `return ${i}`, '0']));
      await one.command('SCRIPT', 'LOAD', 'return "loaded"');
      await one.command('FUNCTION', 'LOAD', LIBRARY);
      const inScript = await one.command(
        'EVAL',
        "return redis.call('info', 'memory'):match('number_of_functions:%d+')",
        '0',
      );
      await other.command('WATCH', '{a}1', '{a}2');
      await one.command('WATCH', '{a}2', '{a}3');
      await reader.command('SUBSCRIBE', 'news');
      const own = (await other.command('CLIENT', 'INFO')).match(/(watch|tot-net-\w+|tot-cmds)=\d+/g);
      await one.command('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
      await one.command('PING');
      const counted = (await one.command('INFO')).match(fields)!.sort();
      for (const connection of [one, other, reader]) connection.close();
      return { inScript, own, counted };
    };
    expect(await play(cluster.nodes[0])).toEqual(await play(redis));
  });

  it('CLUSTER SLOT-STATS and MYSHARDID', async () => {
    const asked = `slotsrange 15494 15496; SLOTSRANGE 2 1; slotsrange 1 16384; slotsrange x 1; slotsrange 1; slotsrange 1 2 3;
      x y; orderby key-count; ORDERBY KEY-COUNT ASC LIMIT 3; orderby key-count limit 2 desc; orderby key-count limit 0;
      orderby key-count limit x; orderby key-count limit; orderby key-count limit 1 limit 2; orderby key-count asc desc;
      orderby key-count x; orderby cpu-usec`;
    await same(`MSET {b}1 1 {b}2 2; SET c 1; DEL c; ${asked.replace(/(^|;\s*)/g, '$1CLUSTER SLOT-STATS ')}`);
    for (const server of [theirs, ours])
      expect(await server.command('CLUSTER', 'MYSHARDID')).toMatch(/^\$40\r\n[0-9a-f]{40}\r\n$/);
  });

  it('WAITAOF', () =>
    same(`SET w 1; WAITAOF 1 0 0; WAITAOF 1 1 10; WAITAOF 2 0 0; WAITAOF -1 0 0; WAITAOF x 0 0; WAITAOF 0 -1 0;
      WAITAOF 0 x 0; WAITAOF 0 0 -1; WAITAOF 0 0 x; WAITAOF 0 0 9223372036854775807; WAITAOF 1 0`));

  it('counts changes, flushed keys, and clients that it has closed', async () => {
    const changes = await ours.figure('rdb_changes_since_last_save');
    const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
    await ours.pipeline([
      ['MSET', ...keys.flatMap((key) => [key, 'v'])],
      ['GET', 'k1'],
    ]);
    expect(await ours.figure('rdb_changes_since_last_save')).toBeGreaterThanOrEqual(changes + 100);
    await ours.command('FLUSHALL');
    await until(async () => (await ours.figure('lazyfree_pending_objects')) === 0);
    expect(await ours.figure('lazyfreed_objects')).toBeGreaterThanOrEqual(100);
    await ours.command('CONFIG', 'SET', 'client-query-buffer-limit', '1mb');
    await expect(cluster.nodes[0].command('SET', 'k', 'v'.repeat(3 << 20))).rejects.toThrow('closed');
    expect(await ours.figure('client_query_buffer_limit_disconnections')).toBe(1);
  });

  it('the DOCTOR commands report measured values', async () => {
    expect(await ours.command('LATENCY', 'DOCTOR')).toContain('set latency-monitor-threshold');
    await ours.pipeline([
      ['CONFIG', 'SET', 'latency-monitor-threshold', '5'],
      ['DEBUG', 'SLEEP', '0.02'],
    ]);
    expect(await ours.command('LATENCY', 'DOCTOR')).toMatch(
      /command: samples \d+, mean \d+ ms, worst \d\d+ ms/,
    );
    expect(await ours.command('MEMORY', 'DOCTOR')).toMatch(/uses [\d.]+M, \d+% of memory-limit/);
    expect(await ours.command('MEMORY', 'MALLOC-STATS')).toMatch(/old_space: size=[1-9]/);
  });
});
