import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { longOf, WITH_LONG_TESTS } from './projects.js';

/** The tests that CI may skip, by reason. A pattern matches `file > suite > test`. */
const LISTED: Readonly<Record<string, readonly RegExp[]>> = {
  'the test is about another layout of its suite': [
    /\/blocking\.test.*(one node|sharded|Dynamo).* > find the job that a transaction through another node/,
    /\/large-requests\.test.* > (refuse an MGET that the leader|count only the new|let a long script keep)/,
    /\/long-scripts\.test.*(sharded|Dynamo) nodes > (many changes are those|may be part of a transaction)/,
    /\/long-scripts\.test.*one node > the keys of one command are read together/,
    /\/magnified-replies\.test.*(three nodes|shards) > counts (those replies over all|the series that a)/,
    /\/sort\.test.* > (stores what it has sorted by any|stores only where|refuses what a Redis Cluster)/,
    /\/cold-pages\.test.* > reads the pages of \w+ together/,
  ],
  'the test needs root, or a user other than root': [
    /\/check\.test.* > is not opened: its node could not read/,
    /\/data-folder\.test.* > may not be written/,
  ],
  'a container may forbid mounts and namespaces': [
    /faults\/(full-disk|full-cluster|full-large-writes|filled-by-others)\.test.*may not mount/,
    /\/default-sizes-full\.test/,
    /\/table-copy\.test.*fills up/,
    /\/bgsave\.test.*would fill the disk/,
    /\/process-one\.test.*as process 1/,
  ],
  'the newest Redis reads this broken request otherwise than Redis 7.0, which judges it': [
    /\/decoder\.test.* > against the newest Redis > /,
  ],
  'the test runs with LONG_TESTS=yes': [/\/hunt\.test.*takes longer runs/],
  'the test runs where REDIS_6 names a server': [/\/follow-commands\.test.*Redis 6\.2/],
};

/** Fails a run in which a test was skipped that is neither listed above nor run by its project's twin. */
export default class UnlistedSkips implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    const patterns = Object.values(LISTED).flat();
    for (const { moduleId, children, project } of files)
      for (const { fullName, tags } of children.allTests('skipped')) {
        const path = relative('.', moduleId);
        const isOfTwin = tags.includes('long') !== project.name.startsWith(longOf(''));
        if (isOfTwin && WITH_LONG_TESTS.includes(path)) continue;
        const name = `${path} > ${fullName}`;
        if (patterns.some((pattern) => pattern.test(name))) continue;
        process.stdout.write(` FAIL  ${name}: skipped, and not listed in compat-tests/suites/skips.ts\n`);
        process.exitCode = 1;
      }
  }
}
