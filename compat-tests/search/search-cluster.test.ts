import { rmSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parseReply, type Reply } from '../differential/reply-tree.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

const CREATE = 'FT.CREATE idx PREFIX 1 doc: SCHEMA color TAG';
const RED = 'FT.SEARCH idx @color:{red} NOCONTENT';
const COUNT = 'FT.SEARCH idx @color:{red} LIMIT 0 0';
const NO_PERMISSION = '-NOPERM User does not have the required permissions to query the index';

function shown({ type, text, elements }: Reply): string {
  const inner = elements.map(shown).join(' ');
  if (type === '%') return `{${inner}}`;
  return '*~'.includes(type) ? `[${inner}]` : type === '-' ? `-${text}` : text;
}

/** Sends a pipeline on a new connection. */
async function ask(node: RingNode, ...lines: string[]): Promise<string[]> {
  const connection = await node.connect();
  const replies = await connection.pipeline(lines.map((line) => line.split(' ')));
  connection.close();
  return replies.map((reply) => shown(parseReply(reply)));
}

/** Sends lines of the form `command -> reply` as one pipeline. Three dots end the start of a reply. */
async function talk(node: RingNode, dialogue: string): Promise<void> {
  const pairs = dialogue
    .trim()
    .split(/\n\s*/)
    .map((line) => line.split(' -> '));
  const replies = await ask(node, ...pairs.map(([command]) => command));
  const told = pairs.map(([command, due], i) => {
    const fits = due.endsWith('...') && replies[i].startsWith(due.slice(0, -3));
    return [command, fits ? due : replies[i]];
  });
  expect(told).toEqual(pairs);
}

function fill(node: RingNode, count: number, more = ''): Promise<string[]> {
  return ask(node, ...Array.from({ length: count }, (_, i) => `HSET doc:${i} color red${more}`));
}

describe.each([
  [1, 'auto'],
  [3, 'auto'],
  [4, 'consensus'],
])('the commands of search on %i nodes with sharding %s', (count, sharding) => {
  const hasShards = sharding === 'consensus';
  const longIfCluster = count === 1 ? {} : { tags: ['long'] };
  let cluster: RingCluster;
  beforeAll(async () => {
    cluster = await RingCluster.start(count, {
      'max-command-memory': '16mb',
      sharding,
      ...(hasShards && { 'cluster-client-port': '0' }),
    });
  });
  afterAll(() => cluster?.stop());
  const reset = (): Promise<void> =>
    talk(cluster.nodes[0], `FLUSHALL -> OK\nHSET doc:1 color red n 5 -> 2\n${CREATE} -> OK`);
  beforeEach(reset);

  /** Plays the dialogue on the leader and on each follower, or with shards on two nodes. */
  async function everywhere(dialogue: string): Promise<void> {
    for (const node of cluster.nodes.slice(hasShards ? 2 : 0)) {
      await talk(node, dialogue);
      await reset();
    }
  }

  it('a search sees old keys, added fields and the earlier writes of its pipeline', () =>
    everywhere(`
      ${RED} -> [1 doc:1]
      HSET doc:1 color blue -> 0
      ${RED} -> [0]
      FT.TAGVALS idx color -> [blue]
      FT.ALTER idx SCHEMA ADD n NUMERIC -> OK
      FT._ALTERIFNX idx SCHEMA ADD n NUMERIC -> OK
      FT.SEARCH idx @n:[5,5] RETURN 1 color -> [1 doc:1 [color blue]]
      FT.TAGVALS idx n -> -Not a tag field
      ${CREATE} -> -Index already exists
      FT._CREATEIFNX idx SCHEMA a TEXT -> OK
      FT.DROPINDEX idx now -> -Unknown argument
      FT.DROPINDEX idx -> OK
      EXISTS doc:1 -> 1
      FT.DROPINDEX idx -> -Unknown Index name
      FT._DROPINDEXIFX idx _FORCEKEEPDOCS -> OK
      FT.INFO idx -> -Unknown index name
      ${RED} -> -idx: no such index
      FT.SPELLCHECK idx a -> -ERR unknown command 'FT.SPELLCHECK'...`));

  it('an index covers the keys that pass its filter, in its language', () =>
    everywhere(`
      FT.CREATE bad FILTER @n> SCHEMA t TEXT -> -Syntax error...
      FT.CREATE de FILTER @n>=18&&@__key!="c" LANGUAGE German SCHEMA t TEXT -> OK
      HSET a n 12 t Zeitungen -> 2
      HSET b n 30 t Zeitungen -> 2
      HSET c n 30 t Zeitungen -> 2
      FT.SEARCH de Zeitung NOCONTENT -> [1 b]
      HSET a n 18 -> 0
      HDEL b n -> 1
      FT.SEARCH de * NOCONTENT -> [1 a]
      FT.DROPINDEX de DD -> OK
      EXISTS a b c -> 2`));

  it('SKIPINITIALSCAN leaves a key out until its next write', () =>
    everywhere(`
      HSET doc:2 color red -> 1
      FT.CREATE late SKIPINITIALSCAN SCHEMA color TAG -> OK
      HSET doc:3 color red -> 1
      FT.SEARCH late * NOCONTENT -> [1 doc:3]
      FT.ALTER late SKIPINITIALSCAN SCHEMA ADD n NUMERIC -> OK
      HSET doc:1 n 6 -> 0
      FT.SEARCH late @color:{red} NOCONTENT -> [2 doc:1 doc:3]
      MULTI -> OK
      FT.CREATE later SKIPINITIALSCAN SCHEMA color TAG -> QUEUED
      HSET doc:4 color red -> QUEUED
      EXEC -> -EXECABORT...
      MULTI -> OK
      HSET doc:4 color red -> QUEUED
      FT.CREATE later SKIPINITIALSCAN SCHEMA color TAG -> QUEUED
      EXEC -> [1 OK]
      FT.SEARCH later * -> [0]`));

  it('a query without DIALECT has the default of the node that it is sent to', () =>
    everywhere(`
      FT.CONFIG SET DEFAULT_DIALECT 2 -> OK
      FT.CONFIG GET * -> [[DEFAULT_DIALECT 2]]
      FT.SEARCH idx @color:{$c} NOCONTENT PARAMS 2 c red -> [1 doc:1]
      FT.AGGREGATE idx @x:{y} -> -Unknown field...
      FT.SEARCH idx @x:{y} DIALECT 1 -> [0]
      FT.CONFIG SET DEFAULT_DIALECT 5 -> -ERR...
      FT.CONFIG SET MINPREFIX 1 -> -ERR the option MINPREFIX is not supported by RingKV
      CONFIG SET search-default-dialect 1 -> OK
      FT.SEARCH idx @x:{y} -> [0]`));

  it('an alias names one index, moves in one step, and goes with its index', () =>
    everywhere(`
      FT.CREATE other PREFIX 1 none: SCHEMA color TAG -> OK
      FT.ALIASADD a idx -> OK
      FT._ALIASADDIFNX a idx -> OK
      FT.ALIASADD a other -> -Alias already exists
      FT.ALIASADD other idx -> -Alias conflicts with an existing index name
      FT.ALIASUPDATE a none -> -Unknown index name (or name is an alias itself)
      FT.SEARCH a * NOCONTENT -> [1 doc:1]
      FT.ALIASUPDATE a other -> OK
      FT.SEARCH a * -> [0]
      FT._LIST -> [idx other]
      FT.DROP a KEEPDOCS -> OK
      FT.ALIASDEL a -> -Alias does not exist`));

  it('indexes belong to database 0, and go with its flush', () =>
    everywhere(`
      SELECT 1 -> OK
      HSET doc:2 color red -> 1
      FT.CREATE other SCHEMA a TAG -> -Cannot create index on db != 0
      ${RED} -> [1 doc:1]
      FT.DROPINDEX idx DD -> -ERR the documents of an index can be deleted only from database 0
      FLUSHDB -> OK
      FT._LIST -> [idx]
      SELECT 0 -> OK
      FLUSHDB -> OK
      FT._LIST -> []`));

  it('a transaction runs its search commands in their order', () =>
    everywhere(`
      MULTI -> OK
      FLUSHALL -> QUEUED
      ${CREATE} -> QUEUED
      ${RED} -> QUEUED
      EXEC -> [OK OK [0]]
      MULTI -> OK
      FT.ALIASADD a idx -> QUEUED
      HSET doc:2 color red -> QUEUED
      FT.SEARCH a * NOCONTENT -> QUEUED
      EXEC -> [OK 1 [1 doc:2]]
      MULTI -> OK
      DEL doc:2 -> QUEUED
      FT.DROPINDEX idx DD -> -ERR a transaction cannot drop an index with its documents...
      EXEC -> -EXECABORT...
      ${RED} -> [1 doc:2]`));

  it.each(['DEL doc:1', 'RENAME k doc:1', 'FLUSHALL', "EVAL redis.call('del','doc:1') 0"])(
    'a transaction is refused whole if a search would see its later %s',
    (write) =>
      talk(
        cluster.nodes[0],
        `
        MULTI -> OK
        INCR k -> QUEUED
        ${RED} -> QUEUED
        ${write} -> QUEUED
        EXEC -> -EXECABORT Transaction discarded because of: a transaction cannot write to the keys of an index...
        MULTI -> OK
        ${RED} -> QUEUED
        INCR k -> QUEUED
        HGET doc:1 n -> QUEUED
        EXEC -> [[1 doc:1] 1 5]`,
      ),
  );

  it('a schema whose stored words would read differently is refused', () =>
    everywhere(`
      FT.CREATE k SCHEMA a TEXT NOSTEM -> OK
      FT.ALTER k SCHEMA ADD as AS tag TAG -> -ERR the schema is ambiguous...
      FT.ALTER k SCHEMA ADD as AS label TAG -> OK`));

  if (hasShards)
    it('a script cannot search, and leaves nothing', () =>
      everywhere(`
        EVAL redis.call('incr','k');redis.pcall('ft.search','idx','*') 1 k -> -ERR a search reads all slots...
        EXISTS k -> 0`));
  else
    it('a script can search and then write, and a refused one leaves nothing', () =>
      everywhere(`
      EVAL_RO return(redis.call('ft.search','idx','*','nocontent')) 0 -> [1 doc:1]
      EVAL redis.call('del','doc:1');redis.pcall('ft.search','idx','*') 0 -> -ERR a script cannot read an index after...
      EVAL redis.call('del','doc:1');redis.pcall('ft.dropindex','idx') 0 -> -ERR FT.DROPINDEX is not allowed from script...
      EVAL return(redis.pcall('ft.search','none','*').err) 1 k -> none: no such index
      EVAL redis.call('incr','k');return(redis.call('del',redis.call('ft.search','idx','*')[2])) 1 k -> 1
      GET k -> 1
      ${RED} -> [0]`));

  it('a user needs the right to all keys with the prefixes of an index', () =>
    everywhere(`
      FT.CREATE all SCHEMA color TAG -> OK
      FT.ALIASADD a all -> OK
      ACL SETUSER reader on >pw %R~do?:* ~k +@all -> OK
      ACL SETUSER narrow on >pw ~doc: ~doc:1* %W~* +@all -> OK
      AUTH reader pw -> OK
      ${RED} -> [1 doc:1]
      FT.CREATE own SCHEMA color TAG -> ${NO_PERMISSION}
      FT.CREATE own PREFIX 1 doc: SCHEMA color TAG -> OK
      FT.DROPINDEX own -> OK
      FT.SEARCH a * -> ${NO_PERMISSION}
      FT.TAGVALS all color -> ${NO_PERMISSION}
      FT.ALIASUPDATE a idx -> ${NO_PERMISSION}
      FT.DROPINDEX idx DD -> ${NO_PERMISSION}
      EVAL return(redis.call('ft.search','all','*')) 1 k -> ${hasShards ? '-ERR' : NO_PERMISSION}...
      MULTI -> OK
      FT.INFO all -> QUEUED
      EXEC -> [${NO_PERMISSION}]
      AUTH narrow pw -> OK
      ${RED} -> ${NO_PERMISSION}`));

  it('FT.INFO has its fields where node-redis 4 reads them, and is a map in RESP3', async () => {
    const node = cluster.nodes.at(-1)!;
    const fields = parseReply(await node.command('FT.INFO', 'idx')).elements.map(shown);
    expect([5, 7, 9, 38, 42, 44, 46].map((at) => fields[at])).toEqual([
      '[key_type HASH prefixes [doc:] default_score 1]',
      '[[identifier color attribute color type TAG SEPARATOR ,]]',
      ...'1 hash_indexing_failures percent_indexed gc_stats cursor_stats'.split(' '),
    ]);
    const [, info, found] = await ask(node, 'HELLO 3', 'FT.INFO idx', RED);
    expect(info).toContain('attributes [{identifier color attribute color type TAG SEPARATOR , flags []}]');
    expect(found).toMatch(/^\{.*total_results 1/);
  });

  it('DD names a key that it lacks the memory to judge, and succeeds without that key', async () => {
    const [, , refusal, ...rest] = await ask(
      cluster.nodes[0],
      'FT.CREATE deep ON JSON SCHEMA $..t AS t TAG',
      `JSON.SET tree $ [${Array(100_000).fill('{}')}]`,
      'FT.DROPINDEX deep DD',
      'DEL tree',
      'FT.DROPINDEX deep DD',
    );
    expect(refusal).toMatch(/^-ERR the key 'tree' .*: delete that key, and repeat the command$/);
    expect(rest).toEqual(['1', 'OK']);
  });

  if (!hasShards)
    it('a script whose search turns out large takes effect once', async () => {
      await fill(cluster.nodes[0], 15, ` text ${'x'.repeat(100_000)}`);
      const length = "#redis.call('ft.search','idx','*','limit',0,15)";
      for (const node of cluster.nodes)
        await talk(
          node,
          `EVAL return{redis.call('incr','n'),${length}} 1 n -> [1 31]
        EVAL_RO return${length} 0 -> 31
        GETDEL n -> 1`,
        );
    });

  it('a long reply arrives, and one beyond max-command-memory is refused', longIfCluster, async () => {
    await fill(cluster.nodes[0], 180, ` text ${'x'.repeat(100_000)}`);
    for (const node of cluster.nodes) {
      expect((await ask(node, 'FT.SEARCH idx * LIMIT 100 30'))[0].length).toBeGreaterThan(3_000_000);
      const [long, tooLong] = await ask(node, 'FT.SEARCH idx * LIMIT 0 15', 'FT.SEARCH idx * LIMIT 0 180');
      expect(long.length).toBeGreaterThan(1_500_000);
      expect(tooLong.slice(0, 300)).toMatch(/^-ERR .*max-command-memory/);
    }
  });

  it('an aggregation keeps none of the rows before its page', longIfCluster, async () => {
    await fill(cluster.nodes[0], 180, ` text ${'x'.repeat(100_000)}`);
    for (const page of ['170 2', '90 2']) {
      const [reply] = await ask(cluster.nodes[0], `FT.AGGREGATE idx * LOAD 1 text LIMIT ${page}`);
      expect(reply.replace(/x{100000}/g, 'x').slice(0, 300)).toMatch(/^\[\d+ \[text x\] \[text x\]\]$/);
    }
  });

  it(
    'an aggregation sees no half of a transaction that replaces more than its memory holds',
    longIfCluster,
    async () => {
      const node = cluster.nodes[0];
      const keys = ['doc:0', 'doc:500', 'doc:999'];
      await fill(node, 1000, ' n 0');
      for (const key of keys) await ask(node, `HSET ${key} pad ${'x'.repeat(300_000)}`);
      const moves = keys.map((key, i) => `HINCRBY ${key} n ${i === 0 ? -2 : 1}`);
      let isOver = false;
      const writing = (async () => {
        while (!isOver) expect((await ask(node, 'MULTI', ...moves, 'EXEC')).at(-1)).toMatch(/^\[/);
      })();
      const sum = 'FT.AGGREGATE idx * LOAD 1 n GROUPBY 0 REDUCE SUM 1 @n AS sum';
      const sums = await ask(node, ...Array(20).fill(sum));
      isOver = true;
      await writing;
      expect(new Set(sums)).toEqual(new Set(['[1 [sum 0]]']));
    },
  );

  it('DD deletes several pages of documents, and no other key', async () => {
    const node = cluster.nodes.at(-1)!;
    await ask(node, ...Array.from({ length: 1200 }, (_, i) => `HSET doc:${'k'.repeat(1000)}${i} color red`));
    await talk(node, 'MSET doc:text 1 other 2 -> OK\nFT.DROPINDEX idx DD -> OK\nDBSIZE -> 2\nFT._LIST -> []');
  });

  it('DD deletes documents that together exceed max-command-memory', longIfCluster, async () => {
    const node = cluster.nodes.at(-1)!;
    await fill(node, 200, ` text ${'x'.repeat(100_000)}`);
    await talk(node, 'FT.DROP idx -> OK\nDBSIZE -> 0');
  });

  if (hasShards)
    it('a flush of a master on the port for cluster clients drops the indexes', async () => {
      expect(await (await cluster.nodes[1].asMaster()).command('FLUSHALL')).toBe('+OK\r\n');
      await talk(cluster.nodes[0], 'FT._LIST -> []');
    });

  if (count === 1)
    it('an index follows SWAPDB', () =>
      everywhere(
        `SWAPDB 0 1 -> OK\nHSET doc:2 color red -> 1\n${RED} -> [1 doc:2]\nSWAPDB 0 1 -> OK\n${RED} -> [1 doc:1]`,
      ));
});

it('an index outlives a restart, joins, the death of each node, a refill and a replacement', {
  tags: ['long'],
  timeout: 180_000,
}, async () => {
  const cluster = await RingCluster.start(1, { 'cluster-secret': 'of the tests' });
  onTestFinished(() => cluster.stop());
  const nodes = [...cluster.nodes];
  let documents = 100;
  const writeAndFind = async (some: readonly RingNode[]): Promise<void> => {
    for (const node of some) await talk(node, `${COUNT.replace('idx', 'a')} -> [${documents}]`);
    await talk(some[0], `FT.SEARCH late reden LIMIT 0 0 -> [${documents - 1}]`);
    await talk(some[0], `HSET doc:${documents++} color red -> 1`);
  };
  const settled = async (): Promise<void> => {
    for (const node of nodes) {
      await expect.poll(() => ask(node, 'KV.RING')).toEqual([expect.stringContaining('phase stable')]);
      await expect.poll(() => node.isReady()).toBe(true);
    }
  };
  await talk(nodes[0], `${CREATE} -> OK\nFT.ALIASADD a idx -> OK`);
  await talk(
    nodes[0],
    `HSET old color red -> 1
    FT.CREATE late FILTER @__key!="doc:0" LANGUAGE german SKIPINITIALSCAN SCHEMA color TEXT -> OK`,
  );
  await fill(nodes[0], documents);
  await nodes[0].process.stop('SIGKILL');
  await nodes[0].start({ sharding: 'dynamo' });
  await writeAndFind(nodes);
  await nodes[0].process.stop('SIGTERM');
  await nodes[0].start();

  nodes.push(await cluster.join(), await cluster.join());
  await writeAndFind(nodes);
  await settled();
  for (const node of nodes) {
    await node.process.stop('SIGKILL');
    await writeAndFind(nodes.filter((other) => other !== node));
    if (node === nodes[2]) rmSync(node.dir, { recursive: true });
    await node.start();
    await node.serves();
  }
  await settled();

  nodes[1] = await cluster.join(undefined, { replace: `127.0.0.1:${nodes[1].port}` });
  await settled();
  // Neither of the other two has a disk that was there when the documents were written.
  await nodes[0].process.stop('SIGKILL');
  await writeAndFind(nodes.slice(1));
});
