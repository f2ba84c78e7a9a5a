import type { Random } from '../../../cluster/environment.js';
import type { Assembly } from '../../../cluster/node/index.js';
import type { BackupHost } from '../backup/index.js';

export interface PsyncHost extends BackupHost {
  readonly cluster: Assembly;
  readonly random: Random;
}
