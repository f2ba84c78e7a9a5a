import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** Makes each sync of the programs that start afterwards so much slower, like a network disk. Needs `cc`. */
export function slowSyncs(ms: number, folder: string): void {
  const delayed = (name: string): string =>
    `int ${name}(int fd) { usleep(${Math.round(ms * 1000)}); return syscall(SYS_${name}, fd); }`;
  const input = [
    '#include <sys/syscall.h>',
    '#include <unistd.h>',
    delayed('fsync'),
    delayed('fdatasync'),
  ].join('\n');
  const library = join(folder, 'slow-syncs.so');
  execFileSync('cc', ['-shared', '-fPIC', '-x', 'c', '-o', library, '-'], { input });
  process.env['LD_PRELOAD'] = library;
}
