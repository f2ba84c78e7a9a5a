import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/**
 * Above `memory.high` the kernel nearly stops a process. The soft limit of version 1 only says whose pages go
 * first when the machine runs short.
 */
const LIMIT_FILES = { cgroup2: ['memory.max', 'memory.high'], cgroup: ['memory.limit_in_bytes'] } as const;

/**
 * The lowest memory limit of this process's control group and of those above it (cgroups(7)), bytes;
 * infinite: there is none. `process.constrainedMemory()` looks at no parent, such as a systemd slice, and
 * takes the soft limit for a limit.
 */
export function cgroupLimit(root = '/'): number {
  const groups = textOf(root, 'proc/self/cgroup');
  const limits = textOf(root, 'proc/self/mountinfo')
    .split('\n')
    .flatMap((mount) => limitsIn(root, mount, groups));
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** As the files tell them. `mount`: a line of `mountinfo` (proc(5)). */
function limitsIn(root: string, mount: string, groups: string): string[] {
  const [, top, mountPoint, type, options] = /^(?:\S+ ){3}(\S+) (\S+) .* - (\S+) \S+ (\S+)/.exec(mount) ?? [];
  if (type !== 'cgroup2' && !(type === 'cgroup' && options.split(',').includes('memory'))) return [];
  const own = (type === 'cgroup2' ? /^0::(.*)/m : /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)/m).exec(groups)?.[1];
  if (own === undefined) return [];
  // A container may have only its own part of the tree mounted.
  const steps = relative(unescaped(top), own).split('/');
  if (steps[0] === '..') return [];
  let folder = join(root, unescaped(mountPoint));
  const limits = ['.', ...steps].flatMap((step) => {
    folder = join(folder, step);
    return LIMIT_FILES[type].map((name) => textOf(folder, name));
  });
  // Version 1 tells of parents that are not mounted too.
  return [...limits, /^hierarchical_memory_limit (\d+)/m.exec(textOf(folder, 'memory.stat'))?.[1] ?? ''];
}

function unescaped(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

/** Empty where there is no such file, as on other systems than Linux. */
function textOf(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'utf8');
  } catch {
    return '';
  }
}
