import { defineConfig } from 'vitest/config';
import { V8_FLAGS } from './compat-tests/sim/cli/pool.js';
import { compiledModules, IN_DIST } from './compat-tests/suites/compiled.js';
import { longOf, MAIN_JOB, SEEDS, TEST_FILES } from './compat-tests/suites/projects.js';
import { missingRedis } from './compat-tests/suites/redis.js';
import { scheduled } from './compat-tests/suites/schedule.js';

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

/** The unit tests of these components compute much. Unless they name a deadline, they can wait for a core. */
const COMPUTING = unitTests
  .filter(({ path }) =>
    /^(cluster\/(consensus|healing|rebalance|ring|versions)|storage\/(records|values))\//.test(path),
  )
  .filter(
    ({ path, text }) =>
      !ISOLATED.includes(path) && !/\btimeout: |expect\.poll|node:timers|^ *\}, [\dA-Z_]{4,}\);$/m.test(text),
  )
  .map(({ path }) => path);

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
  fsModuleCache: !IS_BUILT,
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
};

const entries = scheduled();
const filesOf = (name: string): string[] =>
  entries.filter(({ project }) => project === name).map(({ path }) => path);

/** The project without its long tests, and its twin with them. */
function split<Project extends { name: string }>(project: Project): Project[] {
  const twin = longOf(project.name);
  return [
    { ...project, include: filesOf(project.name) },
    { ...project, name: twin, include: filesOf(twin), tagsFilter: ['long'] },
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
    exclude: [...ISOLATED, ...COMPUTING],
    isolate: false,
  },
  { ...units, name: 'isolated', include: ISOLATED },
  { ...units, ...simulated, name: 'computing', include: COMPUTING },
  { ...simulated, name: 'seeds', include: SEEDS },
  ...split({ ...simulated, name: 'simulator' }),
];

/** Real servers that answer questions: two files share the machine. */
const sideBySide = [{ name: 'main-job', include: MAIN_JOB }, ...split({ name: 'servers' })];

/**
 * Real servers under load, killed or cut off in the middle: one file at a time, so that they have the
 * machine.
 */
const faults = { name: 'faults', fileParallelism: false, maxWorkers: 1 };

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
      ...split(faults).map((test) => ({
        plugins: fromBuild,
        test: { ...withServers, ...test, sequence: { groupOrder: 2 } },
      })),
    ],
  },
});
