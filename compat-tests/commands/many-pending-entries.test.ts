// @module-tag redis
// A stream with many pending entries on three nodes, beside Redis.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseReply } from '../differential/reply-tree.js';
import { RedisServer, RingCluster, type RingNode } from '../harness/servers.js';

const PIECES = 40;
const PIECE = 500;
const FILL = `for i = 1, ${PIECE} do redis.call('XADD', KEYS[1], ARGV[1] .. '-' .. i, 'job', i) end`;
/** Returns the columns of a reply's rows that show no time. */
const COLUMNS = `local found = {}
  for i, row in ipairs(redis.call(unpack(ARGV))) do found[i] = { row[1], row[2], row[4] } end
  return found`;

let ring: RingCluster;
let redis: RedisServer;

beforeAll(async () => {
  [ring, redis] = await Promise.all([RingCluster.start(3), RedisServer.start()]);
  const commands = ['XGROUP CREATE k g 0 MKSTREAM', 'XGROUP CREATECONSUMER k g fresh'].map(words);
  for (let piece = 1; piece <= PIECES; piece++) {
    commands.push(['EVAL', FILL, '1', 'k', String(piece)]);
    commands.push(words(`XREADGROUP GROUP g w${piece % 4} COUNT ${PIECE} STREAMS k >`));
    // An acknowledgement splits its run of deliveries into single ones.
    if (piece % 4 > 0) commands.push(words(`XACK k g ${piece}-7 ${piece}-200 ${piece}-300 ${piece}-400`));
  }
  commands.push(words('XCLAIM k g rare 0 3-9 20-250 39-499 TIME 5'));
  for (const server of [ring.nodes[0], redis]) {
    const connection = await server.connect();
    for (const argv of commands) expect(await connection.command(...argv)).not.toMatch(/^-/);
    connection.close();
  }
});
afterAll(() => Promise.all([ring.stop(), redis.stop()]));

function words(line: string): string[] {
  return line.split(' ');
}

async function expectAsRedis(node: RingNode): Promise<void> {
  const columns = (reply: string): string[][] =>
    parseReply(reply).elements.map(({ elements }) => [0, 1, 3].map((i) => elements[i].text));
  for (const line of [
    'XPENDING k g',
    'XREADGROUP GROUP g fresh STREAMS k 0',
    'XREADGROUP GROUP g w0 COUNT 3 STREAMS k 17-0',
  ])
    expect(await node.command(...words(line)), line).toBe(await redis.command(...words(line)));
  for (const line of [
    'XINFO CONSUMERS k g',
    'XPENDING k g - + 10 rare',
    'XPENDING k g 16-490 + 20 w0',
    'XPENDING k g IDLE 3600000 - + 10',
  ]) {
    const script = ['EVAL', COLUMNS, '1', 'k', ...words(line)];
    expect(columns(await node.command(...words(line))), line).toEqual(
      columns(await redis.command(...words(line))),
    );
    expect(await node.command(...script), line).toBe(await redis.command(...script));
  }
}

it("every node gives Redis's answers, also after a restart of all and after a consumer has left", async () => {
  for (const node of ring.nodes) await expectAsRedis(node);
  await Promise.all(ring.nodes.map((node) => node.process.stop()));
  await ring.startAll();
  for (const node of ring.nodes) await expectAsRedis(node);
  const leave = words('XGROUP DELCONSUMER k g w1');
  expect(await ring.nodes[1].command(...leave)).toBe(await redis.command(...leave));
  for (const node of [...ring.nodes, await ring.join()]) await expectAsRedis(node);
});
