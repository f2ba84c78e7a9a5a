/** The projects of `vitest.config.ts` that `npm test` runs. */
export const QUICK: readonly string[] = ['units', 'isolated', 'seeds', 'main-job'];

/** `npm run test:all` runs these one after the other, */
export const WITH_SERVERS: readonly string[] = ['servers', 'faults'];

/** and this one while they leave a core idle. */
export const SIMULATOR = 'simulator';

/** Each of those three has a twin for its files of `LONG_FILES`. */
export const longOf = (project: string): string => `long-${project}`;

/** The files that do not all fit into CI's 45 minutes. `npm run test:long` runs them, and CI a share. */
export const LONG_FILES: readonly string[] = [
  'compat-tests/sim/large-values/distant-reads',
  'compat-tests/sim/large-values/kept-strings',
  'compat-tests/sim/large-values/kinds',
  'compat-tests/sim/linearizability/serial',
  'compat-tests/sim/scenarios/disk/disk-service',
  'compat-tests/sim/scenarios/healing/forgetting',
  'compat-tests/sim/scenarios/healing/huge-collections',
  'compat-tests/sim/scenarios/healing/repair',
  'compat-tests/sim/scenarios/healing/tombstones',
  'compat-tests/sim/scenarios/membership/suspicion',
  'compat-tests/sim/scenarios/requests/lagging',
  'compat-tests/sim/scenarios/requests/overload',
  'compat-tests/sim/scenarios/requests/sharded-steps',
  'compat-tests/sim/scenarios/requests/walks',
  'compat-tests/sim/scenarios/ring/busy-changes',
  'compat-tests/sim/scenarios/ring/handovers',
  'compat-tests/sim/scenarios/ring/joining',
  'compat-tests/sim/scenarios/ring/left-behind',
  'compat-tests/sim/scenarios/ring/moving',
  'compat-tests/sim/scenarios/ring/replicas',
  'compat-tests/sim/scenarios/ring/ring-changes',
  'compat-tests/sim/scenarios/values/contexts',
  'compat-tests/sim/scenarios/values/counters',
  'compat-tests/sim/scenarios/values/large-rounds',
  'compat-tests/sim/scenarios/values/large-sets',
  'compat-tests/sim/scenarios/values/long-proposals',
  'compat-tests/acl-sequences',
  'compat-tests/collection-examples',
  'compat-tests/damaged-disk',
  'compat-tests/damaged-walks',
  'compat-tests/every-option',
  'compat-tests/examples',
  'compat-tests/export-whole',
  'compat-tests/faults/backup-bank',
  'compat-tests/faults/changed-cluster',
  'compat-tests/faults/cluster-change',
  'compat-tests/faults/cluster-clients',
  'compat-tests/faults/grown-upgrade',
  'compat-tests/faults/handover',
  'compat-tests/faults/hints',
  'compat-tests/faults/hot-keys',
  'compat-tests/faults/long-replies',
  'compat-tests/faults/operating',
  'compat-tests/faults/overload',
  'compat-tests/faults/rack-death',
  'compat-tests/faults/register-figures',
  'compat-tests/faults/repair',
  'compat-tests/faults/replicas',
  'compat-tests/faults/sizes',
  'compat-tests/first-load',
  'compat-tests/follow-commands',
  'compat-tests/follow-faults',
  'compat-tests/follow-replicated',
  'compat-tests/large-imports',
  'compat-tests/large-requests',
  'compat-tests/long-stores',
  'compat-tests/many-keys',
  'compat-tests/memory-limit',
  'compat-tests/monitoring',
  'compat-tests/ordinary-sources',
  'compat-tests/random-scripts',
  'compat-tests/refilling-reads',
  'compat-tests/refusals',
  'compat-tests/round-trips',
  'compat-tests/saved-files-fuzz',
  'compat-tests/script-callers',
  'compat-tests/seeds',
  'compat-tests/serial-sizes',
  'compat-tests/start-failures',
  'compat-tests/survivor',
  'compat-tests/swapped-databases',
  'compat-tests/too-long',
  'compat-tests/tracking-cluster',
].map((name) => `${name}.test.ts`);

export const SHARES = 16;

/** The long files of one share, from 0 to `SHARES` - 1. */
export const shareOfLong = (share: number): string[] => LONG_FILES.filter((_, i) => i % SHARES === share);
