import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/** Each count: the compiled file, the head of the function that does the work, and the amount of one call. */
const COUNTED = {
  logged: ['storage/engine/commit-log.js', / append\(bytes, .*\{/, 'bytes.length'],
  sent: ['cluster/rpc/frame-writer.js', / take\(\) \{/, 'this.at'],
  rows: ['storage/engine/log-frame.js', / add\(key, value\) \{/, '1'],
  encodes: ['storage/values/record.js', /function encodeRecord\(.*\{/, '1'],
  messages: ['cluster/rpc/frame-writer.js', / end\(\) \{/, '1'],
  frames: ['cluster/rpc/frame-writer.js', / take\(\) \{/, '1'],
  syncs: ['storage/engine/log-file.js', / sync\(done\) \{/, '1'],
} as const;

export type Counts = Record<keyof typeof COUNTED | 'allocated', number>;
export const COUNTS = ['allocated', ...Object.keys(COUNTED)] as readonly (keyof Counts)[];

/**
 * Runs in each node. On a signal it appends the counts to a file. Allocated bytes are the live and the
 * collected ones.
 */
const PROBE = `import { appendFileSync } from 'node:fs';
import { GCProfiler, getHeapStatistics } from 'node:v8';
// The command line and the bundle each have a copy of this module.
const isFirst = globalThis.counted === undefined;
export const counted = globalThis.counted ??= ${JSON.stringify(Object.fromEntries(COUNTS.map((name) => [name, 0])))};
const profiler = new GCProfiler();
let freed = 0;
if (isFirst) process.on('SIGWINCH', () => {
  const live = getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC } of profiler.stop()?.statistics ?? [])
    freed += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  profiler.start();
  counted.allocated = live + freed;
  appendFileSync(new URL('../counts', import.meta.url), JSON.stringify(counted) + '\\n');
});
`;

const REBUNDLE = "import('./dist/server/bundle/build.js').then(({ buildBundle }) => buildBundle('.'))";

/**
 * A copy of a built checkout, with counters in its code. So releases that count nothing can be measured too.
 */
export class CountedBuild {
  /** `delayMs`: each message between nodes arrives so much later. */
  constructor(
    checkout: string,
    readonly folder: string,
    delayMs: number,
  ) {
    for (const name of ['dist', 'package.json'])
      cpSync(join(checkout, name), join(folder, name), { recursive: true });
    symlinkSync(resolve(checkout, 'node_modules'), join(folder, 'node_modules'));
    writeFileSync(join(folder, 'dist/probe.js'), PROBE);
    for (const [name, [file, head, amount]] of Object.entries(COUNTED))
      this.patch(file, head, `$& counted.${name} += ${amount};`);
    for (const file of new Set(Object.values(COUNTED).map(([file]) => file)))
      this.patch(file, /^/, "import { counted } from '../../probe.js';\n");
    if (delayMs > 0)
      this.patch(
        'cluster/transport/link.js',
        /this\.receive\(chunk\)/,
        `setTimeout((chunk) => $&, ${delayMs}, Buffer.from(chunk))`,
      );
    if (existsSync(join(folder, 'dist/bundle')))
      execFileSync(process.execPath, ['-e', REBUNDLE], { cwd: folder });
  }

  /** The sums over these nodes. Only the difference between two calls has a meaning. */
  async counts(pids: readonly number[]): Promise<Counts> {
    const file = join(this.folder, 'counts');
    const lines = (): string[] => readFileSync(file, 'utf8').split('\n').slice(0, -1);
    writeFileSync(file, '');
    // The first signal asks for the counts. The second one throws if the node has died.
    for (const pid of pids) process.kill(pid, 'SIGWINCH');
    while (lines().length < pids.length && pids.every((pid) => process.kill(pid, 0))) await pause(5);
    const all = lines().map((line): Counts => JSON.parse(line));
    const sumOf = (name: keyof Counts): number => all.reduce((sum, one) => sum + one[name], 0);
    return Object.fromEntries(COUNTS.map((name) => [name, sumOf(name)])) as Counts;
  }

  private patch(file: string, place: RegExp, replacement: string): void {
    const path = join(this.folder, 'dist', file);
    const code = readFileSync(path, 'utf8');
    if (!place.test(code)) throw new Error(`${file} has no ${place}`);
    writeFileSync(path, code.replace(place, replacement));
  }
}
