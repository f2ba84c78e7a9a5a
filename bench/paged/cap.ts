import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../../compat-tests/harness/servers.js';

/** Node.js itself. */
export const UNCAPPED_NODE = process.execPath;

/**
 * Each node that is started gets a control group of its own below `parent`, in which the kernel ends it
 * beyond so many bytes. Its share of the page cache counts too. The returned function removes the groups,
 * once the nodes have stopped.
 */
export function capNodes(parent: string, bytes: number): () => void {
  const groups = join(parent, `ringkv-bench-${process.pid}`);
  mkdirSync(groups);
  const isVersion2 = existsSync(join(groups, 'cgroup.subtree_control'));
  if (isVersion2) writeFileSync(join(groups, 'cgroup.subtree_control'), '+memory');
  const limit = isVersion2 ? 'memory.max' : 'memory.limit_in_bytes';
  const folder = temporaryFolder();
  const script = `#!/bin/sh -e
mkdir "$CAP_GROUPS/$$"
echo ${bytes} > "$CAP_GROUPS/$$/${limit}"
echo $$ > "$CAP_GROUPS/$$/cgroup.procs"
exec "$CAP_NODE" "$@"
`;
  Object.assign(process.env, { CAP_GROUPS: groups, CAP_NODE: UNCAPPED_NODE });
  process.execPath = join(folder.path, 'node');
  writeFileSync(process.execPath, script, { mode: 0o700 });
  return () => {
    process.execPath = UNCAPPED_NODE;
    folder.remove();
    for (const one of readdirSync(groups, { withFileTypes: true }))
      if (one.isDirectory()) rmdirSync(join(groups, one.name));
    rmdirSync(groups);
  };
}
