import { type Machine, type Plan, planFor, type Work } from './plan.js';
import { countOf, rateOf, shareOf, sizeOf } from './quantity.js';

/** One input of the capacity planner, used both on the command line and on the web page. */
export interface Question {
  readonly name: string;
  readonly title: string;
  readonly byDefault: string;
  /** Parses an answer. Returns undefined if the text is not valid. */
  readonly read: (text: string) => number | undefined;
  /** A valid answer, shown in the error message for an invalid one. */
  readonly example: string;
  readonly least: number;
}

const row = (
  name: string,
  title: string,
  byDefault: string,
  read: Question['read'],
  example: string,
  least = 0,
): Question => ({ name, title, byDefault, read, example, least });

export const QUESTIONS = [
  row('data', 'total size of all keys and values', '100GB', sizeOf, '10TB', 1),
  row('key-size', 'average size of a key', '30', sizeOf, '30'),
  row('value-size', 'average size of a value', '1KB', sizeOf, '1 KB'),
  row('reads', 'reads a second', '10k', countOf, '100k'),
  row('writes', 'writes a second', '2k', countOf, '20k'),
  row('replicas', 'copies of each key (N)', '3', countOf, '3', 1),
  row('growth', 'growth of data and requests a month', '0%', shareOf, '5%'),
  row('months', 'months to plan for', '12', countOf, '12'),
  row('hot', 'part of the data that nearly all requests ask for', '5%', shareOf, '10%'),
  row('cores', 'cores of a machine', '8', countOf, '16', 1),
  row('memory', 'memory of a machine', '32GB', sizeOf, '64GB', 1),
  row('disk', 'disk size of a machine', '1TB', sizeOf, '4TB', 1),
  row('network', 'network speed of a machine', '10Gbit', rateOf, '10Gbit', 1),
] as const;

/** The number of keys may be given in place of the size of all data. */
export const KEYS = row('keys', 'how many keys there are, in place of --data', '', countOf, '1M', 1);

export type Answers = Readonly<Record<string, string | undefined>>;

/**
 * Parses the answers, and returns the workload, the machine and the plan. Returns an error message if an
 * answer is invalid or no plan exists.
 */
export function planned(
  answers: Answers,
  unsharded = false,
): { work: Work; machine: Machine; plan: Plan } | string {
  const values: Record<string, number> = {};
  for (const question of [...QUESTIONS, KEYS]) {
    const text = answers[question.name] ?? question.byDefault;
    if (question === KEYS && text === '') continue;
    const value = question.read(text);
    if (value === undefined || value < question.least)
      return `${question.name}: '${text}' is not valid; an example is ${question.example}`;
    values[question.name] = value;
  }
  const whole = ['replicas', 'months', 'cores'].find((name) => !Number.isInteger(values[name]));
  if (whole !== undefined) return `${whole}: it has to be a whole number`;
  const [keyBytes, valueBytes] = [values['key-size'], values['value-size']];
  const work = {
    keys: values['keys'] ?? values['data'] / Math.max(1, keyBytes + valueBytes),
    ...{ keyBytes, valueBytes, reads: values['reads'], writes: values['writes'] },
    ...{
      replicas: values['replicas'],
      growth: values['growth'],
      months: values['months'],
      hot: values['hot'],
    },
    ...(unsharded && { unsharded }),
  };
  if (work.hot > 1) return 'hot: it is a share of the data, so it can be at most 100%';
  if (work.months > 120) return 'months: it can be at most 120';
  const { cores, memory, disk, network } = values as unknown as Machine;
  const machine = { cores, memory, disk, network };
  const plan = planFor(work, machine);
  return typeof plan === 'string' ? plan : { work, machine, plan };
}

/** A planner input that the user did not give, with the default that is used instead. */
export type Assumption = Pick<Question, 'name' | 'title' | 'byDefault'>;

export function assumptions(answers: Answers): readonly Assumption[] {
  const isAnswered = (name: string): boolean =>
    answers[name] !== undefined || (name === 'data' && Boolean(answers[KEYS.name]));
  return QUESTIONS.filter(({ name }) => !isAnswered(name));
}
