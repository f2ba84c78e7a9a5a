import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { RdbWriter, type SavedRedisData } from '../../rdb/index.js';
import type { ImportTarget } from '../import/index.js';
import { backupGenerationHasNoKey } from './contents.js';
import {
  BACKUP_LOG_FILE,
  type BackupCheckpoint,
  type BackupGeneration,
  backupLogsFollowedSameStream,
  isContinuousBackupFolder,
  isLeaderClockBehindBackupLog,
  listBackupGenerations,
  writeBackupCheckpoint,
} from './generation.js';
import { ContinuousBackupFolder } from './history-folder.js';
import { BackupLogAppender } from './log-appender.js';
import {
  fixOldBackupCheckpointsInMemory,
  fixOldBackupCheckpointsOnDisk,
} from './migrations/unchecked-logs.js';
import { openContinuousBackup } from './open-history.js';
import { BackupGenerationPruner } from './pruner.js';

const START = Date.parse('2026-01-01T00:00:00Z');
const SNAPSHOT = Buffer.concat([...new RdbWriter('redis-8').end()]);
const writer = new RdbWriter('redis-8');
writer.string(0, 'saved', 0, '1');
const SNAPSHOT_WITH_KEY = Buffer.concat([...writer.end()]);

let folder: ContinuousBackupFolder;
beforeEach(async () => {
  folder = await ContinuousBackupFolder.open(mkdtempSync(join(tmpdir(), 'ringkv-test-')), () => {});
});
afterEach(() => rmSync(folder.dir, { recursive: true }));

/**
 * `source` is the stream's id, and then the members' folders. A number in the stream is the leader's time, in
 * seconds after `START`. Each entry takes one offset.
 */
function record(source: string, ...stream: (string | number)[]): Promise<BackupGeneration> {
  return recordAfter(SNAPSHOT, source, ...stream);
}

async function recordAfter(
  snapshot: Buffer,
  source: string,
  ...stream: (string | number)[]
): Promise<BackupGeneration> {
  const [id, ...folders] = source.split(' ');
  const first = folder.generations.findLast(({ checkpoint }) => checkpoint.id === id)?.checkpoint.offset ?? 1;
  const generation = await folder.add(Readable.from([snapshot]), { id, offset: first - 1 }, folders);
  const log = await BackupLogAppender.open(generation, () => {});
  await log.append(
    stream.map((one, offset) => {
      const argv = typeof one === 'string' ? one.split(' ') : ['PING', String(START + 1000 * one)];
      return { kind: 'command', argv, offset, end: first + offset };
    }),
  );
  await log.close();
  return generation;
}

const at = (second: number, path = folder.dir): Promise<SavedRedisData> =>
  openContinuousBackup(path, String(START / 1000 + second), () => {});
const newest = (path = folder.dir): ReturnType<typeof openContinuousBackup> =>
  openContinuousBackup(path, undefined, () => {});
const seconds = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** Returns the indexes of the generations that are due for deletion, `later` seconds after a first look. */
async function outdated(keep: number, later = 0): Promise<number[]> {
  const pruner = new BackupGenerationPruner(keep, () => {});
  await pruner.outdated(folder.generations, 0);
  return (await pruner.outdated(folder.generations, later)).map((one) => folder.generations.indexOf(one));
}

async function keysIn(opening: SavedRedisData | Promise<SavedRedisData>): Promise<string[]> {
  const data = await opening;
  const keys: string[] = [];
  for await (const items of data.read())
    for (const item of items)
      if (item.kind === 'command' && /^(DEL|SET)$/.test(item.argv[0])) keys.push(item.argv[1]);
  return keys;
}

/** Replaces the checkpoint by one as 0.28.3 wrote it. */
function writeUnchecked({ path, checkpoint }: BackupGeneration): Promise<void> {
  const { clockSecond: _, gaps: __, ...old } = checkpoint;
  return writeBackupCheckpoint(path, old as BackupCheckpoint);
}

it('a second has its own writes and no later ones, even if a value looks like a timestamp', async () => {
  const odd = '\r\n#TS:9999999999\r\n';
  await record('a', 1, `DEL ${odd}`, 1.5, 'PING', 'DEL b', 4, 'DEL c', 4.5, 'DEL d', 5, 'DEL e');
  expect(await keysIn(at(1))).toEqual([odd, 'b']);
  expect(await keysIn(at(3))).toEqual([odd, 'b']);
  expect(await keysIn(at(4))).toEqual([odd, 'b', 'c', 'd']);
  expect(await keysIn(newest())).toEqual([odd, 'b', 'c', 'd', 'e']);
});

it('a link that breaks within a transaction resumes before it', async () => {
  const { path, checkpoint } = await record('a', 1, 'MULTI', 'DEL a', 'EXEC', 'MULTI', 'DEL b');
  expect(checkpoint.offset).toBe(4);
  expect(readFileSync(join(path, BACKUP_LOG_FILE), 'latin1')).toMatch(/EXEC\r\n$/);
});

it('a second that is not recorded in full is refused, with the nearest ones', async () => {
  await record('a', 1, 4);
  await record('b', 7, 9);
  await expect(at(0)).rejects.toThrow(/oldest second is \S+:01Z/);
  for (const second of [4, 6]) await expect(at(second)).rejects.toThrow(/gap.*:03Z.* and \S+:07Z/);
  await expect(at(9)).rejects.toThrow(/newest whole second is \S+:08Z/);
});

it('the seconds that end within a transaction are refused', async () => {
  await record('a', 1, 'DEL a', 2, 'MULTI', 'DEL b', 4, 'EXEC', 'DEL c', 5, 'MULTI', 7);
  expect(await keysIn(at(1))).toEqual(['a']);
  for (const second of [2, 3]) await expect(at(second)).rejects.toThrow(/gap.*:01Z.* and \S+:04Z/);
  expect(await keysIn(at(4))).toEqual(['a', 'b', 'c']);
  expect(folder.generations[0].checkpoint.lastStamp).toBe(START / 1000 + 5);
});

it('a log that has lost its end gives only the seconds before that', async () => {
  const log = join((await record('a', 1, 'DEL a', 2, 'DEL b', 3)).path, BACKUP_LOG_FILE);
  truncateSync(log, readFileSync(log).lastIndexOf('*'));
  expect(await keysIn(at(1))).toEqual(['a']);
  await expect(keysIn(at(2))).rejects.toThrow('try an earlier time');
});

it('a restore goes on when its generation is deleted', async () => {
  const generation = await record('a', 1, 'DEL a', 2);
  const data = await at(1);
  await folder.remove(generation);
  expect(await keysIn(data)).toEqual(['a']);
});

it('a generation stays until later ones reach back far enough', async () => {
  await record('a A@1', 1, 10);
  await record('a A@1', 10, 20);
  await record('b A@1', 50, 60);
  expect([await outdated(21), await outdated(20), await outdated(10)]).toEqual([[], [0], [0, 1]]);
  // A full disk stops the recording, and only deletions let it go on.
  expect([await outdated(100, 79), await outdated(100, 80), await outdated(100, 999)]).toEqual([
    [],
    [0],
    [0, 1],
  ]);
});

it('a damaged snapshot leaves no files', async () => {
  const adding = folder.add(Readable.from([SNAPSHOT.subarray(1)]), { id: 'a', offset: 0 }, []);
  await expect(adding).rejects.toThrow('checksum');
  expect(readdirSync(folder.dir)).toEqual(['.ringkv-lock']);
});

it("a user's dated copy of an AOF does not make a folder a continuous backup", async () => {
  mkdirSync(join(folder.dir, 'aof-20260101'));
  expect(isContinuousBackupFolder(folder.dir)).toBe(false);
  await record('a', 0, 1);
  expect(isContinuousBackupFolder(folder.dir)).toBe(true);
});

describe('a new cluster at the address of a lost one', () => {
  const SOON = START + 5000;

  /** Reports the restore to a cluster with this folder, at this second. */
  async function restoreInto(id: string, created: number, second: number, path?: string): Promise<void> {
    const ring = ['members', [['id', id, 'keys', 1, 'folder-created', created]]];
    const target: Pick<ImportTarget, 'repeat'> = {
      repeat: async () => [ring, [String(START / 1000 + second)]],
    };
    await (await newest(path)).onLoaded!(target as ImportTarget);
  }

  it.each([
    ['has other ids', 'a A@1 B@1', 'b C@2 D@2'],
    ['has the same fixed id', 'a A@1', 'b A@2'],
    ['is too old to tell when its folder was made', 'a A', 'b A'],
    ['was recorded by 0.28.3', 'a', 'b'],
  ])('leaves the lost data to a restore, and undeleted, if it %s', async (_, lost, fresh) => {
    await record(lost, 1, 2);
    await record(lost, 2, 'SET lost 1', 3);
    await record(fresh, 10, 20);
    await record(fresh, 20, 30);
    expect(await keysIn(newest())).toEqual(['lost']);
    await expect(at(15)).rejects.toThrow(/empty.*aof-000002, which ends at \S+:03Z/);
    expect(await outdated(1, 999)).toEqual([0, 2]);
  });

  it('makes the user choose if it has data of its own', async () => {
    const { path } = await record('a A@1', 1, 'SET lost 1', 2, 'SET last 1');
    await record('b B@2', 10, 'SET fresh 1', 20);
    await expect(newest()).rejects.toThrow(/2 clusters.*aof-000001, which ends at \S+:02Z.*aof-000002/);
    expect(await keysIn(newest(path))).toEqual(['lost', 'last']);
    expect(await keysIn(at(1))).toEqual(['lost']);
    expect(await keysIn(at(10))).toEqual(['fresh']);
  });

  it('takes the place of the lost one once the restored data is recorded', async () => {
    const { path } = await record('a A@1', 1, 'SET lost 1', 2);
    await record('b B@2', 10, 'SET fresh 1', 20);
    await restoreInto('spare', 3, 15, path);
    await restoreInto('B', 2, 20, path);
    await expect(newest()).rejects.toThrow('2 clusters');
    await record('b B@2', 20, 'SET restored 1', 25);
    expect(await keysIn(newest())).toEqual(['restored']);
    expect([await outdated(5), await outdated(4)]).toEqual([[1], [0, 1]]);
  });

  it('does not take it with a copy that was made before the last writes', async () => {
    const generation = await record('a A@1', 1, 'SET early 1', 2);
    await restoreInto('B', 2, 2);
    const log = await BackupLogAppender.open(generation, () => {});
    await log.append([{ kind: 'command', argv: ['SET', 'late', '1'], offset: 3, end: 4 }]);
    await log.close();
    await record('b B@2', 10, 20);
    expect(await outdated(1)).toEqual([]);
  });

  it('does not take it with a restore into a cluster that may be another one', async () => {
    await record('a', 1, 'SET lost 1', 2);
    await record('b', 10, 20);
    await restoreInto('spare', 3, 12);
    expect(await outdated(1)).toEqual([]);
  });

  it('is judged empty or not at the second that is asked for', async () => {
    await record('a A@1', 1, 'SET lost 1', 2);
    const { path } = await record('b B@2', 10, 11, 'SET fresh 1', 12, 'FLUSHALL', 13);
    expect(await keysIn(at(11))).toEqual(['fresh']);
    await record('b B@2', 13, 14, 'SET later 1', 15);
    for (const second of [10, 12, 13]) await expect(at(second)).rejects.toThrow('new, empty cluster');
    expect(await keysIn(at(10, path))).toEqual([]);
  });

  it.each([
    ['a key', ['SET a 1']],
    ['a key that has not expired', [`SET a 1 PXAT ${START + 60_000}`]],
    ['a key whose expiry was removed', [`SET a 1 PXAT ${SOON}`, 'PERSIST a']],
    ['a key of another database', ['SET a 1', 'SELECT 1', 'DEL a', 'FLUSHDB']],
  ])('is suspected if the same folder comes back without %s', async (_, writes) => {
    await record('a A@1', 1, ...writes, 2);
    await record('b A@1', 10, 20);
    await expect(newest()).rejects.toThrow(/may have lost.*aof-000001.*aof-000002/);
    await expect(at(15)).rejects.toThrow(/was empty, and may have lost.*aof-000001/);
    expect(await outdated(1, 999)).toEqual([]);
  });

  it('is told from a drained source with more keys than are followed at once', async () => {
    const keys = seconds(1, 200).map((i) => `key${i}`);
    const [writes, deletes] = [keys.map((key) => `SET ${key} 1`), keys.map((key) => `DEL ${key}`)];
    const stream = [1, ...writes, 2, ...deletes.slice(1), 3, deletes[0], 4];
    const generation = await record('a A@1', ...stream);
    const emptyAt = (second: number, mostKeys: number): Promise<boolean> =>
      backupGenerationHasNoKey(generation, START / 1000 + second, START / 1000 + second, mostKeys);
    expect([await emptyAt(1, 80), await emptyAt(2, 80), await emptyAt(3, 80)]).toEqual([false, false, true]);
    expect(await emptyAt(3, 5)).toBe(false);
  });

  it('stays suspected when the empty snapshot is deleted, until the restored data is recorded', async () => {
    const { path } = await record('a A@1', 1, 'SET lost 1', 2);
    const empty = await record('b A@1', 10, 'SET fresh 1', 20);
    await recordAfter(SNAPSHOT_WITH_KEY, 'b A@1', 20, 30);
    expect(await outdated(1)).toEqual([1]);
    await folder.remove(empty);
    expect(await outdated(1)).toEqual([]);
    await expect(newest()).rejects.toThrow('may have lost');
    await restoreInto('A', 1, 25, path);
    expect(await keysIn(newest())).toEqual([]);
    expect(await outdated(1)).toEqual([0]);
  });

  it('that is only suspected stops no restore of keys a day later', async () => {
    await recordAfter(SNAPSHOT_WITH_KEY, 'a A@1', 1, 2);
    await record('b A@1', 90_000, 90_010);
    await expect(newest()).rejects.toThrow('may have lost');
    await record('b A@1', 90_010, 'SET job 1', 90_020);
    expect(await keysIn(newest())).toEqual(['job']);
    expect(await outdated(1)).toEqual([1]);
  });

  it.each([
    ['a restart of an emptied node', ['a A@1', 'SET a 1', 'DEL a'], 'b A@1'],
    ['a failover to a new member', ['a A@1 B@1', 'SET a 1', 'DEL a'], 'b B@1 C@2'],
    ['a FLUSHALL and a restart of an old node', ['a A', 'SET a 1', 'FLUSHALL'], 'b A'],
    ['a drained queue that 0.28.3 recorded', ['a', 'MULTI', 'RPUSH q job', 'EXEC', 'DEL q'], 'b'],
    ['a cache that expired in the gap', ['a A@1', `SET a 1 PXAT ${SOON}`, 'SETRANGE a 0 2'], 'b A@1'],
    ['an expired hash', ['a A@1', 'HSET h f 1', `PEXPIREAT h ${SOON}`, 'HSET h g 1'], 'b A@1'],
    ['an index without keys', ['a A@1', 'FT.CREATE i SCHEMA t TEXT'], 'b A@1'],
    ['a deleted stream', ['a A@1', 'XGROUP CREATE s g 0 MKSTREAM', 'DEL s'], 'b A@1'],
    ['a swapped and flushed database', ['a A@1', 'SET a 1', 'SWAPDB 0 1', 'SELECT 1', 'FLUSHDB'], 'b A@1'],
  ])('is not seen in %s', async (_, [before, ...writes], after) => {
    await record(before, 1, ...writes, 2);
    await record(after, 10, 'SET b 1', 20);
    expect(await keysIn(newest())).toEqual(['b']);
    expect(await outdated(1)).toEqual([0]);
  });
});

describe("a jump of the leader's clock", () => {
  it('ahead and back leaves a gap, and calls for a new log', async () => {
    const first = await record('a', 1, 'DEL a', 2, 3602, 'DEL b', 3603, 5, 'DEL c', 6);
    expect(isLeaderClockBehindBackupLog(first)).toBe(true);
    expect(await keysIn(newest())).toEqual(['a', 'b', 'c']);
    await record('a', 6, 'DEL d', 7);
    expect(await keysIn(at(1))).toEqual(['a']);
    for (const second of [2, 5, 7, 3601]) await expect(at(second)).rejects.toThrow('gap');
    expect(await keysIn(at(6))).toEqual(['d']);
  });

  it('of a few seconds is followed in the same log', async () => {
    const generation = await record('a', 1, 'DEL a', 2, 7, 'DEL b', 8, 5, 'DEL c', 6, 7, 8, 9, 'DEL d', 10);
    expect(isLeaderClockBehindBackupLog(generation)).toBe(false);
    for (const second of seconds(2, 8)) await expect(at(second)).rejects.toThrow(/gap|twice/);
    expect(await keysIn(at(9))).toEqual(['a', 'b', 'c', 'd']);
  });

  it('back makes the user choose between the two times of a second', async () => {
    const { path } = await record('a', ...seconds(1, 10), 'DEL first', ...seconds(11, 30), 5);
    const second = await record('a', 5, 'DEL second', ...seconds(6, 40));
    for (const twice of [5, 10]) await expect(at(twice)).rejects.toThrow(/twice.*aof-000001, .*aof-000002/);
    expect(await keysIn(at(10, path))).toEqual(['first']);
    expect(await keysIn(at(10, second.path))).toEqual(['second']);
    expect(await keysIn(at(35))).toEqual(['second']);
  });

  it('back and ahead again costs only the seconds that it touched', async () => {
    await record('a', 1, 'DEL a', ...seconds(2, 30), 5, 'DEL b', 6, 33, 34);
    for (const second of [5, 6, 30, 32]) await expect(at(second)).rejects.toThrow(/gap|twice/);
    for (const second of [4, 7, 29]) expect(await keysIn(at(second))).toEqual(['a']);
    expect(await keysIn(at(33))).toEqual(['a', 'b']);
  });

  it('makes no generation old', async () => {
    await record('a', 1, 2);
    await record('a', 2, 3, 1e8, 1e8 + 1);
    await record('a', 1e8 + 1, 1e8 + 2);
    expect(await outdated(60)).toEqual([]);
  });

  it('is found in a log of 0.28.3, with the writes after its last checkpoint', async () => {
    const { path, checkpoint } = await record('a', 1, 'DEL a', 2, 3602, 3603);
    await writeUnchecked({ path, checkpoint });
    appendFileSync(join(path, BACKUP_LOG_FILE), '*2\r\n$3\r\nDEL\r\n$1\r\nb\r\n*1\r\n$5\r\nMULTI\r\n*2');
    await expect(at(9)).rejects.toThrow('gap');
    expect(await keysIn(at(1))).toEqual(['a']);
    expect(await keysIn(newest())).toEqual(['a', 'b']);
  });

  it('in logs of 0.28.3 is saved by the next recorder, which keeps their streams apart', async () => {
    const old = [await record('a', 1, 'DEL a', 2, 3602), await record('b', 3700, 'DEL c', 3701, 7300)];
    for (const generation of old) {
      await writeUnchecked(generation);
      appendFileSync(join(generation.path, BACKUP_LOG_FILE), '*2\r\n$3\r\nDEL\r\n$1\r\nb\r\n');
    }
    // The first run ends after one generation, as in a crash.
    await fixOldBackupCheckpointsOnDisk(listBackupGenerations(folder.dir, () => {}).slice(0, 1));
    await fixOldBackupCheckpointsOnDisk(listBackupGenerations(folder.dir, () => {}));
    const saved = listBackupGenerations(folder.dir, () => {}).map(({ checkpoint }) => checkpoint);
    expect(saved.map(({ clockSecond, gaps }) => [clockSecond - START / 1000, gaps?.length])).toEqual([
      [3602, 1],
      [7300, 1],
    ]);
    expect(new Set(['a', 'b', ...saved.map(({ id }) => id)]).size).toBe(4);
    expect(await keysIn(newest(old[0].path))).toEqual(['a', 'b']);
    expect(await keysIn(newest(old[1].path))).toEqual(['c', 'b']);
  });

  it('keeps the streams apart to which a recorder of 0.41.0 gave one id', async () => {
    const old = [await record('a', 1, 'DEL a', 2), await record('b', 3700, 'DEL c', 3701)];
    for (const { path, checkpoint } of old)
      await writeBackupCheckpoint(path, { ...checkpoint, id: '0'.repeat(40) });
    const listed = () => listBackupGenerations(folder.dir, () => {});
    const read = listed();
    await fixOldBackupCheckpointsInMemory(read);
    expect(backupLogsFollowedSameStream(read[0].checkpoint, read[1].checkpoint)).toBe(false);
    await fixOldBackupCheckpointsOnDisk(listed());
    expect(listed()).toEqual(read);
  });
});
