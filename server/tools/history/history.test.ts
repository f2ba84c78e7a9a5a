import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { RdbWriter, type SavedData } from '../../services/rdb/index.js';
import { type Generation, holdsHistory, LOG_FILE } from './generation.js';
import { HistoryFolder, outdated } from './history-folder.js';
import { LogAppender } from './log-appender.js';
import { openHistory } from './open-history.js';

const START = Date.parse('2026-01-01T00:00:00Z');
const SNAPSHOT = Buffer.concat([...new RdbWriter('redis-8').end()]);

let folder: HistoryFolder;
beforeEach(async () => {
  folder = await HistoryFolder.open(mkdtempSync(join(tmpdir(), 'ringkv-test-')), () => {});
});
afterEach(() => rmSync(folder.dir, { recursive: true }));

/** A number in the stream is the leader's time, in seconds after `START`. Each entry takes one offset. */
async function record(id: string, ...stream: (string | number)[]): Promise<Generation> {
  const generation = await folder.add(Readable.from([SNAPSHOT]), { id, offset: 0 });
  const log = await LogAppender.open(generation, () => {});
  await log.append(
    stream.map((one, offset) => {
      const argv = typeof one === 'string' ? one.split(' ') : ['PING', String(START + 1000 * one)];
      return { kind: 'command', argv, offset, end: offset + 1 };
    }),
  );
  await log.close();
  return generation;
}

const at = (second: number): SavedData => openHistory(folder.dir, String(START / 1000 + second));

async function deletedIn(data: SavedData): Promise<string[]> {
  const keys: string[] = [];
  for await (const items of data.read())
    for (const item of items) if (item.kind === 'command' && item.argv[0] === 'DEL') keys.push(item.argv[1]);
  return keys;
}

it('a second has its own writes and no later ones, even if a value looks like a timestamp', async () => {
  const odd = '\r\n#TS:9999999999\r\n';
  await record('a', 1, `DEL ${odd}`, 1.5, 'PING', 'DEL b', 4, 'DEL c', 2, 'DEL d', 5, 'DEL e');
  expect(await deletedIn(at(1))).toEqual([odd, 'b']);
  expect(await deletedIn(at(3))).toEqual([odd, 'b']);
  expect(await deletedIn(at(4))).toEqual([odd, 'b', 'c', 'd']);
  expect(await deletedIn(openHistory(folder.dir, undefined))).toEqual([odd, 'b', 'c', 'd', 'e']);
});

it('a link that breaks within a transaction resumes before it', async () => {
  const { path, checkpoint } = await record('a', 1, 'MULTI', 'DEL a', 'EXEC', 'MULTI', 'DEL b');
  expect(checkpoint.offset).toBe(4);
  expect(readFileSync(join(path, LOG_FILE), 'latin1')).toMatch(/EXEC\r\n$/);
});

it('a second that is not recorded in full is refused, with the nearest ones', async () => {
  await record('a', 1, 4);
  await record('b', 7, 9);
  expect(() => at(0)).toThrow(/oldest second is \S+:01Z/);
  for (const second of [4, 6]) expect(() => at(second)).toThrow(/gap.*:03Z.* and \S+:07Z/);
  expect(() => at(9)).toThrow(/newest whole second is \S+:08Z/);
});

it('the seconds that end within a transaction are refused', async () => {
  await record('a', 1, 'DEL a', 2, 'MULTI', 'DEL b', 4, 'EXEC', 'DEL c', 5, 'MULTI', 7);
  expect(await deletedIn(at(1))).toEqual(['a']);
  for (const second of [2, 3]) expect(() => at(second)).toThrow(/gap.*:01Z.* and \S+:04Z/);
  expect(await deletedIn(at(4))).toEqual(['a', 'b', 'c']);
  expect(folder.generations[0].checkpoint.lastStamp).toBe(START / 1000 + 5);
});

it('a log that has lost its end gives only the seconds before that', async () => {
  const log = join((await record('a', 1, 'DEL a', 2, 'DEL b', 3)).path, LOG_FILE);
  truncateSync(log, readFileSync(log).lastIndexOf('*'));
  expect(await deletedIn(at(1))).toEqual(['a']);
  await expect(deletedIn(at(2))).rejects.toThrow('try an earlier time');
});

it('a restore goes on when its generation is deleted', async () => {
  const generation = await record('a', 1, 'DEL a', 2);
  const data = at(1);
  await folder.remove(generation);
  expect(await deletedIn(data)).toEqual(['a']);
});

it('a generation stays until a later one reaches back far enough', async () => {
  const all = [await record('a', 1, 11), await record('a', 10, 20), await record('b', 50, 60)];
  const gone = [9, 11, 49, 50, 999].map((oldest) => outdated(all, START / 1000 + oldest).length);
  expect(gone).toEqual([0, 1, 1, 2, 2]);
});

it('a damaged snapshot leaves no files', async () => {
  const adding = folder.add(Readable.from([SNAPSHOT.subarray(1)]), { id: 'a', offset: 0 });
  await expect(adding).rejects.toThrow('checksum');
  expect(readdirSync(folder.dir)).toEqual(['.ringkv-lock']);
});

it("a user's dated copy of an AOF does not make a folder a continuous backup", async () => {
  mkdirSync(join(folder.dir, 'aof-20260101'));
  expect(holdsHistory(folder.dir)).toBe(false);
  await record('a', 0, 1);
  expect(holdsHistory(folder.dir)).toBe(true);
});
