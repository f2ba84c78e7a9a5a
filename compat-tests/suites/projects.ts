/** The projects of `vitest.config.ts` that `npm test` runs. */
export const QUICK: readonly string[] = ['units', 'isolated', 'seeds', 'main-job'];

/** `npm run test:all` runs these one after the other, */
export const WITH_SERVERS: readonly string[] = ['servers', 'faults'];

/** and this one while they leave a core idle. */
export const SIMULATOR = 'simulator';

/** Each of those three has a twin for its files of `LONG_FILES`. */
export const longOf = (project: string): string => `long-${project}`;

/** The files that do not fit into CI's twenty minutes. `npm run test:long` runs them. */
export const LONG_FILES: readonly string[] = [
  'compat-tests/sim/scenarios/healing/huge-collections',
  'compat-tests/sim/scenarios/healing/repair',
  'compat-tests/sim/scenarios/healing/tombstones',
  'compat-tests/sim/scenarios/membership/suspicion',
  'compat-tests/sim/scenarios/requests/sharded-steps',
  'compat-tests/sim/scenarios/requests/walks',
  'compat-tests/sim/scenarios/ring/handovers',
  'compat-tests/sim/scenarios/ring/joining',
  'compat-tests/sim/scenarios/ring/left-behind',
  'compat-tests/sim/scenarios/ring/moving',
  'compat-tests/sim/scenarios/ring/replicas',
  'compat-tests/sim/scenarios/ring/ring-changes',
  'compat-tests/sim/scenarios/values/large-sets',
  'compat-tests/damaged-disk',
  'compat-tests/examples',
  'compat-tests/export-whole',
  'compat-tests/faults/changed-cluster',
  'compat-tests/faults/cluster-change',
  'compat-tests/faults/cluster-clients',
  'compat-tests/faults/handover',
  'compat-tests/faults/hints',
  'compat-tests/faults/hot-keys',
  'compat-tests/faults/operating',
  'compat-tests/faults/overload',
  'compat-tests/faults/rack-death',
  'compat-tests/faults/register-figures',
  'compat-tests/faults/repair',
  'compat-tests/faults/replicas',
  'compat-tests/faults/serial-faults',
  'compat-tests/faults/serial-lock',
  'compat-tests/faults/sizes',
  'compat-tests/first-load',
  'compat-tests/follow-commands',
  'compat-tests/follow-faults',
  'compat-tests/long-scripts',
  'compat-tests/long-stores',
  'compat-tests/many-keys',
  'compat-tests/memory-limit',
  'compat-tests/monitoring',
  'compat-tests/ordinary-sources',
  'compat-tests/page',
  'compat-tests/refilling-reads',
  'compat-tests/refusals',
  'compat-tests/round-trips',
  'compat-tests/script-callers',
  'compat-tests/start-failures',
  'compat-tests/survivor',
  'compat-tests/tracking-cluster',
].map((name) => `${name}.test.ts`);
