import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../harness/long.js';
import { dueMutants } from '../../suites/due-mutants.js';
import { clockMutants } from '../clocks/mutants.js';
import { longScriptMutants } from '../commands/long-script-mutants.js';
import { growthMutants } from '../growth/mutants.js';
import { valueMutants } from '../large-values/mutants.js';
import { moveMutants } from '../moves/mutants.js';
import { queryMutants } from '../queries/mutants.js';
import { leaseMutants } from '../read-lease/mutants.js';
import { roundMutants } from '../rounds/mutants.js';
import { searchMutants } from '../search/mutants.js';
import { shardMutants } from '../shards/mutants.js';
import { shortReadMutants } from '../short-reads/mutants.js';
import { tableCopyMutants } from '../table-copy/mutants.js';
import { MUTANTS } from './all.js';
import { commandMutants } from './command-mutants.js';
import { type Catch, hunt, SHORT_RUN_SECONDS } from './hunt.js';
import { logMutants } from './log-mutants.js';
import { replicasMutants } from './replicas-mutants.js';
import { serviceMutants } from './service-mutants.js';
import { unshardedMutants } from './unsharded-mutants.js';
import { userMutants } from './user-mutants.js';

const FOUND = { seed: expect.any(Number), without: '' };
/** These take many seeds to find. */
const SLOW = [
  'read of one',
  'fallback in strict mode',
  'hint dropped early',
  'fallback with a vote',
  'value in flight left alone',
  'ring goes on by itself',
  'removal without context',
  'base in the place of ours',
  'group set back by a merge',
  'delivery without a trace',
];

/** Seeds that are known to show a mutant. An outdated one only costs time. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'fork frees too much': 3,
  'live page freed': 2,
  'reached as it was': 4,
  'growth: promises dropped': 2,
  'copy: not resumed': 2,
  'raw rows: flush marks ignored': 2,
  'sealed in name only': 2,
  'scores left behind': 2,
  'handover without waiting': 2,
  'unsharded: a quorum read for each key': 5,
};

const catches = new Map<string, Catch>();

function huntOnce(name: string): Catch {
  if (!catches.has(name)) catches.set(name, hunt(name, 30, SHORT_RUN_SECONDS, FIRST_SEEDS[name]));
  return catches.get(name)!;
}

describe('a deliberate mistake in the protocol is found (all of them: npm run simulate -- --mutants)', () => {
  it('the list of mutants is long enough', () => {
    expect(MUTANTS.size).toBeGreaterThanOrEqual(60);
  });

  it.each([...MUTANTS])('the mutant %s can be applied and undone', (_, { make }) => {
    make()();
  });

  const hunted = [
    'newest wins',
    'expired too early',
    'promises forgotten at restart',
    'sealed in name only',
    'positions that meet',
    'traces of a first try',
    'reached as it was',
    'handover without waiting',
    'lead taken back',
    'lead without followers',
    'lead while behind',
    'lead across a broken link',
    'claim of a dead leader',
    'log cut too early',
    'log not replayed',
    'dots used again',
    'put away early',
    'slot without chain key',
    'twice is yes',
    'reads of the leader alone',
    'looked at and not touched',
    'live page freed',
    'scores left behind',
    'fork frees too much',
    'fallback under an old name',
    'amnesia',
    'pages freed at once',
    'proposals forgotten at restart',
    'minority accept',
    'ballots of nobody',
    'refusals not heard',
    'records of an earlier tenure',
    'votes without memory',
    'replicas of both sides counted alike',
    'ring votes forgotten',
    'one old replica asked',
    ...(IS_LONG ? SLOW : []),
    ...serviceMutants.map(({ name }) => name),
    ...[
      ...clockMutants,
      ...commandMutants,
      ...unshardedMutants,
      ...leaseMutants,
      ...shortReadMutants,
      ...tableCopyMutants,
      ...growthMutants,
      ...shardMutants,
      ...moveMutants,
      ...roundMutants,
      ...longScriptMutants,
      ...replicasMutants,
      ...queryMutants,
      ...searchMutants,
      ...userMutants,
      ...valueMutants,
    ].map(({ name }) => name),
    ...logMutants.filter(({ scenario }) => scenario !== undefined).map(({ name }) => name),
  ];

  it.each(dueMutants(hunted))('%s', (name) => {
    expect(huntOnce(name)).toMatchObject(FOUND);
  });

  it.each([
    ['twice is yes', 'a vote is synced before it is sent'],
    ['put away early', 'a chosen proposal is kept until its data rows are logged'],
    ['unsharded: no head key', 'every proposal writes the chain key'],
    ['unsharded: reply log not consulted', 'a step is applied once'],
    ['unsharded: tenure not confirmed', 'a majority confirms the tenure for a read'],
    ['refused frame left', 'a refused batch leaves nothing in the log'],
    ['frames behind a gap', 'a replay of the log skips no frame'],
  ])('"%s" breaks the assertion that %s', (name, assertion) => {
    expect(huntOnce(name)).toMatchObject({ assertion });
  });

  it.runIf(IS_LONG)('new replicas not written to, which takes longer runs', () => {
    expect(hunt('new replicas not written to', 5)).toMatchObject(FOUND);
  });
});
