import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestProcess } from './process.js';

const MOUNT = 'mount -t tmpfs -o "size=$1m" tmpfs "$0"';

/** False where the system forbids user namespaces, as some containers do. */
export const HAS_SMALL_DISKS = spawnSync('unshare', ['-rm', 'sh', '-c', MOUNT, tmpdir(), '1']).status === 0;

/**
 * A file system of a test's own, which needs no root. A process keeps it mounted in its own namespace, and
 * all others reach it through that process's entry in /proc. So it outlasts a node's restart.
 */
export class SmallDisk {
  readonly path: string;

  private constructor(private readonly keeper: TestProcess) {
    this.path = join(`/proc/${keeper.pid}/root`, tmpdir());
  }

  static async make(megabytes: number): Promise<SmallDisk> {
    const script = `${MOUNT} && echo mounted && exec sleep 3600`;
    const keeper = new TestProcess('unshare', ['-rm', 'sh', '-c', script, tmpdir(), String(megabytes)]);
    await keeper.says(/mounted/);
    return new SmallDisk(keeper);
  }

  /** Takes all the free space, as another program would. */
  fillUp(): void {
    spawnSync('dd', [
      'if=/dev/zero',
      `of=${join(this.path, 'filler')}`,
      'bs=4k',
      'oflag=append',
      'conv=notrunc',
    ]);
  }

  removeFiller(): void {
    rmSync(join(this.path, 'filler'));
  }

  async remove(): Promise<void> {
    await this.keeper.stop('SIGKILL');
  }
}
