import { defineConfig } from 'vitest/config';
import { V8_FLAGS } from './compat-tests/sim/cli/pool.js';
import { compiledModules, IN_DIST } from './compat-tests/suites/compiled.js';
import {
  LONG_FILES,
  longOf,
  shareOfLong,
  TEST_FILES,
  WITH_LONG_TESTS,
} from './compat-tests/suites/projects.js';
import { missingRedis } from './compat-tests/suites/redis.js';

/** The simulator's part of `npm test`. */
const SEEDS = ['compat-tests/sim/simulation.test.ts'];

/**
 * The real servers' part of `npm test`: Redis's replies, compare-and-swap, siblings, counters and locks, with
 * nodes killed and cut off.
 */
const MAIN_JOB = ['cases', 'cas', 'siblings', 'counters', 'script-locks'].map(
  (name) => `compat-tests/${name}.test.ts`,
);

/**
 * Signs that a unit test patches or measures its process, or opens sockets, files or threads. It then gets a
 * process of its own.
 */
const NEEDS_A_PROCESS =
  /\bvi\.|\bprocess\.|\bperformance\.|\.prototype\b|setSlotPrefixes|RedisOracle|'node:(child_process|fs|net|tls|v8|worker_threads)/;

const unitTests = TEST_FILES.filter(({ path }) =>
  /^(server|storage|cluster|bench|compat-tests\/tidy)\//.test(path),
);
const ISOLATED = unitTests.filter(({ text }) => NEEDS_A_PROCESS.test(text)).map(({ path }) => path);

/**
 * Vitest makes each use of an import a call of a getter, which V8 cannot optimize. No module of ours changes
 * what it exports. So once one is loaded, its exports become plain values; and since V8 keeps prototypes in
 * its fast form, they serve as one for a moment.
 */
const PLAIN_EXPORTS = `
if (typeof __vite_ssr_exports__ === 'object') {
  for (const [name, value] of Object.entries(__vite_ssr_exports__))
    Object.defineProperty(__vite_ssr_exports__, name, { value, writable: true });
  for (let i = 0, heir = Object.create(__vite_ssr_exports__); i < 1000; i++) heir.nothing;
}`;
const plainExports = {
  name: 'plain exports',
  transform: (code: string, path: string) =>
    path.endsWith('.ts') ? { code: code + PLAIN_EXPORTS, map: null } : null,
};

/** `npm test` and `npm run test:all` follow a build. `npx vitest` takes the sources, and sees each change. */
const IS_BUILT = process.env['IS_BUILT'] === 'yes';
const fromBuild = IS_BUILT ? [compiledModules] : [];

const tags = [
  { name: 'redis', description: 'needs the programs of Redis', skip: missingRedis().length > 0 },
  { name: 'long', description: 'belongs to npm run test:long' },
];
const common = {
  testTimeout: 60_000,
  hookTimeout: 60_000,
  expect: { poll: { timeout: 20_000 } },
  tags,
  tagsFilter: ['!long'],
  server: { deps: { external: [IN_DIST] } },
};
const units = {
  ...common,
  // Most of a single test's run goes into translating what it imports: that is kept, by the files' content.
  experimental: { fsModuleCache: !IS_BUILT },
  setupFiles: ['compat-tests/suites/fixed-seed.ts'],
};
const simulated = {
  ...common,
  // Under `npm run test:all` these tests wait as long as real servers keep the cores busy.
  testTimeout: 1_800_000,
  hookTimeout: 1_800_000,
  isolate: false,
  execArgv: V8_FLAGS,
  setupFiles: ['compat-tests/suites/fixed-seed.ts', 'compat-tests/suites/idle.ts'],
};
const withServers = {
  ...common,
  globalSetup: ['compat-tests/suites/bundle.ts'],
  setupFiles: ['compat-tests/suites/server-node.ts'],
};

/** A run of CI takes only one share of the long tests. */
const SHARE = process.env['LONG_SHARE'];
const LONG = SHARE === undefined ? WITH_LONG_TESTS : shareOfLong(Number(SHARE));

/** The project without its long tests, and its twin with them. */
function split<Project extends { name: string; exclude: string[] }>(
  project: Project,
  folder: RegExp,
): Project[] {
  const include = LONG.filter((path) => folder.test(path));
  return [
    { ...project, exclude: [...project.exclude, ...LONG_FILES] },
    { ...project, name: longOf(project.name), include, exclude: [], tagsFilter: ['long'] },
  ];
}

/**
 * With `isolate: false` files share a process, which saves most of the time that goes into loading and
 * compiling.
 */
const inProcess = [
  {
    ...units,
    name: 'units',
    include: ['{server,cluster,storage,bench,compat-tests/tidy}/**/*.test.ts'],
    exclude: ISOLATED,
    isolate: false,
  },
  { ...units, name: 'isolated', include: ISOLATED },
  { ...simulated, name: 'seeds', include: SEEDS },
  ...split(
    { ...simulated, name: 'simulator', include: ['compat-tests/sim/**/*.test.ts'], exclude: SEEDS },
    /^compat-tests\/sim\//,
  ),
];

/** These wait most of the time, so they can share the machine. */
const PATIENT_FAULTS = ['compat-tests/faults/operating.test.ts'];

/** Real servers that answer questions: two files share the machine. */
const sideBySide = [
  { name: 'main-job', include: MAIN_JOB },
  ...split(
    { name: 'servers', include: ['compat-tests/*.test.ts', ...PATIENT_FAULTS], exclude: MAIN_JOB },
    /^compat-tests\/(?!sim\/|faults\/(?!operating))/,
  ),
];

/**
 * Real servers under load, killed or cut off in the middle: one file at a time, so that they have the
 * machine.
 */
const faults = {
  name: 'faults',
  include: ['compat-tests/faults/*.test.ts'],
  exclude: PATIENT_FAULTS,
  fileParallelism: false,
  maxWorkers: 1,
};

// compat-tests/suites/projects.ts says which npm script runs which project.
export default defineConfig({
  test: {
    maxWorkers: 2,
    globalSetup: ['compat-tests/suites/redis.ts'],
    projects: [
      ...inProcess.map((test) => ({
        plugins: [...fromBuild, plainExports],
        test: { ...test, sequence: { groupOrder: 0 } },
      })),
      ...sideBySide.map((test) => ({
        plugins: fromBuild,
        test: { ...withServers, ...test, sequence: { groupOrder: 1 } },
      })),
      ...split(faults, /^compat-tests\/faults\/(?!operating)/).map((test) => ({
        plugins: fromBuild,
        test: { ...withServers, ...test, sequence: { groupOrder: 2 } },
      })),
    ],
  },
});
