// @module-tag redis
// What the recorded replies leave out: links that must stay dead, the settings, and the manual's example.
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { runExample } from '../harness/manual/example.js';
import { RingCluster } from '../harness/servers.js';

let ring: RingCluster;
beforeAll(async () => {
  ring = await RingCluster.start(1);
});
beforeEach(() => ring.nodes[0].command('FLUSHALL'));
afterAll(() => ring.stop());

/** Each line is a command. Behind `=>` stands its reply with spaces for line breaks; else it must succeed. */
async function talk(dialogue: string): Promise<void> {
  for (const line of dialogue.trim().split(/\n\s*/)) {
    const [command, due] = line.split(' => ');
    const words = command.split(' ').map((word) => (word === "''" ? '' : word));
    const reply = (await ring.nodes[0].command(...words)).replaceAll('\r\n', ' ').trim();
    if (due === undefined) expect(reply, command).not.toMatch(/^-/);
    else expect(reply, command).toBe(due);
  }
}

const RULE = `TS.CREATE s
  TS.CREATE d
  TS.CREATERULE s d AGGREGATION sum 10
  TS.ADD s 1 5`;

it("a copy that takes its original's name has no rule", () =>
  talk(`${RULE}
    COPY s copy
    RENAME copy s
    TS.ADD s 11 1
    TS.RANGE d - + LATEST => *0`));

it("a dead rule stays dead when its source takes the name of the destination's next source", () =>
  talk(`${RULE}
    DEL d
    TS.CREATE d
    TS.CREATE other
    TS.CREATERULE other d AGGREGATION max 10
    RENAME s other
    TS.ADD other 11 1
    TS.RANGE d - + LATEST => *0`));

it('a destination that replaces another one of its source keeps only its own rule', () =>
  talk(`${RULE}
    TS.CREATE counts
    TS.CREATERULE s counts AGGREGATION count 100
    RENAME counts d
    TS.MADD s 11 7 s 101 7
    TS.RANGE d - + => *1 *2 :0 +1`));

it('one end of a rule that replaces the other is a plain series', () =>
  talk(`${RULE}
    RENAME s d
    TS.ADD d 11 1
    TS.RANGE d - + LATEST => *2 *2 :1 +5 *2 :11 +1
    TS.CREATE s
    TS.CREATERULE s d AGGREGATION sum 10 => +OK
    RENAME d s
    TS.CREATE d
    TS.CREATERULE s d AGGREGATION sum 10 => +OK`));

it('a rule stays in its database, and keeps the expiries of its keys', () =>
  talk(`${RULE}
    PEXPIREAT d 4000000000000
    TS.ADD s 11 1
    RENAME s t
    PEXPIRETIME d => :4000000000000
    MOVE d 1
    TS.ADD t 21 1
    EXISTS d => :0`));

it('a key may have the name of an option, and options may follow the labels', () =>
  talk(`TS.CREATE count LABELS a b DUPLICATE_POLICY last IGNORE 5 1
    TS.MADD count 1 1 count 2 2 => *2 :1 :1
    TS.RANGE count - + => *1 *2 :1 +1`));

it('a label may have the name of an option', () =>
  talk(`TS.ADD s 1 1 LABELS retention 30 on_duplicate x count 7
    TS.INCRBY s 1 LABELS timestamp x
    TS.ADD s 1 2 LABELS retention 30 on_duplicate x ON_DUPLICATE max => :1
    TS.MRANGE 0 9 FILTER retention=30 GROUPBY count REDUCE sum => *1 *3 $7 count=7 *0 *1 *2 :1 +2`));

it('a group reduces a time with nothing but NaNs to NaN, unless it counts', () =>
  talk(`TS.ADD a 1 nan LABELS k v
    TS.ADD b 1 nan LABELS k v
    TS.MRANGE - + FILTER k=v GROUPBY k REDUCE sum => *1 *3 $3 k=v *0 *1 *2 :1 +NaN
    TS.MRANGE - + FILTER k=v GROUPBY k REDUCE count => *1 *3 $3 k=v *0 *1 *2 :1 +0
    TS.MRANGE - + FILTER k=v GROUPBY k REDUCE countnan => *1 *3 $3 k=v *0 *1 *2 :1 +2`));

it('the settings refuse what Redis refuses, and a default rule leaves a taken key alone', () => {
  const failed = (name: string): string =>
    `-ERR CONFIG SET failed (possibly related to argument '${name}') -`;
  return talk(`
    CONFIG SET ts-compaction-policy avg:0:1h => ${failed('ts-compaction-policy')} Invalid compaction policy: avg:0:1h
    CONFIG SET ts-compaction-policy avg:1h => ${failed('ts-compaction-policy')} Invalid compaction policy: avg:1h
    CONFIG SET ts-duplicate-policy any => ${failed('ts-duplicate-policy')} Invalid duplicate policy: any
    CONFIG SET ts-compaction-policy MAX:60s:0;sum:10m:48h
    CONFIG GET ts-compaction-policy => *2 $20 ts-compaction-policy $20 max:1M:0d;sum:10m:2d
    SET s_MAX_60000 mine
    TS.INCRBY s 2 TIMESTAMP 1
    TS.INCRBY s 2 TIMESTAMP 60000
    CONFIG SET ts-compaction-policy ''
    GET s_MAX_60000 => $4 mine
    TS.RANGE s_SUM_10 - + => *1 *2 :0 +2`);
});

it("the example of the manual's page prints what its comments say", async () => {
  const [printed, promised] = await runExample('docs/time-series.md', ring.nodes[0].port);
  expect(printed).toBe(promised);
});
