// A writer of time series with compaction rules, and its judge. The simulator and real processes share it.

type Command = readonly string[];
/** A parsed RESP2 reply. A lost connection appears as an `Error` too. */
export type Reply = string | number | null | Error | readonly Reply[];
type Pair = readonly [time: number, value: number];

interface Sample {
  readonly value: number;
  fate: 'there' | 'gone' | 'unknown';
  /** The writer's count of answers when the fate became certain. */
  settledAt: number;
  /** The time of the first sample of the same step, with which this one stands or falls. */
  step: number;
}

/** Some commands for one connection, and the function that takes their replies. */
export interface Writing {
  readonly commands: readonly Command[];
  answered(replies: readonly Reply[]): void;
}

const SOURCES = ['{north}', '{south}'];
/** With these durations nearly each write closes a bucket, and concurrent ones come late. */
const RULES = [
  { name: 'sum', duration: 10, of: (values: number[]) => values.reduce((sum, one) => sum + one) },
  { name: 'count', duration: 35, of: (values: number[]) => values.length },
  { name: 'max', duration: 500, of: (values: number[]) => Math.max(...values) },
];
const ADD_ALL = "for i = 1, #ARGV, 2 do redis.call('TS.ADD', KEYS[1], ARGV[i], ARGV[i + 1]) end return 1";
const LONGEST_MADD = 60;
/** A deletion takes a sample at least this far behind the newest. */
const DELETED_BEHIND = 100;

/**
 * Gives each sample a time of its own. The sources add up samples of the same time, so a sample that was
 * applied twice has a wrong value.
 */
export class RuleWriter {
  readonly sources = SOURCES;
  acknowledged = 0;
  /** Counts the answered writings. It is the clock by which `goBackTo` tells early from late. */
  answers = 0;
  private readonly samples = SOURCES.map(() => new Map<number, Sample>());

  /** `below` draws a whole number below its argument. */
  constructor(private readonly below: (end: number) => number) {}

  get setup(): Command[] {
    return SOURCES.flatMap((source) => [
      ['TS.CREATE', source, 'DUPLICATE_POLICY', 'SUM'],
      ...RULES.flatMap(({ name, duration }) => [
        ['TS.CREATE', source + name],
        ['TS.CREATERULE', source, source + name, 'AGGREGATION', name, `${duration}`],
      ]),
    ]);
  }

  next(): Writing {
    const at = this.below(SOURCES.length);
    const [source, samples] = [SOURCES[at], this.samples[at]];
    const steps: Sample[][] = [];
    const step = (count: number): string[][] => {
      const first = samples.size;
      steps.push([]);
      return Array.from({ length: count }, (_, i) => {
        const sample: Sample = { value: 1 + this.below(1e9), fate: 'unknown', settledAt: 0, step: first };
        samples.set(first + i, sample);
        steps.at(-1)!.push(sample);
        return [`${first + i}`, `${sample.value}`];
      });
    };
    const adds = (pairs: string[][]): Command[] => pairs.map((pair) => ['TS.ADD', source, ...pair]);
    const old = this.below(Math.max(1, samples.size - DELETED_BEHIND));
    const way = this.below(6);
    if (way === 0 && samples.get(old)?.fate === 'there') return this.deletion(source, old, samples.get(old)!);
    let commands: Command[];
    if (way === 1) commands = [['MULTI'], ...adds(step(12)), ['EXEC']];
    else if (way === 2) commands = [['EVAL', ADD_ALL, '1', source, ...step(12).flat()]];
    else if (way === 3) commands = Array.from({ length: 12 }, () => adds(step(1))).flat();
    else commands = [['TS.MADD', ...step(1 + this.below(LONGEST_MADD)).flatMap((pair) => [source, ...pair])]];
    return {
      commands,
      answered: (replies) => {
        for (const [i, reply] of replies.slice(-steps.length).entries())
          this.settle(steps[i], reply, 'there');
      },
    };
  }

  private deletion(source: string, time: number, sample: Sample): Writing {
    Object.assign(sample, { fate: 'unknown', step: -1 - time });
    return {
      commands: [['TS.DEL', source, `${time}`, `${time}`]],
      answered: ([reply]) => this.settle([sample], reply, 'gone'),
    };
  }

  private settle(samples: readonly Sample[], reply: Reply, fate: 'there' | 'gone'): void {
    const error = [reply].flat(2).find((one) => one instanceof Error);
    if (error === undefined) this.acknowledged += samples.length;
    else if (!/not applied/.test(error.message)) return;
    const opposite = fate === 'there' ? 'gone' : 'there';
    const settledAt = ++this.answers;
    for (const sample of samples) Object.assign(sample, { fate: error ? opposite : fate, settledAt });
  }

  /** Returns the writer for a restored backup, which began when `answers` had this value. */
  goBackTo(answers: number): RuleWriter {
    const writer = new RuleWriter(this.below);
    for (const [at, samples] of this.samples.entries())
      for (const [time, sample] of samples)
        writer.samples[at].set(time, { ...sample, ...(sample.settledAt > answers && { fate: 'unknown' }) });
    return writer;
  }

  /** The commands whose replies `faultsIn` takes. No write may be under way. */
  get reads(): Command[] {
    return SOURCES.flatMap((source) => [
      ['TS.RANGE', source, '-', '+'],
      ...RULES.map(({ name }) => ['TS.RANGE', source + name, '-', '+', 'LATEST']),
    ]);
  }

  faultsIn(replies: readonly Reply[]): string[] {
    const failed = replies.find((reply) => !Array.isArray(reply));
    if (failed !== undefined) return [`a series cannot be read: ${failed}`];
    const all = replies.map((reply) => (reply as string[][]).map((row): Pair => [+row[0], +row[1]]));
    return SOURCES.flatMap((source, at) => {
      const [raw, ...results] = all.slice(at * (1 + RULES.length));
      const wrongRules = RULES.flatMap((rule, i) => {
        const [due, found] = [bucketsOf(raw, rule), results[i]].map((pairs) => pairs.map(String));
        const first = [...due, ''].findIndex((one, row) => one !== (found[row] ?? ''));
        return first < 0 ? [] : `${source}${rule.name} has ${found[first]} instead of ${due[first]}`;
      });
      return [...faultsOfSource(source, raw, this.samples[at]), ...wrongRules];
    });
  }
}

function* faultsOfSource(
  source: string,
  raw: readonly Pair[],
  samples: Map<number, Sample>,
): Iterable<string> {
  const found = new Map(raw);
  if (found.size !== raw.length) yield `${source} has a time twice`;
  for (const [time, value] of raw)
    if (samples.get(time)?.value !== value)
      yield `${source} has ${value} at ${time}, instead of ${samples.get(time)?.value}`;
  const isStepThere = new Map<number, boolean>();
  for (const [time, { fate, step }] of samples) {
    const isThere = found.has(time);
    if (fate === (isThere ? 'gone' : 'there')) yield `${source} ${isThere ? 'has' : 'lacks'} ${time}`;
    if (isStepThere.get(step) === !isThere) yield `${source} has a part of the step at ${step}`;
    isStepThere.set(step, isThere);
  }
}

function bucketsOf(raw: readonly Pair[], { duration, of }: (typeof RULES)[number]): Pair[] {
  const buckets = new Map<number, number[]>();
  for (const [time, value] of raw) {
    const start = time - (time % duration);
    buckets.set(start, [...(buckets.get(start) ?? []), value]);
  }
  return Array.from(buckets, ([start, values]) => [start, of(values)]);
}
