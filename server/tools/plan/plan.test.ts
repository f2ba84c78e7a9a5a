import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { PLANNER_MEASURED_COSTS } from './measured.js';
import { type CapacityPlan, MAX_PLANNED_UTILIZATION, RESOURCE_KINDS, requestCpuMicros } from './plan.js';
import { parseBitRate, parseCountQuantity, parsePercentage, parseSizeQuantity } from './quantity.js';
import { type PlannerAnswers, planFromAnswers } from './request.js';

describe('quantities are read as people type them', () => {
  it.each([
    [parseSizeQuantity, '10TB', 10 * 1024 ** 4],
    [parseSizeQuantity, '1 KB', 1024],
    [parseSizeQuantity, '1.5 GiB', 1.5 * 1024 ** 3],
    [parseSizeQuantity, '100', 100],
    [parseSizeQuantity, '512m', 512 * 1024 ** 2],
    [parseCountQuantity, '100k', 100_000],
    [parseCountQuantity, '1M', 1_000_000],
    [parseCountQuantity, '1,000,000', 1_000_000],
    [parseCountQuantity, '2 billion', 2e9],
    [parseCountQuantity, '20k/s', 20_000],
    [parseSizeQuantity, '1,5TB', 1.5 * 1024 ** 4],
    [parseSizeQuantity, '0,125 KB', 128],
    [parseSizeQuantity, '1.125 KB', 1152],
    [parseSizeQuantity, '1.234,5 KB', 1234.5 * 1024],
    [parseSizeQuantity, '1,234.5 KB', 1234.5 * 1024],
    [parseSizeQuantity, '200 bytes', 200],
    [parseCountQuantity, '1,500', 1500],
    [parseCountQuantity, '1.000.000', 1_000_000],
    [parseCountQuantity, '1\u202f000', 1000],
    [parseCountQuantity, '2,5 million', 2_500_000],
    [parsePercentage, '2,5 %', 0.025],
    [parseBitRate, '2,5 Gbps', 2.5e9 / 8],
    [parsePercentage, '5%', 0.05],
    [parsePercentage, '5', 0.05],
    [parseBitRate, '10Gbit', 1.25e9],
    [parseBitRate, '100 Mbit/s', 12.5e6],
  ] as const)('%o %s: %d', (read, text, value) => {
    expect(read(text)).toBeCloseTo(value, 6);
  });

  it.each(['', 'ten', '10XB', '-1', '1e99', 'NaN', '10 GB GB', '%', '1 5TB', '1,2,3', '1,000,5'])(
    '%j is no size',
    (text) => {
      expect(parseSizeQuantity(text)).toBeUndefined();
    },
  );

  it.each([
    [parseSizeQuantity, '1,500TB', ['1.5TB', '1500TB']],
    [parseSizeQuantity, '1.500 GB', ['1.5GB', '1500GB']],
    [parseCountQuantity, '10.000', ['10', '10000']],
  ] as const)('%o %s has two meanings', (read, text, either) => {
    expect(read(text)).toEqual({ either });
  });
});

describe('the plan', () => {
  function plan(answers: PlannerAnswers): CapacityPlan {
    const result = planFromAnswers(answers);
    expect(result.problems).toEqual([]);
    return result.plan!;
  }
  const isWithin = (loads: CapacityPlan['loads']): boolean =>
    RESOURCE_KINDS.every((one) => loads[one] <= MAX_PLANNED_UTILIZATION[one]);

  it.each([
    [{ reads: '5M', 'value-size': '100' }, 'processor'],
    [{ data: '100TB', hot: '0%' }, 'disk'],
    [{ data: '10TB', hot: '50%', disk: '100TB' }, 'memory'],
    [{ 'value-size': '1MB', reads: '20k', network: '1Gbit', disk: '100TB', memory: '1TB' }, 'network'],
  ])('%j: the %s decides, and one machine less would not do', (answers, boundBy) => {
    const { oneDown, oneLess, ...found } = plan(answers);
    expect(found.boundBy).toBe(boundBy);
    expect([isWithin(oneDown), isWithin(oneLess!)]).toEqual([true, false]);
  });

  it('has a machine for each copy, however little there is to do', () => {
    expect(plan({ data: '1MB', replicas: '5' })).toMatchObject({
      machines: 5,
      boundBy: 'copies',
      oneLess: null,
    });
  });

  it('foresees growth', () => {
    const [now, later] = ['0%', '20%'].map((growth) => plan({ data: '10TB', hot: '0%', growth }).machines);
    expect(later / now).toBeCloseTo(1.2 ** 12, 0);
  });

  it('has shards only if an unsharded cluster would be overloaded', () => {
    expect(plan({})).toMatchObject({ sharded: false, machines: 3, nodesEach: 1 });
    expect(plan({ data: '2TB' })).toMatchObject({ sharded: true });
    expect(plan({ writes: '50k' })).toMatchObject({ sharded: true, machines: 3 });
  });

  it('takes any two of the total size, the number of keys and the size of a value', () => {
    const sizes = { data: '1000MB', keys: '1048576', 'value-size': '970' };
    for (const name of ['data', 'keys', 'value-size'])
      expect(plan({ ...sizes, [name]: undefined })).toEqual(plan(sizes));
  });

  it.each([
    [{ data: 'much' }, 'data', /^Enter a size/],
    [{ reads: '5 constructor' }, 'reads', /^Enter a number/],
    [{ replicas: '2.5' }, 'replicas', /^Enter a whole number/],
    [{ replicas: '16' }, 'replicas', /at most 15/],
    [{ hot: '200%' }, 'hot', /at most 100%/],
    [{ memory: '100MB' }, 'memory', /at least 563 MB/],
    [{ 'value-size': '1GB' }, 'value-size', /at most 512 MB/],
    [{ 'value-size': '500MB', memory: '1GB' }, 'memory', /at least 1.4 GB of memory/],
    [{ data: '100' }, 'data', /less than one key/],
    [{ data: '1GB', keys: '1B' }, 'keys', /more than the total size/],
    [{ data: '1TB', keys: '10' }, 'keys', /a value would have 102.4 GB/],
    [{ data: '1TB', keys: '1M', 'value-size': '1KB' }, 'keys', /take 1005.2 MB, not 1.0 TB/],
    [{ keys: '1', writes: '100k' }, 'writes', /shards cannot divide a key/],
    [{ data: '10PB' }, 'data', /more than 1,000 nodes/],
    [{ growth: '1000%', months: '120' }, 'growth', /more than 1,000 nodes/],
  ])('%j is refused', (answers, cause, why) => {
    const { plan: none, problems } = planFromAnswers(answers);
    expect(none).toBeUndefined();
    expect(problems).toEqual([{ causes: expect.arrayContaining([cause]), text: expect.stringMatching(why) }]);
  });

  const { readUs, writeUs, writeUsPerKb } = PLANNER_MEASURED_COSTS;
  const [six, twelve] = [6, 12].map((nodes) => requestCpuMicros({ valueBytes: 100, replicas: 3 }, nodes));

  // These figures are those of `bench/RESULTS.md` for commit bc48d73b.
  it.each([
    ['GET', readUs, 7.7],
    ['SET', writeUs, 59],
    ['a further KB of SET', writeUsPerKb, (4643 - 59) / 100],
    ['GET on six nodes', six.read, 27],
    ['SET on six nodes', six.write, 139],
    ['SET on twelve nodes', twelve.write, 239],
  ])('assumes for %s what a fast processor took, within a quarter', (_, assumed, measured) => {
    expect(Math.abs(assumed / measured - 1)).toBeLessThan(0.25);
  });

  it('is as far from bench/RESULTS.md as the manual allows: at most seven times too low', () => {
    const results = readFileSync(new URL('../../../bench/RESULTS.md', import.meta.url), 'utf8');
    /** The processor time in a row of a section that the benchmark `work` has saved. */
    const micros = (section: string, load: string): number => {
      const lines = results.slice(results.indexOf(`<!-- ${section} -->`)).split('\n');
      const row = lines.find((line) => line.startsWith(`| ${load} |`))!;
      return Number(row.split('|').at(-2)!.replaceAll(',', ''));
    };
    for (const [assumed, measured] of [
      [readUs, micros('work', 'GET')],
      [writeUs, micros('work', 'SET')],
      [writeUsPerKb, (micros('work', 'SET of 100 KB') - micros('work', 'SET')) / 100],
      [six.read, micros('shards', 'GET')],
      [six.write, micros('shards', 'SET')],
    ]) {
      expect(measured / assumed, `${measured} against ${assumed}`).toBeGreaterThan(0.8);
      expect(measured / assumed, `${measured} against ${assumed}`).toBeLessThan(7);
    }
  });
});

it('an unsharded plan has one machine for each copy, or names what is too small', () => {
  expect(planFromAnswers({ reads: '2k', writes: '500' }, true)).toMatchObject({
    plan: { machines: 3, nodesEach: 1 },
  });
  expect(planFromAnswers({ reads: '100k', cores: '64' }, true).problems[0].text).toMatch(
    /overloaded \(processor \d+ %, at most 70 %\)/,
  );
  expect(
    planFromAnswers({ reads: '1k', writes: '100', data: '2TB', hot: '0%' }, true).problems[0].text,
  ).toMatch(/overloaded \(disk \d+ %, at most 67 %\)/);
});

it('with short values, keys bound the replacement of a sharded machine, and bytes that of an unsharded one', () => {
  const answers = { keys: '300M', 'value-size': '10', reads: '0', writes: '0' };
  expect(planFromAnswers(answers, true)).toMatchObject({
    plan: { repair: { refillSeconds: expect.closeTo(3e10 / PLANNER_MEASURED_COSTS.tableBytesPerSecond) } },
  });
  // One core is too little for these reads, and each of three machines with shards holds all keys.
  expect(planFromAnswers({ ...answers, reads: '120k' })).toMatchObject({
    plan: { repair: { refillSeconds: expect.closeTo(3e8 / PLANNER_MEASURED_COSTS.fillKeysPerSecond) } },
  });
});
