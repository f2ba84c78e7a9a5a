// What the git history says about a run of CI: its turn, and the files that count as changed.
import { spawnSync } from 'node:child_process';

/** A commit that adds and deletes at most so many lines outside Markdown is a mend. */
const MEND_LINES = 60;
/** CI gets a clone, and does not know where a series of commits began. Few series are longer than this. */
const RECENT_COMMITS = 50;

/** No lines if git, the repository or the commit is missing. */
function git(folder: string, ...args: string[]): string[] {
  const { status, stdout } = spawnSync('git', args, { cwd: folder, encoding: 'utf8' });
  return status === 0 ? stdout.split('\n').filter((line) => line !== '') : [];
}

const recentCommits = (folder: string, last: string): string[] =>
  git(folder, 'rev-list', '--first-parent', `--max-count=${RECENT_COMMITS + 1}`, last);

function isMend(folder: string, commit: string): boolean {
  const [summary = ''] = git(folder, 'diff', '--shortstat', `${commit}^`, commit, '--', ':!*.md');
  const counts = summary.match(/\d+(?= insertion| deletion)/g) ?? [];
  return counts.reduce((sum, count) => sum + Number(count), 0) <= MEND_LINES;
}

/**
 * A number from the content of the last commit that is no mend, and the commit after which changes count.
 * So the mend of a failure meets the tests that failed, and no other share.
 */
export function readHistory(folder = '.'): { draw: number; base: string } {
  const commits = recentCommits(folder, 'HEAD');
  const anchor = commits.find((commit) => !isMend(folder, commit)) ?? commits.at(-1);
  if (anchor === undefined) return { draw: 0, base: '' };
  const [tree] = git(folder, 'rev-parse', `${anchor}^{tree}`);
  return { draw: Number.parseInt(tree.slice(0, 8), 16), base: recentCommits(folder, anchor).at(-1)! };
}

export function changedFiles(base = process.env['CI_BASE'], folder = '.'): string[] {
  if (!base) return [];
  if (git(folder, 'rev-parse', '--verify', `${base}^{commit}`).length === 0)
    throw new Error(`CI_BASE must name a commit, and ${base} does not`);
  return git(folder, 'diff', '--name-only', base, '--');
}
