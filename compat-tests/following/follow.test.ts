// @module-tag redis
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { certificates } from '../harness/certificates.js';
import { Move } from '../harness/move.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { contentsOf } from './contents.js';
import { applied, PROMPT_SOURCE } from './writers.js';

const LIBRARY =
  "#!lua name=mine\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}";

let cluster: RingCluster;
let node: RingNode;
let redis: RedisServer;
let move: Move;

beforeAll(async () => {
  cluster = await RingCluster.start(1);
  [node] = cluster.nodes;
});
afterAll(() => cluster?.stop());
beforeEach(async () => {
  redis = await RedisServer.start(...PROMPT_SOURCE, '--enable-debug-command', 'yes');
  move = Move.of(redis, node);
  await redis.command('SET', 'old', '1');
});
afterEach(async () => {
  await Promise.all([move.stop(), redis.stop()]);
  await node.command('KV.FOLLOW', 'END');
  await node.command('FLUSHALL');
  await node.command('FUNCTION', 'FLUSH');
});

async function send(server: RedisServer | RingNode, ...commands: (string | string[])[]): Promise<string[]> {
  const link = await server.connect();
  const replies = await link.pipeline(commands.map((one) => (Array.isArray(one) ? one : one.split(' '))));
  link.close();
  return replies;
}

/** Writes as the importer would, since the target takes no other client's writes. */
async function tamper(line: string): Promise<void> {
  const [run] = /\d{10,}/.exec(await node.command('KV.FOLLOW', 'STATUS'))!;
  expect((await send(node, `KV.FOLLOW JOIN ${run}`, line)).join('')).not.toMatch(/^-/m);
}

async function mustBeEqual(): Promise<void> {
  expect(await contentsOf([node])).toEqual(await contentsOf([redis]));
}

describe('ringkv import redis://', () => {
  it('takes the full copy alone, and begins no import', async () => {
    await send(redis, 'SELECT 2', 'RPUSH list a b', 'EXPIRE list 1000');
    expect(await move.ends(0, 'import')).toContain('2 keys imported');
    await mustBeEqual();
    expect(await node.command('INFO', 'replication')).not.toContain('import_source');
  });

  it('names the way out if the source takes no replicas', async () => {
    await redis.command('ACL', 'SETUSER', 'default', '-psync');
    expect(await move.ends(1, 'import', '--follow')).toMatch(/refuses PSYNC: NOPERM.*`ringkv export`/);
  });

  it('is recommended by the errors of REPLICAOF and SLAVEOF', async () => {
    for (const reply of await send(node, 'REPLICAOF 127.0.0.1 1', 'SLAVEOF no one'))
      expect(reply).toMatch(/^-ERR .*ringkv import redis:\/\/host:port --follow/);
  });
});

describe('ringkv import --follow', () => {
  it('deletes nothing unless told, and copies anew when the source has dropped its stream', async () => {
    await send(node, 'SELECT 9', 'SET mine 1');
    expect(await move.ends(1, 'import', '--follow')).toContain(
      'refused because the target already holds keys',
    );
    const first = await move.follow('--replace');
    await first.stop('SIGKILL');
    // With keys the target may have cluster clients.
    expect(first.output).not.toContain('answers as a Redis without cluster support');
    await mustBeEqual();

    await redis.command('CONFIG', 'SET', 'repl-backlog-size', '16kb');
    await becomes(redis, ['INFO', 'replication'], /connected_slaves:0/);
    await send(redis, 'DEL old', ...new Array(200).fill(['SET', 'new', 'x'.repeat(5000)]));
    expect((await move.follow()).output).toMatch(/repl-backlog-size.*^1 keys copied/ms);
    await mustBeEqual();
  });

  it('refuses a target that holds only a function library, which a second copy would delete', async () => {
    await node.command('FUNCTION', 'LOAD', LIBRARY);
    expect(await move.ends(1, 'import', '--follow')).toContain(
      'the target holds function libraries: --replace',
    );
    expect(await send(node, 'FCALL one 0', 'DBSIZE')).toEqual([':1\r\n', ':0\r\n']);
  });

  it('renews keys whose time is over when their writes arrive, and passes on functions and messages', async () => {
    const subscriber = await node.connect();
    onTestFinished(() => subscriber.close());
    await subscriber.command('SUBSCRIBE', 'news');
    const importer = await move.follow();
    importer.signal('SIGSTOP');
    // The clock of Redis stands still within a transaction.
    const renewed = ['SET kept 1 PX 200', 'INCR kept', 'EXPIRE kept 1000', 'SET gone 1 PX 200'];
    await send(redis, 'MULTI', ...renewed, 'EXEC', ['FUNCTION', 'LOAD', LIBRARY], 'PUBLISH news hello');
    await becomes(redis, ['EXISTS', 'gone'], /^:0/);
    importer.signal('SIGCONT');
    await applied(redis, importer);
    await mustBeEqual();
    expect(await send(node, 'GET kept', 'FCALL one 0')).toEqual(['$1\r\n2\r\n', ':1\r\n']);
    expect(await subscriber.next()).toContain('hello');
  });

  it('stops at a write that fails, with none of its transaction, and then copies anew', async () => {
    const importer = await move.follow();
    await tamper('SET list other');
    await send(redis, 'MULTI', 'INCR old', 'LPUSH list a', 'EXEC');
    expect(await importer.ended()).toBe(1);
    expect(importer.output).toMatch(/cannot be applied: WRONGTYPE .* \(in LPUSH\)/);
    expect(await node.command('GET', 'old')).toBe('$1\r\n1\r\n');
    await move.follow();
    await mustBeEqual();
  });

  it('logs in to both sides, by TLS to the source, and shows no password', async () => {
    const folder = temporaryFolder();
    onTestFinished(folder.remove);
    const [{ ca, cert, key }, [port]] = await Promise.all([certificates(folder.path, 'own'), freePorts(1)]);
    const files = ['tls-cert-file', cert, 'tls-key-file', key, 'tls-ca-cert-file', ca];
    expect(await redis.command('CONFIG', 'SET', ...files, 'tls-port', String(port))).toBe('+OK\r\n');
    await redis.command('ACL', 'SETUSER', 'copier', 'on', '>of-the-source', '+psync', '+replconf');
    await node.command('ACL', 'SETUSER', 'mover', 'on', '>of-the-target', '~*', '&*', '+@all');
    const flags = ['--user', 'mover', '--source-cacert', ca, '--source-cert', cert, '--source-key', key];
    const moveWith = (password: string): Move =>
      new Move(`rediss://copier@127.0.0.1:${port}`, node, flags, {
        RINGKV_SOURCE_PASSWORD: password,
        REDISCLI_AUTH: 'of-the-target',
      });
    const refused = await moveWith('of-the-past').ends(1, 'import', '--follow');
    expect(refused).toMatch(/refuses the login \(WRONGPASS\).*RINGKV_SOURCE_PASSWORD/);

    move = moveWith('of-the-source');
    const importer = await move.follow();
    await redis.command('INCR', 'old');
    await applied(redis, importer);
    await mustBeEqual();
    expect(refused + importer.output + (await node.command('INFO'))).not.toContain('of-the-');
  });
});

describe('ringkv switch', () => {
  it('lifts the pause if the sides differ, and otherwise leaves it and lets keys expire', async () => {
    expect(await move.ends(1, 'switch')).toContain('no import with --follow is running');
    const importer = await move.follow();
    await tamper('SET old changed');
    expect(await move.ends(1, 'switch')).toMatch(
      /"old" in database 0 differs.*the source, which accepts writes again/,
    );
    await tamper('SET extra 1');
    expect(await move.ends(1, 'switch')).toContain('has 1 keys in the source and 2 in the target');

    await tamper('DEL extra');
    await redis.command('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
    await send(redis, 'SET old again', 'SET brief 1 PX 1');
    expect(await move.ends(0, 'switch')).toMatch(/have 2 keys.*\nswitch now.*\n.* until it restarts/);
    expect(await importer.ended()).toBe(0);
    await becomes(node, ['DBSIZE'], /^:1/);
    expect(await node.command('SET', 'own', '1')).toBe('+OK\r\n');
    const writer = await redis.connect();
    writer.command('SET', 'late', '1').catch(() => {});
    await becomes(redis, ['INFO', 'clients'], /blocked_clients:1/);
  });

  it('names evictions, and the importer fails after them', async () => {
    const bound = (bytes: string, policy: string): Promise<string> =>
      node.command('CONFIG', 'SET', 'maxmemory', bytes, 'maxmemory-policy', policy);
    onTestFinished(async () => void (await bound('0', 'noeviction')));
    const importer = await move.follow();
    await bound('1', 'allkeys-random');
    await becomes(node, ['INFO', 'stats'], /evicted_keys:1\r/);
    await bound('0', 'noeviction');
    expect(await move.ends(1, 'switch')).toMatch(/0 in the target.*has evicted 1 of its keys.*maxmemory/);
    await node.command('KV.FOLLOW', 'END');
    expect(await importer.ended()).toBe(1);
    expect(importer.output).toContain('the import has ended, but the target has evicted 1 of its keys');
  });

  it('pauses nobody while the importer is down', async () => {
    await (await move.follow()).stop('SIGKILL');
    await redis.command('INCR', 'old');
    expect(await move.ends(1, 'switch', '--timeout', '1')).toContain('is running with a small lag');
    expect(await redis.command('INFO', 'commandstats')).not.toContain('client|pause');
  });
});
